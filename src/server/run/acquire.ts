/**
 * Lets callers await a semaphore. The semaphores themselves are plain counters; this file adds the timers and promises.
 */
import type { FairSemaphore, SemaphoreRefusal, Permit } from '../admission/fair-semaphore.js';
import type { Clock } from '../../core/clock.js';
import { refuse } from '../../core/error-codes.js';
import type { RunMetrics } from './run-metrics.js';

/** The longest delay that `setTimeout` accepts, in ms. A longer one fires immediately. */
const TIMER_MS_MAX = 2 ** 31 - 1;

/** What a request asks of a semaphore. */
export interface PermitRequest {
  readonly shard: string;
  readonly units: number;
  /** When to give up waiting. Infinite for a scan that is already running. */
  readonly deadlineAtMs: number;
  /** See `SemaphoreRequest`. */
  readonly isDeferrable?: boolean;
}

/**
 * Resolves with the permit once the semaphore grants it, or with the refusal. When `signal` aborts while waiting, the
 * place in the queue is given up and the promise resolves with `null`.
 */
export function acquire(
  semaphore: FairSemaphore,
  wanted: PermitRequest,
  clock: Clock,
  signal: AbortSignal,
): Promise<{ readonly permit: Permit } | { readonly refusal: SemaphoreRefusal } | null> {
  if (signal.aborted) return Promise.resolve(null);
  let settle: (outcome: { readonly permit: Permit } | { readonly refusal: SemaphoreRefusal } | null) => void;
  const { shard, units, deadlineAtMs, isDeferrable } = wanted;
  const decision = semaphore.take({ shard, units, deadlineAtMs, isDeferrable, nowMs: clock.nowMs() }, (refusal) =>
    settle(refusal === null && decision.state !== 'refused' ? { permit: decision.permit } : { refusal: refusal! }),
  );
  // Most requests get their permit at once, and need no timer or listener.
  if (decision.state === 'refused') return Promise.resolve({ refusal: decision.refusal });
  if (decision.state === 'held') return Promise.resolve({ permit: decision.permit });
  return new Promise((resolve) => {
    let timer: NodeJS.Timeout | undefined;
    let isSettled = false;
    settle = (outcome) => {
      isSettled = true;
      clearTimeout(timer);
      signal.removeEventListener('abort', onAbort);
      resolve(outcome);
    };
    const onAbort = (): void => {
      decision.permit.release(clock.nowMs());
      settle(null);
    };
    // A timer can fire slightly early, so set it again until the semaphore has answered.
    const awaitDeadline = (): void => {
      const leftMs = Math.min(Math.max(wanted.deadlineAtMs - clock.nowMs(), 1), TIMER_MS_MAX);
      timer = setTimeout(() => {
        semaphore.expire(clock.nowMs());
        if (!isSettled) awaitDeadline();
      }, leftMs);
    };
    signal.addEventListener('abort', onAbort, { once: true });
    if (Number.isFinite(wanted.deadlineAtMs)) awaitDeadline();
  });
}

/** Like {@link acquire}, but counts a refusal and throws it. It also throws if `signal` aborts. */
export async function acquireOrRefuse(
  semaphore: FairSemaphore,
  wanted: PermitRequest,
  { clock, metrics }: { readonly clock: Clock; readonly metrics: Pick<RunMetrics, 'recordRefusal'> },
  signal: AbortSignal,
): Promise<Permit> {
  const entry = await acquire(semaphore, wanted, clock, signal);
  if (entry === null) return refuseClientGone();
  if ('permit' in entry) return entry.permit;
  metrics.recordRefusal(entry.refusal.reason);
  return refusePermit(entry.refusal);
}

/** Turns a semaphore's refusal into the contract's problem: `capacity_exhausted`, or `unavailable` while draining. */
export function refusePermit(refusal: SemaphoreRefusal): never {
  const details = {
    shard_full: 'This shard has reached its limit of concurrent scans. Try again later, or run fewer at once.',
    queue_full: 'The service is busy and its queue is full. Try again later.',
    queue_deadline: 'The deadline passed while the request was waiting in the queue. Try again later.',
    draining: 'The service is shutting down. Try again later, or on another instance.',
    memory: 'The service is close to its memory limit, memory.max. Try again later, or run fewer scans at once.',
    event_loop: 'The service is overloaded. Try again later.',
  } as const;
  const code = refusal.reason === 'draining' ? 'unavailable' : 'capacity_exhausted';
  refuse(code, details[refusal.reason], { retry_after_s: refusal.retryAfterS });
}

/** Ends a request whose client has disconnected. Nobody will read this refusal. */
export function refuseClientGone(): never {
  refuse('unavailable', 'The client disconnected before the request was answered.');
}

export function refuseShutdown(): never {
  refuse('unavailable', 'The service is shutting down.');
}
