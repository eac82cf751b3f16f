/**
 * Runs the filter of one scan over chunks of several partitions, with one task for as many as fit into a turn. A search
 * reads its small windows that way, and spares each a plan, a slot and a trip to a worker.
 *
 * Invariant: nothing is fetched here. A chunk that needs more, such as a schema, gets no result.
 */
import { Refusal } from '../../core/error-codes.js';
import { WINDOW_WORK_MAX } from '../../core/limits/expression-limits.js';
import type { PlainPage } from '../../engine/scan/pages/plain-page.js';
import { capBudgets } from '../../engine/scan/plan/plan.js';
import type { ScanQuery } from '../../engine/scan/plan/query.js';
import type { Budgets } from '../../engine/scan/plan/spec.js';
import { ScanProgress } from '../../engine/scan/progress.js';
import type { ChunkJob, ChunksReply, ExaminedTimes, FilterProgress, SliceReply } from '../../engine/scan/task.js';
import { refuseClientGone, refusePermit } from './acquire.js';
import { driveSlices, type PlannedScan, type ScanDeps, type ScanSignals } from './slice-driver.js';

export interface WantedChunk extends Omit<ChunkJob, 'budgets' | 'state'> {
  readonly budgets: NonNullable<ScanQuery['budgets']>;
}

export interface ScannedChunk {
  readonly pages: readonly PlainPage[];
  readonly times: readonly ExaminedTimes[];
  readonly progress: FilterProgress;
}

/**
 * Answers in the order of `wanted`, and leaves out the rest once they have taken the work of one window. Throws a `Refusal`
 * if a whole task fails.
 */
export function runChunks(
  scan: PlannedScan,
  wanted: readonly WantedChunk[],
  caps: Budgets,
  deps: ScanDeps,
  signals: ScanSignals,
): Promise<(ScannedChunk | undefined)[]> {
  return driveSlices(scan, deps, signals, async (driver) => {
    const jobs = wanted.map((one): ChunkJob => ({ state: null, ...one, budgets: capBudgets(one.budgets, caps) }));
    const results: (ScannedChunk | undefined)[] = [];
    /** Those of the chunk that is being read. */
    let slices: SliceReply[] = [];
    let work = 0;
    while (results.length < jobs.length && (work < WINDOW_WORK_MAX || slices.length > 0)) {
      const [first, ...others] = jobs.slice(results.length);
      const left = [{ ...first!, state: slices.at(-1)?.state ?? null }, ...(work < WINDOW_WORK_MAX ? others : [])];
      const reply =
        (await driver.run<ChunksReply>({ ...driver.first, kind: 'chunks', jobs: left })) ?? refuseClientGone();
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

function scannedOf({ spec }: PlannedScan, slices: readonly SliceReply[], { metrics }: ScanDeps): ScannedChunk {
  const { id, dialect } = spec.filters[0]!;
  const progress = new ScanProgress([id]);
  const pages: PlainPage[] = [];
  for (const slice of slices) {
    metrics.recordSlice(slice.counters, [dialect]);
    for (const { plain, stop } of slice.pages) {
      metrics.recordPage(stop);
      pages.push(plain!);
    }
    // The table of an earlier slice has gone on to the next, so only the last one's is read.
    progress.apply({ changes: slice.state.changes, table: slices.at(-1)!.state.table });
  }
  return { pages, times: slices.map(({ times }) => times!), progress: progress.all()[0]! };
}
