/**
 * Enforces the per-caller concurrency limits of `admission/callers.ts`: a request takes a permit, waits for one, or is
 * refused with a message that names the limit.
 *
 * Invariant: without `admission.scans_per_caller`, and for the service's own work, nothing is counted.
 */
import type { CallerCount, Callers } from '../admission/callers.js';
import type { Clock } from '../../core/clock.js';
import { refuse } from '../../core/error-codes.js';
import { acquire, refusePermit } from './acquire.js';
import type { RunMetrics } from './run-metrics.js';

/** Releases the permit. A second call does nothing. */
export type ReleasePermit = () => void;

/** A constant, because only the caller's own requests free its permits. The service's load doesn't predict when. */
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
  ): Promise<ReleasePermit | null> {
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
   * Whether a scan may long-poll for records. False while other scans of the same caller are being refused: consumers
   * that long-poll in a loop would otherwise hold every permit, and an additional consumer could never read.
   */
  mayWait(callerId: string | undefined): boolean {
    return callerId === undefined || this.#callers?.wasRecentlyRefused(callerId, this.#clock.nowMs()) !== true;
  }

  /** Refuses the waiting requests and all later ones. */
  drain(): void {
    for (const count of Object.values(this.#callers?.counts ?? {})) count.drain(this.#clock.nowMs());
  }
}
