/**
 * Unpacks stored batches into plain frames for the frame cursor (`segment/batch.ts`, `segment/plain-frame.ts`).
 *
 * The feed has its own read buffer of stored bytes, because one batch may fill the cursor's many times. For
 * example, a batch of 300 KiB that unpacks to 3 MiB is read once and written in three parts. Small batches are the
 * other way round: the WebAssembly kernel writes many consecutive ones (a run) at once, and the feed then tracks which
 * batch of the run the cursor is in.
 *
 * Invariants: a batch that ends below the first wanted offset is skipped without unpacking. The caller stops after END,
 * TORN or DAMAGED. Only decompression libraries allocate per batch.
 */
import type { Kernel } from '../../core/kernel.js';
import { OFFSET_MAX } from '../../core/limits/limits.js';
import { Batch, type BatchOrigin, type BatchReader } from '../segment/batch.js';
import {
  FRAME_CORRUPT,
  FRAME_END,
  FRAME_NEEDS_BYTES,
  FRAME_OK,
  FRAME_SKIPPED,
  type FrameFault,
  type FrameStatus,
} from '../segment/frame.js';
import type { CursorMark, CursorOptions } from './cursor-place.js';
import { LoadedBytes } from './loaded-bytes.js';
import type { SegmentSource } from './segment-source.js';
import { ReadBuffer } from './read-buffer.js';

/** Frames were written. */
export const FEED_FRAMES = 0;
/** There are no more visible records up to `reachedOffset`. Check the clock and call again. */
export const FEED_SKIPPED = 1;
/** The segment is at its end. */
export const FEED_END = 2;
/** The segment ends in an unfinished batch. */
export const FEED_TORN = 3;
/** The segment is damaged at `damagePosition`; `fault` says how. */
export const FEED_DAMAGED = 4;

export type FeedStatus = 0 | 1 | 2 | 3 | 4;

/**
 * Minimum size of a read, so that small batches share one. Larger reads would be wasted: a slice counts unpacked bytes,
 * and the next slice reads again whatever this one left in the read buffer.
 */
const READ_BYTES_MIN = 64 * 1024;

/** Only a larger batch uses more of the read buffer. Kafka's default limit for a batch is 1 MiB plus 12 bytes. */
const ORDINARY_BYTES = 1088 * 1024;

export class BatchFeed {
  /** Segment position of the current batch, or of the next one once all its frames are written. */
  position = 0;
  /** Segment position of the most recently accepted batch. */
  batchPosition = 0;
  /** Of the most recently accepted batch. `open` keeps it, because the next segment may have no batch. */
  readonly origin: BatchOrigin = { leaderEpoch: -1, isLogAppendTime: false };
  /** Highest offset of the finished batches, or −1 before the first. */
  reachedOffset = -1;
  damagePosition = 0;
  fault: FrameFault = '';
  /** Bytes that a crash left behind and that were skipped, since `open`. */
  skippedBytes = 0;
  /** True if some of the batch at `position` was read already. */
  hasBegun = false;
  /** After `next`: how many bytes of frames it wrote. */
  written = 0;
  /** After `next`: the size of the next frame if it didn't fit, otherwise 0. */
  needed = 0;
  /** A run takes only batches that end at or before this position. Within a run there is no FEED_SKIPPED. */
  runEnd = Number.POSITIVE_INFINITY;
  /** The last offset of the current batch if that is part of a run, otherwise infinity. */
  lastInBatch = Number.POSITIVE_INFINITY;

  readonly #kernel: Kernel | undefined;
  /** Stored bytes; made with the first segment that needs them. */
  #loaded!: LoadedBytes;
  #reader!: BatchReader;
  readonly #batch = new Batch();
  readonly #following = new Batch();
  #options!: CursorOptions;
  #wantedFrom = 0;
  /** True while records of `#batch` wait to be written. */
  #isUnpacked = false;
  /** True until the first batch after `open`, if an earlier slice already read part of that batch. */
  #isResumed = false;
  /** True if the next batch must be read to its end although no record of it may be wanted any more. */
  #mustFinish = false;
  /** True if the next batch is the first of the segment. */
  #isAtStart = false;
  /** True once a batch has passed the checks of its offsets, since `open`. */
  #hasChecked = false;
  /** The batches from the current one up to this position are in the read buffer, and have passed their checksums. */
  #verifiedEnd = 0;

  /** With a kernel, the stored bytes are in its memory. */
  constructor(kernel?: Kernel) {
    this.#kernel = kernel;
  }

