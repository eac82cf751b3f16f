/** Lines have no times of their own, so `winnow grep` and searches of a command's files read them from a field. */
import { stringOf, textAt } from '../../../core/json/text-at.js';
import type { Path } from '../../../core/record/path.js';
import { unlessThrown } from '../../../core/unless-thrown.js';
import { type Nanos, parseTime, timeOfCount } from '../../filter/term-times.js';
import type { LineTimes } from '../plan/spec.js';

/** The time field in Winnow's audit and service logs, and in those of pino and Go's slog. */
export const DEFAULT_TIME_FIELD = 'time';

/** A file has times if one of this many first lines has a time. Those before it may be a program's startup banner. */
export const BANNER_LINES_MAX = 1000;

const UTF8 = new TextDecoder();

/** The unit of an epoch timestamp, by its number of digits. That holds for the years 2001 to 2286. */
const UNITS: Readonly<Record<number, string>> = { 10: 's', 13: 'ms', 16: 'us', 19: 'ns' };

/** Log times: Python's comma, PostgreSQL's ` UTC` or `+01`, nginx's slashes. Not `CST`, which is ambiguous. */
const LOG_TIME = /^(\d{4})[-/](\d\d)[-/](\d\d)[T ]([\d:]{8})(?:[.,](\d+))? ?(?:Z|UTC|GMT|([-+]\d\d)(?::?(\d\d))?)?$/i;

/** An access log of nginx or Apache has `31/Jan/2026:08:00:00 +0000`. */
const ACCESS_TIME = /^\[?(\d\d)\/(\w{3})\/(\d{4}):([^\]]+)\]?$/;
const MONTHS = ['Jan', 'Feb', 'Mar', 'Apr', 'May', 'Jun', 'Jul', 'Aug', 'Sep', 'Oct', 'Nov', 'Dec'];

/** The start of a JSON string with a date of this century. The time of day follows from `CLOCK_AT` on. */
const DATE = /^"20\d\d[ -~]\d\d[ -~]\d\d[ -~]$/;
const CLOCK_AT = 12;
const ZONE = /^[^\d.,\\]/;

const COMMA = 0x2c;
const DOT = 0x2e;
const ZERO = 0x30;
const COLON = 0x3a;

/** The text before and after the time of day in the last time that had both, and when that day began. */
let lastDay = { date: '', zone: '', startUs: undefined as number | undefined };

/** Returns microseconds since 1970, or undefined if the payload has no time there. */
export function timeUsAt(json: string | undefined, path: Path): number | undefined {
  return parseLineTime(textAt(json, path));
}

/** Returns a line's time as the timestamp of a record, which is 0 for none. The line may be malformed. */
export function readLineTimestamp(line: Uint8Array, path: Path): number {
  return Math.max(unlessThrown(() => timeUsAt(UTF8.decode(line), path), SyntaxError) ?? 0, 0);
}

/** Reads a JSON value. Returns microseconds since 1970, or undefined if it is no time. */
export function parseLineTime(json: string = ''): number | undefined {
  const bytes = Buffer.from(json);
  return readLineTime(bytes, 0, bytes.length);
}

/** PERF: neighbouring lines mostly have the same date and zone, so only their time of day is read, from the bytes. */
export function readLineTime(bytes: Buffer, start: number, end: number): number | undefined {
  const milliseconds = end - start === 13 ? numberAt(bytes, start, 13) : NaN;
  if (milliseconds >= 0) return milliseconds * 1000;
  const clockAt = start + CLOCK_AT;
  let zoneAt = clockAt + 8;
  let micros = secondsAt(bytes, clockAt) * 1e6;
  if (bytes[zoneAt] === DOT || bytes[zoneAt] === COMMA) {
    const first = ++zoneAt;
    while (zoneAt < first + 9 && numberAt(bytes, zoneAt, 1) >= 0) zoneAt++;
    if (zoneAt === first) micros = NaN;
    for (let at = first, weight = 1e5; at < zoneAt && weight >= 1; at++, weight /= 10)
      micros += (bytes[at]! - ZERO) * weight;
  }
  if (!(micros >= 0 && zoneAt < end)) return parseMicros(bytes.toString('utf8', start, end));
  if (!isTextAt(lastDay.date, bytes, start, clockAt) || !isTextAt(lastDay.zone, bytes, zoneAt, end)) {
    const [date, zone] = [bytes.toString('utf8', start, clockAt), bytes.toString('utf8', zoneAt, end)];
    if (!DATE.test(date) || !ZONE.test(zone)) return parseMicros(bytes.toString('utf8', start, end));
    lastDay = { date, zone, startUs: parseMicros(`${date}00:00:00${zone}`) };
  }
  return lastDay.startUs === undefined ? undefined : lastDay.startUs + micros;
}

export function isInRange(
  { sinceUs = -Infinity, untilUs = Infinity }: Omit<LineTimes, 'path'>,
  timeUs: number,
): boolean {
  return timeUs >= sinceUs && timeUs < untilUs;
}

/** Reads `HH:MM:SS`. Returns NaN for anything else. */
function secondsAt(bytes: Buffer, at: number): number {
  const hours = numberAt(bytes, at, 2);
  const minutes = numberAt(bytes, at + 3, 2);
  const seconds = numberAt(bytes, at + 6, 2);
  const isClock = hours < 24 && minutes < 60 && seconds < 60 && bytes[at + 2] === COLON && bytes[at + 5] === COLON;
  return isClock ? hours * 3600 + minutes * 60 + seconds : NaN;
}

/** Reads `count` digits. Returns NaN if a byte is no digit. */
function numberAt(bytes: Buffer, start: number, count: number): number {
  let number = 0;
  for (let at = start; at < start + count; at++) {
    const digit = bytes[at]! - ZERO;
    if (!(digit >= 0 && digit <= 9)) return NaN;
    number = number * 10 + digit;
  }
  return number;
}

/** `text` must be ASCII to be found. */
function isTextAt(text: string, bytes: Buffer, start: number, end: number): boolean {
  if (text.length !== end - start) return false;
  for (let at = start; at < end; at++) if (bytes[at] !== text.charCodeAt(at - start)) return false;
  return true;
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
