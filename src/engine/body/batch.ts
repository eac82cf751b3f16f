/** Decodes a channel's batch, `{"records": [...]}`, into the frames that a scan reads (docs/contract/channel.md). */
import { refuse } from '../../core/error-codes.js';
import { pointerToken } from '../../core/json/json-pointer.js';
import { isFramed } from '../segment/list/record-lists.js';
import { readJsonBody } from './body.js';
import { readJsonFast } from './json-body.js';
import { readMsgpackBody } from './msgpack-body.js';
import { SegmentArena } from './segment-room.js';

const FIELD = '/records';
const MEMBERS = ['add', 'remove', 'records'];

/** Returns the batch's frames, in `room` if they fit. The message must be an object with the member `records`. */
export function readBatch(bytes: Uint8Array, isMsgpack: boolean, room: Uint8Array): Uint8Array {
  const newArena = (): SegmentArena => new SegmentArena(room, true);
  const body = isMsgpack
    ? readMsgpackBody(bytes, newArena())
    : (readJsonFast(bytes, newArena()) ?? readJsonBody(bytes));
  checkOneMember(body);
  const { records } = body as { readonly records: unknown };
  if (isFramed(records)) return records.bytes;
  if (!Array.isArray(records)) refuse('invalid_request', '`records` must be a list of records.', { field: FIELD });
  return newArena().takeList(FIELD, { count: records.length, plain: (index) => records[index] }).bytes;
}

/** Refuses a message unless it is an object with one known member. The problem points at the first unknown member. */
export function checkOneMember(message: unknown): void {
  const isObject =
    typeof message === 'object' && message !== null && !Array.isArray(message) && !ArrayBuffer.isView(message);
  const names = isObject ? Object.keys(message) : [];
  const unknown = names.find((name) => !MEMBERS.includes(name));
  if (names.length === 1 && unknown === undefined) return;
  const rule = 'A message must be an object with exactly one member: `add`, `remove` or `records`.';
  if (unknown === undefined)
    refuse('invalid_request', names.length === 0 ? rule : `${rule} This one has \`${names.join('` and `')}\`.`);
  const field = `/${pointerToken(unknown)}`;
  refuse('invalid_request', `${rule} It can't have ${field}.`, { field });
}

/** How a batch usually begins, read as Latin-1: with an object or a map whose first member is `records`. */
const JSON_START = /^[ \t\r\n]*\{[ \t\r\n]*"records"/;
const MSGPACK_START = /^(?:[\x81-\x8f]|\xde..|\xdf....)\xa7records/s;
const START_BYTES = 32;

/** True if the message's first bytes show that it is a batch. Any other message must be parsed to know what it is. */
export function looksLikeBatch(bytes: Buffer, isMsgpack: boolean): boolean {
  return (isMsgpack ? MSGPACK_START : JSON_START).test(bytes.toString('latin1', 0, START_BYTES));
}
