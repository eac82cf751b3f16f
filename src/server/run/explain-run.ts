/**
 * Runs a preview or diff from its first slice to its answer (docs/contract/scan-protocol.md §2). It sends no frames,
 * but takes turns like any scan, so it never occupies a worker for longer than a slice.
 *
 * If the receiver disconnects, it ends after the current slice. On shutdown it answers with `stop: cancelled` and its
 * results so far, and after its deadline with `stop: deadline`.
 */
import { Refusal } from '../../core/error-codes.js';
import type { ExplainJob, ExplainReply, ExplainTask, ScanState, SliceCounters } from '../../engine/scan/task.js';
import { refusePermit, refuseClientGone } from './acquire.js';
import { driveSlices, type PlannedScan, type ScanDeps, type ScanSignals } from './slice-driver.js';

/** The answer, and what a run over further records would carry on from. */
export interface Explained<Answer> {
  readonly answer: Answer;
  readonly found: ExplainJob['found'];
}

/** Runs all slices. Throws a `Refusal` if the request is bad, a turn, chunk or schema doesn't come, or a worker is lost. */
export function runExplain<Answer>(
  scan: PlannedScan,
  deps: ScanDeps,
  signals: ScanSignals,
  job: ExplainJob,
): Promise<Explained<Answer>> {
  const { metrics } = deps;
  return driveSlices(scan, deps, signals, async (driver) => {
    for (let { found } = job, state: ScanState | null = null; ;) {
      const task = { ...job, found, slice: { ...driver.first, state, chunk: driver.chunk } } as ExplainTask;
      // Only the very first slice gives up waiting at the deadline. After it there are results to report.
      const reply = await driver.run<ExplainReply<typeof found, Answer>>(task, found ? Infinity : scan.deadlineAtMs);
      if (reply === null) return refuseClientGone();
      if ('refusal' in reply) {
        metrics.recordRefusal(reply.refusal.reason);
        return refusePermit(reply.refusal);
      }
      if ('problem' in reply) throw new Refusal(reply.problem);
      const { counters, answer, wanted } = reply.ok;
      ({ state, found } = reply.ok);
      metrics.recordSlice(passOnly(counters), [scan.spec.filters[0]!.dialect]);
      if (answer !== undefined) return { answer, found };
      const problem = (await driver.fetchSchemas(reply.wanted)) ?? (await driver.fetchChunk(wanted));
      if (problem !== undefined) throw new Refusal(problem);
    }
  });
}

/** Keeps only the counters of the reading itself. A preview has no consumer, so it neither returns nor avoids bytes. */
function passOnly(counters: SliceCounters): SliceCounters {
  const none = {
    matched: 0,
    rejected: 0,
    unevaluated: 0,
    dropped: 0,
    bytesExamined: 0,
    bytesReturned: 0,
    skippedByIndex: 0,
    skippedByPrefilter: 0,
  };
  return { ...counters, ...none, examined: {}, faults: {}, leftOut: {} };
}
