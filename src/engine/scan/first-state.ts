/** Makes the state with which the first slice of a scan begins. */
import { OFFSET_MAX } from '../../core/limits/limits.js';
import type { FrameCursor } from '../source/frame-cursor.js';
import type { CompiledScan } from './compile/compile.js';
import { checkRestricted } from './compile/restricted-scan.js';
import { needsProof, provenMark } from './hint-proof.js';
import { identifySegment, openCursor } from './open-segment.js';
import { ProgressTable, type RowStart } from './progress-table.js';
import { isInChunks } from './scan-loop.js';
import type { SliceSources } from './slice-sources.js';
import type { SliceStart } from './slice-state.js';
import { checkStartTimes, findStarts, firstMark, givenFrontier, isBelow } from './start.js';
import type { ScanCursorState } from './task.js';

interface FirstStateDeps {
  readonly sources: SliceSources;
  readonly cursor: FrameCursor;
  /** The keys that verify continuations. */
  readonly keys: readonly Uint8Array[];
  readonly reusableTable: Float64Array<ArrayBuffer> | undefined;
}

/** Checks the continuations, opens every segment that may be read, and finds where to start. */
export function createFirstState(scan: CompiledScan, deps: FirstStateDeps): SliceStart {
  const { sources, keys, reusableTable } = deps;
  const { starts, refused } = findStarts(scan, keys);
  const table = ProgressTable.startingAt(starts, reusableTable);
  const seeksLast = starts.some(({ start }) => start.at === 'last');
  const lowest = starts.reduce((low, { filter }) => Math.min(low, table.wantsFrom(table.rowOf(filter))), OFFSET_MAX);
  const opened = scan.spec.segments.map((segment, index) =>
    isBelow(segment, lowest)
      ? null
      : sources.withSegment(index, null, (source) => identifySegment(source, scan.spec, index)),
  );
  if (scan.spec.isRestricted === true) checkRestricted(scan, opened);
  checkStartTimes(scan.spec, starts, opened, refused);
  for (const { filter } of refused) table.stop(table.rowOf(filter));
  const hinted =
    seeksLast || isInChunks(scan.spec) ? undefined : findHintedPosition(deps, scan, starts, lowest, opened);
  const state: SliceStart['state'] = {
    cursor: {
      phase: seeksLast ? 'locate' : 'scan',
      ...(hinted ?? { segment: 0, mark: firstMark(scan.spec) }),
      opened,
      last: null,
      frontier: givenFrontier(scan.spec.segments),
    },
    pages: [],
  };
  return { state, table, refused };
}

/**
 * Returns where to resume, from the position hint in the continuation with the lowest start. Returns undefined unless
 * the record at that position is the last one that was classified, or the next one to read.
 */
function findHintedPosition(
  { sources, cursor }: FirstStateDeps,
  scan: CompiledScan,
  starts: readonly RowStart[],
  lowest: number,
  opened: ScanCursorState['opened'],
): Pick<ScanCursorState, 'segment' | 'mark'> | undefined {
  const hint = starts.find(({ start }) => start.at === 'offset' && start.offset === lowest)?.hint;
  const segment = hint === undefined ? null : (opened[hint.segment] ?? null);
  if (hint === undefined || segment === null) return undefined;
  return sources.withSegment(hint.segment, segment, (source) => {
    if (needsProof(segment, hint.position)) {
      const mark = provenMark(source, scan.spec.segments[hint.segment]!, hint, lowest);
      return mark && { segment: hint.segment, mark };
    }
    cursor.readAheadBytes = 0;
    const mark = { position: hint.position, ordinal: -1, previousOffset: -1 };
    openCursor(cursor, scan.spec, hint.segment, source, segment, mark, lowest);
    return cursor.startsAtOrBefore(lowest, mark) ? { segment: hint.segment, mark } : undefined;
  });
}
