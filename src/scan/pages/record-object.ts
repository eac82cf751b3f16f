/**
 * Turns a delivered record into an object (docs/contract/scan-protocol.md §1 "A page"). JSON pages use this for every
 * record, MessagePack pages only for `reply: headers`. It parses the stored bytes again, a cost that only delivered
 * records pay.
 *
 * In JSON, binary data becomes base64 and integers beyond ±(2^53−1) become decimal strings. MessagePack uses `bin` and
 * integers. Header entries look the same in both (`segment/header-reply.ts`).
 */
import type { ReplyFormat } from '../../segment/reply-format.js';
import type { ReplyEncoding } from '../plan/spec.js';

/**
 * Returns the record at `bytes[start, end)` as an object. `hasPayload` is true if the payload was kept between the
 * frame header and the header block (`reply: records`). Otherwise the payload is left out, but a null one is still
 * reported.
 */
export function recordObject(
  format: ReplyFormat,
  encoding: ReplyEncoding,
  offset: number,
  bytes: Uint8Array,
  start: number,
  end: number,
  hasPayload: boolean,
): Record<string, unknown> {
  const record: Record<string, unknown> = { offset, ...format.membersOf(bytes, start, end, hasPayload) };
  for (const name of Object.keys(record)) {
    const value = record[name];
    if (typeof value === 'bigint') record[name] = integer(encoding, value);
    else if (value instanceof Uint8Array) record[name] = binary(encoding, value);
  }
  return record;
}

/** Returns a 64-bit integer as a number if that is exact, otherwise as a string (JSON) or a bigint (MessagePack). */
function integer(encoding: ReplyEncoding, value: bigint): number | string | bigint {
  const double = Number(value);
  if (Number.isSafeInteger(double)) return double;
  return encoding === 'json' ? String(value) : value;
}

function binary(encoding: ReplyEncoding, bytes: Uint8Array): string | Uint8Array {
  if (encoding === 'msgpack') return bytes;
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('base64');
}
