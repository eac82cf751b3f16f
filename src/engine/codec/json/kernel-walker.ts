/**
 * Decodes JSON in the WebAssembly kernel. One call validates ("walks") a batch of payloads, and extracts the values
 * that filters read into one row of `Slots` for each payload.
 *
 * If the record is in the frame table, the kernel's list of the current batch's records, the following ones are walked
 * with it. The read-ahead is at most twice what was used last time, which bounds the wasted work.
 *
 * Invariants: those of `PayloadWalker`. Rows belong to one batch and one owner, and both are checked before use.
 */
import type { FrameTable, Kernel } from '../../../core/kernel.js';
import type { Path } from '../../../core/record/path.js';
import { MARK_RULED_OUT } from '../../../core/record/record-marks.js';
import { SLOT_BYTES, Slots } from '../../../core/record/slots.js';
import { NO_REASON, type Reason } from '../../../core/record/verdict.js';
import type { ValueTape } from '../../../core/record/value-tape.js';
import { Adapter } from '../adapter.js';
import { pathImage } from '../kernel-paths.js';
import { KernelWalker } from '../kernel-walker.js';
import { PathTrie } from '../path-trie.js';
import { TapeParts } from '../tape-parts.js';
import type { DecoderLimits, RowJudge } from '../walker.js';
import { decodeJson } from './decode.js';

/** The most records and bytes per call. They bound the work wasted when a scan stops, and 32 rows fit one bit mask. */
const ROWS_AHEAD_MAX = 32;
const BYTES_AHEAD_MAX = 64 * 1024;

export class JsonKernelWalker extends KernelWalker implements RowJudge {
  readonly rowJudge: RowJudge = this;
  readonly rowAnswers: Int32Array;
  private readonly rowImage: Int32Array;
  /** Whether the kernel has loaded the conditions given to `judgeRows`, and has evaluated them on the current rows. */
  private hasRowImage = false;
  private hasRowAnswers = false;
  private readonly frames: FrameTable;
  private readonly image: Uint8Array;
  private readonly imageRegion: Uint8Array;
  /** Where the kernel unescapes strings. */
  private readonly text: Uint8Array;
  /** Made for the first value that needs it. */
  private parts: TapeParts | null = null;
  /** The slots are filled for rows `first`…`past` of this batch of the frame table. */
  private first = 0;
  private past = 0;
  private batch = -1;
  /** How many of those rows were used. */
  private used = 0;
  private lastRequestedRow = -1;
  /** How many rows to walk next time. */
  private ahead = 1;

  constructor(kernel: Kernel, paths: readonly Path[], limits: DecoderLimits) {
    const { exports, buffer } = kernel;
    const count = paths.length;
    const rowsThatFit = Math.floor(exports.PATH_SLOTS_BYTES.value / (SLOT_BYTES * Math.max(count, 1)));
    const rows = Math.min(ROWS_AHEAD_MAX, rowsThatFit);
    const image = pathImage(new PathTrie(paths), limits, count, rows);
    const fits = rows > 0 && image.length <= exports.PATH_IMAGE_BYTES.value;
    const slots = new Slots(count, fits ? { buffer, at: exports.PATH_SLOTS_AT.value, rows } : undefined);
    super(kernel, new Adapter(paths, limits, [decodeJson], slots));
    this.frames = kernel.frames;
    this.image = image;
    this.imageRegion = new Uint8Array(buffer, exports.PATH_IMAGE_AT.value, exports.PATH_IMAGE_BYTES.value);
    this.text = new Uint8Array(buffer, exports.JSON_TEXT_AT.value, exports.JSON_TEXT_BYTES.value);
    this.rowImage = new Int32Array(buffer, exports.ROW_IMAGE_AT.value, exports.ROW_IMAGE_BYTES.value / 4);
    this.rowAnswers = new Int32Array(buffer, exports.ROW_ANSWERS_AT.value, exports.ROW_ANSWERS_BYTES.value / 4);
  }

  judgeRows(image: Int32Array): number {
    const { kernel, slots, first, lastRequestedRow } = this;
    if (kernel.pathOwner !== this || lastRequestedRow < 0 || this.frames.payloadReasons[lastRequestedRow] !== NO_REASON)
      return -1;
    if (!this.hasRowAnswers) {
      if (!this.hasRowImage) this.rowImage.set(image);
      kernel.exports.judgeRows(first, this.past - first, slots.count, slots.kinds.length);
      this.hasRowImage = true;
      this.hasRowAnswers = true;
    }
    return lastRequestedRow - first;
  }

