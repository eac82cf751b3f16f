/** Lines have no times of their own, so `--since`, `--until` and `--every` read them from a field. */
import { refuse } from '../../../core/error-codes.js';
import { stringOf, textAt } from '../../../core/json/text-at.js';
import type { Path } from '../../../core/record/path.js';
import { shellWord } from '../../../core/shell-word.js';
import { EXPRESSIONS } from '../../../engine/filter/dialect/dialects.js';
import { shown } from '../../../engine/filter/dialect/filter-reader.js';
import { type Nanos, parseTime, timeOfCount } from '../../../engine/filter/term-times.js';
import { parseRowField } from '../../../engine/scan/count/fields.js';
import type { GrepArguments } from './arguments.js';

/** The time field in Winnow's audit and service logs, and in those of pino and Go's slog. */
export const DEFAULT_TIME_FIELD = 'time';

/** The unit of an epoch timestamp, by its number of digits. That holds for the years 2001 to 2286. */
const UNITS: Readonly<Record<number, string>> = { 10: 's', 13: 'ms', 16: 'us', 19: 'ns' };

/** Log times: Python's comma, PostgreSQL's ` UTC` or `+01`, nginx's slashes. Not `CST`, which is ambiguous. */
const LOG_TIME = /^(\d{4})[-/](\d\d)[-/](\d\d)[T ]([\d:]{8})(?:[.,](\d+))? ?(?:Z|UTC|GMT|([-+]\d\d)(?::?(\d\d))?)?$/i;

/** An access log of nginx or Apache has `31/Jan/2026:08:00:00 +0000`. */
const ACCESS_TIME = /^\[?(\d\d)\/(\w{3})\/(\d{4}):([^\]]+)\]?$/;
const MONTHS = ['Jan', 'Feb', 'Mar', 'Apr', 'May', 'Jun', 'Jul', 'Aug', 'Sep', 'Oct', 'Nov', 'Dec'];

/** A time of day at the end of a JSON string. A zone such as `+01:00` has only one colon. */
const ENDS_WITHOUT_ZONE = /:\d\d:\d\d([.,]\d+)? ?\]?"$/;

const FORMS = '2026-01-31 08:00:00.123 (also with UTC or +01:00), 31/Jan/2026:08:00:00 +0000, or a count since 1970';

/** Returns undefined if no option asks for times. */
export function timePathOf({ since, until, every, timeField }: GrepArguments): Path | undefined {
  if ((since ?? until ?? every) === undefined) {
    if (timeField !== undefined) refuse('invalid_request', '--time-field needs --since, --until or --every.');
    return undefined;
  }
  if (timeField !== undefined && /^@\w+$/.test(timeField)) return [timeField];
  const { root, path, inner } = parseRowField(timeField ?? DEFAULT_TIME_FIELD, '--time-field');
  if (root === 'payload' && inner === undefined) return path;
  return refuse('invalid_request', `--time-field takes one field of the payload, such as meta.ts, not "${timeField}".`);
}

/** Returns microseconds since 1970, or undefined if the payload has no time there. */
export function timeUsAt(json: string | undefined, path: Path): number | undefined {
  const value = textAt(json, path) ?? '';
  const time = timeOf(value.startsWith('"') ? stringOf(value) : value);
  return time && Number(time.nanos / 1000n);
}

/** Says that the payload's time is read as UTC, if that time has no zone and the machine has another zone. */
export function zoneNote(json: string | undefined, path: Path, timeUs: number): string | undefined {
  const value = textAt(json, path)!;
  if (!ENDS_WITHOUT_ZONE.test(value) || new Date(timeUs / 1000).getTimezoneOffset() === 0) return undefined;
  return `times such as ${shown(value)} have no zone, and are read as UTC. If they are local times, give --since and --until as the log writes them, and not as how long ago.`;
}

/** A time without a zone is in UTC, as in the options. */
function timeOf(text: string): Nanos | undefined {
  const [, whole = '', fraction] = /^(\d+)(\.\d+)?$/.exec(text) ?? [];
  const unit = UNITS[whole.length];
  if (unit === undefined) return parseTime(text) ?? logTimeOf(text);
  return timeOfCount(fraction === undefined ? BigInt(whole) : Number(text), unit);
}

function logTimeOf(text: string): Nanos | undefined {
  const yearFirst = text.replace(
    ACCESS_TIME,
    (_, day: string, month: string, year: string, rest: string) =>
      `${year}-${String(MONTHS.indexOf(month) + 1).padStart(2, '0')}-${day} ${rest}`,
  );
  const [, year, month, day, clock, fraction = '0', hours = '+00', minutes = '00'] = LOG_TIME.exec(yearFirst) ?? [];
  return year === undefined ? undefined : parseTime(`${year}-${month}-${day}T${clock}.${fraction}${hours}:${minutes}`);
}

/** Says what a payload has in place of a time. */
export function noTimeText(json: string | undefined, path: Path, field: string = DEFAULT_TIME_FIELD): string {
  const value = textAt(json, path);
  return `no time in \`${field}\`${value === undefined ? '' : `, but ${shown(value)}. A time is like ${FORMS}`}`;
}

/** Offers a field of this payload for `--time-field`. A number may be an id, so its name must fit too. */
export function timeAdvice(json = 'null'): string {
  const [found] =
    Object.entries(JSON.parse(json) ?? {}).find(
      ([name, value]) =>
        typeof value !== 'object' &&
        (Number.isNaN(Number(value)) || /time|date|^ts?$|(_a|A)t$/i.test(name)) &&
        timeOf(String(value)) !== undefined,
    ) ?? [];
  const field = found === undefined ? 'PATH' : shellWord(EXPRESSIONS.writing!.fieldText([found]));
  return `Name the field that has the time: --time-field ${field}`;
}
