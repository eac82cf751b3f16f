/** Counts of matches by field and by time: from the rows that the page has, or from the service. Values are JSON text. */
import type { SearchProgress, SearchRecord } from '../../client/client.js';
import { pathOf, type ShownValue, valueAt } from '../records/values.js';

export interface CountPlan {
  /** The fields whose values are counted, each on its own. */
  readonly paths: readonly string[];
  /** The field whose values are counted in each interval. */
  readonly split: string | undefined;
}

export interface ValueCounts {
  /** The matches that have the field. Rare values may be missing from `values`. */
  readonly present: number;
  readonly values: ReadonlyMap<string, number>;
  /** True if a count in `values` may be too low. */
  readonly isApproximate: boolean;
}

export interface IntervalCount {
  /** 0 for matches without a time. */
  readonly startMs: number;
  readonly value: string | undefined;
  readonly count: number;
}

export interface MatchCounts {
  readonly matches: number;
  readonly fields: ReadonlyMap<string, ValueCounts>;
  /** The length of the intervals. */
  readonly everyMs: number;
  /** An interval and value may come several times. */
  readonly intervals: readonly IntervalCount[];
  /** True if `intervals` lacks some matches. */
  readonly isApproximate: boolean;
}

/** Returns a function that counts rows. It looks into each only once, since a live search counts at every redraw. */
export function rowCounter({ paths, split }: CountPlan): (rows: readonly SearchRecord[]) => MatchCounts {
  const wanted = (split === undefined ? paths : [...paths, split]).map(pathOf);
  const known = new WeakMap<SearchRecord, ShownValue[]>();
  return (rows) => {
    const fields = paths.map(() => ({ present: 0, values: new Map<string, number>(), isApproximate: false }));
    const intervals: IntervalCount[] = [];
    for (const row of rows) {
      const values = known.get(row) ?? wanted.map((path) => valueAt(row, path));
      known.set(row, values);
      for (const [at, field] of fields.entries()) {
        const value = values[at]!;
        const json = wholeJsonOf(value);
        if (value.kind === 'json' || value.kind === 'bytes') field.present += 1;
        if (value.kind === 'cut off') field.isApproximate = true;
        if (json !== undefined) addTo(field.values, json, 1);
      }
      const startMs = Math.floor(Number(row.timestamp) / 1000);
      intervals.push({ startMs, value: wholeJsonOf(values[paths.length]), count: 1 });
    }
    const byPath = new Map(paths.map((path, at) => [path, fields[at]!]));
    return { matches: rows.length, fields: byPath, everyMs: 1, intervals, isApproximate: false };
  };
}

function wholeJsonOf(value: ShownValue | undefined): string | undefined {
  return value?.kind === 'json' && !value.isCut ? value.text : undefined;
}

export function countsOfProgress(progress: SearchProgress, everyMs: number): MatchCounts {
  const fields = new Map<string, ValueCounts>();
  for (const { path, present, values: listed, is_approximate = false } of progress.field_counts ?? []) {
    const values = new Map(listed.map(({ value_json, count }) => [value_json!, count]));
    fields.set(path, { present, values, isApproximate: is_approximate });
  }
  const intervals = (progress.counts ?? []).map(({ timestamp = 0, values_json = {}, count }) => ({
    startMs: timestamp / 1000,
    value: Object.values(values_json)[0],
    count,
  }));
  const isApproximate = progress.counts_approximate === true;
  return { matches: progress.totals.matched, fields, everyMs, intervals, isApproximate };
}

export function addTo<Key>(counts: Map<Key, number>, key: Key, count: number): void {
  counts.set(key, (counts.get(key) ?? 0) + count);
}

export function mostFrequent<Key>(counts: ReadonlyMap<Key, number>, limit: number): [Key, number][] {
  return [...counts].toSorted(([, a], [, b]) => b - a).slice(0, limit);
}