  /** Starts at `mark`, like the cursor's `open`. Returns false if the segment is damaged. */
  open(source: SegmentSource, reader: BatchReader, options: CursorOptions, mark: CursorMark): boolean {
    this.#loaded ??= new LoadedBytes(new ReadBuffer(ORDINARY_BYTES, this.#kernel, 'packed'));
    this.#loaded.open(source);
    this.#reader = reader;
    // Only Kafka's reader sets these three.
    this.#batch.producerId = undefined;
    this.#batch.leaderEpoch = -1;
    this.#batch.isLogAppendTime = false;
    this.#options = options;
    this.#hasChecked = false;
    this.skippedBytes = 0;
    this.runEnd = Number.POSITIVE_INFINITY;
    if (reader.prefixBytes > 0 && !this.#readPrefix()) return false;
    this.seek(mark);
    this.#mustFinish = this.#isResumed && options.hasUncheckedLengths === true;
    if (this.position <= source.length) return true;
    this.#damage('shrunk', source.length);
    return false;
  }

  /** Goes on at `mark` in the open segment. */
  seek(mark: CursorMark): void {
    this.#wantedFrom = Math.max(this.#options.wantedFrom ?? 0, mark.previousOffset + 1);
    this.#isUnpacked = false;
    this.#mustFinish = false;
    this.#verifiedEnd = 0;
    this.lastInBatch = Number.POSITIVE_INFINITY;
    this.hasBegun = this.#isResumed = mark.ordinal > 0;
    this.#isAtStart = mark.position === 0 && !this.#isResumed;
    this.reachedOffset = mark.previousOffset;
    this.position = this.batchPosition = Math.max(mark.position, this.#reader.prefixBytes);
    this.#loaded.moveTo(this.position);
  }

  /** True if the first batch since `open` fits what came before it. The batch isn't unpacked for that. */
  followsOn(): boolean {
    return (this.#hasChecked ||= this.#readBatch() === FRAME_OK && this.#findOffsetFault() === '');
  }

  /** True from a batch's first record until the step after its last. The small batches of a run don't count. */
  get isInBatch(): boolean {
    return this.#isUnpacked;
  }

  /** Highest offset that the segment's prefix announces; −1 if there is none. */
  get announcedOffset(): number {
    return this.#reader.announcedOffset;
  }

  /** True if the feed was opened at a batch that begins at or before `offset`. Call it before `next`. */
  startsAtOrBefore(offset: number): boolean {
    return this.#readBatch() === FRAME_OK && this.#batch.firstOffset <= offset;
  }

  /** Bytes from the start of the unfinished batch to the end of the segment, after TORN. */
  get tornBytes(): number {
    return this.#loaded.source.length - this.position;
  }

  /** Writes the next frames to `into[0, end)`, or a run of about that size to `into[0, room)`: see `written` and `needed`. */
  next(into: Uint8Array, end: number, capacity: number = end): FeedStatus {
    this.written = 0;
    this.needed = 0;
    if (this.#isUnpacked) return this.#write(into, end);
    if (this.lastInBatch < Number.POSITIVE_INFINITY) return this.#leaveBatch();
    switch (this.#readBatch(into === this.#kernel?.readBuffer ? capacity : 0, end)) {
      case FRAME_OK:
        return this.written > 0 ? FEED_FRAMES : this.#take(into, end);
      case FRAME_SKIPPED:
        if (this.#loaded.base + this.#batch.next === this.#loaded.source.length && this.#lacksFirst) {
          return this.#damage(this.#batch.fault, this.position);
        }
        this.skippedBytes += this.#batch.tornBytes;
        this.#loaded.at = this.#batch.next;
        this.position = this.#loaded.position;
        return FEED_SKIPPED;
      case FRAME_END:
        return this.#lacksFirst ? this.#damage('name', this.position) : FEED_END;
      case FRAME_CORRUPT:
        return this.#damage(this.#batch.fault, this.position);
      default:
        return FEED_TORN;
    }
  }

  /** Call it with the offset of the cursor's frame. In a run, it moves on to that frame's batch. */
  followRun(offset: number): void {
    while (offset > this.lastInBatch) {
      this.#leaveBatch();
      this.#enterBatchOfRun();
    }
  }

  /**
   * Loads the whole next batch into the read buffer and parses its header. With `runCapacity`, it may write a run of about
   * `runBytes` instead.
   */
  #readBatch(runCapacity = 0, runBytes = 0): FrameStatus {
    const batch = this.#batch;
    batch.expectedOffset = this.#expectedOffset;
    batch.isVerified = this.#loaded.position < this.#verifiedEnd;
    for (;;) {
      if (runCapacity > 0 && this.#writeRun(runBytes, runCapacity)) return FRAME_OK;
      const left = this.#loaded.left;
      const status = this.#reader.read(this.#loaded.readBuffer.bytes, this.#loaded.at, this.#loaded.end, left, batch);
      this.position = this.#loaded.base + batch.start;
      if (status !== FRAME_NEEDS_BYTES) return status;
      this.#loaded.at = batch.start;
      if (this.#loaded.load(batch.needed, Math.max(runBytes, READ_BYTES_MIN))) continue;
      batch.fault = 'shrunk';
      return FRAME_CORRUPT;
    }
  }

  /** Returns true if it wrote a run. Its batches are consecutive and within the offset limits, so need no check. */
  #writeRun(enough: number, capacity: number): boolean {
    const { firstOffset: named = 0, lastOffset, endsBefore = OFFSET_MAX, onBatch } = this.#options;
    const offset = this.reachedOffset + 1;
    if (this.#isAtStart || offset < Math.max(named, this.#wantedFrom) || onBatch !== undefined) return false;
    const { readBuffer, base, at, end } = this.#loaded;
    const runEnd = Math.max(at, Math.min(end, this.runEnd - base));
    const offsetEnd = Math.min(lastOffset + 1, endsBefore);
    this.written = this.#reader.writeRun?.(readBuffer.bytes, at, runEnd, enough, capacity, offset, offsetEnd) ?? 0;
    if (this.written === 0) return false;
    this.#hasChecked = true;
    this.#isResumed = false;
    this.#enterBatchOfRun();
    return true;
  }

  #enterBatchOfRun(): void {
    this.#reader.readInRun!(this.#loaded.readBuffer.bytes, this.#loaded.at, this.#batch);
    this.lastInBatch = this.#batch.lastOffset;
    this.#acceptBatch();
  }

  #acceptBatch(): void {
    this.batchPosition = this.position;
    this.hasBegun = true;
    this.origin.leaderEpoch = this.#batch.leaderEpoch;
    this.origin.isLogAppendTime = this.#batch.isLogAppendTime;
  }

  #take(into: Uint8Array, end: number): FeedStatus {
    const batch = this.#batch;
    const misplaced = this.#findOffsetFault();
    if (misplaced !== '') return this.#damage(misplaced, this.position);
    this.#hasChecked = true;
    if (batch.firstOffset > this.#options.lastOffset) return FEED_END;
    const isWanted = batch.lastOffset >= this.#wantedFrom || this.#mustFinish;
    if (isWanted && batch.producerId !== undefined) {
      const isCommitted = this.#options.isCommitted!(batch, this.position);
      if (isCommitted === undefined) return FEED_END;
      batch.hasRecords = isCommitted;
    }
    this.#isResumed = false;
    this.#isAtStart = false;
    this.#acceptBatch();
    const { onBatch } = this.#options;
    if (onBatch !== undefined && this.#reader.describe !== undefined) {
      onBatch(this.#reader.describe(this.#loaded.readBuffer.bytes, batch), batch, this.position);
    }
    if (!batch.hasRecords || !isWanted) return this.#leaveBatch();
    const fault = this.#reader.unpack(this.#loaded.readBuffer.bytes, batch, this.#wantedFrom);
    if (fault !== '') return this.#damage(fault, this.position);
    this.#isUnpacked = true;
    return this.#write(into, end);
  }

  /** Returns why the batch's offsets can't be right, or ''. */
  #findOffsetFault(): FrameFault {
    const fault = this.#isResumed ? '' : this.#orderFault();
    return fault === '' && this.#reader.hasUncheckedOffsets === true && this.#overlapsLaterBatches()
      ? 'overlap'
      : fault;
  }

  /**
   * True if the batch claims offsets that belong to later batches. This must be known before its records are delivered:
   * a reader that stored such an offset would skip the records that really have it. A gap before the batch only
   * triggers the check, because compaction leaves gaps too.
   */
  #overlapsLaterBatches(): boolean {
    const { firstOffset, lastOffset } = this.#batch;
    const { firstOffset: named = 0, endsBefore = Number.POSITIVE_INFINITY } = this.#options;
    if (lastOffset >= endsBefore) return true;
    if (firstOffset <= Math.max(this.reachedOffset + 1, named)) return false;
    const following = this.#followingOffset();
    return following < 0 ? this.#skipsWatermark() : following <= lastOffset;
  }

  /**
   * For a last batch after a gap: true if the high watermark is in the batch or the gap. A real watermark is always at
   * the end of a batch.
   */
  #skipsWatermark(): boolean {
    const batch = this.#batch;
    const { lastVisible = this.#options.lastOffset, isNewest = false, firstOffset: named = 0 } = this.#options;
    const isGapKnown = this.#isAtStart || this.reachedOffset >= 0;
    if (!isNewest || !isGapKnown || named > lastVisible || batch.lastOffset <= lastVisible) return false;
    // The last stable offset is the start of a batch, and may follow a gap in a replica of a compacted log.
    const isTransactional = this.#reader.describe?.(this.#loaded.readBuffer.bytes, batch).transaction !== undefined;
    return !isTransactional || batch.firstOffset !== lastVisible + 1;
  }

  /** First offset of the batch after this one; −1 if no readable one follows. The reader is left at this batch. */
  #followingOffset(): number {
    const following = this.#following;
    const batchBytes = this.#batch.next - this.#batch.start;
    const left = this.#loaded.source.length - this.position - batchBytes;
    if (left === 0) return -1;
    let status: FrameStatus;
    do
      status = this.#reader.read(
        this.#loaded.readBuffer.bytes,
        this.#loaded.at + batchBytes,
        this.#loaded.end,
        left,
        following,
      );
    while (status === FRAME_NEEDS_BYTES && this.#loaded.load(batchBytes + following.needed, READ_BYTES_MIN));
    this.#verifiedEnd = this.position + batchBytes + (status === FRAME_OK ? following.next - following.start : 0);
    this.#readBatch();
    return status === FRAME_OK ? following.firstOffset : -1;
  }

  /** True if a sealed, gapless segment hasn't yet shown the offset in its name. Ending now would be damage. */
  get #lacksFirst(): boolean {
    const { firstOffset, isGapless, mayBeTorn } = this.#options;
    return this.#isAtStart && firstOffset !== undefined && isGapless === true && !mayBeTorn;
  }

