/**
 * Works out where each filter starts (docs/contract/scan-protocol.md §1 "Continuation"), and which segments needn't be
 * opened.
 *
 * Continuations are verified here, before anything is read. Their position hints aren't trusted: code that uses one
 * first checks the frame at that position.
 */
import { OFFSET_MAX } from '../../core/limits/limits.js';
import { markOfIdentity, stampOfIdentity } from '../../core/log-identity.js';
import { type CursorMark, startMark } from '../source/cursor-place.js';
import { type Continuation, readContinuation } from '../../api/continuation.js';
import { bindingOf } from './compile/binding.js';
import type { CompiledScan } from './compile/compile.js';
import { summaryOf } from './list-summary.js';
import type { RowFilters, RowStart } from './progress-table.js';
import { checkContinued, identityAt } from '../../core/same-log.js';
import { isRefusalOfEntry, startSpecOf } from './plan/plan-entries.js';
import type { RefusedFilter } from './sparse-slice.js';
import { checkTimestamps } from './plan/plan-times.js';
import type { ScanCursorState } from './task.js';
import type { ScanSpec, SegmentSpec, StartSpec } from './plan/spec.js';

type Start = Omit<RowStart, keyof RowFilters>;

/** A filter that doesn't run wants no record, so it doesn't make the pass begin earlier. */
const NO_START: Start = { start: { at: 'offset', offset: OFFSET_MAX }, hint: undefined };

/**
 * Returns the first rows of the progress table. In a sparse scan, it also lists the filters that can't run, and doesn't
 * throw for them.
 */
export function findStarts(
  scan: CompiledScan,
  keys: readonly Uint8Array[],
): { starts: RowStart[]; refused: RefusedFilter[] } {
  const refused: RefusedFilter[] = [];
  const startOf = (filter: number): Start => {
    const { refusal } = scan.entries[filter]!;
    try {
      if (refusal === undefined) return findFilterStart(scan, filter, keys);
      refused.push({ filter, problem: refusal });
    } catch (thrown) {
      if (scan.spec.isSparse !== true || !isRefusalOfEntry(thrown, filter)) throw thrown;
      refused.push({ filter, problem: thrown.problem });
    }
    return NO_START;
  };
  const starts = summaryOf(scan).rows.map(({ filter, filterCount }) => {
    const { start, hint, stamp } = startOf(filter);
    return { filter, filterCount, start, hint, stamp };
  });
  return { starts, refused };
}

/**
 * Refuses a start or an end in time if the segments turn out to have no timestamps. In a sparse scan, an entry with such
 * a start of its own is added to `refused` instead.
 */
export function checkStartTimes(
  spec: ScanSpec,
  starts: readonly RowStart[],
  opened: ScanCursorState['opened'],
  refused: RefusedFilter[],
): void {
  for (const { filter, start } of starts) {
    if (start.at !== 'timestamp') continue;
    try {
      checkTimestamps(spec, startSpecOf(spec, filter).pointer, opened);
    } catch (thrown) {
      if (spec.isSparse !== true || !isRefusalOfEntry(thrown, filter)) throw thrown;
      refused.push({ filter, problem: thrown.problem });
    }
  }
  checkTimestamps(spec, undefined, opened);
}

/** Returns where a filter starts. Throws `invalid_request`, `conflict` or `source_changed` for a bad continuation. */
function findFilterStart(scan: CompiledScan, index: number, keys: readonly Uint8Array[]): Start {
  const spec = startSpecOf(scan.spec, index);
  const { start, hint, logIdentity } = resolveStart(scan, index, spec, keys);
  const { log } = scan.spec;
  if (log === undefined) return { start, hint };
  const before = start.at === 'offset' ? start.offset - 1 : -1;
  if (logIdentity !== undefined) {
    // A continuation without a position hint has read no record, so its offset may still lie beyond the log's end.
    const offset = hint === undefined ? Math.min(before, markOfIdentity(logIdentity)?.last ?? -1) : before;
    checkContinued(log, { offset, log_identity: logIdentity }, spec.pointer);
  }
  return { start, hint, stamp: stampOfIdentity(logIdentity ?? identityAt(log, before)) };
}

function resolveStart(scan: CompiledScan, index: number, spec: StartSpec, keys: readonly Uint8Array[]): Continuation {
  switch (spec.at) {
    case 'continue':
      return readContinuation(keys, spec.token, bindingOf(scan.spec, scan.entries[index]!), spec.pointer);
    case 'offset':
      return { start: { at: 'offset', offset: spec.offset } };
    case 'timestamp':
      return { start: { at: 'timestamp', timestamp: spec.timestamp } };
    default:
      return { start: { at: spec.at } };
  }
}

/** Where a scan begins to read. */
export function firstMark({ segments }: ScanSpec): CursorMark {
  return { ...startMark(), position: segments[0]?.startsAt ?? 0 };
}

/** Returns the log's first retained offset, as it is known at a segment. */
export function logStartAt({ segments, log }: ScanSpec, segment: number): number {
  return segments[segment]?.logStart ?? log?.start ?? 0;
}

/** True if the segment has no visible record at offset `lowest` or above. */
export function isBelow(segment: SegmentSpec, lowest: number): boolean {
  return (segment.lastOffset ?? OFFSET_MAX) < lowest || (segment.endsBefore ?? Infinity) <= lowest;
}

/** Returns the highest `last_offset` in the request, or −1. It is the highest known offset before any read. */
export function givenFrontier(segments: readonly SegmentSpec[]): number {
  return segments.reduce((highest, { lastOffset }) => Math.max(highest, lastOffset ?? -1), -1);
}
