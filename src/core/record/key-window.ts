/**
 * The window that Kafka Streams appends to a serialized key (docs/contract/typed-values.md "Keys with a window"). Times
 * are milliseconds since 1970, and all numbers are big-endian.
 *
 *     time window                  key start(8)
 *     session window               key end(8) start(8)
 *     changelog of a window store  key start(8) sequence(4)
 *
 * Nothing marks these forms. But each suffix begins with two zero bytes, which can't continue text, JSON or Protobuf.
 */
import { isPlainText } from './compression.js';

/** The lengths of the suffixes, in the order in which they are tried. */
export const WINDOW_BYTES: readonly number[] = [8, 12, 16];

/** The sizes of a long, an int and a UUID. The long is tried first: with its window it can look like either other. */
const ID_BYTES: readonly number[] = [8, 4, 16];

const TIME_BYTES = 8;
const SESSION_BYTES = 16;

/** From September 2001 to the year 2100. Text followed by a long in this range is almost surely a windowed key. */
const LIKELY_MS = { min: 1e12, max: 4_102_444_800_000 };

export interface KeyWindow {
  readonly startMs: number;
  /** Only a session has its end in the key. */
  readonly endMs: number | undefined;
}

/** True if the last `length` bytes of the key at `start`…`end` can be a window. */
export function mayEndInWindow(bytes: Uint8Array, start: number, end: number, length: number): boolean {
  const at = end - length;
  if (at <= start || bytes[at] !== 0 || bytes[at + 1] !== 0) return false;
  return length !== SESSION_BYTES || timeAt(bytes, at + TIME_BYTES) <= timeAt(bytes, at);
}

/** Returns where the text ends if the key is a plain text and a window, or else −1. It allocates nothing. */
export function windowedTextEnd(bytes: Uint8Array, start: number, end: number): number {
  for (let form = 0; form < WINDOW_BYTES.length; form++) {
    const at = end - WINDOW_BYTES[form]!;
    if (isLikelyWindow(bytes, start, end, at) && isPlainText(bytes, start, at)) return at;
  }
  return -1;
}

/** Returns where the id ends if the key is an int, a long or a UUID, and a window. Otherwise it returns `end`. */
export function binaryIdEnd(bytes: Uint8Array, start: number, end: number): number {
  for (let form = 0; form < ID_BYTES.length; form++) {
    const at = start + ID_BYTES[form]!;
    if (WINDOW_BYTES.includes(end - at) && isLikelyWindow(bytes, start, end, at)) return at;
  }
  return end;
}

function isLikelyWindow(bytes: Uint8Array, start: number, end: number, at: number): boolean {
  if (!mayEndInWindow(bytes, start, end, end - at)) return false;
  const ms = timeAt(bytes, at);
  return ms >= LIKELY_MS.min && ms < LIKELY_MS.max;
}

/** Decodes a window from the key's whole suffix. */
export function windowOf(suffix: Uint8Array): KeyWindow {
  const first = timeAt(suffix, 0);
  if (suffix.length !== SESSION_BYTES) return { startMs: first, endMs: undefined };
  return { startMs: timeAt(suffix, TIME_BYTES), endMs: first };
}

function timeAt(bytes: Uint8Array, start: number): number {
  let ms = 0;
  for (let at = start; at < start + TIME_BYTES; at++) ms = 256 * ms + bytes[at]!;
  return ms;
}
