/**
 * Runs one scan's filter over chunks from several partitions. One worker task handles as many
 * chunks as fit into its time slice. A search reads its small windows this way, so that each window
 * doesn't need its own scan plan, admission slot and round trip to a worker.
 *
 * Invariant: nothing is fetched here. A chunk that needs more, such as a schema, gets no result.
 */
import { Refusal } from '../../core/error-codes.js';
import { WINDOW_WORK_MAX } from '../../core/limits/expression-limits.js';
import type { PlainPage } from '../../engine/scan/pages/plain-page.js';
import { capBudgets } from '../../engine/scan/plan/plan.js';
import type { WantedBudgets } from '../../engine/scan/plan/query.js';
import type { Budgets } from '../../engine/scan/plan/spec.js';
import { ScanProgress } from '../../engine/scan/progress.js';
import type { ChunkJob, ChunksReply, ExaminedTimes, FilterProgress, SliceReply } from '../../engine/scan/task.js';
import { refuseClientGone, refusePermit } from './acquire.js';
import { driveSlices, type PreparedScan, type ScanDeps, type ScanSignals } from './slice-driver.js';

export interface WantedChunk extends Omit<ChunkJob, 'budgets' | 'state'> {
  readonly budgets: WantedBudgets;
}

export interface ScannedChunk {
  readonly pages: readonly PlainPage[];
  readonly times: readonly ExaminedTimes[];
  readonly progress: FilterProgress;
}

/**
 * Returns the results in the order of `wanted`, with undefined for a chunk that needs a scan of its own. Once the
 * chunks have cost `WINDOW_WORK_MAX` in total, no further chunk is started, so the list may be shorter than `wanted`.
 * Throws a `Refusal` if a whole task fails.
 */
export function runChunks(
  scan: PreparedScan,
  wanted: readonly WantedChunk[],
  caps: Budgets,
  deps: ScanDeps,
  signals: ScanSignals,
): Promise<(ScannedChunk | undefined)[]> {
  return driveSlices(scan, deps, signals, async (driver) => {
    const jobs = wanted.map((one): ChunkJob => ({ state: null, ...one, budgets: capBudgets(one.budgets, caps) }));
    const results: (ScannedChunk | undefined)[] = [];
    /** The replies so far for the current chunk, which may take several tasks to read. */
    let slices: SliceReply[] = [];
    let work = 0;
    while (results.length < jobs.length && (work < WINDOW_WORK_MAX || slices.length > 0)) {
      const [first, ...others] = jobs.slice(results.length);
      const left = [{ ...first!, state: slices.at(-1)?.state ?? null }, ...others];
      const workMax = WINDOW_WORK_MAX - work;
      const reply =
        (await driver.run<ChunksReply>({ ...driver.first, kind: 'chunks', jobs: left, workMax })) ?? refuseClientGone();
      if ('refusal' in reply) return refusePermit(reply.refusal);
      if ('problem' in reply) throw new Refusal(reply.problem);
      for (const slice of reply.ok.slices) {
        if (slice !== null) slices.push(slice);
        work += slice?.times!.work ?? 0;
        if (slice?.done === false) continue;
        results.push(slice === null ? undefined : scannedOf(scan, slices, deps));
        slices = [];
      }
    }
    return results;
  });
}

function scannedOf({ spec }: PreparedScan, slices: readonly SliceReply[], { metrics }: ScanDeps): ScannedChunk {
  const { id, dialect } = spec.filters[0]!;
  const progress = new ScanProgress([id]);
  const pages: PlainPage[] = [];
  for (const slice of slices) {
    metrics.recordSlice(slice.counters, [dialect]);
    for (const { plain, stop } of slice.pages) {
      metrics.recordPage(stop);
      pages.push(plain!);
    }
    // Each slice hands its table of progress counters on to the next slice, so only the last slice's table is read.
    progress.apply({ changes: slice.state.changes, table: slices.at(-1)!.state.table });
  }
  return { pages, times: slices.map(({ times }) => times!), progress: progress.all()[0]! };
}
