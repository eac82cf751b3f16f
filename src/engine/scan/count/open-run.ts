/**
 * Collects a worker's counts for a run of records, until they are sent to the main thread.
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
      this.bytes += row.text.length + ROW_BYTES;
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

interface FieldCounts {
  readonly values: Grouping;
  present: number;
  isPartial: boolean;
}

export class OpenRun {
  /** The counts grouped by the time interval and all of `spec.fields` together. */
  readonly combined: Grouping = new Grouping();
  private readonly spec: RowSpec;
  private readonly misses: FieldMisses[];
  private readonly each: readonly FieldCounts[];
  private bytesOfEach = 0;

  constructor(spec: RowSpec) {
    this.spec = spec;
    this.misses = noMisses(spec);
    this.each = spec.each?.map(() => ({ values: new Grouping(), present: 0, isPartial: false })) ?? [];
  }

  get isFull(): boolean {
    return this.combined.bytes + this.bytesOfEach >= RUN_BYTES_MAX;
  }

  /** Counts a decoded record in every grouping. */
  add(record: RecordRows): void {
    for (let grouping = 0; grouping <= this.each.length; grouping++) this.addDecoded(grouping, record, record.timeUs);
  }

  /** `grouping` is an index into `groupingsOf(spec)`. */
  addDecoded(grouping: number, record: RecordRows, timeUs: number): void {
    const { spec, combined } = this;
    if (grouping === 0) {
      for (const row of record.counted(spec.fields, this.misses).rows)
        combined.add(combined.rowOf(withInterval(spec, timeUs, row)));
      return;
    }
    const field = this.each[grouping - 1]!;
    const { rows, isWhole } = record.counted([spec.each![grouping - 1]!]);
    if (rows.some(([json]) => json !== undefined)) field.present += 1;
    if (!isWhole) field.isPartial = true;
    for (const row of rows) if (row[0] !== undefined) this.list(field, row[0], row);
  }

  /** Counts a record's only value of the field `spec.each[at]`. */
  addValue(at: number, row: CountedRow | Row): void {
    const json = 'text' in row ? row.text : row[0];
    if (!json) return;
    const field = this.each[at]!;
    field.present += 1;
    this.list(field, json, row);
  }

  private list(field: FieldCounts, json: string, row: CountedRow | Row): void {
    const { values } = field;
    const { bytes } = values;
    if (json.length > LISTED_VALUE_LENGTH_MAX) field.isPartial = true;
    else values.add('text' in row ? row : values.rowOf(row));
    this.bytesOfEach += values.bytes - bytes;
  }

  /** Call it once, and last. */
  end(): CountedRows {
    const each = this.each.map(({ values, present, isPartial }) => ({ ...values.end(), present, isPartial }));
    return { ...this.combined.end(), misses: this.misses, each };
  }
}
