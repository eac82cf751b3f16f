/**
 * Cuts JSON text of any layout into records, and writes each on one line without its white space.
 *
 * It checks the grammar of objects and arrays, because that decides where a record ends. Strings and numbers are copied
 * as they are, and the engine validates them. After a syntax error a nested value can't be told from a record, so
 * reading ends there. The exception is a JSON text sequence (RFC 7464), which marks where the next record begins.
 *
 * What lies around the records, such as the brackets of a split array, is checked in the same way, but isn't kept.
 *
 * PERF: the kernel copies each record that is a valid object or array and has arrived whole (`json-cutter.ts`).
 */
import { refuse } from '../../core/error-codes.js';
import { FRAME_BYTES_MAX } from '../../core/limits/limits.js';
import { copyForChunk } from './buffer-pool.js';
import type { ByteChunks } from './bytes.js';
import type { EachWalk } from './each-walk.js';
import { CUT_DEPTH_MAX, JsonCutter } from './json-cutter.js';
import { LINE_FEED, LineChunk, type LineChunks, tooLongText } from './lines.js';

/** `values`: each top-level value is a record. `elements`: top-level arrays are split too. `sequence`: RFC 7464. */
export type ValuesForm = 'values' | 'elements' | 'sequence';

/** Bounds the stack. The engine refuses far shallower records, one by one. */
const NESTING_MAX = 10_000;

export const COMMA = 0x2c;
const [SEPARATOR, SPACE, QUOTE, COLON, BACKSLASH] = [0x1e, 0x20, 0x22, 0x3a, 0x5c];
const [OPEN_ARRAY, CLOSE_ARRAY, OPEN_OBJECT, CLOSE_OBJECT] = [0x5b, 0x5d, 0x7b, 0x7d];

const tableOf = (pattern: RegExp): boolean[] =>
  Array.from({ length: 256 }, (_, byte) => pattern.test(String.fromCodePoint(byte)));
/** The bytes of numbers, `true`, `NaN` and the like. */
const IS_WORD = tableOf(/[\w.+-]/);
const IS_BLANK = tableOf(/[ \t\r\n]/);
/** The bytes of a byte order mark, which `cat` leaves between files. */
const IS_MARK = tableOf(/[\xef\xbb\xbf]/);

export class ValueSplitter {
  /** The line of each finished record that has not been taken. */
  lines: number[] = [];
  /** The syntax or size error that ended the reading. */
  failure: string | undefined;
  readonly form: ValuesForm;
  private readonly each: EachWalk | undefined;
  private line = 1;
  private starts: number[] = [];
  /** The finished records, and from `start` to `length` the unfinished one, which began in `startLine`. */
  private out = Buffer.alloc(0);
  private start = 0;
  private length = 0;
  private startLine = 1;
  /** The closing bracket of each open value. The first `outerLevels` are around the unfinished record. */
  private readonly closers: number[] = [];
  private outerLevels = 0;
  private inside: 'nothing' | 'string' | 'escape' | 'word' | 'damage' = 'nothing';
  private expected: 'a value' | 'a key' | 'a colon' | 'a comma' = 'a value';
  private mayClose = false;

  /** With `each`, the values are documents, and it picks the records in them. */
  constructor(form: ValuesForm, each?: EachWalk) {
    this.form = form;
    this.each = each;
  }

  get isOpen(): boolean {
    return this.isKeeping || this.closers.length > 0;
  }

  /** True within a record, and within a key that `each` wants to see. */
  private get isKeeping(): boolean {
    return this.length > this.start;
  }

  /** The finished records. */
  get texts(): string[] {
    return this.out.toString('utf8', 0, this.start).split('\n').slice(0, -1);
  }

  /** True if the first two finished records are objects. */
  get beginsWithObjects(): boolean {
    return this.starts.length > 1 && this.out[0] === OPEN_OBJECT && this.out[this.starts[1]!] === OPEN_OBJECT;
  }

