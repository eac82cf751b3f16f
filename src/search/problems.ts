/** Classifies a search's errors: whether they affect one partition or all, and whether a retry can help. */
import { setTimeout as pause } from 'node:timers/promises';
import { PROCESS_CLOCK } from '../core/clock.js';
import { type Problem, Refusal } from '../core/error-codes.js';
import { changeOf, type LogState, type ReaderPosition } from '../core/same-log.js';
import { refuseClientGone } from '../server/run/acquire.js';
import { RETRY_MS } from './limits.js';

/** The `field` of an error that came from fetching records from a broker. */
export const BROKER_FIELD = '/broker';

/** True if the error affects only one partition. False if all would hit it: a registry outage, a revoked grant. */
export function isOfPartition({ code, field }: Problem): boolean {
  if (code === 'unavailable') return field !== undefined;
  return ['source_corrupt', 'source_changed', 'not_found', 'too_large', 'unsupported', 'backend'].includes(code);
}

export function isTemporary({ code, retryable }: Problem): boolean {
  return code === 'unavailable' && retryable !== false;
}

/** True for the transient errors that retention and compaction cause in files. Broker errors were already retried. */
export function mayPass(problem: Problem): boolean {
  const isOfFiles = isOfPartition(problem) && problem.field !== BROKER_FIELD;
  return isOfFiles && ['source_changed', 'not_found', 'unavailable'].includes(problem.code);
}

/** Returns `source_changed` if the log was truncated or replaced since the position `place` was recorded. */
export function changeProblem(log: LogState, place: ReaderPosition): Problem | undefined {
  const change = changeOf(log, place);
  return change === undefined
    ? undefined
    : { code: 'source_changed', detail: `The log has changed: ${change}. Start a new search.` };
}

/** Repeats `attempt` while the service has no capacity for it, but not past `untilMs`. */
export async function whenFree<T>(untilMs: number, signal: AbortSignal, attempt: () => Promise<T>): Promise<T> {
  for (;;) {
    try {
      return await attempt();
    } catch (thrown) {
      const isBusy = thrown instanceof Refusal && thrown.code === 'capacity_exhausted';
      if (!isBusy || PROCESS_CLOCK.nowMs() + RETRY_MS >= untilMs) throw thrown;
    }
    await pause(RETRY_MS, undefined, { signal }).catch(refuseClientGone);
  }
}
