/**
 * Counts rows (combinations of values) in bounded memory. If the table is full, its less frequent half is dropped.
 *
 * Invariant: a row's true count is at least its `count`, and at most `error` more. As in the Space-Saving algorithm,
 * a new row is ranked as if it had occurred `error` times before, so a frequent row that comes late stays too.
 */
import { forEachRow, type RowCounts } from '../pages/plain-page.js';
import type { TallyBounds } from './limits.js';
import { hasNoValue, copyText, type Row, rowOfText, rowText } from './row-text.js';

export interface TalliedRow {
  readonly count: number;
  /** The start of its interval. Undefined without intervals, and for the records that have no time. */
  readonly startMs: number | undefined;
  readonly values: Row;
}

/** Oldest first, and then most frequent first. Records without a time come last. */
export function byTimeAndCount(a: Omit<TalliedRow, 'values'>, b: typeof a): number {
  return a.startMs === b.startMs ? b.count - a.count : (a.startMs ?? Infinity) - (b.startMs ?? Infinity);
}

export class RowTally {
  /** 0 while the counts are exact. */
  error = 0;
  /** True if each row begins with its interval, as `withInterval` writes it. */
  protected readonly hasIntervals: boolean;
  private readonly bounds: TallyBounds;
  private readonly entries = new Map<string, { count: number; readonly before: number }>();
  private characters = 0;
  /** The rows without any value, which are never forgotten. */
  private readonly missing = { count: 0, text: '' };

  constructor(hasIntervals: boolean, bounds: TallyBounds) {
    this.hasIntervals = hasIntervals;
    this.bounds = bounds;
  }

  add(row: Row): void {
    this.addText(rowText(row), 1);
  }

  addRun(run: RowCounts): void {
    forEachRow(run, (text, count) => this.addText(text, count));
  }

  /** In no certain order. */
  tallied(): TalliedRow[] {
    const parse = (text: string, count: number): TalliedRow => {
      const row = rowOfText(text);
      if (!this.hasIntervals) return { count, startMs: undefined, values: row };
      return { count, startMs: row[0] === undefined ? undefined : Number(row[0]), values: row.slice(1) };
    };
    const rows = Array.from(this.entries, ([text, { count }]) => parse(text, count));
    if (this.missing.count > 0) rows.push(parse(this.missing.text, this.missing.count));
    return rows;
  }

  private addText(text: string, count: number): void {
    if (hasNoValue(text)) return void Object.assign(this.missing, { count: this.missing.count + count, text });
    const entry = this.entries.get(text);
    if (entry !== undefined) return void (entry.count += count);
    while (this.entries.size >= this.bounds.values || this.characters > this.bounds.characters) this.forget();
    this.entries.set(copyText(text), { count, before: this.error });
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
