/** The frames that the WebAssembly kernel has parsed ahead of the cursor, as rows of its frame table. */
import type { FrameTable, Kernel } from '../../core/kernel.js';
import { READ_BUFFER_BYTES } from '../../core/limits/limits.js';
import { MARK_RULED_OUT } from '../../core/record/record-marks.js';
import type { Frame, FrameReader } from '../segment/frame.js';
import { pastLineEnd } from '../segment/ndjson/lines.js';
import type { CursorOptions } from './cursor-place.js';

export const ROWS_UNLIMITED = 2 ** 29;

export class FrameRows {
  /** Null without a kernel. There are never any rows then. */
  readonly table: FrameTable | null;
  /** The number of rows in the table, and the next row to return. */
  count = 0;
  next = 0;
  /** The most rows to parse at once. A filter program walks all parsed rows, so a caller that jumps lowers this. */
  most = ROWS_UNLIMITED;
  readonly #kernel: Kernel | undefined;
  /** True if the rows are lines. Line ends and blank lines then lie between them. */
  #areLines = false;
  #numbersLines = false;

  constructor(kernel: Kernel | undefined) {
    this.#kernel = kernel;
    this.table = kernel?.frames ?? null;
  }

  /** Parses the frames in `bytes[at, end)`. Returns false if `reader` has to parse the next one. */
  read(reader: FrameReader, bytes: Uint8Array, at: number, end: number, marks: number, isGapless: boolean): boolean {
    const kernel = this.#kernel;
    this.forget(reader);
    if (bytes !== kernel?.readBuffer) return false;
    const most = Math.min(reader.framesAhead, kernel.frames.rows, this.most);
    if (most === 0) return false;
    const { firstLineOffset, ordinal, numbersLines = false } = reader;
    this.#numbersLines = numbersLines;
    this.#areLines = firstLineOffset !== undefined;
    // A line that outgrows the ordinary read buffer is left to the reader, which checks its length.
    const count =
      firstLineOffset === undefined
        ? kernel.exports.readFrames(at, end, most, marks, reader.checks)
        : kernel.exports.readLines(
            at,
            Math.min(end, at + READ_BUFFER_BYTES),
            most,
            firstLineOffset + ordinal,
            numbersLines,
          );
    this.count = isGapless ? untilGap(count, kernel.frames) : count;
    kernel.frames.begin(this.count);
    return this.count > 0;
  }

  /** Adds the returned rows to the reader's `ordinal` and drops the other rows. */
  forget(reader: FrameReader): void {
    if (this.next > 0) reader.restart(reader.ordinal + this.next);
    this.count = 0;
    this.next = 0;
    this.table?.begin(0);
  }

  /** How many rows from `next` on are at or below `lastOffset`. 0 until the first row has been returned. */
  ahead({ lastOffset }: CursorOptions): number {
    // PERF: takes the options object, because V8 would allocate `lastOffset` on the heap if it were an argument.
    if (this.next === 0) return 0;
    const { offsets } = this.table!;
    let end = this.count;
    while (end > this.next && offsets[end - 1]! > lastOffset) end -= 1;
    return end - this.next;
  }

  get isNextRuledOut(): boolean {
    return this.next < this.count && (this.table!.marks[this.next]! & MARK_RULED_OUT) !== 0;
  }

  /** Returns the size of the frames in rows `from`…`end`, without the bytes between them. */
  bytesOf(from: number, end: number): number {
    const { frameStarts, frameEnds } = this.table!;
    if (!this.#areLines) return frameEnds[end - 1]! - frameStarts[from]!;
    let bytes = 0;
    for (let row = from; row < end; row += 1) bytes += frameEnds[row]! - frameStarts[row]!;
    return bytes;
  }

  /** Copies the next row to `frame`, and makes it the table's current record. */
  take(frame: Frame): void {
    const table = this.table!;
    const row = this.next++;
    table.row = row;
    frame.offset = table.offsets[row]!;
    frame.timestampLow = table.timestampLow[row]!;
    frame.timestampHigh = table.timestampHigh[row]!;
    frame.frameStart = table.frameStarts[row]!;
    frame.payloadStart = table.payloadStarts[row]!;
    frame.payloadEnd = frame.headersStart = table.payloadEnds[row]!;
    frame.headersEnd = frame.frameEnd = table.frameEnds[row]!;
    frame.next = this.#areLines ? pastLineEnd(this.#kernel!.readBuffer, frame.frameEnd) : frame.frameEnd;
    if (this.#numbersLines) frame.frameEnd = frame.next - 1;
    frame.marks = table.marks[row]!;
  }
}

/** Returns how many rows come before the first gap in the offsets. The frame after a gap is checked alone. */
function untilGap(count: number, { offsets }: FrameTable): number {
  const first = offsets[0]!;
  if (count < 2 || offsets[count - 1] === first + count - 1) return count;
  let end = 1;
  while (offsets[end] === first + end) end += 1;
  return end;
}
