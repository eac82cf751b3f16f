/** Where the reading of a partition ends. */
import { OFFSET_MAX } from '../../core/limits/limits.js';

/**
 * The offset after the last one to read. It is `open` if nobody has measured the log, so that only reading can tell. A
 * file is read that way, because measuring it would take a pass of its own.
 */
export type End = number | 'open';

/** Returns the end as an exclusive upper bound: OFFSET_MAX if it is `open`. */
export function limitOf(end: End): number {
  return end === 'open' ? OFFSET_MAX : end;
}

export function laterEnd(one: End, other: End): End {
  return limitOf(one) >= limitOf(other) ? one : other;
}

/** Returns the range as a search reports it: without `end` if that is `open`. */
export function rangeOf(start: number, end: End): { start: number; end?: number } {
  return end === 'open' ? { start } : { start, end };
}

/** Encodes an end for a continuation token: as its distance from the offset `from`, or null if it is open. */
export function savedEnd(end: End, from: number): number | null {
  return end === 'open' ? null : end - from;
}

export function restoredEnd(distance: number | null, from: number): End {
  return distance === null ? 'open' : from + distance;
}
