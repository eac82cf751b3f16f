/**
 * The counters of one slice, which the main thread adds to the metrics.
 *
 * They always add up: examined = matched + rejected + unevaluated + dropped, and bytes examined = bytes returned +
 * bytes avoided (the main thread derives the last). Reasons and codecs come from fixed sets, so they are safe as
 * labels.
 */
import type { SliceCounters } from './task.js';

export { stringsEmptied } from '../rewrite/emptied-strings.js';

/** All zero. */
export function noCounters(): SliceCounters {
  return {
    recordsScanned: 0,
    bytesScanned: 0,
    examined: {},
    matched: 0,
    rejected: 0,
    unevaluated: 0,
    dropped: 0,
    bytesExamined: 0,
    bytesReturned: 0,
    skippedByIndex: 0,
    skippedByPrefilter: 0,
    faults: {},
    leftOut: {},
    unvalidated: 0,
    stagesMs: { read: 0, decode: 0, evaluate: 0, encode: 0 },
    compileMs: 0,
    programsLinked: 0,
    filterCacheHits: 0,
    filterCacheMisses: 0,
    sliceMs: 0,
  };
}

/** Adds up the counters of several slices. */
export function sumCounters(slices: readonly SliceCounters[]): SliceCounters {
  const sum = noCounters();
  for (const counters of slices) addAll(sum, counters);
  return sum;
}

/** Both are records whose members are numbers, or such records again. */
function addAll(sum: object, more: object): void {
  const [sums, added] = [sum as Record<string, number>, more as Record<string, number | object>];
  for (const name in added) {
    const value = added[name]!;
    if (typeof value === 'number') addTo(sums, name, value);
    else addAll((sum as Record<string, object>)[name]!, value);
  }
}

/** Adds `by` to the counter called `name`. */
export function addTo(counts: Record<string, number>, name: string, by: number): void {
  counts[name] = (counts[name] ?? 0) + by;
}
