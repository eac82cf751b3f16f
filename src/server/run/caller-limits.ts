/**
 * Lets a request wait for a place in one of its caller's counts (`admission/callers.ts`), and words the refusal.
 *
 * Invariant: without `admission.scans_per_caller`, and for the service's own work, nothing is counted.
 */
import type { CallerCount, Callers } from '../admission/callers.js';
import type { Clock } from '../../core/clock.js';
import { refuse } from '../../core/error-codes.js';
import { acquire, refusePermit } from './acquire.js';
import type { RunMetrics } from './run-metrics.js';

/** Gives a place back. From the second call on it does nothing. */
export type Leave = () => void;

/** Only the caller's own work frees a place, so the pace of the service says nothing about when that will be. */
const RETRY_AFTER_S = 1;

const COUNTED: Readonly<Record<CallerCount, string>> = {
  scans: 'open scans and searches',
  requests: 'requests at once',
  slots: 'running scans',
};

export class CallerLimits {
  readonly #callers: Callers | undefined;
  readonly #clock: Clock;
  readonly #metrics: Pick<RunMetrics, 'recordRefusal'>;

  constructor(callers: Callers | undefined, clock: Clock, metrics: Pick<RunMetrics, 'recordRefusal'>) {
    this.#callers = callers;
    this.#clock = clock;
    this.#metrics = metrics;
  }

  /** Throws `capacity_exhausted`, or `unavailable` while draining. Resolves with `null` if `signal` aborts first. */
  async enter(
    count: CallerCount,
    callerId: string | undefined,
    deadlineAtMs: number,
    signal: AbortSignal,
  ): Promise<Leave | null> {
    const [callers, clock] = [this.#callers, this.#clock];
    if (callers === undefined || callerId === undefined) return () => undefined;
    const entry = await acquire(callers.counts[count], { shard: callerId, units: 1, deadlineAtMs }, clock, signal);
    if (entry === null) return null;
    if ('permit' in entry) return () => void entry.permit.release(clock.nowMs());
    const isDraining = entry.refusal.reason === 'draining';
    this.#metrics.recordRefusal(isDraining ? 'draining' : 'caller_full');
    if (isDraining) return refusePermit(entry.refusal);
    if (count === 'scans') callers.noteRefusedScan(callerId, clock.nowMs());
    return refuse(
      'capacity_exhausted',
      `You have reached your limit of ${COUNTED[count]}: admission.scans_per_caller is ${callers.limit}. ` +
        'Try again when one has ended. All who share a key, a user or, without authentication, an address count together.',
      { limit: callers.limit, retry_after_s: RETRY_AFTER_S },
    );
  }

  /**
   * False while others with the same key are refused. Consumers that wait for records again and again would keep every
   * place, and one more consumer would never read.
   */
  mayWait(callerId: string | undefined): boolean {
    return callerId === undefined || this.#callers?.isCrowded(callerId, this.#clock.nowMs()) !== true;
  }

  /** Refuses those who wait, and all who come later. */
  drain(): void {
    for (const count of Object.values(this.#callers?.counts ?? {})) count.drain(this.#clock.nowMs());
  }
}
