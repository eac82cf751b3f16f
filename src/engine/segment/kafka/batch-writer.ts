/**
 * Converts delivered plain frames (`plain-frame.ts`) back into uncompressed Kafka batches of magic 2. Offsets,
 * timestamps, keys, values, headers and nulls stay as the broker had them (grammar: `layout.ts`, `batch-records.ts`).
 * It serves the pages of scans, and the Fetch replies of views (`filtered-batches.ts`).
 *
 * A batch runs from its first record to its last, and has the leader epoch and timestamp type that its records were
 * stored with. It has no producer and belongs to no transaction, because the markers that end transactions are left
 * out. The header is updated after every record, so another thread can continue a batch from its bytes alone. Only the
 * checksums wait until `seal`.
 *
 * A progress marker moves a consumer past offsets without a match. It is a control batch with a producer id that no
 * real producer has.
 */
import type { BatchOrigin } from '../batch.js';
import { crc32cOf } from '../checksum.js';
import { copyToPage } from '../copy-chunk.js';
import { readU32, ViewOfBytes } from '../little-endian.js';
import { MARK_KEY_LAST, MARK_NO_TIMESTAMP, MARK_NULL_PAYLOAD, PLAIN_HEADER_BYTES, readMarks } from '../plain-frame.js';
import type { ReplyBatches } from '../reply-format.js';
import {
  BASE_TIMESTAMP_AT,
  BATCH_ATTRIBUTES_AT,
  BATCH_CRC_AT,
  CONTROL_BIT,
  LAST_OFFSET_DELTA_AT,
  LEADER_EPOCH_AT,
  LENGTH_AT,
  LENGTH_COUNTS_FROM,
  LOG_APPEND_TIME_BIT,
  MAGIC_AT,
  MAX_TIMESTAMP_AT,
  PRODUCER_EPOCH_AT,
  PRODUCER_ID_AT,
  readLong,
  RECORD_COUNT_AT,
  RECORDS_AT,
  TRANSACTIONAL_BIT,
  writeLong,
} from './layout.js';
import { RecordHeaders } from './record-headers.js';
import { varintBytes, Varints, writeVarint } from './varints.js';

/**
 * How much longer a batch can be than the plain frames of its records. The worst case is one record of up to 64 MiB
 * without key or headers. Every further record is shorter than its frame.
 */
export const BATCH_MORE_BYTES = 10;

/**
 * Records whose timestamps are further apart don't share a batch. Some clients read a record's delta as 32 bits, or add
 * it to another time than −1 if the first record has no timestamp.
 */
const JOINED_MS_MAX = 2 ** 30;

const OFFSET_DELTA_MAX = 0x7fff_ffff;
const NO_TIMESTAMP = -1;
const TWO_POW_32 = 0x1_0000_0000;

export class BatchWriter implements ReplyBatches {
  readonly headerBytes = RECORDS_AT;
  readonly moreBytes = BATCH_MORE_BYTES;
  readonly #headers = new RecordHeaders();
  readonly #views = new ViewOfBytes();

  needsNewBatch(first: number, offset: number): boolean {
    return offset - first > OFFSET_DELTA_MAX;
  }

  canJoin(first: BatchOrigin, next: BatchOrigin, apartMs: number): boolean {
    if (first.leaderEpoch !== next.leaderEpoch || first.isLogAppendTime !== next.isLogAppendTime) return false;
    // With LogAppendTime, consumers give all records the header's time.
    return Math.abs(apartMs) <= (first.isLogAppendTime ? 0 : JOINED_MS_MAX);
  }

