/** Parses the start and end times that users give for a search, on the command line and in the console's links. */

export interface UserTime {
  /** Since 1970. */
  readonly us: bigint;
  /** False if the text is a date or time without a zone. It was then read as UTC. */
  readonly hasZone: boolean;
  /** False if the text is only a time of day. It was then read as that time today, in its zone. */
  readonly hasDay: boolean;
}

const UNIT_MS: Readonly<Record<string, number>> = { s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000, w: 604_800_000 };

const DURATION = /^(\d{1,9}[smhdw])+$/;

/** From 1973 to 2286. With fewer digits it may be seconds, a year or a date without dashes. */
const EPOCH_MS = /^\d{12,13}$/;

const DATE = /^(\d{4}-\d\d-\d\d)(?:$|[T ](?=\d))/i;

/** Records have no finer times than microseconds, so further digits must be 0. */
const TIME_OF_DAY =
  /^([01]?\d|2[0-3]):([0-5]\d)(?::([0-5]\d)(?:[.,](\d{1,6})0{0,3})?)?(Z|([+-])([01]\d|2[0-3])(?::?([0-5]\d))?)?$/i;

/** Reads a length of time, such as `1h30m`. */
export function readDurationMs(text: string): number | undefined {
  if (!DURATION.test(text)) return undefined;
  const parts = [...text.matchAll(/(\d+)(.)/g)];
  return parts.reduce((sum, [, count, unit]) => sum + Number(count) * UNIT_MS[unit!]!, 0);
}

/**
 * Reads `now`, how long ago (`1h30m`), milliseconds since 1970, a date, a time of day, or a date with a time. A date
 * alone is the start of that day. Returns undefined for anything else, and for a time before 1970.
 */
export function readUserTime(text: string, nowMs: number): UserTime | undefined {
  const agoMs = text === 'now' ? 0 : readDurationMs(text);
  if (agoMs !== undefined) {
    return { us: BigInt(Math.max(Math.floor(nowMs) - agoMs, 0)) * 1000n, hasZone: true, hasDay: true };
  }
  if (EPOCH_MS.test(text)) return { us: BigInt(text) * 1000n, hasZone: true, hasDay: true };

  const [prefix = '', date] = DATE.exec(text) ?? [];
  const clock = TIME_OF_DAY.exec(text === date ? '00:00' : text.slice(prefix.length));
  if (clock === null) return undefined;
  const [, hours, minutes, seconds = 0, fraction = '', zone, sign, zoneHours = 0, zoneMinutes = 0] = clock;
  const zoneMs = (sign === '-' ? -1 : 1) * (Number(zoneHours) * 60 + Number(zoneMinutes)) * 60_000;
  const day = new Date(date ?? new Date(nowMs + zoneMs).toISOString().slice(0, 10));
  // `Date` takes 31 February for a day in March.
  if (date !== undefined && day.getUTCDate() !== Number(date.slice(-2))) return undefined;
  const ms = day.getTime() + ((Number(hours) * 60 + Number(minutes)) * 60 + Number(seconds)) * 1000 - zoneMs;
  const us = BigInt(ms) * 1000n + BigInt(fraction.padEnd(6, '0'));
  return us < 0n ? undefined : { us, hasZone: zone !== undefined, hasDay: date !== undefined };
}
