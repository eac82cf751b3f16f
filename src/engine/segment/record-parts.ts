/**
 * The fields of a record, and the object that replies and `--json` write for them (docs/contract/scan-protocol.md §1 "A
 * page"). Each format's `reply.ts` extracts the fields from that format's frames (the bytes of one record each).
 * `scan/pages/json-page.ts` writes the same members as bytes, and must change with them.
 */
import { decodeHeaderBlock, type StoredHeader } from './header-block.js';
import { base64Of, type ReplyHeader, replyHeaders } from './header-reply.js';

/** A part that the format doesn't have is undefined. All bytes are views of the record's frame. */
export interface RecordParts {
  readonly id?: bigint | undefined;
  /** Microseconds, 0 for none. */
  readonly timestamp: bigint;
  readonly originTimestamp?: bigint | undefined;
  readonly key?: Uint8Array | null | undefined;
  /** The headers as they are stored (`header-block.ts`). */
  readonly headerBlock?: Uint8Array | undefined;
  readonly hasOddHeaders?: boolean | undefined;
  /** Null for a tombstone. Absent if the reply leaves payloads out. */
  readonly payload?: Uint8Array | null | undefined;
}

/** How an encoding writes what a JSON number or string can't hold. */
export interface Notation<Bytes, LargeInteger> {
  bytes(bytes: Uint8Array): Bytes;
  /** For integers beyond ±(2^53−1). */
  largeInteger(value: bigint): LargeInteger;
}

export const JSON_NOTATION: Notation<string, string> = { bytes: base64Of, largeInteger: String };

export const MSGPACK_NOTATION: Notation<Uint8Array, bigint> = {
  bytes: (bytes) => bytes,
  largeInteger: (value) => value,
};

export interface RecordMembers<Bytes, LargeInteger> {
  offset: number;
  id?: string;
  timestamp?: number | LargeInteger;
  origin_timestamp?: number | LargeInteger;
  key?: Bytes | null;
  headers?: ReplyHeader[];
  /** In place of `headers`, if they are malformed. */
  header_block?: Bytes;
  payload?: Bytes | null;
}

/** Returns the members of a record in the order in which they are written. */
export function recordMembers<Bytes, LargeInteger>(
  offset: number,
  { id, timestamp, originTimestamp, key, headerBlock, hasOddHeaders, payload }: RecordParts,
  notation: Notation<Bytes, LargeInteger>,
): RecordMembers<Bytes, LargeInteger> {
  const members: RecordMembers<Bytes, LargeInteger> = { offset };
  if (id !== undefined) members.id = String(id);
  members.timestamp = integerOf(timestamp, notation);
  if (originTimestamp !== undefined) members.origin_timestamp = integerOf(originTimestamp, notation);
  if (key !== undefined) members.key = key && notation.bytes(key);
  if (headerBlock !== undefined) {
    const headers = replyHeaders(headerBlock, 0, headerBlock.length, hasOddHeaders);
    if (headers === undefined) members.header_block = notation.bytes(headerBlock);
    else members.headers = headers;
  }
  if (payload !== undefined) members.payload = payload && notation.bytes(payload);
  return members;
}

/** Decodes a record's headers. A malformed block has none. */
export function headersOf({
  headerBlock,
  hasOddHeaders,
}: Pick<RecordParts, 'headerBlock' | 'hasOddHeaders'>): StoredHeader[] {
  return (headerBlock && decodeHeaderBlock(headerBlock, 0, headerBlock.length, hasOddHeaders)) ?? [];
}

export function integerOf<LargeInteger>(
  value: bigint,
  notation: Notation<unknown, LargeInteger>,
): number | LargeInteger {
  const double = Number(value);
  return Number.isSafeInteger(double) ? double : notation.largeInteger(value);
}