  begin(into: Uint8Array, at: number, frames: Uint8Array, frameStart: number, origin: BatchOrigin): number {
    const view = this.#views.of(into);
    // PERF: `fill` would take longer than all the rest. `add` writes the length and the last offset.
    view.setInt32(at + BATCH_CRC_AT, 0);
    view.setInt16(at + BATCH_ATTRIBUTES_AT, origin.isLogAppendTime ? LOG_APPEND_TIME_BIT : 0);
    view.setInt32(at + RECORD_COUNT_AT, 0);
    writeLong(view, at, offsetOf(frames, frameStart));
    view.setInt32(at + LEADER_EPOCH_AT, origin.leaderEpoch);
    view.setInt8(at + MAGIC_AT, 2);
    writeLong(view, at + BASE_TIMESTAMP_AT, millisecondsOf(frames, frameStart));
    writeLong(view, at + MAX_TIMESTAMP_AT, NO_TIMESTAMP);
    writeLong(view, at + PRODUCER_ID_AT, -1);
    // Epoch and base sequence.
    view.setInt16(at + PRODUCER_EPOCH_AT, -1);
    view.setInt32(at + PRODUCER_EPOCH_AT + 2, -1);
    return at + RECORDS_AT;
  }

  add(into: Uint8Array, at: number, batchAt: number, frames: Uint8Array, frameStart: number, frameEnd: number): number {
    const view = this.#views.of(into);
    const headers = this.#headers;
    const marks = readMarks(frames, frameStart);
    const payloadStart = frameStart + PLAIN_HEADER_BYTES;
    const payloadBytes = readU32(frames, frameStart + 52);
    const valueBytes = (marks & MARK_NULL_PAYLOAD) === 0 ? payloadBytes : -1;
    headers.read(frames, payloadStart + payloadBytes, frameEnd, (marks & MARK_KEY_LAST) !== 0);
    const offsetDelta = offsetOf(frames, frameStart) - readLong(view, batchAt);
    const timestamp = millisecondsOf(frames, frameStart);
    const timestampDelta = timestamp - readLong(view, batchAt + BASE_TIMESTAMP_AT);
    const recordBytes =
      1 +
      varintBytes(timestampDelta) +
      varintBytes(offsetDelta) +
      fieldBytes(headers.keyBytes) +
      fieldBytes(valueBytes) +
      varintBytes(headers.count) +
      headers.storedBytes;
    let to = writeVarint(into, at, recordBytes);
    into[to++] = 0;
    to = writeVarint(into, to, timestampDelta);
    to = writeVarint(into, to, offsetDelta);
    to = writeField(into, to, frames, headers.keyStart, headers.keyBytes);
    to = writeField(into, to, frames, payloadStart, valueBytes);
    to = writeVarint(into, to, headers.count);
    to = headers.write(into, to);
    view.setInt32(batchAt + LENGTH_AT, to - batchAt - LENGTH_COUNTS_FROM);
    view.setInt32(batchAt + LAST_OFFSET_DELTA_AT, offsetDelta);
    const latest = Math.max(readLong(view, batchAt + MAX_TIMESTAMP_AT), timestamp);
    writeLong(view, batchAt + MAX_TIMESTAMP_AT, latest);
    view.setInt32(batchAt + RECORD_COUNT_AT, view.getInt32(batchAt + RECORD_COUNT_AT) + 1);
    return to;
  }

  seal(bytes: Uint8Array, end: number): void {
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    for (let at = 0; at < end;) {
      const next = at + LENGTH_COUNTS_FROM + view.getInt32(at + LENGTH_AT);
      sealBatch(bytes, view, at, next);
      at = next;
    }
  }

  /**
   * A scan doesn't know which client will read its page, so the marker has no record. With a COMMIT record, librdkafka
   * could commit past matches that it hasn't delivered, and a reader that ignores the control bit would see a record.
   */
  buildMarker(offset: number, leaderEpoch: number): Uint8Array {
    return progressBatch('empty', offset, leaderEpoch, NO_TIMESTAMP);
  }
}

