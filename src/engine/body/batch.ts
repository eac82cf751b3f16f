/** Decodes a channel's batch, `{"records": [...]}`, into the frames that a scan reads (docs/contract/channel.md). */
import { refuse } from '../../core/error-codes.js';
import { isFramed } from '../segment/list/record-lists.js';
import { readJsonBody } from './body.js';
import { readJsonFast } from './json-body.js';
import { readMsgpackBody } from './msgpack-body.js';
import { SegmentArena } from './segment-room.js';

const FIELD = '/records';

/** Returns the batch's frames, in `room` if they fit. The message must be an object with the member `records`. */
export function readBatch(bytes: Uint8Array, isMsgpack: boolean, room: Uint8Array): Uint8Array {
  const newArena = (): SegmentArena => new SegmentArena(room, true);
  const body = isMsgpack
    ? readMsgpackBody(bytes, newArena())
    : (readJsonFast(bytes, newArena()) ?? readJsonBody(bytes));
  const { records } = body as { readonly records: unknown };
  if (Object.keys(body as object).length > 1) refuseMembers();
  if (isFramed(records)) return records.bytes;
  if (!Array.isArray(records)) refuse('invalid_request', '`records` must be a list of records.', { field: FIELD });
  return newArena().takeList(FIELD, { count: records.length, plain: (index) => records[index] }).bytes;
}

export function refuseMembers(): never {
  refuse('invalid_request', 'A message must have exactly one of the members `add`, `remove` and `records`.');
}

/** How a batch usually begins, read as Latin-1: with an object or a map whose first member is `records`. */
const JSON_START = /^[ \t\r\n]*\{[ \t\r\n]*"records"/;
const MSGPACK_START = /^(?:[\x81-\x8f]|\xde..|\xdf....)\xa7records/s;
const START_BYTES = 32;

/** True if the message's first bytes show that it is a batch. Any other message must be parsed to know what it is. */
export function looksLikeBatch(bytes: Buffer, isMsgpack: boolean): boolean {
  return (isMsgpack ? MSGPACK_START : JSON_START).test(bytes.toString('latin1', 0, START_BYTES));
}
