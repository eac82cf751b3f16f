/**
 * Steps through the frames of one segment after another, for the scan loop and `winnow inspect`.
 *
 * A format's reader parses the bytes. The cursor adds what all formats share: it refills the read buffer, checks that
 * offsets increase across segments, hides records outside `log_start`…`last_offset`, and decides whether an unfinished
 * last frame is a torn tail or damage (docs/contract/scan-protocol.md §1 "A page"). It knows nothing about filters,
 * pages or budgets.
 *
 * If the read buffer is in the WebAssembly kernel's memory, the kernel parses many frames at once into the rows of its
 * frame table, and the reader sees only the frame that the kernel stopped at. Formats that need unpacking go through a
 * `BatchFeed`, which fills the read buffer with plain frames.
 *
 * Invariants: `next` allocates nothing unless a frame outgrows the read buffer or checksums are verified. A frame's
 * positions are valid until the following `next`. After END, TORN or DAMAGED, `next` keeps returning that status.
 * Damage is a status; only a failing store throws (a `Refusal`).
 */
import type { Kernel, Prefilter } from '../../core/kernel.js';
import { BATCH_BYTES_MAX } from '../../core/limits/limits.js';
import { MARKS } from '../../core/record/record-marks.js';
import type { BatchOrigin, BatchReader } from '../segment/batch.js';
import {
  FRAME_CORRUPT,
  FRAME_END,
  FRAME_NEEDS_BYTES,
  FRAME_OK,
  FRAME_SKIPPED,
  Frame,
  type FrameFault,
  type FrameReader,
} from '../segment/frame.js';
import { PlainFrameReader } from '../segment/plain-frame.js';
import { UnpackedBytes } from '../segment/unpacked-bytes.js';
import { BatchFeed, FEED_DAMAGED, FEED_END, FEED_FRAMES, FEED_SKIPPED } from './batch-feed.js';
import { type CursorMark, type CursorOptions, missesOffsets, WHOLE_SEGMENT } from './cursor-place.js';
import {
  CURSOR_FRAME,
  CURSOR_END,
  CURSOR_TORN,
  CURSOR_DAMAGED,
  CURSOR_SKIPPED,
  type CursorStatus,
} from './cursor-status.js';
import { FrameRows, ROWS_UNLIMITED } from './frame-rows.js';
import { LoadedBytes } from './loaded-bytes.js';
import type { SegmentSource } from './segment-source.js';
import type { ReadBuffer } from './read-buffer.js';

/**
 * How many bytes of an inline segment are copied into the read buffer at a time. Both copies should still be in the L2
 * cache (512 KiB) when they are scanned: reading a frame of 787 bytes takes 26 ns with 64 KiB and 30 ns with 256 KiB,
 * not counting the copy. Copying past the last record wastes only a few µs.
 */
const INLINE_CHUNK_BYTES = 64 * 1024;

/**
 * The most bytes that the prefilter gets at a time. The payloads that it rules out aren't copied again, so this much
 * still fits the L2 cache. The clock isn't checked meanwhile, but validating these bytes takes under a millisecond.
 */
const PREFILTER_BYTES_MAX = 256 * 1024;

/** The first read of a stored segment is this many times the size of the smallest frame. */
const FIRST_READ_RECORDS_MAX = 128;

/** Walks segments; one for each worker, because it holds the worker's read buffer. */
export class FrameCursor {
  /** Reused for every record; valid after CURSOR_FRAME. Its positions are in `bytes`. */
  readonly frame = new Frame();
  /** The read buffer. Without a kernel, a segment that is already in memory is used directly. */
  bytes: Uint8Array;
  /** Offset of the record before `frame`, across segments; −1 if none. */
  offsetBefore = -1;
  /** After CURSOR_TORN: bytes from the unfinished frame's start to the end of the segment. */
  tornBytes = 0;
  /** After CURSOR_DAMAGED: position in the segment of the damaged frame's first byte. */
  damagePosition = 0;
  /** After CURSOR_DAMAGED: why. */
  fault: FrameFault = '';
  /**
   * How many more bytes the caller expects to examine. A refill from a file reads no more, unless the next frame needs
   * it. The caller lowers it to its remaining byte budget, or to its remaining record budget times
   * `averageFrameBytes`. It also bounds how far the prefilter works ahead.
   */
  readAheadBytes = Number.POSITIVE_INFINITY;

  /**
   * Marks the records that no filter can match, whose bytes may then be missing. `open` sets it to null. A change
   * doesn't affect frames that were read ahead.
   */
  prefilter: Prefilter | null = null;

  /** Bytes that a crash left behind in this segment and that were skipped. */
  skippedBytes = 0;