/** One record. Its key is version 0 and type 1 (COMMIT); its value is version 0 and coordinator epoch 0. */
const COMMIT_RECORD = Uint8Array.of(32, 0, 0, 0, 8, 0, 0, 0, 1, 12, 0, 0, 0, 0, 0, 0, 0);
/** Brokers count producer ids up from 0. */
const UNUSED_PRODUCER_ID = Number.MAX_SAFE_INTEGER;

export const PROGRESS_BATCH_BYTES = RECORDS_AT + COMMIT_RECORD.length;

/** A control batch with a COMMIT record, or with no record, as compaction leaves it. */
export type Marker = 'commit' | 'empty';

/** Returns a marker that moves a consumer past `offset`. Pass the epoch and time of the batch that reached `offset`. */
export function progressBatch(marker: Marker, offset: number, leaderEpoch: number, timestamp: number): Uint8Array {
  const bytes = Buffer.allocUnsafe(marker === 'commit' ? PROGRESS_BATCH_BYTES : RECORDS_AT).fill(0);
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  writeLong(view, 0, offset);
  view.setInt32(LEADER_EPOCH_AT, leaderEpoch);
  view.setInt8(MAGIC_AT, 2);
  view.setInt16(BATCH_ATTRIBUTES_AT, TRANSACTIONAL_BIT | CONTROL_BIT);
  writeLong(view, BASE_TIMESTAMP_AT, timestamp);
  writeLong(view, MAX_TIMESTAMP_AT, timestamp);
  writeLong(view, PRODUCER_ID_AT, UNUSED_PRODUCER_ID);
  // A marker has no base sequence.
  view.setInt32(PRODUCER_EPOCH_AT + 2, -1);
  if (marker === 'commit') {
    view.setInt32(RECORD_COUNT_AT, 1);
    bytes.set(COMMIT_RECORD, RECORDS_AT);
  }
  sealBatch(bytes, view, 0, bytes.length);
  return bytes;
}

/** Writes the length and the checksum of the batch `bytes[at, end)`. */
export function sealBatch(bytes: Uint8Array, view: DataView, at: number, end: number): void {
  view.setInt32(at + LENGTH_AT, end - at - LENGTH_COUNTS_FROM);
  view.setUint32(at + BATCH_CRC_AT, crc32cOf(bytes, at + BATCH_ATTRIBUTES_AT, end));
}

/**
 * Timestamps in milliseconds, −1 for none, of the records that start at `positions` in batches from the start of
 * `bytes`.
 */
export function batchTimestamps(bytes: Uint8Array, positions: readonly number[]): number[] {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const varints = new Varints();
  let batchAt = 0;
  let next = 0;
  return positions.map((position) => {
    while (position >= next) {
      batchAt = next;
      next += LENGTH_COUNTS_FROM + view.getInt32(batchAt + LENGTH_AT);
    }
    varints.start(bytes, position, next);
    varints.next();
    varints.at += 1;
    return readLong(view, batchAt + BASE_TIMESTAMP_AT) + varints.nextLong();
  });
}

function offsetOf(frames: Uint8Array, at: number): number {
  return readU32(frames, at + 28) * TWO_POW_32 + readU32(frames, at + 24);
}

/** Returns a frame's timestamp in milliseconds. It divides in halves, because the microseconds may exceed 2^53. */
function millisecondsOf(frames: Uint8Array, at: number): number {
  if ((readMarks(frames, at) & MARK_NO_TIMESTAMP) !== 0) return NO_TIMESTAMP;
  const high = readU32(frames, at + 36);
  const low = readU32(frames, at + 32);
  return Math.floor(high / 1000) * TWO_POW_32 + Math.floor(((high % 1000) * TWO_POW_32 + low) / 1000);
}

/** Bytes of a key or value with its length; −1 is null. */
function fieldBytes(length: number): number {
  return varintBytes(length) + Math.max(length, 0);
}

function writeField(into: Uint8Array, at: number, from: Uint8Array, start: number, length: number): number {
  return copyToPage(from, start, length, into, writeVarint(into, at, length));
}
