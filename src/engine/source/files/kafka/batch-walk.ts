/**
 * Walks the batch headers of a Kafka partition across its segments, without reading the records.
 *
 * A gigabyte of 16 KiB batches takes 65,000 short reads, about 0.2 s. A file of tiny batches is read in full.
 *
 * Invariants: every length is checked against the file. Nothing is allocated per batch. Once `step` has returned false,
 * it keeps doing so.
 */
import { refuse } from '../../../../core/error-codes.js';
import { FRAME_BYTES_MAX, OFFSET_MAX } from '../../../../core/limits/limits.js';
import { crc32cOf, crc32Of } from '../../../segment/checksum.js';
import {
  BATCH_ATTRIBUTES_AT,
  BATCH_CRC_AT,
  CONTROL_BIT,
  HEAD_BYTES,
  LAST_OFFSET_DELTA_AT,
  LENGTH_AT,
  LENGTH_COUNTS_FROM,
  MAGIC_AT,
  MAX_TIMESTAMP_AT,
  MESSAGE_BYTES_MIN,
  MESSAGE_CRC_AT,
  MESSAGE_TIMESTAMP_AT,
  PRODUCER_ID_AT,
  readLong,
  RECORD_COUNT_AT,
  RECORDS_AT,
  TRANSACTIONAL_BIT,
} from '../../../segment/kafka/layout.js';
import { outcomeOf } from '../../../segment/kafka/transactions.js';
import type { FileFolder } from '../file-folder.js';
import type { BatchMark, SegmentFile } from '../listed-partition.js';
import { fileNameOf } from '../segment-name.js';
import type { SegmentSource } from '../../segment-source.js';

/** The files of a partition. */
export interface KafkaFiles {
  readonly folder: FileFolder;
  /** The names of all entries in the folder. */
  readonly names: readonly string[];
  /** By base offset, at least one. */
  readonly segments: readonly SegmentFile[];
}

/** The part of {@link KafkaFiles} that a walk needs. A single file can provide it too. */
interface WalkedFiles {
  readonly folder: { open(name: string): SegmentSource | undefined; refuseGone(name: string): never };
  readonly segments: readonly Pick<SegmentFile, 'baseOffset'>[];
}

/** Where a batch starts. */
export interface BatchLocation {
  /** Index in `KafkaFiles.segments`. */
  readonly segment: number;
  readonly position: number;
}

/** Calls `use` with a walk that starts at `location`, and closes the walk's file afterwards. */
export function withBatchWalk<T>(files: WalkedFiles, location: BatchLocation, use: (walk: BatchWalk) => T): T {
  const walk = new BatchWalk(files, location);
  try {
    return use(walk);
  } finally {
    walk.close();
  }
}

/** Index of the last segment that begins at `offset` or below; 0 if none does. */
export function segmentAt({ segments }: KafkaFiles, offset: number): number {
  return Math.max(
    0,
    segments.findLastIndex(({ baseOffset }) => baseOffset <= offset),
  );
}

/** The length that a file has now; undefined if there is none of this name. */
export function lengthOf({ folder }: KafkaFiles, name: string): number | undefined {
  const file = folder.open(name);
  file?.close();
  return file?.length;
}

const LEADER_EPOCH_AT = 12;
/** The size of a transaction marker before compaction, and the position of its type: abort (0) or commit (1). */
const MARKER_BYTES = 78;
const MARKER_TYPE_AT = 68;
/** Read sizes: large if headers are close together, small if each read finds only one. */
const NEAR_BYTES = 64 * 1024;
const FAR_BYTES = 4 * 1024;

export class BatchWalk {
  /** Where the batch that was found last starts. */
  segment: number;
  position: number;
  /** The offsets that it covers. A compressed message of magic 0 or 1 may hold records below its `firstOffset`. */
  firstOffset = -1;
  lastOffset = -1;
  /** −1 for a message of magic 0 or 1, which has no leader epoch. */
  leaderEpoch = -1;
  /** Milliseconds. 0 if the broker stored no timestamp, the same as for its records. */
  maxTimestamp = 0;
  checksum = 0;
  isTransactional = false;
  isControl = false;
  /** True for an abort marker that compaction hasn't rewritten. */
  isAbort = false;
  recordCount = 0;
  /** After `step` returned false: true if the bytes at `next` are neither a batch nor a write in progress. */
  isDamaged = false;
  /** Position after the batch, in its segment. */
  next: number;

  readonly #files: WalkedFiles;
  #source: SegmentSource;
  readonly #bytes = new Uint8Array(NEAR_BYTES);
  readonly #view = new DataView(this.#bytes.buffer);
  /** Position of `#bytes[0]` in the segment, and how many are there. */
  #base = 0;
  #held = 0;
  #steps = 0;
  #isMessage = false;
  #producerAt = 0;

  constructor(files: WalkedFiles, { segment, position }: BatchLocation) {
    this.#files = files;
    this.segment = segment;
    this.position = position;
    this.next = position;
    this.#source = this.#open(segment);
  }

  /** Walks one open segment from the batch at `position` on. */
  static within(source: SegmentSource, position: number): BatchWalk {
    const folder = { open: () => source, refuseGone: () => refuse('not_found', 'The segment was deleted.') };
    return new BatchWalk({ folder, segments: [{ baseOffset: 0 }] }, { segment: 0, position });
  }

  close(): void {
    this.#source.close();
  }

  /** Length of the segment that the walk is in. */
  get fileBytes(): number {
    return this.#source.length;
  }

