/**
 * MessagePack's timestamps, which filters see as RFC 3339 text in UTC. They are the extension −1, with this content:
 *
 *     4 bytes    seconds(32 bits)
 *     8 bytes    nanoseconds(30 bits) seconds(34 bits)
 *     12 bytes   nanoseconds(32 bits) seconds(64 bits, signed)
 */
import { Meaning } from '../../../core/record/meaning.js';

/** A timestamp counts nanoseconds. */
export const TIME_TEXT = new Meaning('timeText', { scale: 9 });

export const TIMESTAMP_TYPE = -1;

/** The years 1 to 9999, which RFC 3339 can write and filters can read. */
const SECONDS_MIN = -62_135_596_800;
const SECONDS_MAX = 253_402_300_799;

const TEMPLATE = new TextEncoder().encode('0000-00-00T00:00:00.000000000Z');
export const TIME_TEXT_BYTES_MAX = TEMPLATE.length;
const POINT_AT = 19;
const ZERO = 0x30;

const date = new Date(0);

/** Takes an extension's content. False if its length is unknown, or if it isn't a time that filters can read. */
export function isTimestamp(view: DataView, start: number, length: number): boolean {
  if (length !== 4 && length !== 8 && length !== 12) return false;
  const seconds = secondsAt(view, start, length);
  return seconds >= SECONDS_MIN && seconds <= SECONDS_MAX && nanosecondsAt(view, start, length) < 1e9;
}

/** Writes the text of a valid timestamp to the start of `to`, and returns its length. */
export function printTimestamp(view: DataView, start: number, length: number, to: Uint8Array): number {
  const seconds = secondsAt(view, start, length);
  const dayStart = Math.floor(seconds / 86_400) * 86_400;
  if (date.getTime() !== dayStart * 1000) date.setTime(dayStart * 1000);
  const second = seconds - dayStart;
  to.set(TEMPLATE);
  putDigits(to, 4, date.getUTCFullYear());
  putDigits(to, 7, date.getUTCMonth() + 1);
  putDigits(to, 10, date.getUTCDate());
  putDigits(to, 13, second / 3600);
  putDigits(to, 16, (second / 60) % 60);
  putDigits(to, POINT_AT, second % 60);
  let end = TEMPLATE.length - 1;
  putDigits(to, end, nanosecondsAt(view, start, length));
  while (to[end - 1] === ZERO) end -= 1;
  if (end === POINT_AT + 1) end = POINT_AT;
  to[end] = TEMPLATE.at(-1)!;
  return end + 1;
}

function secondsAt(view: DataView, start: number, length: number): number {
  const high = length === 4 ? 0 : length === 8 ? view.getUint32(start) & 3 : view.getInt32(start + 4);
  return high * 2 ** 32 + view.getUint32(start + length - 4);
}

function nanosecondsAt(view: DataView, start: number, length: number): number {
  return length === 4 ? 0 : view.getUint32(start) >>> (length === 8 ? 2 : 0);
}

/** Writes the whole part of `number` over the zeros before `end`. */
function putDigits(to: Uint8Array, end: number, number: number): void {
  for (let left = number | 0, at = end - 1; left > 0; left = (left / 10) | 0) to[at--] = ZERO + (left % 10);
}
