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

/** Adds the counters of one slice to `sum`. PERF: a loop over the names would take a tenth of a small slice's time. */
export function addCounters(sum: SliceCounters, more: SliceCounters): void {
  sum.recordsScanned += more.recordsScanned;
  sum.bytesScanned += more.bytesScanned;
  sum.matched += more.matched;
  sum.rejected += more.rejected;
  sum.unevaluated += more.unevaluated;
  sum.dropped += more.dropped;
  sum.bytesExamined += more.bytesExamined;
  sum.bytesReturned += more.bytesReturned;
  sum.skippedByIndex += more.skippedByIndex;
  sum.skippedByPrefilter += more.skippedByPrefilter;
  sum.unvalidated += more.unvalidated;
  sum.compileMs += more.compileMs;
  sum.programsLinked += more.programsLinked;
  sum.filterCacheHits += more.filterCacheHits;
  sum.filterCacheMisses += more.filterCacheMisses;
  sum.sliceMs += more.sliceMs;
  sum.stagesMs.read += more.stagesMs.read;
  sum.stagesMs.decode += more.stagesMs.decode;
  sum.stagesMs.evaluate += more.stagesMs.evaluate;
  sum.stagesMs.encode += more.stagesMs.encode;
  for (const name in more.examined) addTo(sum.examined, name, more.examined[name]!);
  for (const name in more.faults) addTo(sum.faults, name, more.faults[name]!);
  for (const name in more.leftOut) addTo(sum.leftOut, name, more.leftOut[name]!);
}

/** Adds `by` to the counter called `name`. */
export function addTo(counts: Record<string, number>, name: string, by: number): void {
  counts[name] = (counts[name] ?? 0) + by;
}
