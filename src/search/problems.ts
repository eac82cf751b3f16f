/** Tells whom a failure concerns, and whether trying again can help. */
import { setTimeout as pause } from 'node:timers/promises';
import { PROCESS_CLOCK } from '../core/clock.js';
import { type Problem, Refusal } from '../core/error-codes.js';
import { changeOf, type LogState, type ReaderPlace } from '../core/same-log.js';
import { refuseClientGone } from '../server/run/acquire.js';
import { RETRY_MS } from './limits.js';

/** Marks the problems that come from fetching a chunk. */
export const BROKER_FIELD = '/broker';

/** False for what every other partition would meet too, such as a registry that is down, or a lost grant. */
export function isOfPartition({ code, field }: Problem): boolean {
  if (code === 'unavailable') return field !== undefined;
  return ['source_corrupt', 'source_changed', 'not_found', 'too_large', 'unsupported', 'backend'].includes(code);
}

export function isTemporary({ code, retryable }: Problem): boolean {
  return code === 'unavailable' && retryable !== false;
}

/** True for what retention and compaction cause in files for a moment. A broker's own faults were retried already. */
export function mayPass(problem: Problem): boolean {
  const isOfFiles = isOfPartition(problem) && problem.field !== BROKER_FIELD;
  return isOfFiles && ['source_changed', 'not_found', 'unavailable'].includes(problem.code);
}

/** Returns a search's problem if `place` doesn't fit the log. */
export function changeProblem(log: LogState, place: ReaderPlace): Problem | undefined {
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