  /** For readers of compressed batches. */
  readonly unpacked: UnpackedBytes;
  /** Most bytes that a batch may unpack to. */
  readonly batchBytesMax: number;

  readonly #loaded: LoadedBytes;
  readonly #plainFrames = new PlainFrameReader();
  #reader: FrameReader = this.#plainFrames;
  readonly #batches: BatchFeed;
  /** Fills the read buffer with plain frames. Null if the format needs no unpacking. */
  #feed: BatchFeed | null = null;
  options: CursorOptions = WHOLE_SEGMENT;
  #logStart = 0;
  #previousOffset = -1;
  #isNextReadShort = false;
  #prefiltersRows = true;
  #final: CursorStatus = CURSOR_END;
  #isFinal = true;
  readonly #gapless = new GaplessOrder();
  /** Where this cursor started in the segment. */
  #startPosition = 0;
  #startOrdinal = 0;
  /** True if `bytes` is the segment itself. */
  #isInPlace = false;
  /** The kernel in whose read buffer frames are read; undefined without one. */
  readonly kernel: Kernel | undefined;
  readonly rows: FrameRows;

  constructor(readBuffer: ReadBuffer, batchBytesMax: number = BATCH_BYTES_MAX) {
    this.#loaded = new LoadedBytes(readBuffer);
    this.batchBytesMax = batchBytesMax;
    this.kernel = readBuffer.kernel;
    this.rows = new FrameRows(readBuffer.kernel);
    this.#batches = new BatchFeed(readBuffer.kernel);
    this.unpacked = new UnpackedBytes(readBuffer.kernel);
    this.bytes = readBuffer.bytes;
  }

  /**
   * Starts reading a segment at `mark`. `reader` must be new, and the caller closes `source`. A wrong prefix or a
   * position past the end is damage at the first `next`. Check a mark without ordinal with {@link startsAtOrBefore}.
   */
  open(source: SegmentSource, reader: FrameReader | BatchReader, options: CursorOptions, mark: CursorMark): void {
    this.#start(source, reader, options, mark);
    if (missesOffsets(options, mark)) this.#damage('gap', 0);
  }

