/**
 * Collects a worker's counts for a range of offsets (a *run*) until they are sent to the main thread. A *row* is one
 * combination of the counted fields' values.
 *
 * Invariant: no row is ever dropped. The caller must check `isFull` and then call `end`.
 */
import type { CountedRows, FieldMisses, RowCounts } from '../pages/plain-page.js';
import type { RowSpec } from '../plan/spec.js';
import { LISTED_VALUE_LENGTH_MAX, ROW_BYTES, RUN_BYTES_MAX } from './limits.js';
import { copyText, type Row, rowText } from './row-text.js';
import { noMisses, type RecordRows, withInterval } from './row.js';
import type { CountedRow } from './slot-rows.js';

/** The rows of one way to group the matches. */
class Grouping {
  bytes = 0;
  /** The rows counted in this run. Those that didn't come from the cache in `slot-rows.ts` are also in `byText`. */
  private readonly rows: CountedRow[] = [];
  private readonly byText = new Map<string, CountedRow>();

  rowOf(values: Row): CountedRow {
    const text = rowText(values);
    const known = this.byText.get(text);
    if (known !== undefined) return known;
    const row = { text: copyText(text), count: 0 };
    this.byText.set(row.text, row);
    return row;
  }

  add(row: CountedRow): void {
    if (row.count === 0) {
      this.rows.push(row);
      this.bytes += row.text!.length + ROW_BYTES;
    }
    row.count += 1;
  }

  end(): RowCounts {
    const { rows } = this;
    const counts = new Float64Array(rows.map(({ count }) => count));
    // Reset the counts, because `slot-rows.ts` reuses its row objects in later runs.
    for (const row of rows) row.count = 0;
    return { rows: rows.map(({ text }) => text).join('\n'), counts };
  }
}

export class OpenRun {
  /** The counts grouped by the time interval and all of `spec.fields` together. */
  readonly combined: Grouping = new Grouping();
  private readonly spec: RowSpec;
  private readonly misses: FieldMisses[];
  private readonly each: readonly { readonly values: Grouping; present: number; isPartial: boolean }[];
  private bytesOfEach = 0;

  constructor(spec: RowSpec) {
    this.spec = spec;
    this.misses = noMisses(spec);
    this.each = spec.each?.map(() => ({ values: new Grouping(), present: 0, isPartial: false })) ?? [];
  }

  get isFull(): boolean {
    return this.combined.bytes + this.bytesOfEach >= RUN_BYTES_MAX;
  }

  add(record: RecordRows, timeUs: number = record.timeUs): void {
    const { spec, combined, each } = this;
    for (const row of record.counted(spec.fields, this.misses).rows)
      combined.add(combined.rowOf(withInterval(spec, timeUs, row)));
    each.forEach((field, at) => {
      const { rows, isWhole } = record.counted([spec.each![at]!]);
      if (rows.some(([json]) => json !== undefined)) field.present += 1;
      if (!isWhole) field.isPartial = true;
      for (const row of rows) {
        if (row[0] === undefined) continue;
        if (row[0].length > LISTED_VALUE_LENGTH_MAX) field.isPartial = true;
        else field.values.add(field.values.rowOf(row));
      }
    });
    this.bytesOfEach = each.reduce((sum, { values }) => sum + values.bytes, 0);
  }

  /** Call it once, and last. */
  end(): CountedRows {
    const each = this.each.map(({ values, present, isPartial }) => ({ ...values.end(), present, isPartial }));
    return { ...this.combined.end(), misses: this.misses, each };
  }
}