  /** True if the batch is as long as a transaction's marker, whatever its header says. */
  get mayBeMarker(): boolean {
    return this.next - this.position === MARKER_BYTES;
  }

  /** Valid only for a control batch. Undefined if compaction has emptied it. */
  get outcome(): 'abort' | 'commit' | undefined {
    return outcomeOf(this.#view, this.position - this.#base, this.next - this.#base);
  }

  /** Valid only for a transactional batch. */
  get producerId(): bigint {
    return this.#view.getBigInt64(this.#producerAt);
  }

  /** True every 64 steps, which take a few ms at most. A caller with a deadline should then check the clock. */
  get isCheckDue(): boolean {
    return this.#steps % 64 === 0;
  }

  get mark(): BatchMark {
    return {
      baseOffset: this.#files.segments[this.segment]!.baseOffset,
      position: this.position,
      checksum: this.checksum,
    };
  }

  /** True if the batch has the bytes that the broker wrote. Reads all of them. */
  hasRightChecksum(): boolean {
    const bytes = new Uint8Array(this.next - this.position);
    if (this.#source.read(this.position, bytes, 0, bytes.length) < bytes.length) return false;
    return this.#isMessage
      ? crc32Of(bytes, MAGIC_AT, bytes.length) === this.checksum
      : crc32cOf(bytes, BATCH_ATTRIBUTES_AT, bytes.length) === this.checksum;
  }

  /** Moves to the next batch. Returns false if there is no complete one. */
  step(): boolean {
    this.#steps += 1;
    while (this.next === this.#source.length && this.segment < this.#files.segments.length - 1) {
      this.#source.close();
      this.#source = this.#open(this.segment + 1);
      this.segment += 1;
      this.next = 0;
      this.#held = 0;
    }
    const start = this.next;
    const left = this.#source.length - start;
    const isLast = this.segment === this.#files.segments.length - 1;
    if (left < HEAD_BYTES || !this.#load(start, Math.min(left, MARKER_BYTES))) return this.#end(!isLast);
    const view = this.#view;
    const at = start - this.#base;
    const length = view.getInt32(at + LENGTH_AT);
    const magic = view.getUint8(at + MAGIC_AT);
    // A preallocated file ends in zeros while it is written to.
    if (length === 0 && magic === 0 && readLong(view, at) === 0) return this.#end(!isLast);
    const batchBytes = LENGTH_COUNTS_FROM + length;
    const batchBytesMin = magic < 2 ? MESSAGE_BYTES_MIN : RECORDS_AT;
    if (magic > 2 || batchBytes < batchBytesMin || batchBytes > FRAME_BYTES_MAX) return this.#end(true);
    if (batchBytes > left) return this.#end(!isLast);
    if (magic < 2) this.#readMessage(view, at, magic);
    else this.#readBatch(view, at);
    if (this.firstOffset < 0 || this.lastOffset < this.firstOffset || this.lastOffset > OFFSET_MAX) {
      return this.#end(true);
    }
    this.position = start;
    this.next = start + batchBytes;
    this.isAbort = this.isControl && this.mayBeMarker && view.getInt16(at + MARKER_TYPE_AT) === 0;
    return true;
  }

  #end(isDamaged: boolean): false {
    this.isDamaged = isDamaged;
    return false;
  }

  #readBatch(view: DataView, at: number): void {
    const attributes = view.getInt16(at + BATCH_ATTRIBUTES_AT);
    this.#isMessage = false;
    this.firstOffset = readLong(view, at);
    this.lastOffset = this.firstOffset + view.getInt32(at + LAST_OFFSET_DELTA_AT);
    this.leaderEpoch = view.getInt32(at + LEADER_EPOCH_AT);
    this.checksum = view.getUint32(at + BATCH_CRC_AT);
    this.maxTimestamp = Math.max(readLong(view, at + MAX_TIMESTAMP_AT), 0);
    this.isTransactional = (attributes & TRANSACTIONAL_BIT) !== 0;
    this.isControl = (attributes & CONTROL_BIT) !== 0;
    this.recordCount = view.getInt32(at + RECORD_COUNT_AT);
    this.#producerAt = at + PRODUCER_ID_AT;
  }

  #readMessage(view: DataView, at: number, magic: number): void {
    this.#isMessage = true;
    this.firstOffset = readLong(view, at);
    this.lastOffset = this.firstOffset;
    this.leaderEpoch = -1;
    this.checksum = view.getUint32(at + MESSAGE_CRC_AT);
    this.maxTimestamp = magic === 0 ? 0 : Math.max(readLong(view, at + MESSAGE_TIMESTAMP_AT), 0);
    this.isTransactional = false;
    this.isControl = false;
    this.recordCount = 1;
  }

  /** Loads `bytes` bytes from `start` on. Returns false if the segment has shrunk. */
  #load(start: number, bytes: number): boolean {
    const end = this.#base + this.#held;
    if (start >= this.#base && start + bytes <= end) return true;
    const length = start <= end ? NEAR_BYTES : FAR_BYTES;
    this.#base = start;
    this.#held = this.#source.read(start, this.#bytes, 0, Math.min(length, this.#source.length - start));
    return this.#held >= bytes;
  }

  #open(segment: number): SegmentSource {
    const name = fileNameOf(this.#files.segments[segment]!.baseOffset);
    return this.#files.folder.open(name) ?? this.#files.folder.refuseGone(name);
  }
}
