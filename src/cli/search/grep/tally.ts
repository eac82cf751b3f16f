/**
 * Counts the values of `--count-by` in bounded memory. If the table is full, it forgets its rarer half.
 *
 * Invariant: a value's true count is at least its `count`, and at most `error` more. As in the Space-Saving algorithm,
 * a new value is ranked as if it had occurred `error` times before, so a frequent value that comes late stays too.
 */
import { stringOf } from '../../../core/json/text-at.js';
import { type CountedRun, forEachRow } from '../../../scan/pages/plain-page.js';
import { keptText, type Row, rowOfText, rowText } from '../../../scan/count/row-text.js';
import { shown } from '../../terminal-text.js';

/** Together about 50 MB of memory. */
const BOUNDS = { values: 100_000, characters: 16 * 1024 * 1024 };

const ESCAPES: Readonly<Record<string, string>> = { '\t': '\\t', '\n': '\\n', '\r': '\\r', '\\': '\\\\' };
const MISSING = '(missing)';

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
    this.addText(rowText(row), row.length, 1);
  }

  addRun(run: CountedRun): void {
    forEachRow(run, (text, count) => this.addText(text, run.misses.length, count));
  }

  /** Most frequent first. A label has a tab between its values, and no other control characters. */
  rows(): { count: number; row: Row; label: string }[] {
    const counted = Array.from(this.entries, ([key, { count }]) => ({ count, key }));
    if (this.missing.count > 0) counted.push(this.missing);
    const rows = counted.map(({ count, key }) => ({ count, row: rowOfText(key) }));
    const columns = rows[0]?.row.map((_, at) => new Set(rows.map(({ row }) => row[at]))) ?? [];
    return rows
      .map(({ count, row }) => ({ count, row, label: row.map((json, at) => labelOf(json, columns[at]!)).join('\t') }))
      .toSorted((a, b) => b.count - a.count || (a.label < b.label ? -1 : 1));
  }

  private addText(text: string, columns: number, count: number): void {
    // Such a text has only the marks between its values.
    if (text.length < columns)
      return void Object.assign(this.missing, { count: this.missing.count + count, key: text });
    const entry = this.entries.get(text);
    if (entry !== undefined) return void (entry.count += count);
    while (this.entries.size >= this.bounds.values || this.characters > this.bounds.characters) this.forget();
    this.entries.set(keptText(text), { count, before: this.error });
    this.characters += text.length;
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
