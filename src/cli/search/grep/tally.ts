/** The counts of `--count-by` and `--every`, as they are printed. */
import { stringOf } from '../../../core/json/text-at.js';
import { COMMAND_TALLY, type TallyBounds } from '../../../engine/scan/count/limits.js';
import type { Row } from '../../../engine/scan/count/row-text.js';
import { byTimeAndCount, RowTally } from '../../../engine/scan/count/tally.js';
import { shown } from '../../terminal-text.js';

const ESCAPES: Readonly<Record<string, string>> = { '\t': '\\t', '\n': '\\n', '\r': '\\r', '\\': '\\\\' };
const MISSING = '(missing)';

export class Tally extends RowTally {
  constructor(hasIntervals: boolean = false, bounds: TallyBounds = COMMAND_TALLY) {
    super(hasIntervals, bounds);
  }

  /** A row begins with its interval, if any. A label has a tab between its values, and no other control characters. */
  rows(): { count: number; row: Row; label: string }[] {
    const tallied = this.tallied();
    const hasFractions = tallied.some(({ startMs = 0 }) => startMs % 1000 !== 0);
    const rows = tallied.map(({ startMs, values }) =>
      this.hasIntervals ? [timeJson(startMs, hasFractions), ...values] : values,
    );
    const columns = rows[0]?.map((_, at) => new Set(rows.map((row) => row[at]))) ?? [];
    return rows
      .map((row, index) => ({
        row,
        label: row.map((json, at) => labelOf(json, columns[at]!)).join('\t'),
        of: tallied[index]!,
      }))
      .toSorted((a, b) => byTimeAndCount(a.of, b.of) || (a.label < b.label ? -1 : 1))
      .map(({ of, row, label }) => ({ count: of.count, row, label }));
  }
}

function timeJson(timeMs: number | undefined, hasFraction: boolean): string | undefined {
  if (timeMs === undefined) return undefined;
  const json = JSON.stringify(new Date(timeMs));
  return hasFraction ? json : json.replace('.000Z', 'Z');
}

/** A string is quoted only if it would look like another value in its column, such as "7" and 7. */
function labelOf(json: string | undefined, column: ReadonlySet<string | undefined>): string {
  if (json === undefined) return MISSING;
  const text = json[0] === '"' ? stringOf(json) : undefined;
  const isClear = text !== undefined && text !== MISSING && !column.has(text);
  return shown(isClear ? text.replaceAll(/[\t\n\r\\]/g, (mark) => ESCAPES[mark]!) : json);
}