  /** The records are the same with and without a `cutter`. */
  push(bytes: Buffer, cutter?: JsonCutter): void {
    // Worst case: each byte is followed by a line feed, plus one line feed for a number that was still open.
    const capacityNeeded = this.length + 2 * bytes.length + 1;
    if (capacityNeeded > this.out.length)
      this.out = Buffer.concat([this.out.subarray(0, this.length)], capacityNeeded + this.length);
    cutter?.load(bytes);
    for (let at = 0; at < bytes.length && this.failure === undefined; at++) {
      if (this.inside === 'string') at = this.copyText(bytes, at);
      if (at === bytes.length) break;
      const wasKeeping = this.isKeeping;
      this.step(bytes[at]!);
      if (bytes[at] === LINE_FEED) this.line += 1;
      else if (cutter !== undefined && !wasKeeping && this.isKeeping && this.closers.length > this.outerLevels)
        at = this.cutRecord(cutter, at);
    }
  }

  /** Ends the text. A number in an array that is never closed may have lost digits, so it is no record. */
  end(): void {
    if (this.inside === 'word' && this.closers.length === 0) this.endValue();
    if (this.isOpen) this.failure ??= `The JSON is cut off in line ${this.line}.`;
  }

  /** Yields the finished records, and then throws if the text can't be read further. */
  *take(firstOffset: number): Generator<LineChunk> {
    const { out, start, lines, starts } = this;
    if (lines.length > 0) {
      const [bytes, release] = copyForChunk(out.subarray(0, start));
      const chunk = new LineChunk(bytes, firstOffset, lines, starts);
      chunk.release = release;
      out.copyWithin(0, start, this.length);
      [this.length, this.start, this.lines, this.starts] = [this.length - start, 0, [], []];
      yield chunk;
    }
    if (this.failure !== undefined || this.isTooLong()) refuse('source_corrupt', this.failure!);
  }

  private isTooLong(): boolean {
    if (this.length - this.start > FRAME_BYTES_MAX)
      this.failure = tooLongText(this.startLine, this.each ? undefined : this.out.subarray(this.start));
    return this.failure !== undefined;
  }

  /** Finishes the record that opens at `from`, if the kernel accepts it. Returns the position of the last byte read. */
  private cutRecord(cutter: JsonCutter, from: number): number {
    const end = this.outerLevels + CUT_DEPTH_MAX <= NESTING_MAX ? cutter.cut(from) : 0;
    if (end === 0) return from;
    const { value } = cutter;
    this.out.set(value, this.start);
    this.length = this.start + value.length;
    this.line += cutter.lineFeeds;
    this.closers.pop();
    this.expected = 'a value';
    this.endValue();
    return end - 1;
  }

  /** Copies up to the next byte that means something in a string, and returns its position. */
  private copyText(bytes: Buffer, from: number): number {
    const { out } = this;
    let [at, to] = [from, this.length];
    for (; at < bytes.length && bytes[at]! >= SPACE && bytes[at] !== QUOTE && bytes[at] !== BACKSLASH; at++)
      out[to++] = bytes[at]!;
    if (this.isKeeping) this.length = to;
    return at;
  }

  private step(byte: number): void {
    const { inside } = this;
    const isSeparator = byte === SEPARATOR && (this.form === 'sequence' || this.each !== undefined);
    if (inside === 'damage') {
      if (isSeparator) this.inside = 'nothing';
    } else if (inside === 'string' || inside === 'escape') {
      if (byte === LINE_FEED || isSeparator) return this.fail(byte, 'a closing quote');
      this.write(byte);
      if (inside === 'string' && byte === QUOTE) this.endValue();
      else this.inside = inside === 'string' && byte === BACKSLASH ? 'escape' : 'string';
    } else if (inside === 'word' && IS_WORD[byte]) this.write(byte);
    else {
      // Before a separator, a number without white space after it may have been cut off.
      if (inside === 'word' && !isSeparator) this.endValue();
      if (!IS_BLANK[byte] && (this.isOpen || !(isSeparator || IS_MARK[byte]))) this.token(byte);
    }
  }

