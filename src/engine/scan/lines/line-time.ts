/** Lines have no times of their own, so `--since`, `--until` and `--every` of `winnow grep` read them from a field. */
import { stringOf } from '../../../core/json/text-at.js';
import { type Nanos, parseTime, timeOfCount } from '../../filter/term-times.js';
import type { LineTimes } from '../plan/spec.js';

/** The unit of an epoch timestamp, by its number of digits. That holds for the years 2001 to 2286. */
const UNITS: Readonly<Record<number, string>> = { 10: 's', 13: 'ms', 16: 'us', 19: 'ns' };

/** Log times: Python's comma, PostgreSQL's ` UTC` or `+01`, nginx's slashes. Not `CST`, which is ambiguous. */
const LOG_TIME = /^(\d{4})[-/](\d\d)[-/](\d\d)[T ]([\d:]{8})(?:[.,](\d+))? ?(?:Z|UTC|GMT|([-+]\d\d)(?::?(\d\d))?)?$/i;

/** An access log of nginx or Apache has `31/Jan/2026:08:00:00 +0000`. */
const ACCESS_TIME = /^\[?(\d\d)\/(\w{3})\/(\d{4}):([^\]]+)\]?$/;
const MONTHS = ['Jan', 'Feb', 'Mar', 'Apr', 'May', 'Jun', 'Jul', 'Aug', 'Sep', 'Oct', 'Nov', 'Dec'];

/** A JSON string with a date of this century, then a time of day from `CLOCK_AT` on, and then any zone. */
const DATE_AND_CLOCK = /^"20\d\d.\d\d.\d\d.(?:[01]\d|2[0-3]):[0-5]\d:[0-5]\d(?:[.,]\d{1,9})?(?![\d.,\\])/y;
const CLOCK_AT = 12;
const FRACTION_AT = 21;

/** The date and the zone of the last time that matched `DATE_AND_CLOCK`, and when that day began. */
const lastDay = { date: '', zone: '', startUs: undefined as number | undefined };

/** Reads a JSON value. Returns microseconds since 1970, or undefined if it is no time. */
export function parseLineTime(json: string = ''): number | undefined {
  DATE_AND_CLOCK.lastIndex = 0;
  if (!DATE_AND_CLOCK.test(json)) return parseMicros(json);
  // PERF: neighbouring lines mostly have the same date and zone, so only their time of day is read.
  const zoneAt = DATE_AND_CLOCK.lastIndex;
  const date = json.slice(0, CLOCK_AT);
  const zone = json.slice(zoneAt);
  if (date !== lastDay.date || zone !== lastDay.zone)
    Object.assign(lastDay, { date, zone, startUs: parseMicros(`${date}00:00:00${zone}`) });
  if (lastDay.startUs === undefined) return undefined;
  let sinceStart = 0;
  for (let at = CLOCK_AT; at < FRACTION_AT; at += 3)
    sinceStart = sinceStart * 60 + digitAt(json, at) * 10 + digitAt(json, at + 1);
  for (let at = FRACTION_AT; at < FRACTION_AT + 6; at++)
    sinceStart = sinceStart * 10 + (at < zoneAt ? digitAt(json, at) : 0);
  return lastDay.startUs + sinceStart;
}

export function isInRange(
  { sinceUs = -Infinity, untilUs = Infinity }: Omit<LineTimes, 'path'>,
  timeUs: number,
): boolean {
  return timeUs >= sinceUs && timeUs < untilUs;
}

function digitAt(text: string, at: number): number {
  return text.charCodeAt(at) - 0x30;
}

function parseMicros(json: string): number | undefined {
  const time = parseTimeText(json.startsWith('"') ? stringOf(json) : json);
  return time && Number(time.nanos / 1000n);
}

/** A time without a zone is in UTC, as in the options. */
export function parseTimeText(text: string): Nanos | undefined {
  const [, whole = '', fraction] = /^(\d+)(\.\d+)?$/.exec(text) ?? [];
  const unit = UNITS[whole.length];
  if (unit === undefined) return parseTime(text) ?? parseLogTime(text);
  return timeOfCount(fraction === undefined ? BigInt(whole) : Number(text), unit);
}

function parseLogTime(text: string): Nanos | undefined {
  const yearFirst = text.replace(
    ACCESS_TIME,
    (_, day: string, month: string, year: string, rest: string) =>
      `${year}-${String(MONTHS.indexOf(month) + 1).padStart(2, '0')}-${day} ${rest}`,
  );
  const [, year, month, day, clock, fraction = '0', hours = '+00', minutes = '00'] = LOG_TIME.exec(yearFirst) ?? [];
  return year === undefined ? undefined : parseTime(`${year}-${month}-${day}T${clock}.${fraction}${hours}:${minutes}`);
}
