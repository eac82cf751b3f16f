/** Prints a time of day. */
import { nanosText, SECOND_NANOS } from './term-times.js';

const MINUTE_NANOS = 60n * SECOND_NANOS;

/** Takes the time since midnight, and gives `08:30:05.25`. MySQL's TIME may be negative, or have over 24 hours. */
export function clockText(nanos: bigint): string {
  if (nanos < 0n) return `-${clockText(-nanos)}`;
  const minutes = nanos / MINUTE_NANOS;
  const seconds = nanosText({ kind: 'duration', nanos: nanos % MINUTE_NANOS }).slice(0, -'s'.length);
  return `${minutes / 60n}:${minutes % 60n}:${seconds}`.replaceAll(/(?<=^|:)\d(?!\d)/g, '0$&');
}
