/**
 * The interface for writing a format's records into replies. Each format's folder implements it in `reply.ts`.
 */
import { readU32 } from './little-endian.js';
import { MARK_NULL_PAYLOAD, MARK_ODD_HEADERS, PLAIN_HEADER_BYTES, readMarks } from './plain-frame.js';
import type { RecordParts } from './record-parts.js';

export interface ReplyFormat {
  /** Takes one frame of a page apart. If `hasPayload` is false, its payload was cut out. */
  partsOf(frame: Uint8Array, hasPayload: boolean): RecordParts;
  /** The timestamp of one frame in microseconds, 0 for none. Beyond 2^53 it is rounded. */
  timestampOf(frame: Uint8Array): number;
  /**
   * Timestamps in microseconds, 0 for none, of the records at `positions` in the bytes of a MessagePack page. Only those
   * beyond 2^53−1 are bigints. Absent if such a page has objects in place of bytes.
   */
  timestampsOf?(bytes: Uint8Array, positions: readonly number[]): (number | bigint)[];
  /** Present if a MessagePack page holds batches instead of the frames as they are. */
  readonly batches?: ReplyBatches;
}

/** Writes plain frames as batches. It keeps nothing between calls, because a page may go on in another thread. */
export interface ReplyBatches {
  /** Bytes in front of the first record of a batch. */
  readonly headerBytes: number;
  /** A batch is at most this much longer than the frames of its records. */
  readonly moreBytes: number;
  /** True if `offset` doesn't fit in the batch that begins with the offset `first`. */
  needsNewBatch(first: number, offset: number): boolean;
  /** Begins a batch at `at` of `into`, and returns where its first record starts. */
  begin(into: Uint8Array, at: number, frames: Uint8Array, frameStart: number): number;
  /** Writes a frame's record at `at`, in the batch at `batchAt`, and returns its end. It is shorter than the frame. */
  add(into: Uint8Array, at: number, batchAt: number, frames: Uint8Array, frameStart: number, frameEnd: number): number;
  /** Finishes the batches that fill `bytes[0, end)`. */
  seal(bytes: Uint8Array, end: number): void;
}

/** Returns the timestamp of the plain frame at `start`, in microseconds. Beyond 2^53 it is rounded. */
export function plainTimestampOf(bytes: Uint8Array, start = 0): number {
  return readU32(bytes, start + 36) * 2 ** 32 + readU32(bytes, start + 32);
}

/** Returns where the header block starts in a plain frame that a page has kept. */
export function headersStartOf(frame: Uint8Array, hasPayload: boolean): number {
  return PLAIN_HEADER_BYTES + (hasPayload ? readU32(frame, 52) : 0);
}

export function hasOddHeaders(frame: Uint8Array): boolean {
  return (readMarks(frame, 0) & MARK_ODD_HEADERS) !== 0;
}

/** Returns the payload of a plain frame. A null payload is reported even if payloads are left out. */
export function payloadOf(frame: Uint8Array, hasPayload: boolean): RecordParts['payload'] {
  if ((readMarks(frame, 0) & MARK_NULL_PAYLOAD) !== 0) return null;
  return hasPayload ? frame.subarray(PLAIN_HEADER_BYTES, headersStartOf(frame, true)) : undefined;
}
