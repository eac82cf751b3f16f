/**
 * Writes the batches that a consumer gets in place of the fetched ones (docs/contract/kafka-fetches.md).
 *
 * A batch runs from its first kept record to its last, and has the leader epoch and timestamp type of the fetched one.
 * It has no producer and belongs to no transaction, because the markers that end transactions are left out. Messages of
 * magic 0 and 1 become batches of magic 2.
 */
import { PACKED_BYTES_MIN } from '../../core/limits/fetch-filter-limits.js';
import { crc32cOf } from '../checksum.js';
import { BATCH_MORE_BYTES, BatchWriter } from './batch-writer.js';
import {
  BASE_TIMESTAMP_AT,
  BATCH_ATTRIBUTES_AT,
  BATCH_CRC_AT,
  CODEC_BITS,
  CONTROL_BIT,
  LEADER_EPOCH_AT,
  LENGTH_AT,
  LENGTH_COUNTS_FROM,
  LOG_APPEND_TIME_BIT,
  MAGIC_AT,
  MAX_TIMESTAMP_AT,
  MESSAGE_ATTRIBUTES_AT,
  PRODUCER_EPOCH_AT,
  PRODUCER_ID_AT,
  readLong,
  RECORD_COUNT_AT,
  RECORDS_AT,
  TRANSACTIONAL_BIT,
  writeLong,
} from './layout.js';
import { packRecords } from './pack.js';

const NO_BATCH = -1;
const NOTHING = new Uint8Array(0);
const NO_VIEW = new DataView(NOTHING.buffer);

export class FilteredBatches {
  /** The bytes written so far. The open batch isn't compressed yet. */
  length = 0;
  readonly #fetched: DataView;
  readonly #keepsCodec: boolean;
  readonly #writer = new BatchWriter();
  #bytes = NOTHING;
  #view = NO_VIEW;
  #batchAt = NO_BATCH;

  constructor(fetched: DataView, keepsCodec: boolean) {
    this.#fetched = fetched;
    this.#keepsCodec = keepsCodec;
  }

  /** Returns the most that `length` can be after a plain frame of this size was added. */
  lengthWith(frameBytes: number): number {
    return this.length + frameBytes + BATCH_MORE_BYTES;
  }

  /** True if the open batch can't hold this offset. Only a compacted set of old messages can span that many. */
  isTooFar(offset: number): boolean {
    return this.#batchAt !== NO_BATCH && this.#writer.needsNewBatch(readLong(this.#view, this.#batchAt), offset);
  }

  /** Adds the plain frame `frames[start, end)` to the open batch, or opens one. */
  add(frames: Uint8Array, start: number, end: number): void {
    this.#reserve(this.lengthWith(end - start));
    if (this.#batchAt === NO_BATCH) {
      this.#batchAt = this.length;
      this.length = this.#writer.begin(this.#bytes, this.length, frames, start);
    }
    this.length = this.#writer.add(this.#bytes, this.length, this.#batchAt, frames, start, end);
  }

  /** Closes the open batch, if there is one. Its records came from the fetched batch at `fetchedAt`. */
  close(fetchedAt: number): void {
    const at = this.#batchAt;
    if (at === NO_BATCH) return;
    this.#batchAt = NO_BATCH;
    const attributes = attributesOf(this.#fetched, fetchedAt);
    const codec = this.#keepsCodec ? this.#pack(attributes & CODEC_BITS, at + RECORDS_AT) : 0;
    this.#view.setInt32(at + LEADER_EPOCH_AT, leaderEpochOf(this.#fetched, fetchedAt));
    this.#view.setInt16(at + BATCH_ATTRIBUTES_AT, (attributes & LOG_APPEND_TIME_BIT) | codec);
    seal(this.#bytes, this.#view, at, this.length);
  }

  /** Returns the batches in memory of their own. Close the last one first. */
  copy(): Uint8Array<ArrayBuffer> {
    return this.#bytes.slice(0, this.length);
  }

  /** Compresses the records from `start` on if that pays, and returns the codec that they then have. */
  #pack(codec: number, start: number): number {
    if (codec === 0 || this.length - start < PACKED_BYTES_MIN) return 0;
    const packed = packRecords(codec, this.#bytes.subarray(start, this.length));
    if (packed === undefined) return 0;
    this.#bytes.set(packed, start);
    this.length = start + packed.length;
    return codec;
  }

  #reserve(length: number): void {
    if (length <= this.#bytes.length) return;
    const bytes = new Uint8Array(4 * length);
    bytes.set(this.#bytes.subarray(0, this.length));
    this.#bytes = bytes;
    this.#view = new DataView(bytes.buffer);
  }
}

/** One record. Its key is version 0 and type 1 (COMMIT); its value is version 0 and coordinator epoch 0. */
const COMMIT_RECORD = Uint8Array.of(32, 0, 0, 0, 8, 0, 0, 0, 1, 12, 0, 0, 0, 0, 0, 0, 0);
/** Brokers count producer ids up from 0. */
const NOBODY = Number.MAX_SAFE_INTEGER;

export const PROGRESS_BATCH_BYTES = RECORDS_AT + COMMIT_RECORD.length;

/** A control batch with a COMMIT record, or with no record, as compaction leaves it. */
export type Marker = 'commit' | 'empty';

/** Returns the marker that moves a consumer past `offset`, which the fetched batch at `fetchedAt` reached. */
export function progressBatch(marker: Marker, offset: number, fetched: DataView, fetchedAt: number): Uint8Array {
  const bytes = Buffer.allocUnsafe(marker === 'commit' ? PROGRESS_BATCH_BYTES : RECORDS_AT).fill(0);
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const timestamp = isBatch(fetched, fetchedAt) ? readLong(fetched, fetchedAt + MAX_TIMESTAMP_AT) : -1;
  writeLong(view, 0, offset);
  view.setInt32(LEADER_EPOCH_AT, leaderEpochOf(fetched, fetchedAt));
  view.setInt8(MAGIC_AT, 2);
  view.setInt16(BATCH_ATTRIBUTES_AT, TRANSACTIONAL_BIT | CONTROL_BIT);
  writeLong(view, BASE_TIMESTAMP_AT, timestamp);
  writeLong(view, MAX_TIMESTAMP_AT, timestamp);
  writeLong(view, PRODUCER_ID_AT, NOBODY);
  // A marker has no base sequence.
  view.setInt32(PRODUCER_EPOCH_AT + 2, -1);
  if (marker === 'commit') {
    view.setInt32(RECORD_COUNT_AT, 1);
    bytes.set(COMMIT_RECORD, RECORDS_AT);
  }
  seal(bytes, view, 0, bytes.length);
  return bytes;
}

function seal(bytes: Uint8Array, view: DataView, at: number, end: number): void {
  view.setInt32(at + LENGTH_AT, end - at - LENGTH_COUNTS_FROM);
  view.setUint32(at + BATCH_CRC_AT, crc32cOf(bytes, at + BATCH_ATTRIBUTES_AT, end));
}

function isBatch(fetched: DataView, at: number): boolean {
  return fetched.getUint8(at + MAGIC_AT) === 2;
}

function attributesOf(fetched: DataView, at: number): number {
  return isBatch(fetched, at)
    ? fetched.getInt16(at + BATCH_ATTRIBUTES_AT)
    : fetched.getUint8(at + MESSAGE_ATTRIBUTES_AT);
}

/** A message of magic 0 or 1 has none, which is −1. */
export function leaderEpochOf(fetched: DataView, at: number): number {
  return isBatch(fetched, at) ? fetched.getInt32(at + LEADER_EPOCH_AT) : -1;
}
