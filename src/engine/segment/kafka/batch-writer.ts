/**
 * Converts delivered plain frames (`plain-frame.ts`) back into uncompressed Kafka batches of magic 2. Offsets,
 * timestamps, keys, values, headers and nulls stay as the broker had them (grammar: `layout.ts`, `batch-records.ts`).
 *
 * A page is one batch of any size, unless an offset delta overflows 32 bits. The batch header is updated after every
 * record, so another thread can continue a page from its bytes alone. Only the checksums wait until `seal`.
 */
import { crc32cOf } from '../checksum.js';
import { copyToPage } from '../copy-chunk.js';
import { readU32, ViewOfBytes } from '../little-endian.js';
import { MARK_KEY_LAST, MARK_NO_TIMESTAMP, MARK_NULL_PAYLOAD, PLAIN_HEADER_BYTES, readMarks } from '../plain-frame.js';
import type { ReplyBatches } from '../reply-format.js';
import {
  BASE_TIMESTAMP_AT,
  BATCH_ATTRIBUTES_AT,
  BATCH_CRC_AT,
  LAST_OFFSET_DELTA_AT,
  LEADER_EPOCH_AT,
  LENGTH_AT,
  LENGTH_COUNTS_FROM,
  MAGIC_AT,
  MAX_TIMESTAMP_AT,
  PRODUCER_EPOCH_AT,
  PRODUCER_ID_AT,
  readLong,
  RECORD_COUNT_AT,
  RECORDS_AT,
  writeLong,
} from './layout.js';
import { RecordHeaders } from './record-headers.js';
import { varintBytes, Varints, writeVarint } from './varints.js';

/**
 * How much longer a batch can be than the plain frames of its records. The worst case is one record of up to 64 MiB
 * without key or headers. Every further record is shorter than its frame.
 */
export const BATCH_MORE_BYTES = 10;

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

  begin(into: Uint8Array, at: number, frames: Uint8Array, frameStart: number): number {
    const view = this.#views.of(into);
    // PERF: `fill` would take longer than all the rest. `add` writes the length and the last offset.
    view.setInt32(at + BATCH_CRC_AT, 0);
    view.setInt16(at + BATCH_ATTRIBUTES_AT, 0);
    view.setInt32(at + RECORD_COUNT_AT, 0);
    writeLong(view, at, offsetOf(frames, frameStart));
    view.setInt32(at + LEADER_EPOCH_AT, -1);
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
      view.setUint32(at + BATCH_CRC_AT, crc32cOf(bytes, at + BATCH_ATTRIBUTES_AT, next));
      at = next;
    }
  }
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
