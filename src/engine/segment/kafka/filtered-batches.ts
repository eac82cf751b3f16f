/**
 * Writes the batches that a consumer gets in place of the fetched ones (docs/contract/kafka-progress.md).
 *
 * `batch-writer.ts` writes the batches, and this file compresses them again.
 *
 * A few records compress badly. So the matches of several compressed batches are joined into one batch.
 */
import {
  AUTO_PACKED_BYTES_MIN,
  JOINED_BYTES_MAX,
  PACKED_BYTES_MIN,
  BATCH_BUFFER_BYTES_KEPT,
  WHOLE_BATCH_BYTES_MIN,
} from '../../../core/limits/fetch-filter-limits.js';
import type { BatchOrigin } from '../batch.js';
import { BATCH_MORE_BYTES, BatchWriter, PROGRESS_BATCH_BYTES, sealBatch } from './batch-writer.js';
import {
  BASE_TIMESTAMP_AT,
  BATCH_ATTRIBUTES_AT,
  CODEC_BITS,
  LAST_OFFSET_DELTA_AT,
  LEADER_EPOCH_AT,
  LENGTH_AT,
  LENGTH_COUNTS_FROM,
  LOG_APPEND_TIME_BIT,
  MAGIC_AT,
  MAX_TIMESTAMP_AT,
  MESSAGE_ATTRIBUTES_AT,
  readLong,
  RECORD_COUNT_AT,
  RECORDS_AT,
} from './layout.js';
import { GZIP, LZ4, type Packed, packRecords, packWithin, SNAPPY } from './pack.js';

/**
 * | value       | a batch whose records were stored compressed is                                             |
 * |-------------|---------------------------------------------------------------------------------------------|
 * | `none`      | uncompressed                                                                                |
 * | `keep`      | in the same codec                                                                           |
 * | `auto`      | in the same codec, unless it is small and the batches so far are smaller than those stored  |
 * | `auto_gzip` | the same, for a client that may lack every other codec than gzip                            |
 * | `auto_lz4`  | the same, but LZ4 stands in for gzip and zstd, which some builds of librdkafka lack         |
 */
export type Compression = 'none' | 'keep' | 'auto' | 'auto_gzip' | 'auto_lz4';

const NO_BATCH = -1;
const NOTHING = new Uint8Array(0);
const NO_VIEW = new DataView(NOTHING.buffer);

/** PERF: a pool of the output buffers of this thread's earlier passes. Allocating costs several percent of a pass. */
const bufferPool: DataView<ArrayBuffer>[] = [];
let pooledBytes = 0;
/** Shared by all instances, because it keeps no state about a batch between calls. */
const writer = new BatchWriter();

export class FilteredBatches {
  /** The bytes written so far. The open batch isn't compressed yet. */
  length = 0;
  readonly #fetched: DataView;
  readonly #compression: Compression;
  #bytes = NOTHING;
  #view = NO_VIEW;
  #batchAt = NO_BATCH;
  /** The position of the fetched batch that has the open batch's first record. */
  #fetchedAt = 0;
  /** True while all records of the open batch come from the fetched batch at `#fetchedAt`, and are unchanged. */
  #isAsStored = true;

  constructor(fetched: DataView, compression: Compression) {
    this.#fetched = fetched;
    this.#compression = compression;
  }

  /** Returns the most that `length` can be after a plain frame of this size was added. */
  lengthWith(frameBytes: number): number {
    return this.length + frameBytes + BATCH_MORE_BYTES;
  }

  /** True if the open batch can't hold this offset. Only a compacted log has such gaps. */
  isTooFar(offset: number): boolean {
    return this.#batchAt !== NO_BATCH && writer.needsNewBatch(readLong(this.#view, this.#batchAt), offset);
  }

