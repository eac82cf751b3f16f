/**
 * Counts the values of `--count-by` in bounded memory. If the table is full, it forgets its rarer half.
 *
 * Invariant: a value's true count is at least its `count`, and at most `error` more. As in the Space-Saving algorithm,
 * a new value is ranked as if it had occurred `error` times before, so a frequent value that comes late stays too.
 */
import { stringOf } from '../../../core/json/text-at.js';
import { shown } from '../../terminal-text.js';
import type { Row } from './columns.js';

/** Together about 50 MB of memory. */
const BOUNDS = { values: 100_000, characters: 16 * 1024 * 1024 };

const ESCAPES: Readonly<Record<string, string>> = { '\t': '\\t', '\n': '\\n', '\r': '\\r', '\\': '\\\\' };
const MISSING = '(missing)';
/** Parts a row's values in its key. No JSON text has it, and none is empty, as a missing value is there. */
const BETWEEN = '\0';

export class Tally {
  /** 0 while the counts are exact. */
  error = 0;
  private readonly bounds: typeof BOUNDS;
  private readonly entries = new Map<string, { count: number; readonly before: number }>();
  private characters = 0;
  /** The rows without any value, which are never forgotten. */
  private readonly missing = { count: 0, key: '' };

  constructor(bounds = BOUNDS) {
    this.bounds = bounds;
  }

  add(row: Row): void {
    // One text can be written with different escapes.
    const value = row
      .map((json = '') => (json[0] === '"' && json.includes('\\') ? JSON.stringify(stringOf(json)) : json))
      .join(BETWEEN);
    if (value.length < row.length)
      return void Object.assign(this.missing, { count: this.missing.count + 1, key: value });
    const entry = this.entries.get(value);
    if (entry !== undefined) return void (entry.count += 1);
    while (this.entries.size >= this.bounds.values || this.characters > this.bounds.characters) this.forget();
    // The copy lets go of the record that the value was cut from.
    this.entries.set(Buffer.from(value).toString(), { count: 1, before: this.error });
    this.characters += value.length;
  }

  /** Most frequent first. A label has a tab between its values, and no other control characters. */
  rows(): { count: number; row: Row; label: string }[] {
    const counted = Array.from(this.entries, ([key, { count }]) => ({ count, key }));
    if (this.missing.count > 0) counted.push(this.missing);
    const rows = counted.map(({ count, key }) => ({ count, row: key.split(BETWEEN).map((json) => json || undefined) }));
    const columns = rows[0]?.row.map((_, at) => new Set(rows.map(({ row }) => row[at]))) ?? [];
    return rows
      .map(({ count, row }) => ({ count, row, label: row.map((json, at) => labelOf(json, columns[at]!)).join('\t') }))
      .toSorted((a, b) => b.count - a.count || (a.label < b.label ? -1 : 1));
  }

  private forget(): void {
    const ranks = Float64Array.from(this.entries.values(), ({ count, before }) => count + before).toSorted();
    this.error = ranks[(ranks.length - 1) >> 1]!;
    for (const [value, { count, before }] of this.entries) {
      if (count + before > this.error) continue;
      this.entries.delete(value);
      this.characters -= value.length;
    }
  }
}

/** Text has quotes only if another value of its column looks the same. */
function labelOf(json: string | undefined, column: ReadonlySet<string | undefined>): string {
  if (json === undefined) return MISSING;
  const text = json[0] === '"' ? stringOf(json) : undefined;
  const isClear = text !== undefined && text !== MISSING && !column.has(text);
  return shown(isClear ? text.replaceAll(/[\t\n\r\\]/g, (mark) => ESCAPES[mark]!) : json);
}
