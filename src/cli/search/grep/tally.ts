/** The counts of `--count-by` and `--every`, as they are printed. */
import { getHeapStatistics } from 'node:v8';
import { stringOf } from '../../../core/json/text-at.js';
import { COMMAND_TALLY, type TallyBounds } from '../../../engine/scan/count/limits.js';
import { copyText, type Row } from '../../../engine/scan/count/row-text.js';
import { byTimeAndCount, RowTally } from '../../../engine/scan/count/tally.js';
import { shown } from '../../terminal-text.js';

const ESCAPES: Readonly<Record<string, string>> = { '\t': '\\t', '\n': '\\n', '\r': '\\r', '\\': '\\\\' };
const MISSING = '(missing)';
const LIKE_JSON = /^(?:["[{]|(?:-?\d[\d.eE+-]*|true|false|null)$)/;

/** The heap that COMMAND_TALLY needs when it is full and sorted. It is Node's default with 16 GiB of memory or more. */
const FULL_HEAP_BYTES = 4 * 2 ** 30;

/** With a smaller heap, the counts become approximate before the command runs out of memory. */
function boundsForHeap(): TallyBounds {
  const share = Math.min(getHeapStatistics().heap_size_limit / FULL_HEAP_BYTES, 1);
  return { values: COMMAND_TALLY.values * share, characters: COMMAND_TALLY.characters * share };
}

export class Tally extends RowTally {
  constructor(hasIntervals: boolean = false, bounds: TallyBounds = boundsForHeap()) {
    super(hasIntervals, bounds);
  }

  /** A row begins with its interval, if any. A label has a tab between its values, and no other control characters. */
  rows(): { count: number; row: Row; label: string }[] {
    const tallied = this.tallied();
    const hasFractions = tallied.some(({ startMs = 0 }) => startMs % 1000 !== 0);
    const rows = tallied.map(({ count, startMs, values }) => {
      const row = this.hasIntervals ? [timeJson(startMs, hasFractions), ...values] : values;
      return { count, startMs, row, label: '' };
    });
    tallied.length = 0;
    // PERF: few columns have a string that looks like JSON, so most need no set of their values.
    const columns: Set<string | undefined>[] = [];
    const isInColumn = (text: string, at: number): boolean =>
      LIKE_JSON.test(text) && (columns[at] ??= new Set(rows.map(({ row }) => row[at]))).has(text);
    const labelAt = (json: string | undefined, at: number): string => labelOf(json, at, isInColumn);
    // PERF: V8 compares copies several times as fast as substrings.
    for (const one of rows) one.label = copyText(one.row.map(labelAt).join('\t'));
    return rows.sort((a, b) => byTimeAndCount(a, b) || (a.label < b.label ? -1 : 1));
  }
}

function timeJson(timeMs: number | undefined, hasFraction: boolean): string | undefined {
  if (timeMs === undefined) return undefined;
  const json = JSON.stringify(new Date(timeMs));
  return hasFraction ? json : json.replace('.000Z', 'Z');
}

/** A string is quoted only if it would look like another value in its column, such as "7" and 7. */
function labelOf(json: string | undefined, at: number, isInColumn: (text: string, at: number) => boolean): string {
  if (json === undefined) return MISSING;
  const text = json[0] === '"' ? stringOf(json) : undefined;
  if (text === undefined || text === MISSING || isInColumn(text, at)) return shown(json);
  return shown(json.includes('\\') ? text.replaceAll(/[\t\n\r\\]/g, (mark) => ESCAPES[mark]!) : text);
}
