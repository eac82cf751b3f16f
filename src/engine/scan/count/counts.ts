/** Adds up the workers' counts for one reply of `POST /v1/search`. */
import type { CountedRows } from '../pages/plain-page.js';
import type { RowSpec } from '../plan/spec.js';
import { FIELD_TALLY, LISTED_VALUES_MAX, REPLY_TALLY } from './limits.js';
import type { Row } from './row-text.js';
import { byTimeAndCount, RowTally, type TalliedRow } from './tally.js';

export interface CountOfRow {
  readonly count: number;
  /** The start of its interval. Undefined without intervals, and for the records that have no time. */
  readonly startUs: number | undefined;
  readonly values: Row;
}

export interface CountsOfField {
  /** The matches that have the field. */
  readonly present: number;
  /** Most frequent first. */
  readonly values: readonly { readonly json: string; readonly count: number }[];
  /** True if `values` is incomplete, or its counts may be too low. */
  readonly isApproximate: boolean;
}

export class Counts {
  /** The matches whose payload was needed and didn't decode. They count as if it had no fields. */
  undecoded = 0;
  private readonly spec: RowSpec;
  private readonly combined: RowTally;
  private readonly each: readonly { readonly tally: RowTally; present: number; isPartial: boolean }[];
  private isPartial = false;

  constructor(spec: RowSpec) {
    this.spec = spec;
    this.combined = new RowTally(spec.everyMs !== undefined, REPLY_TALLY);
    this.each = spec.each?.map(() => ({ tally: new RowTally(false, FIELD_TALLY), present: 0, isPartial: false })) ?? [];
  }

  /** True if `rows` may be incomplete, or its counts may be too low. */
  get isApproximate(): boolean {
    return this.combined.error > 0 || this.isPartial;
  }

  /** For a match that couldn't be counted at all. */
  noteUncounted(): void {
    this.isPartial = true;
    for (const field of this.each) field.isPartial = true;
  }

  add(counted: CountedRows & { readonly undecoded?: number }): void {
    this.undecoded += counted.undecoded ?? 0;
    this.combined.addRun(counted);
    this.isPartial ||= counted.misses.some(({ cut }) => cut > 0);
    this.each.forEach((field, at) => {
      const more = counted.each[at]!;
      field.tally.addRun(more);
      field.present += more.present;
      field.isPartial ||= more.isPartial;
    });
  }

  rows(): CountOfRow[] {
    return inOrder(this.combined).map(({ count, startMs, values }) => ({
      count,
      startUs: startMs === undefined ? undefined : startMs * 1000,
      // A row without fields is encoded like a row with one missing value, so it must be corrected here.
      values: this.spec.fields.length === 0 ? [] : values,
    }));
  }

  /** Returns the counts of the fields that are counted separately (`RowSpec.each`). */
  fields(): CountsOfField[] {
    return this.each.map(({ tally, present, isPartial }) => {
      const rows = inOrder(tally);
      return {
        present,
        values: rows.slice(0, LISTED_VALUES_MAX).map(({ count, values }) => ({ json: values[0]!, count })),
        isApproximate: isPartial || tally.error > 0 || rows.length > LISTED_VALUES_MAX,
      };
    });
  }
}

function inOrder(tally: RowTally): TalliedRow[] {
  return tally.tallied().toSorted((a, b) => byTimeAndCount(a, b) || byValues(a.values, b.values));
}

/** Breaks ties, so that the order doesn't depend on which worker was first. */
function byValues(a: Row, b: Row): number {
  const at = a.findIndex((json, index) => json !== b[index]);
  return (a[at] ?? '') < (b[at] ?? '') ? -1 : 1;
}