  get judgedAhead(): number {
    return this.past - this.lastRequestedRow - 1;
  }

  skipAlikeRows(most: number, payloadBytesMax: number): number {
    const count = this.kernel.exports.countAlikeRows(this.lastRequestedRow, most, payloadBytesMax);
    this.used += count;
    return count;
  }

  protected walkInKernel(start: number, end: number): Reason {
    if (this.kernel.pathOwner !== this) this.load(this.image);
    const { frames } = this;
    return (frames.isPayload(start, end) ? this.walkRow(frames.row) : this.walkAlone(start, end)) as Reason;
  }

  protected unescapeInKernel(start: number, end: number): number {
    this.unescaped = this.text;
    return this.kernel.exports.unescapeJson(start, end);
  }

  protected writeTapeInKernel(tape: ValueTape, slot: number): void {
    const { kernel } = this;
    const { starts, ends, base } = this.slots;
    const start = starts[base + slot]!;
    const count = tape === kernel.tape && !tape.hasGrown ? kernel.exports.writeJsonTape(start, tape.count) : 0;
    if (count > 0) {
      tape.count = count;
      return;
    }
    // Each value takes a byte, and each but the outermost is followed by a comma or a bracket.
    tape.reserve(Math.ceil((ends[base + slot]! - start) / 2));
    kernel.exports.beginJsonValue(start);
    (this.parts ??= new TapeParts(kernel, kernel.exports.writeJsonTapePart)).writeTape(tape);
  }

  protected disown(): void {
    this.kernel.pathOwner = null;
  }

  /** Returns the kernel's result for a row of the frame table, and selects that row's slots. */
  private walkRow(row: number): number {
    const { frames, slots } = this;
    if (this.batch !== frames.batch || row < this.first || row >= this.past) this.walkAhead(row);
    // A record that is requested twice counts once.
    if (row !== this.lastRequestedRow) this.used += 1;
    this.lastRequestedRow = row;
    slots.base = (row - this.first) * slots.count;
    return frames.payloadReasons[row]!;
  }

  /** Walks a payload that isn't in the frame table, by borrowing the last row and restoring it afterwards. */
  private walkAlone(start: number, end: number): number {
    const { payloadStarts, payloadEnds, payloadReasons, rows } = this.frames;
    const row = rows - 1;
    const rowStart = payloadStarts[row]!;
    const rowEnd = payloadEnds[row]!;
    payloadStarts[row] = start;
    payloadEnds[row] = end;
    this.kernel.exports.walkJson(row, 1);
    payloadStarts[row] = rowStart;
    payloadEnds[row] = rowEnd;
    this.forgetRows();
    this.slots.base = 0;
    return payloadReasons[row]!;
  }

  /** Walks `row` and some following rows: twice as many as last time if all of those were used, otherwise fewer. */
  private walkAhead(row: number): void {
    const { frames } = this;
    const isWorthMore = this.used === this.past - this.first;
    this.ahead = isWorthMore ? Math.min(this.ahead * 2, this.slots.rows) : Math.max(this.used, 1);
    const most = Math.min(this.ahead, frames.count - row);
    let count = 1;
    while (count < most && (frames.marks[row + count]! & MARK_RULED_OUT) === 0) count += 1;
    const from = frames.payloadStarts[row]!;
    while (count > 1 && frames.payloadEnds[row + count - 1]! - from > BYTES_AHEAD_MAX) count >>= 1;
    this.kernel.exports.walkJson(row, count);
    this.hasRowAnswers = false;
    this.first = row;
    this.past = row + count;
    this.batch = frames.batch;
    this.used = 0;
    this.lastRequestedRow = -1;
  }

  private load(image: Uint8Array): void {
    const { kernel } = this;
    this.imageRegion.set(image);
    kernel.walkerShapes.load(this);
    kernel.pathOwner = this;
    this.hasRowImage = false;
    this.forgetRows();
    this.ahead = 1;
  }

  private forgetRows(): void {
    this.batch = -1;
    this.first = 0;
    this.past = 0;
    this.used = 0;
    this.lastRequestedRow = -1;
  }
}