  #start(source: SegmentSource, reader: FrameReader | BatchReader, options: CursorOptions, mark: CursorMark): void {
    this.#loaded.open(source);
    this.options = options;
    this.#logStart = options.logStart ?? 0;
    this.prefilter = null;
    this.#prefiltersRows = !(reader.unpacks === true && reader.sifts === true);
    const named = mark.position === 0 ? options.firstOffset : undefined;
    this.#gapless.begin(options.isGapless === true && reader.unpacks !== true, named);
    this.#previousOffset = mark.previousOffset;
    this.offsetBefore = mark.previousOffset;
    this.skippedBytes = 0;
    this.#isFinal = false;
    this.rows.most = ROWS_UNLIMITED;
    this.rows.forget(this.#reader);
    if (reader.unpacks === true) {
      this.#openBatches(reader, mark);
      return;
    }
    this.#feed = null;
    this.#reader = reader;
    this.#isNextReadShort = source.resident === null && (mark.position === 0 || reader.prefixBytes > 0);
    // The kernel sees only its own memory, so with a kernel even an in-memory segment is copied through the read
    // buffer.
    this.#isInPlace = source.resident !== null && this.kernel === undefined;
    this.bytes = this.#isInPlace ? source.resident! : this.#loaded.readBuffer.bytes;
    if (this.#isInPlace) this.#loaded.end = source.length;
    const start = Math.max(mark.position, reader.prefixBytes);
    if (reader.prefixBytes > 0 && !this.#readPrefix()) return;
    if (start > source.length) {
      this.#damage('shrunk', source.length);
      return;
    }
    this.#startPosition = start;
    this.#startOrdinal = mark.position === 0 ? 0 : Math.max(mark.ordinal, 0);
    reader.restart(this.#startOrdinal);
    this.#loaded.moveTo(start);
  }

  /** True once the first frame or batch since `open` is known to fit what came before. A seek would skip that check. */
  maySeek(): boolean {
    return !this.#isFinal && (this.#feed?.followsOn() ?? this.#ordinal > this.#startOrdinal);
  }

  /** Goes on at `mark` in the open segment. */
  seek(mark: CursorMark): void {
    this.rows.forget(this.#reader);
    this.#previousOffset = mark.previousOffset;
    this.#isFinal = false;
    if (this.#feed === null) {
      this.#reader.restart(mark.ordinal);
      this.#loaded.moveTo(mark.position);
    } else {
      this.#loaded.at = this.#loaded.end;
      this.#feed.seek(mark);
    }
  }

  get readsFile(): boolean {
    return this.#loaded.source.resident === null;
  }

  /** True if the segment's records come in batches. */
  get unpacks(): boolean {
    return this.#feed !== null;
  }

  /** True if the last batch that was read has Kafka's timestamp type LogAppendTime. */
  get isLogAppendTime(): boolean {
    return this.#feed?.origin.isLogAppendTime === true;
  }

  /** Of the batch that has `frame`, or else of the last batch that was read. The object is reused for every batch. */
  get origin(): BatchOrigin {
    return this.#batches.origin;
  }

  /** True if a cursor that is opened here would have to check and unpack the current batch again. */
  get isInBatch(): boolean {
    return this.#feed?.isInBatch === true;
  }

  /**
   * How many records of the current batch are left, if it was unpacked in a run of small batches. Otherwise infinity,
   * and CURSOR_SKIPPED follows the batch's last record.
   */
  get leftInBatch(): number {
    return this.#batches.lastInBatch - this.#previousOffset;
  }

  /** Makes sure that CURSOR_SKIPPED comes before any batch that ends after `position`. It holds until `open`. */
  endRunsAt(position: number): void {
    this.#batches.runEnd = position;
  }

  /** The cursor leaves out the records below this offset. */
  get firstReturnedOffset(): number {
    return this.#feed === null ? 0 : (this.options.wantedFrom ?? 0);
  }

  /** Position in the segment of the next frame, or of the batch that is being read. */
  get nextPosition(): number {
    return this.#feed?.position ?? this.#loaded.position;
  }

  /** Highest offset that the segment's prefix announces; −1 if there is none. */
  get announcedOffset(): number {
    return this.#feed === null ? this.#reader.announcedOffset : this.#feed.announcedOffset;
  }

  /** Average stored size of the frames read since `open`. Before the first, the smallest possible size. */
  get averageFrameBytes(): number {
    const frames = this.#ordinal - this.#startOrdinal;
    if (frames === 0) return this.#reader.frameBytesMin;
    return (this.nextPosition - this.#startPosition) / frames;
  }

  /** Position in the segment of `frame`'s first byte, or of the batch that it is in. */
  get framePosition(): number {
    return this.#feed?.batchPosition ?? this.#loaded.base + this.frame.frameStart;
  }

  /** Every offset up to this one was read or has no record. −1 at the start. */
  get reachedOffset(): number {
    return this.#previousOffset;
  }

  /**
   * Checks a position hint. Call it once, right after `open`. Returns true if a frame or batch starts there and all
   * earlier records are below `offset`. It then sets `mark`, so that a cursor opened there reads everything from
   * `offset` on.
   */
  startsAtOrBefore(offset: number, mark: CursorMark): boolean {
    if (this.#feed !== null) {
      mark.position = this.#startPosition;
      mark.ordinal = 0;
      return this.#feed.startsAtOrBefore(offset);
    }
    if (!this.#reader.isSeekable || this.next() !== CURSOR_FRAME) return false;
    this.saveFrame(mark);
    return this.frame.offset === offset || this.frame.offset === offset - 1;
  }

  /** Steps to the next visible record. */
  next(): CursorStatus {
    if (this.#isFinal) return this.#final;
    const { frame, rows } = this;
    const loaded = this.#loaded;
    if (this.#previousOffset >= this.options.lastOffset) return this.#finish(CURSOR_END);
    for (;;) {
      if (rows.next < rows.count || this.#readRows()) {
        rows.take(frame);
        return this.#accept();
      }
      const left = this.#feed === null ? loaded.left : loaded.end - loaded.at;
      frame.expectedOffset = this.#gapless.expectedAfter(this.#previousOffset);
      // Only plain frames have marks, and the other readers leave those of the last frame in place.
      frame.marks = 0;
      const status = this.#reader.read(this.bytes, loaded.at, loaded.end, left, frame);
      switch (status) {
        case FRAME_OK:
          return this.#accept();
        case FRAME_NEEDS_BYTES:
          loaded.at = frame.frameStart;
          if (!this.#refill(frame.needed)) return this.#damage('shrunk', loaded.position);
          break;
        case FRAME_SKIPPED:
          if (frame.next - loaded.at === left && this.#lacksFirst) return this.#damage(frame.fault, this.framePosition);
          loaded.at = frame.next;
          this.skippedBytes += frame.tornBytes;
          return CURSOR_SKIPPED;
        case FRAME_END: {
          if (this.#feed === null)
            return this.#lacksFirst ? this.#damage('name', loaded.position) : this.#finish(CURSOR_END);
          const fed = this.#fill(this.#feed);
          if (fed !== CURSOR_FRAME) return fed;
          break;
        }
        case FRAME_CORRUPT:
          return this.#damage(frame.fault, this.framePosition);
        default:
          if (!this.options.mayBeTorn) return this.#damage('torn', this.framePosition);
          this.tornBytes = loaded.source.length - loaded.base - frame.frameStart;
          return this.#finish(CURSOR_TORN);
      }
    }
  }

  /** How many rows the caller may skip with `takeRows`. They are visible frames with ascending offsets. */
  get rowsAhead(): number {
    return this.#previousOffset < this.#logStart ? 0 : this.rows.ahead(this.options);
  }

  /** Advances by `count` rows (1 to `rowsAhead`). The last of them becomes the current frame. */
  takeRows(count: number): void {
    const { rows } = this;
    rows.next += count - 1;
    this.#previousOffset = rows.table!.offsets[rows.next - 1]!;
    rows.take(this.frame);
    this.#accept();
  }

  /** After CURSOR_FRAME: saves the position of `frame`, so that a cursor opened there reads it again. */
  saveFrame(mark: CursorMark): void {
    mark.position = this.framePosition;
    mark.ordinal = this.#feed === null ? this.#ordinal - 1 : Number(this.#feed.hasBegun);
    mark.previousOffset = this.offsetBefore;
  }

  /** Saves the position after `frame`. After END, TORN or DAMAGED, only `previousOffset` is meaningful. */
  saveNext(mark: CursorMark): void {
    mark.position = this.nextPosition;
    mark.ordinal = this.#feed === null ? this.#ordinal : Number(this.#feed.hasBegun);
    mark.previousOffset = this.#previousOffset;
  }

  #readRows(): boolean {
    const { rows, kernel, prefilter } = this;
    const { at, end } = this.#loaded;
    const marks = this.#reader instanceof PlainFrameReader ? MARKS : 0;
    const { isChecked } = this.#gapless;
    if (!this.#prefiltersRows || !prefilter?.image)
      return rows.read(this.#reader, this.bytes, at, end, marks, isChecked);
    for (let bytes = this.#bytesAtOnce; ; bytes *= 2) {
      if (rows.read(this.#reader, this.bytes, at, Math.min(end, at + bytes), marks, isChecked)) break;
      if (at + bytes >= end) return false;
    }
    kernel!.usePrefilter(prefilter);
    kernel!.exports.siftRows(rows.count);
    return true;
  }

  /**
   * How many bytes of frames the kernel writes or prefilters in one call. That work is wasted if the scan stops, so the
   * amount grows with what was read since `open`.
   */
  get #bytesAtOnce(): number {
    if (!this.prefilter?.image) return INLINE_CHUNK_BYTES;
    const likely = Math.min(this.nextPosition - this.#startPosition, this.readAheadBytes, PREFILTER_BYTES_MAX);
    return Math.max(likely, INLINE_CHUNK_BYTES) | 0;
  }

  #openBatches(reader: BatchReader, mark: CursorMark): void {
    const feed = this.#batches;
    this.#feed = feed;
    this.#reader = this.#plainFrames;
    this.#reader.restart(0);
    this.#isInPlace = false;
    this.bytes = this.#loaded.readBuffer.bytes;
    this.#startOrdinal = 0;
    if (!feed.open(this.#loaded.source, reader, this.options, mark)) this.#damage(feed.fault, feed.damagePosition);
    this.#startPosition = feed.position;
  }

  /** Fills the read buffer with the next plain frames. Returns CURSOR_FRAME if there are any. */
  #fill(feed: BatchFeed): CursorStatus {
    this.rows.forget(this.#reader);
    this.#loaded.readBuffer.reserve(0, 0, 0);
    this.kernel?.usePrefilter(this.prefilter);
    const { bytes, capacity } = this.#loaded.readBuffer;
    let status = feed.next(bytes, Math.min(capacity, this.#bytesAtOnce), capacity);
    if (feed.needed > 0) {
      this.#loaded.readBuffer.reserve(feed.needed, 0, 0);
      status = feed.next(this.#loaded.readBuffer.bytes, feed.needed);
    }
    this.bytes = this.#loaded.readBuffer.bytes;
    this.#loaded.at = 0;
    this.#loaded.end = feed.written;
    this.skippedBytes = feed.skippedBytes;
    if (status === FEED_FRAMES) return CURSOR_FRAME;
    this.#previousOffset = Math.max(this.#previousOffset, Math.min(feed.reachedOffset, this.options.lastOffset));
    if (status === FEED_SKIPPED) return CURSOR_SKIPPED;
    if (status === FEED_END) return this.#finish(CURSOR_END);
    if (status === FEED_DAMAGED) return this.#damage(feed.fault, feed.damagePosition);
    if (!this.options.mayBeTorn) return this.#damage('torn', feed.position);
    this.tornBytes = feed.tornBytes;
    return this.#finish(CURSOR_TORN);
  }

  /** True if a sealed, gapless segment hasn't yet shown the offset in its name. Ending now would be damage. */
  get #lacksFirst(): boolean {
    return this.#gapless.lacksFirst && !this.options.mayBeTorn;
  }

  get #ordinal(): number {
    return this.#reader.ordinal + this.rows.next;
  }

  /** Makes the frame that was just parsed the current record, if it is in order and visible. */
  #accept(): CursorStatus {
    const { frame } = this;
    if (frame.offset <= this.#previousOffset) return this.#damage('order', this.framePosition);
    if (frame.offset > this.options.lastOffset) return this.#finish(CURSOR_END);
    const fault = this.#gapless.isChecked ? this.#gapless.faultOf(frame.offset, this.#previousOffset) : '';
    if (fault !== '') return this.#damage(fault, this.framePosition);
    this.offsetBefore = this.#previousOffset;
    this.#previousOffset = frame.offset;
    this.#loaded.at = frame.next;
    this.#feed?.followRun(frame.offset);
    return frame.offset < this.#logStart ? CURSOR_SKIPPED : CURSOR_FRAME;
  }

  #readPrefix(): boolean {
    const prefixBytes = Math.min(this.#reader.prefixBytes, this.#loaded.source.length);
    if (!this.#isInPlace && !this.#refill(prefixBytes)) {
      this.#damage('shrunk', 0);
      return false;
    }
    if (
      this.#reader.readPrefix(this.bytes, Math.min(this.#loaded.end, this.#loaded.source.length), this.frame) ===
      FRAME_OK
    )
      return true;
    this.#damage(this.frame.fault, 0);
    return false;
  }

  /** Loads at least `neededBytes`, or the rest of the segment. Returns false if the file has shrunk. */
  #refill(neededBytes: number): boolean {
    this.rows.forget(this.#reader);
    let wanted = this.#loaded.source.resident === null ? this.readAheadBytes : INLINE_CHUNK_BYTES;
    if (this.prefilter?.image) wanted = Math.min(wanted, PREFILTER_BYTES_MAX);
    if (this.#isNextReadShort) wanted = Math.min(wanted, FIRST_READ_RECORDS_MAX * this.#reader.frameBytesMin);
    this.#isNextReadShort = false;
    const isLoaded = this.#loaded.load(neededBytes, wanted);
    this.bytes = this.#loaded.readBuffer.bytes;
    return isLoaded;
  }

  #damage(fault: FrameFault, position: number): CursorStatus {
    this.fault = fault;
    this.damagePosition = position;
    return this.#finish(CURSOR_DAMAGED);
  }

  #finish(status: CursorStatus): CursorStatus {
    // If offsets are line numbers, trailing blank lines count too, and the next segment's offsets come after them.
    if (this.#reader.numbersLines === true) this.#previousOffset = this.#reader.firstLineOffset! + this.#ordinal - 1;
    this.#isFinal = true;
    this.#final = status;
    return status;
  }
}

/** No particular offset is required. */
const ANY = -1;

/** Checks that the frames of a segment begin with the offset in its name, and leave no offset out. */
class GaplessOrder {
  /** False if the log may have gaps. Also for batches: the feed checks those, since it leaves out unwanted records. */
  isChecked = false;
  /** The offset that the first frame must have. ANY after that frame, or when starting mid-file. */
  #firstOffset = ANY;

  begin(isChecked: boolean, firstOffset: number = ANY): void {
    this.isChecked = isChecked;
    this.#firstOffset = isChecked ? firstOffset : ANY;
  }

  /** True until the segment has shown the offset in its name. */
  get lacksFirst(): boolean {
    return this.#firstOffset !== ANY;
  }

  /** The offset that the frame after `previousOffset` must have; −1 if that is unknown. */
  expectedAfter(previousOffset: number): number {
    if (this.lacksFirst) return this.#firstOffset;
    return this.isChecked && previousOffset >= 0 ? previousOffset + 1 : ANY;
  }

  /** Takes the next frame's offset. Returns why it doesn't fit, or ''. */
  faultOf(offset: number, previousOffset: number): FrameFault {
    const named = this.#firstOffset;
    this.#firstOffset = ANY;
    if (named !== ANY && offset !== named) return 'name';
    return previousOffset < 0 || offset === previousOffset + 1 ? '' : 'gap';
  }
}
