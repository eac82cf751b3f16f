/**
 * Counts the records that a rewind would deliver. For each range of offsets, it runs a diff between the filter that was
 * in force when the group read that range and the current filter.
 *
 * Invariant: each offset is either examined or in `uncounted`.
 */
import type { StoredView } from '../../../server/catalog/views/view.js';
import { savedOptionsOf } from '../../../core/options/saved-filter.js';
import { PROCESS_CLOCK } from '../../../core/clock.js';
import { asRefusal, refuse } from '../../../core/error-codes.js';
import { PREVIEW_EXAMINED_MAX } from '../../../core/limits/service-limits.js';
import { tableFormOf } from '../../../core/options/filter-options.js';
import { countingOptions } from '../../../core/options/view-options.js';
import type { JudgedRange } from '../../positions/plans/rewind-plan.js';
import type { GroupPlan, Rewinding } from '../../positions/rewind.js';
import type { DiffReply, PreviewEntry, RangeRead } from '../../../api/preview.js';
import type { HistoryEntry } from '../../../api/view-history.js';
import type { RewindCounts } from '../../../api/view-rewind.js';
import type { RouteCall } from '../../../server/http/route.js';
import { runSample } from '../../../server/http/routes/filters.js';

/** The time limit for all groups of a request. The last diff may overrun it, and clients wait for 30 s. */
export const COUNTING_MS_MAX = 15_000;

export async function countRewind(
  call: RouteCall,
  { view, history, warn }: Rewinding,
  { group, partitions }: GroupPlan,
  endsAtMs: number,
): Promise<RewindCounts> {
  const present = history.at(-1)!;
  // A view with `as_table` also delivers deletes, which a diff doesn't count.
  const isTable = tableFormOf(present.definition?.beside ?? {}) !== undefined;
  const is_estimate = isTable || partitions.some(({ isEstimate }) => isEstimate);
  const counts = { missed: 0, repeated: 0, uncounted: 0, is_estimate };
  let cause: string | undefined;
  for (const { partition_id, ranges } of partitions) {
    for (const range of ranges) {
      let { start } = range;
      try {
        while (start < range.end) {
          if (PROCESS_CLOCK.nowMs() >= endsAtMs) refuse('unavailable', 'The time for counting ran out.');
          const { only_b, both, next } = await compare(call, view, partition_id, { ...range, start }, present);
          counts.missed += only_b.count;
          counts.repeated += both.count;
          start = next;
        }
      } catch (thrown) {
        const { code, detail } = asRefusal(thrown).problem;
        call.trace.audit.logRefusal(code);
        cause ??= detail;
        counts.uncounted += range.end - start;
      }
    }
  }
  if (cause !== undefined)
    warn('count_cut_off', `The count for ${group} lacks ${counts.uncounted} offsets. The rewind covers them. ${cause}`);
  return counts;
}

/** Compares as much of the range as one diff may read. Throws if it makes no progress. */
async function compare(
  call: RouteCall,
  { stream, topic, faults_of }: StoredView,
  partition_id: number,
  { start, end, entry }: JudgedRange,
  present: HistoryEntry,
): Promise<DiffReply & { next: number }> {
  if (faults_of !== undefined) refuse('unsupported', 'A view of faults has no filter to count with.');
  const offsetRange = { source: { stream, topic }, broker: stream, partition_id, from_offset: start, endOffset: end };
  const request = { a: filterOf(entry), b: filterOf(present), ...offsetRange, max_examined: PREVIEW_EXAMINED_MAX };
  let next = start;
  const onPart = (_origin: unknown, part: RangeRead): void => void (next = part.next_scan_offset ?? start);
  const diff = await runSample<DiffReply>({ ...call, onPart }, ['diff', request]);
  // Compaction leaves offsets without records.
  if (diff.stop === 'end_of_visible' && diff.sample?.held_back === undefined)
    next = Math.min(end, start + diff.budgets.max_examined);
  if (next > start) return { ...diff, next };
  const why = diff.fault?.reason ?? (diff.stop === 'end_of_visible' ? 'an open transaction' : diff.stop);
  refuse('conflict', `Counting stopped at offset ${start} of partition ${partition_id} (${why}).`);
}

function filterOf({ definition, number }: HistoryEntry): PreviewEntry {
  const saved = definition ?? refuse('not_found', `The filter of change ${number} was dropped.`);
  return { ...countingOptions(savedOptionsOf(saved)), dialect: saved.dialect, filter_text: saved.filter_text };
}