  /** In a segment without gaps, the offset that the next record must have; −1 if that is unknown. */
  get #expectedOffset(): number {
    const { firstOffset = -1, isGapless } = this.#options;
    if (isGapless !== true || this.#isResumed) return -1;
    return this.#isAtStart && firstOffset >= 0 ? firstOffset : this.reachedOffset < 0 ? -1 : this.reachedOffset + 1;
  }

  /** Returns why the batch's offset doesn't fit the previous batch or the file name, or ''. */
  #orderFault(): FrameFault {
    const { firstOffset } = this.#batch;
    const { firstOffset: named = firstOffset, isGapless = false, followsOffset } = this.#options;
    if (this.#isAtStart && (isGapless ? firstOffset !== named : firstOffset < named)) return 'name';
    if (firstOffset <= this.reachedOffset) return 'order';
    if (firstOffset < named) return 'name';
    if (this.#isAtStart && this.reachedOffset === followsOffset) return '';
    return isGapless && this.reachedOffset >= 0 && firstOffset > this.reachedOffset + 1 ? 'gap' : '';
  }

  /** Writes as many frames as fit. Moves on to the next batch if no record is left. */
  #write(into: Uint8Array, end: number): FeedStatus {
    const reader = this.#reader;
    this.written = reader.write(into, 0, end);
    if (this.written > 0) return FEED_FRAMES;
    if (reader.fault !== '') return this.#damage(reader.fault, this.position);
    this.needed = reader.needed;
    if (this.needed > 0) return FEED_FRAMES;
    this.#isUnpacked = false;
    return this.#leaveBatch();
  }

  /** Moves on to the next batch. */
  #leaveBatch(): FeedStatus {
    const { next, lastOffset } = this.#batch;
    this.#loaded.at = next;
    this.position = this.#loaded.base + next;
    this.reachedOffset = Math.max(this.reachedOffset, lastOffset);
    this.hasBegun = false;
    this.#mustFinish = false;
    this.lastInBatch = Number.POSITIVE_INFINITY;
    return FEED_SKIPPED;
  }

  #readPrefix(): boolean {
    const batch = this.#batch;
    const prefixBytes = Math.min(this.#reader.prefixBytes, this.#loaded.source.length);
    if (!this.#loaded.load(prefixBytes, READ_BYTES_MIN)) {
      this.#damage('shrunk', 0);
      return false;
    }
    if (this.#reader.readPrefix(this.#loaded.readBuffer.bytes, this.#loaded.end, batch) === FRAME_OK) return true;
    this.#damage(batch.fault, 0);
    return false;
  }

  #damage(fault: FrameFault, position: number): FeedStatus {
    this.fault = fault;
    this.damagePosition = position;
    // The batch is only too large, not damaged, so a Fetch may skip past it.
    if (fault === 'unpacked_size') this.batchPosition = position;
    return FEED_DAMAGED;
  }
}
