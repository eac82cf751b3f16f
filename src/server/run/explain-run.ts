/**
 * Runs a filter preview or diff to its answer (docs/contract/scan-protocol.md §2). Nothing is streamed, but the work is
 * cut into short slices like any scan's, so it never occupies a worker for longer than one slice.
 *
 * If the receiver disconnects, it ends after the current slice. On shutdown it answers with `stop: cancelled` and its
 * results so far, and after its deadline with `stop: deadline`.
 */
import { Refusal } from '../../core/error-codes.js';
import type { ExplainJob, ExplainReply, ExplainTask, ScanState, SliceCounters } from '../../engine/scan/task.js';
import { refusePermit, refuseClientGone } from './acquire.js';
import { driveSlices, type PreparedScan, type ScanDeps, type ScanSignals } from './slice-driver.js';

/** The answer, and in `found` the accumulated state from which a run over further records can continue. */
export interface Explained<Answer> {
  readonly answer: Answer;
  readonly found: ExplainJob['found'];
}

/**
 * Throws a `Refusal` if the request is invalid, a worker is lost, or no worker, log chunk or schema can be obtained.
 */
export function runExplain<Answer>(
  scan: PreparedScan,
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

/** Zeroes the counters of filtering and delivery. A preview has no consumer, so no bytes count as returned or saved. */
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