  private token(byte: number): void {
    const { expected, closers, mayClose } = this;
    const closer = closers.at(-1);
    this.mayClose = false;
    if (byte === closer && mayClose) {
      this.write(byte);
      closers.pop();
      this.expected = 'a value';
      if (!this.isKeeping) this.each?.close(closers.length);
      this.endValue();
    } else if (expected === 'a comma' ? byte === COMMA : expected === 'a colon' && byte === COLON) {
      this.write(byte);
      this.expected = byte === COMMA && closer === CLOSE_OBJECT ? 'a key' : 'a value';
    } else if (expected === 'a key' ? byte === QUOTE : expected === 'a value') this.beginValue(byte);
    else this.fail(byte, mayClose ? `${expected} or ${String.fromCodePoint(closer!)}` : expected);
  }

  /** Also begins a key. */
  private beginValue(byte: number): void {
    const { closers } = this;
    const isBracket = byte === OPEN_ARRAY || byte === OPEN_OBJECT;
    if (!isBracket && byte !== QUOTE && !IS_WORD[byte]) return this.fail(byte, 'a value');
    if (closers.length === NESTING_MAX) return this.fail(byte, `at most ${NESTING_MAX} levels`);
    this.write(byte, !this.isKeeping && this.beginsKept(byte));
    if (!isBracket) this.inside = byte === QUOTE ? 'string' : 'word';
    else {
      closers.push(byte === OPEN_ARRAY ? CLOSE_ARRAY : CLOSE_OBJECT);
      this.expected = byte === OPEN_ARRAY ? 'a value' : 'a key';
      this.mayClose = true;
    }
  }

  /** For a value or key that starts outside a record: true if it is a record, or a key that `each` needs. */
  private beginsKept(byte: number): boolean {
    const { each, form } = this;
    const level = this.closers.length;
    if (each === undefined) return byte !== OPEN_ARRAY || level > 0 || form !== 'elements';
    return this.expected === 'a key' ? each.wantsKeys(level) : each.begin(byte, level, this.line);
  }

  /** Also ends a key. */
  private endValue(): void {
    const levels = this.closers.length;
    this.inside = 'nothing';
    this.expected = this.expected === 'a key' ? 'a colon' : levels > 0 ? 'a comma' : 'a value';
    this.mayClose = this.expected === 'a comma';
    if (levels > this.outerLevels || !this.isKeeping || this.isTooLong()) return;
    if (this.expected === 'a colon') {
      this.each!.key(this.out.toString('utf8', this.start, this.length));
      this.length = this.start;
      return;
    }
    this.starts.push(this.start);
    this.lines.push(this.startLine);
    this.out[this.length++] = LINE_FEED;
    this.start = this.length;
  }

  /** Appends a byte to the current record. Outside a record the byte is dropped, unless `mayBegin` starts one. */
  private write(byte: number, mayBegin = false): void {
    if (!this.isKeeping) {
      if (!mayBegin) return;
      this.startLine = this.line;
      this.outerLevels = this.closers.length;
    }
    this.out[this.length++] = byte;
  }

  /** Ends the reading. In a sequence, emits the broken record instead, so that it is reported like a bad line. */
  private fail(byte: number, expected: string): void {
    if (this.form !== 'sequence') {
      this.failure = `The JSON is malformed in line ${this.line}: expected ${expected}. The rest was not read.`;
      return;
    }
    this.write(byte === LINE_FEED ? SEPARATOR : byte, true);
    this.closers.length = 0;
    this.expected = 'a value';
    this.endValue();
    if (byte !== SEPARATOR) this.inside = 'damage';
  }
}

/** An unfinished record waits for its end. If a sealed stream ends first, that is reported. */
export async function* valueChunks(
  source: ByteChunks,
  splitter: ValueSplitter,
  baseOffset: number,
  isSealed: boolean,
): LineChunks {
  let offset = baseOffset;
  // In a sequence, reading goes on after a broken record, and the kernel would search far for the end of each.
  const cutter = splitter.form === 'sequence' ? undefined : await JsonCutter.open();
  for await (const bytes of source) {
    splitter.push(bytes, cutter);
    const count = splitter.lines.length;
    yield* splitter.take(offset);
    offset += count;
  }
  if (isSealed) splitter.end();
  yield* splitter.take(offset);
}