  /** The size of the open batch's records if they were stored compressed and may be compressed again, or else 0. */
  get packableBytes(): number {
    if (this.#batchAt === NO_BATCH || this.#compression === 'none') return 0;
    const isCompressed = (attributesOf(this.#fetched, this.#fetchedAt) & CODEC_BITS) !== 0;
    return isCompressed ? this.length - this.#batchAt - RECORDS_AT : 0;
  }

  /** True if the open batch would gain from the matches of further fetched batches. */
  get wantsMore(): boolean {
    const bytes = this.packableBytes;
    if (bytes === 0 || bytes >= JOINED_BYTES_MAX) return false;
    return bytes < WHOLE_BATCH_BYTES_MIN || this.#storedRecords() === undefined;
  }

  /** True if the open batch's header also holds for the fetched batch at `at`, and that is within `spanMax` bytes. */
  canJoin(at: number, spanMax: number): boolean {
    const fetched = this.#fetched;
    const first = this.#fetchedAt;
    if (at - first > spanMax || !isBatch(fetched, first) || !isBatch(fetched, at)) return false;
    if (((attributesOf(fetched, at) ^ attributesOf(fetched, first)) & CODEC_BITS) !== 0) return false;
    const apartMs = timestampOf(fetched, at) - readLong(this.#view, this.#batchAt + BASE_TIMESTAMP_AT);
    return writer.canJoin(originOf(fetched, first), originOf(fetched, at), apartMs);
  }

  /**
   * Adds the plain frame `frames[start, end)` to the open batch, or opens one. It is from the fetched batch at `fetchedAt`,
   * and `isAsStored` is false if it was changed.
   */
  add(frames: Uint8Array, start: number, end: number, fetchedAt: number, isAsStored: boolean): void {
    this.#reserve(this.lengthWith(end - start));
    if (this.#batchAt === NO_BATCH) {
      this.#batchAt = this.length;
      this.#fetchedAt = fetchedAt;
      this.#isAsStored = true;
      this.length = writer.begin(this.#bytes, this.length, frames, start, originOf(this.#fetched, fetchedAt));
    }
    if (!isAsStored || fetchedAt !== this.#fetchedAt) this.#isAsStored = false;
    this.length = writer.add(this.#bytes, this.length, this.#batchAt, frames, start, end);
  }

  /** Closes the open batch, if any. `storedBytes` is the size of all input filtered so far, matching or not. */
  close(storedBytes: number): void {
    const at = this.#batchAt;
    if (at === NO_BATCH) return;
    const attributes = attributesOf(this.#fetched, this.#fetchedAt);
    const compressRecords = this.#compressRecords(attributes & CODEC_BITS, storedBytes);
    this.#batchAt = NO_BATCH;
    if (compressRecords !== undefined) {
      this.#bytes.set(compressRecords.bytes, at + RECORDS_AT);
      this.length = at + RECORDS_AT + compressRecords.bytes.length;
      const attributesAt = at + BATCH_ATTRIBUTES_AT;
      this.#view.setInt16(attributesAt, this.#view.getInt16(attributesAt) | compressRecords.codec);
    }
    sealBatch(this.#bytes, this.#view, at, this.length);
  }

  /** Close the last batch first. */
  get bytes(): Uint8Array {
    return this.#bytes.subarray(0, this.length);
  }

  /** Returns the buffer to the pool. The caller must have copied `bytes` first. */
  release(): void {
    const { length } = this.#bytes;
    if (length === 0 || pooledBytes + length > BATCH_BUFFER_BYTES_KEPT) return;
    bufferPool.push(this.#view);
    pooledBytes += length;
  }

  /** Returns the records of the open batch, if they are to be compressed. `codec` is the stored one. */
  #compressRecords(codec: number, storedBytes: number): Packed | undefined {
    const plainBytes = this.packableBytes;
    if (plainBytes === 0) return undefined;
    const isKept = this.#compression === 'keep';
    const start = this.length - plainBytes;
    // With `auto`, the output should be no larger than the source topic's bytes, even if a progress marker follows.
    const bytesMax = isKept ? Infinity : storedBytes - PROGRESS_BATCH_BYTES - start;
    if (plainBytes < (isKept ? PACKED_BYTES_MIN : AUTO_PACKED_BYTES_MIN) && plainBytes <= bytesMax) return undefined;
    const records = this.#bytes.subarray(start, this.length);
    const stored = this.#storedRecords();
    if (this.#compression === 'auto_lz4') {
      const builtIn = codec === SNAPPY ? SNAPPY : LZ4;
      if (builtIn !== codec || stored === undefined) {
        const bytes = packRecords(builtIn, records);
        // Do so even if the result is larger than the stored batch. Matches come in bursts, so even a view with few
        // matches has batches that match completely.
        return bytes && { codec: builtIn, bytes };
      }
    }
    if (stored !== undefined) return stored.length < plainBytes ? { codec, bytes: stored } : undefined;
    return packWithin(this.#compression === 'auto_gzip' ? GZIP : codec, records, bytesMax);
  }

  /** Returns the fetched batch's records as stored, if they can be sent unchanged as the open batch's records. */
  #storedRecords(): Uint8Array | undefined {
    const [fetched, fetchedAt, view, at] = [this.#fetched, this.#fetchedAt, this.#view, this.#batchAt];
    const isSame =
      this.#isAsStored &&
      (this.#compression !== 'auto_gzip' || (attributesOf(fetched, fetchedAt) & CODEC_BITS) === GZIP) &&
      isBatch(fetched, fetchedAt) &&
      fetched.getInt32(fetchedAt + RECORD_COUNT_AT) === view.getInt32(at + RECORD_COUNT_AT) &&
      readLong(fetched, fetchedAt) === readLong(view, at) &&
      readLong(fetched, fetchedAt + BASE_TIMESTAMP_AT) === readLong(view, at + BASE_TIMESTAMP_AT);
    if (!isSame) return undefined;
    const start = fetched.byteOffset + fetchedAt + RECORDS_AT;
    return new Uint8Array(fetched.buffer, start, sizeOf(fetched, fetchedAt) - RECORDS_AT);
  }

  #reserve(length: number): void {
    if (length <= this.#bytes.length) return;
    const pooled = this.length === 0 ? bufferPool.pop() : undefined;
    pooledBytes -= pooled?.byteLength ?? 0;
    this.#view =
      pooled !== undefined && pooled.byteLength >= length ? pooled : new DataView(new ArrayBuffer(4 * length));
    const bytes = new Uint8Array(this.#view.buffer);
    bytes.set(this.#bytes.subarray(0, this.length));
    this.#bytes = bytes;
  }
}

function sizeOf(fetched: DataView, at: number): number {
  return LENGTH_COUNTS_FROM + fetched.getInt32(at + LENGTH_AT);
}

/**
 * Returns the bytes of a fetched batch, prorated to its offsets `first` to `last`. A message of magic 0 or 1 states
 * only its last offset, so all its bytes count toward that offset.
 */
export function storedBytesOf(fetched: DataView, at: number, first: number, last: number): number {
  const base = readLong(fetched, at);
  const count = isBatch(fetched, at) ? fetched.getInt32(at + LAST_OFFSET_DELTA_AT) + 1 : 1;
  const covered = Math.min(last + 1, base + count) - Math.max(first, base);
  return covered > 0 ? (sizeOf(fetched, at) * covered) / count : 0;
}

function isBatch(fetched: DataView, at: number): boolean {
  return fetched.getUint8(at + MAGIC_AT) === 2;
}

function attributesOf(fetched: DataView, at: number): number {
  return isBatch(fetched, at)
    ? fetched.getInt16(at + BATCH_ATTRIBUTES_AT)
    : fetched.getUint8(at + MESSAGE_ATTRIBUTES_AT);
}

function originOf(fetched: DataView, at: number): BatchOrigin {
  const isLogAppendTime = (attributesOf(fetched, at) & LOG_APPEND_TIME_BIT) !== 0;
  return { leaderEpoch: leaderEpochOf(fetched, at), isLogAppendTime };
}

/** Returns −1 for a message of magic 0 or 1, which has no leader epoch. */
export function leaderEpochOf(fetched: DataView, at: number): number {
  return isBatch(fetched, at) ? fetched.getInt32(at + LEADER_EPOCH_AT) : -1;
}

/** The latest timestamp of a batch, or −1 for a message of magic 0 or 1. */
export function timestampOf(fetched: DataView, at: number): number {
  return isBatch(fetched, at) ? readLong(fetched, at + MAX_TIMESTAMP_AT) : -1;
}

/**
 * Returns the offset range of the batch at `at`, clipped to begin at `from`, and the most records that it can have. The
 * header of a compressed message of magic 0 or 1 states only its last offset.
 */
export function recordsFrom(
  fetched: DataView,
  at: number,
  from: number,
): { first: number; last: number; count: number } {
  const offset = readLong(fetched, at);
  if (!isBatch(fetched, at)) return { first: from, last: offset, count: offset + 1 - from };
  const [first, last] = [Math.max(from, offset), offset + fetched.getInt32(at + LAST_OFFSET_DELTA_AT)];
  return { first, last, count: Math.min(last + 1 - first, fetched.getInt32(at + RECORD_COUNT_AT)) };
}
