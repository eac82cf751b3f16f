/**
 * The interface for writing a segment format's records into scan replies. Each format's folder implements it in
 * `reply.ts`.
 *
 * A page is one reply to a scan. It collects each matching record as a frame: the bytes of that one record. Most
 * formats use the common layout of `plain-frame.ts`, the "plain frame", for which this file also has accessors.
 */
import type { BatchOrigin } from './batch.js';
import { readU32 } from './little-endian.js';
import { MARK_NULL_PAYLOAD, MARK_ODD_HEADERS, PLAIN_HEADER_BYTES, readMarks } from './plain-frame.js';
import type { RecordParts } from './record-parts.js';

export interface ReplyFormat {
  /** Splits one frame into its fields. `hasPayload` is false if the page stored the frame without its payload. */
  partsOf(frame: Uint8Array, hasPayload: boolean): RecordParts;
  /** The timestamp of one frame in microseconds, 0 for none. Beyond 2^53 it is rounded. */
  timestampOf(frame: Uint8Array): number;
  /**
   * Returns the timestamps of the records that start at `positions` in `bytes`, the record data of a MessagePack page.
   * They are in microseconds, 0 for none, and are bigints only above 2^53−1. The method is absent if the format's
   * MessagePack pages list each record as an object instead of as raw bytes.
   */
  timestampsOf?(bytes: Uint8Array, positions: readonly number[]): (number | bigint)[];
  /** Present if a MessagePack page holds the records in batches (Kafka), rather than as unchanged frames. */
  readonly batches?: ReplyBatches;
}

/**
 * Converts plain frames to record batches. It keeps no state between calls, because another thread may continue the
 * same page.
 */
export interface ReplyBatches {
  /** Bytes in front of the first record of a batch. */
  readonly headerBytes: number;
  /** A batch is at most this many bytes longer than the frames of its records together. */
  readonly moreBytes: number;
  /** True if `offset` is too far from `first`, the batch's first offset, to be stored in the same batch. */
  needsNewBatch(first: number, offset: number): boolean;
  /** True if a record from `next` may follow a batch's first record, which is from `first` and `apartMs` older. */
  canJoin(first: BatchOrigin, next: BatchOrigin, apartMs: number): boolean;
  /** Writes the header of a batch at `into[at]`, for the frame at `frameStart`. Returns where its first record goes. */
  begin(into: Uint8Array, at: number, frames: Uint8Array, frameStart: number, origin: BatchOrigin): number;
  /**
   * Writes a frame as a record at `into[at]`, in the batch that starts at `batchAt`. Returns the position after the
   * record. The record is always shorter than the frame.
   */
  add(into: Uint8Array, at: number, batchAt: number, frames: Uint8Array, frameStart: number, frameEnd: number): number;
  /** Finishes the batches that fill `bytes[0, end)`. */
  seal(bytes: Uint8Array, end: number): void;
  /** Returns a batch without records that moves a consumer past `offset`. */
  buildMarker(offset: number, leaderEpoch: number): Uint8Array;
}

/** Returns the timestamp of the plain frame at `start`, in microseconds. Beyond 2^53 it is rounded. */
export function plainTimestampOf(bytes: Uint8Array, start = 0): number {
  return readU32(bytes, start + 36) * 2 ** 32 + readU32(bytes, start + 32);
}

/** Returns where the record's headers start in a plain frame. `hasPayload` is false if the payload was removed. */
export function headersStartOf(frame: Uint8Array, hasPayload: boolean): number {
  return PLAIN_HEADER_BYTES + (hasPayload ? readU32(frame, 52) : 0);
}

export function hasOddHeaders(frame: Uint8Array): boolean {
  return (readMarks(frame, 0) & MARK_ODD_HEADERS) !== 0;
}

/** Returns the payload of a plain frame: null for a tombstone, and otherwise undefined if `hasPayload` is false. */
export function payloadOf(frame: Uint8Array, hasPayload: boolean): RecordParts['payload'] {
  if ((readMarks(frame, 0) & MARK_NULL_PAYLOAD) !== 0) return null;
  return hasPayload ? frame.subarray(PLAIN_HEADER_BYTES, headersStartOf(frame, true)) : undefined;
}
