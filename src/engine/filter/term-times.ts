/** Reads and prints the times and durations of expressions, to the nanosecond (docs/contract/expressions.md). */
import { CONVERTED_TEXT_MAX } from '../../core/limits/expression-limits.js';

/** A time in nanoseconds since 1970, or a duration in nanoseconds. */
export interface Nanos {
  readonly kind: 'time' | 'duration';
  readonly nanos: bigint;
}

export const SECOND_NANOS = 1_000_000_000n;

/** CEL's times are those of the years 1 to 9999, and its durations fit in 64 bits. */
export const RANGES = {
  time: [-62_135_596_800n * SECOND_NANOS, 253_402_300_800n * SECOND_NANOS - 1n],
  duration: [-(2n ** 63n), 2n ** 63n - 1n],
} as const;

/** Returns undefined if the value is out of range. */
export function nanosOf(kind: Nanos['kind'], nanos: bigint): Nanos | undefined {
  const [min, max] = RANGES[kind];
  return nanos < min || nanos > max ? undefined : { kind, nanos };
}

const TIME =
  /^(\d{4})-(\d\d)-(\d\d)[Tt ]([01]\d|2[0-3]):([0-5]\d):([0-5]\d)(?:\.(\d{1,9}))?(?:[Zz]|([+-])([01]\d|2[0-3]):?([0-5]\d))$/;

/** Reads an RFC 3339 time without a leap second. A space may replace the `T`, and the zone may lack its colon. */
export function parseTime(text: string): Nanos | undefined {
  const found = TIME.exec(text);
  if (found === null) return undefined;
  const [, year, month, day, hour, minute, second, fraction = '', sign, zoneHour = 0, zoneMinute = 0] = found;
  const date = new Date(0);
  date.setUTCFullYear(Number(year), Number(month) - 1, Number(day));
  // A day that the month doesn't have spills into another month.
  if (date.getUTCMonth() !== Number(month) - 1) return undefined;
  const zone = (sign === '-' ? -1 : 1) * (Number(zoneHour) * 60 + Number(zoneMinute));
  const seconds = date.getTime() / 1000 + (Number(hour) * 60 + Number(minute) - zone) * 60 + Number(second);
  return nanosOf('time', BigInt(seconds) * SECOND_NANOS + BigInt(fraction.padEnd(9, '0')));
}

/**
 * Reads a count of units since 1970. A fraction is rounded to whole microseconds, because a double has no finer digits
 * for today's times: 1767225600.123 is really 1767225600.1229999.
 */
export function timeOfCount(count: bigint | number, unit: string): Nanos | undefined {
  const unitNanos = UNIT_NANOS[unit]!;
  if (typeof count === 'bigint') return nanosOf('time', count * unitNanos);
  if (!Number.isFinite(count)) return undefined;
  const whole = Math.floor(count);
  const micros = Math.round((count - whole) * (Number(unitNanos) / 1000));
  return nanosOf('time', BigInt(whole) * unitNanos + BigInt(micros) * 1000n);
}

const UNIT_NANOS: Readonly<Record<string, bigint>> = {
  h: 3600n * SECOND_NANOS,
  m: 60n * SECOND_NANOS,
  s: SECOND_NANOS,
  ms: 1_000_000n,
  us: 1000n,
  // The micro sign, and the Greek letter that looks the same.
  '\u00b5s': 1000n,
  '\u03bcs': 1000n,
  ns: 1n,
};

/** Reads a duration such as `5m`, `-1.5s` or `1h30m`. Each part is cut to whole nanoseconds. */
export function parseDuration(text: string): Nanos | undefined {
  if (text.length > CONVERTED_TEXT_MAX) return undefined;
  const parts = text.replace(/^[+-]/, '');
  if (parts === '0') return nanosOf('duration', 0n);
  let nanos = 0n;
  let read = 0;
  for (const [part, whole, fraction = '', unit] of parts.matchAll(
    /(?=\.?\d)(\d*)(?:\.(\d*))?([mu\u00b5\u03bcn]s|[hms])/gy,
  )) {
    nanos += (BigInt(whole + fraction) * UNIT_NANOS[unit!]!) / 10n ** BigInt(fraction.length);
    read += part.length;
  }
  return read === 0 || read < parts.length ? undefined : nanosOf('duration', text.startsWith('-') ? -nanos : nanos);
}

/** The whole seconds, rounded down. */
export function secondsOf(nanos: bigint): bigint {
  return nanos / SECOND_NANOS - (nanos % SECOND_NANOS < 0n ? 1n : 0n);
}

/** Prints `2026-01-31T08:00:00.25Z` or `90.5s`. */
export function nanosText({ kind, nanos }: Nanos): string {
  if (kind === 'duration' && nanos < 0n) return `-${nanosText({ kind, nanos: -nanos })}`;
  const seconds = secondsOf(nanos);
  const fraction = `.${String(nanos - seconds * SECOND_NANOS).padStart(9, '0')}`.replace(/\.?0*$/, '');
  if (kind === 'duration') return `${seconds}${fraction}s`;
  return `${new Date(Number(seconds) * 1000).toISOString().slice(0, -'.000Z'.length)}${fraction}Z`;
}
