/** The option `--time-field`, and the messages about the times that `--since`, `--until` and `--every` read from lines. */
import { refuse } from '../../../core/error-codes.js';
import { textAt } from '../../../core/json/text-at.js';
import type { Path } from '../../../core/record/path.js';
import { shellWord } from '../../../core/shell-word.js';
import { EXPRESSIONS } from '../../../engine/filter/dialect/dialects.js';
import { shown } from '../../../engine/filter/dialect/filter-reader.js';
import { parseRowField } from '../../../engine/scan/count/fields.js';
import { DEFAULT_TIME_FIELD, parseTimeText } from '../../../engine/scan/lines/line-time.js';
import type { GrepArguments } from './arguments.js';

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

/** Says that the payload's time is read as UTC, if that time has no zone and the machine has another zone. */
export function zoneNote(json: string | undefined, path: Path, timeUs: number): string | undefined {
  const value = textAt(json, path)!;
  if (!ENDS_WITHOUT_ZONE.test(value) || new Date(timeUs / 1000).getTimezoneOffset() === 0) return undefined;
  return `times such as ${shown(value)} have no zone, and are read as UTC. If they are local times, give --since and --until as the log writes them, and not as how long ago.`;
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
        parseTimeText(String(value)) !== undefined,
    ) ?? [];
  const field = found === undefined ? 'PATH' : shellWord(EXPRESSIONS.writing!.fieldText([found]));
  return `Name the field that has the time: --time-field ${field}`;
}
