/**
 * The fields of a record, and the object that searches and `--json` build on. Each format's `reply.ts` extracts the
 * fields from that format's frames (the bytes of one record each). The object is what a JSON page has for the record
 * (`scan/pages/record-writer.ts`), and a test compares the two.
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

export interface RecordMembers {
  offset: number;
  id?: string;
  timestamp?: number | string;
  origin_timestamp?: number | string;
  key?: string | null;
  headers?: ReplyHeader[];
  /** In place of `headers`, if they are malformed. */
  header_block?: string;
  payload?: string | null;
}

/** Returns the members of a record in the order in which they are written. */
export function recordMembers(
  offset: number,
  { id, timestamp, originTimestamp, key, headerBlock, hasOddHeaders, payload }: RecordParts,
): RecordMembers {
  const members: RecordMembers = { offset };
  if (id !== undefined) members.id = String(id);
  members.timestamp = integerOf(timestamp);
  if (originTimestamp !== undefined) members.origin_timestamp = integerOf(originTimestamp);
  if (key !== undefined) members.key = key && base64Of(key);
  if (headerBlock !== undefined) {
    const headers = replyHeaders(headerBlock, 0, headerBlock.length, hasOddHeaders);
    if (headers === undefined) members.header_block = base64Of(headerBlock);
    else members.headers = headers;
  }
  if (payload !== undefined) members.payload = payload && base64Of(payload);
  return members;
}

/** Decodes a record's headers. A malformed block has none. */
export function headersOf({
  headerBlock,
  hasOddHeaders,
}: Pick<RecordParts, 'headerBlock' | 'hasOddHeaders'>): StoredHeader[] {
  return (headerBlock && decodeHeaderBlock(headerBlock, 0, headerBlock.length, hasOddHeaders)) ?? [];
}

/** Returns decimal text for an integer that a JSON number would round. */
export function integerOf(value: bigint): number | string {
  const double = Number(value);
  return Number.isSafeInteger(double) ? double : String(value);
}
