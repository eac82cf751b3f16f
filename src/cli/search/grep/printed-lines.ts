/** Takes apart a page in which a worker has replaced most matches with their lines of output. */
import { bufferOf } from '../../../core/record/buffer-of.js';
import { type DeliveredRecord, type PlainPage, recordsOf } from '../../../engine/scan/pages/plain-page.js';

/** The most digits of a line number, which is below 2^53. */
const DIGITS_MAX = 16;

/** A match of a log, as a worker has printed it. */
export interface PrintedRecord {
  readonly topic: string | undefined;
  readonly partition: number;
  readonly offset: number;
  readonly text: Uint8Array;
}

/** Consecutive matches of a page, as a worker has printed them. */
export class PrintedLines {
  count: number;
  private readonly page: PlainPage;
  private readonly first: number;
  private readonly lineOf: (offset: number) => number;

  constructor(page: PlainPage, first: number, count: number, lineOf: (offset: number) => number) {
    this.page = page;
    this.first = first;
    this.count = count;
    this.lineOf = lineOf;
  }

  /** All lines and records of the page. */
  get pageBytes(): Uint8Array {
    return this.page.frames!.bytes;
  }

  /** The lines, each with its line end. */
  get bytes(): Buffer {
    const { bytes, ends } = this.page.frames!;
    return bufferOf(bytes).subarray(ends[this.first - 1] ?? 0, ends[this.first + this.count - 1]);
  }

  /** Passes each line number, and that line without its line feed. */
  forEach(take: (line: number, text: Uint8Array) => void): void {
    const { frames, offsets } = this.page;
    for (let at = this.first; at < this.first + this.count; at++)
      take(this.lineOf(offsets[at]!), frames!.bytes.subarray(frames!.ends[at - 1] ?? 0, frames!.ends[at]! - 1));
  }

  /**
   * Returns the lines with `prefix` in front of each. If `after` (ASCII) is given, the line number and `after` follow.
   * Only this thread knows line numbers, because workers read parts of a file before the earlier parts are counted.
   */
  withPrefix(prefix: string, after: string | undefined): Buffer {
    const before = Buffer.from(prefix);
    const { first, count, bytes, page } = this;
    const { ends } = page.frames!;
    const out = Buffer.allocUnsafeSlow(bytes.length + count * (before.length + DIGITS_MAX + (after?.length ?? 0)));
    const base = ends[first - 1] ?? 0;
    let length = 0;
    for (let at = first, start = 0; at < first + count; start = ends[at++]! - base) {
      out.set(before, length);
      length += before.length;
      if (after !== undefined) {
        const digits = String(this.lineOf(page.offsets[at]!));
        for (let index = 0; index < digits.length; index++) out[length++] = digits.charCodeAt(index);
        for (let index = 0; index < after.length; index++) out[length++] = after.charCodeAt(index);
      }
      length += bytes.copy(out, length, start, ends[at]! - base);
    }
    return out.subarray(0, length);
  }
}

/** Yields a page's printed lines and its other records in order. */
export function* splitPage<Match>(
  page: PlainPage,
  lineOf: (offset: number) => number,
  matchOf: (record: DeliveredRecord) => Match,
): Generator<Match | PrintedLines> {
  const { unprinted, offsets } = page;
  const records = recordsOf(page);
  if (unprinted === undefined) return yield* records.map(matchOf);
  let first = 0;
  for (const [at, end] of [...unprinted, offsets.length].entries()) {
    if (end > first) yield new PrintedLines(page, first, end - first, lineOf);
    if (at < records.length) yield matchOf(records[at]!);
    first = end + 1;
  }
}
