/**
 * Chooses from the start of a text whether its records are its lines or its JSON values
 * (docs/reference/grep.md "JSON").
 *
 * Lines are the default, because then a broken line loses only one record. A truncated first line can look like the
 * start of a multi-line document, but the third line shows that it isn't: it begins a value where a comma must be.
 *
 * Invariant: the choice doesn't depend on how the bytes arrive.
 */
import { isJson } from '../../core/json/is-json.js';
import { FRAME_BYTES_MAX, ORDINARY_PAYLOAD_BYTES } from '../../core/limits/limits.js';
import {
  type EvaluationLimits,
  forEachLeaf,
  type LoweredFilter,
  readsPayload,
  sourcesOf,
} from '../../engine/filter/ir.js';
import { HEAD_BYTES } from '../../engine/segment/head.js';
import { type ByteChunks, peek } from './bytes.js';
import { COMMA, ValueSplitter, type ValuesForm } from './json-values.js';
import { LINE_FEED, lineEnd } from './lines.js';

export interface FormHints {
  readonly filter: LoweredFilter;
  readonly limits: EvaluationLimits;
  /** Whether the output fields expect an object or a list as payload. Used only if the filter implies neither. */
  readonly printed?: JsonRoot | undefined;
}

export type JsonRoot = 'objects' | 'lists';

/** The extra bytes for a byte order mark and a line end around the longest payload. */
const AROUND_BYTES = 5;

/** `follows` means that the text has no end to wait for. Returns the form, and the stream from its start. */
export async function detectJsonForm(
  source: ByteChunks,
  question: FormHints | undefined,
  follows: boolean,
): Promise<['lines' | ValuesForm, ByteChunks]> {
  const { root, seeksText } = question === undefined ? {} : needsOf(question.filter);
  const wanted = root ?? question?.printed ?? (question === undefined || seeksText ? 'objects' : undefined);
  const isPayloadRead = wanted !== undefined || readsPayload(question!.filter.root);
  const readMax = isPayloadRead ? (question?.limits.maxPayloadBytes ?? Infinity) : FRAME_BYTES_MAX;
  // A filter that expects objects can't match a whole array, so a large array is split without waiting for its end.
  const bytesMax = wanted === 'objects' ? Math.min(readMax, ORDINARY_PAYLOAD_BYTES) : readMax;
  const detector = new FormDetector(wanted === 'objects', bytesMax + AROUND_BYTES);
  let isValues: boolean | undefined;
  const [, all] = await peek(source, (head) => {
    isValues = detector.read(head) ?? (follows && detector.isLoneArray ? true : undefined);
    return isValues !== undefined;
  });
  if (!(isValues ?? detector.end())) return ['lines', all];
  if (detector.opening.startsWith('\x1e')) return ['sequence', all];
  // A line of text such as `"GET" 200` is JSON by chance. Its words must not be searched one by one.
  if (seeksText && !/^(\[\s*\n|[[\s]*\{)/.test(detector.opening)) return ['lines', all];
  return [detector.opening.startsWith('[') && wanted !== 'lists' ? 'elements' : 'values', all];
}

/** Infers what payloads the filter expects: objects for `a == 1`, lists for `payload[0]` or `payload.exists(…)`. */
function needsOf(filter: LoweredFilter): { root?: JsonRoot; seeksText?: true } {
  const needs: ReturnType<typeof needsOf> = {};
  forEachLeaf(filter.root, (leaf) => {
    const walks = leaf.node === 'expression' && /\bpayload\.(exists|exists_one|all|filter|map)\(/.test(leaf.text);
    for (const source of sourcesOf(leaf)) {
      if (source.from === 'search') needs.seeksText = true;
      if (source.from !== 'payload') continue;
      if (typeof source.path[0] === 'string') needs.root = 'objects';
      else if (source.path.length > 0 || walks || leaf.node === 'some') needs.root ??= 'lists';
    }
  });
  return needs;
}

/** Its methods return true if records are JSON values, false if they are lines, and undefined to get more input. */
class FormDetector {
  /** The first characters that aren't blank. */
  opening = '';
  private readonly splitter = new ValueSplitter('values');
  private readonly wantsObjects: boolean;
  private readonly bytesMax: number;
  private at = 0;
  /** The last visible ASCII character of the current line so far. */
  private last: number | undefined;
  /** The finished lines that aren't blank, and the values that ended in the first. */
  private rows = 0;
  private firstValues = 0;

  constructor(wantsObjects: boolean, bytesMax: number) {
    this.wantsObjects = wantsObjects;
    this.bytesMax = bytesMax;
  }

  /** True if the input so far is one array of objects on one line, and the filter expects objects, not arrays. */
  get isLoneArray(): boolean {
    const { lines, isOpen } = this.splitter;
    return this.wantsObjects && lines.length === 1 && !isOpen && /^\[\s*\{/.test(this.opening);
  }

  /** `head` is all of the text so far. */
  read(head: Buffer): boolean | undefined {
    const { splitter } = this;
    this.opening = head.toString('latin1', 0, HEAD_BYTES).replace(/^(\xef\xbb\xbf)?\s*/, '');
    if (this.opening.startsWith('\x1e') || /^[[{]+ *\r?\n[ \t"]/.test(this.opening)) return true;
    while (this.at < Math.min(head.length, this.bytesMax)) {
      const part = head.subarray(this.at, Math.min(lineEnd(head, this.at) + 1, this.bytesMax));
      const wasClosed = this.rows > 0 && !splitter.isOpen;
      this.at += part.length;
      this.last = part.findLast((byte) => byte > 0x20 && byte < 0x80) ?? this.last;
      if (wasClosed && this.last !== undefined) return false;
      splitter.push(part);
      // A value has spanned lines, or two objects share one.
      if (this.rows > 0 ? splitter.lines.length > this.firstValues : splitter.beginsWithObjects) return true;
      if (splitter.failure !== undefined) return false;
      const isValues = part.at(-1) === LINE_FEED && this.last !== undefined ? this.endLine() : undefined;
      if (isValues !== undefined) return isValues;
    }
    return this.at < this.bytesMax ? undefined : this.opening.startsWith('[') || splitter.lines.length > 1;
  }

  /** Decides at the end of the input. A truncated array of objects counts as JSON values, so its records are read. */
  end(): boolean {
    const { splitter } = this;
    splitter.end();
    if (splitter.isOpen && /^\[\s*\{/.test(this.opening)) return true;
    const values = splitter.lines.length + Number(splitter.isOpen);
    return this.isLoneArray || (this.rows === 0 && values > 1 && splitter.texts.every(isJson));
  }

  private endLine(): boolean | undefined {
    const { splitter, last } = this;
    this.last = undefined;
    this.rows += 1;
    // No line of JSON lines ends with a comma.
    if (this.rows > 1) return last === COMMA || this.rows === 3 ? true : undefined;
    this.firstValues = splitter.lines.length;
    if (splitter.isOpen) return splitter.texts.every(isJson) ? undefined : false;
    return this.isLoneArray ? undefined : this.firstValues > 1 && splitter.texts.every(isJson);
  }
}
