/**
 * The interface for writing a format's records into replies. Each format's folder implements it in `reply.ts`.
 */
import { replyHeaders } from './header-reply.js';
import { readU32 } from './little-endian.js';
import { MARK_NULL_PAYLOAD, MARK_ODD_HEADERS, PLAIN_HEADER_BYTES, readMarks } from './plain-frame.js';

/**
 * The members of a record beside its offset. The reply's encoding decides how a `Uint8Array` or a `bigint` is written.
 */
export type RecordMembers = Record<string, unknown>;

export interface ReplyFormat {
  /** Converts the frame at `bytes[start, end)` of a page. If `hasPayload` is false, its payload was cut out. */
  membersOf(bytes: Uint8Array, start: number, end: number, hasPayload: boolean): RecordMembers;
  /**
   * Timestamps in microseconds, 0 for none, of the records at `positions` in the bytes of a MessagePack page. Only those
   * beyond 2^53−1 are bigints.
   */
  timestampsOf(bytes: Uint8Array, positions: readonly number[]): (number | bigint)[];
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

/** Where the header block starts in the plain frame that was kept at `start`. */
export function headersStartOf(bytes: Uint8Array, start: number, hasPayload: boolean): number {
  return start + PLAIN_HEADER_BYTES + (hasPayload ? readU32(bytes, start + 52) : 0);
}

/**
 * Returns the headers and payload of the plain frame at `start`. A malformed header block is returned as bytes in
 * `header_block`. A null payload is reported even if payloads are left out.
 */
export function contentOf(bytes: Uint8Array, start: number, headersEnd: number, hasPayload: boolean): RecordMembers {
  const marks = readMarks(bytes, start);
  const headersStart = headersStartOf(bytes, start, hasPayload);
  const headers = replyHeaders(bytes, headersStart, headersEnd, (marks & MARK_ODD_HEADERS) !== 0);
  const content: RecordMembers =
    headers === undefined ? { header_block: bytes.subarray(headersStart, headersEnd) } : { headers };
  if ((marks & MARK_NULL_PAYLOAD) !== 0) content['payload'] = null;
  else if (hasPayload) content['payload'] = bytes.subarray(start + PLAIN_HEADER_BYTES, headersStart);
  return content;
}
