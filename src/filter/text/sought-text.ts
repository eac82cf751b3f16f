/**
 * The text that `search("…")` looks for (docs/contract/expressions.md). Both evaluators use it.
 *
 * Case is ignored one code point at a time, so whatever is found with case is found without it too. Lowercasing whole
 * texts doesn't give that: `Σ` becomes `ς` at the end of a word, and `σ` inside one.
 *
 * A subject may be any bytes. The time is linear in the subject, and nothing is allocated unless a buffer has to grow.
 */
import { TERM_MEMORY_BYTES_KEPT } from '../../core/limits/expression-limits.js';
import { uuidBytes } from '../../core/record/uuid.js';
import { utf8Length, writeUtf8 } from '../../core/utf8.js';
import { LiteralSearch, LOWER_ASCII, SAME_BYTES } from './text-search.js';

export class SoughtText {
  /** False if no number, time or duration contains the text, so that they needn't be printed. */
  readonly mayBeInNumber: boolean;
  readonly #ignoresCase: boolean;
  readonly #search: LiteralSearch;
  /** No shorter subject has the text. Most values are short, so this spares most searches. */
  readonly #bytesMin: number;
  /** Set if the text is a whole UUID: the searches for its 16 bytes, and for its text in lower case. */
  readonly #uuid: { readonly asBytes: LiteralSearch; readonly asText: LiteralSearch } | undefined;

  constructor({ text, ignoresCase }: { readonly text: string; readonly ignoresCase: boolean }) {
    const given = Buffer.from(text);
    const length = ignoresCase ? fold(given, 0, given.length) : 0;
    const literal = ignoresCase ? Buffer.from(folded.subarray(0, length)) : given;
    this.#ignoresCase = ignoresCase;
    this.#bytesMin = ignoresCase ? Array.from(text).length : given.length;
    this.#search = new LiteralSearch(literal, ignoresCase ? LOWER_ASCII : SAME_BYTES);
    this.mayBeInNumber = /^[-+.:\det]*[sz]?$/i.test(literal.toString()) || this.isIn(Buffer.from('NaN -Infinity'));
    const uuid = uuidBytes(text);
    this.#uuid = uuid && {
      asBytes: new LiteralSearch(uuid, SAME_BYTES),
      asText: new LiteralSearch(Buffer.from(text.toLowerCase()), SAME_BYTES),
    };
  }

  /** For a subject that needn't be a text, and may hold a UUID in 16 bytes. */
  isInBytes(bytes: Uint8Array, start: number = 0, end: number = bytes.length): boolean {
    return this.isIn(bytes, start, end) || this.#uuid?.asBytes.test(bytes, start, end) === true;
  }

  /** For the text that 16 bytes are printed as. The bytes have no case, so a whole UUID is found in either. */
  isInUuid(bytes: Uint8Array, start: number = 0, end: number = bytes.length): boolean {
    return this.#uuid?.asText.test(bytes, start, end) ?? this.isIn(bytes, start, end);
  }

  isIn(bytes: Uint8Array, start: number = 0, end: number = bytes.length): boolean {
    if (end - start < this.#bytesMin) return false;
    let at = this.#ignoresCase ? start : end;
    while (at < end && bytes[at]! < 0x80) at += 1;
    if (at === end) return this.#search.test(bytes, start, end);
    const length = fold(bytes, start, end);
    return this.#search.test(folded, 0, length);
  }
}

let folded = new Uint8Array(0);

/** Writes the text to `folded` without its case, and returns the length. A byte that isn't UTF-8 becomes 0xff. */
function fold(bytes: Uint8Array, start: number, end: number): number {
  // A letter of two bytes may fold to one of three.
  const needed = 2 * (end - start);
  if (needed > folded.length || folded.length > Math.max(4 * needed, TERM_MEMORY_BYTES_KEPT))
    folded = new Uint8Array(2 * needed);
  let to = 0;
  for (let at = start; at < end;) {
    const first = bytes[at]!;
    const length = first < 0x80 ? 1 : utf8Length(bytes, at, end);
    let point = first & (0x7f >> length);
    for (let more = 1; more < length; more++) point = (point << 6) | (bytes[at + more]! & 0x3f);
    if (length > 1) to = writeUtf8(point < FOLDS.length ? (FOLDS[point] ||= foldOf(point)) : point, folded, to);
    else folded[to++] = length < 0 ? 0xff : LOWER_ASCII[first]!;
    at += Math.abs(length);
  }
  return to;
}

/** What each code point that has been met folds to. No later one has a case. */
const FOLDS = new Int32Array(0x2_0000);

/** Goes through the upper case, so that `ς` meets `σ`. A letter never becomes two, so `ß` stays apart from `ss`. */
function foldOf(point: number): number {
  const letter = String.fromCodePoint(point);
  const upper = letter.toUpperCase();
  return (upper.length === letter.length ? upper : letter).toLowerCase().codePointAt(0)!;
}
