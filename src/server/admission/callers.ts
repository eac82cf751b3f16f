/**
 * Bounds what one caller holds, over all shards that it names (docs/contract/scan-protocol.md §4). Callers choose their
 * shards freely, so the limits of a shard don't protect them from each other.
 *
 * Each count is a `FairSemaphore` that uses the caller's id as the shard name. They have no total, so no caller ever
 * waits for another caller here.
 */
import { ADMISSION_QUEUE_MAX } from '../../core/limits/service-limits.js';
import { RecentlyUsed } from '../../core/recently-used.js';
import { FairSemaphore } from './fair-semaphore.js';

/**
 * - `scans`: open scans and searches. They can last for hours, so one over the limit is refused at once.
 * - `requests`: the caller's other requests, such as previews and uploads. They are short, so one over the limit waits.
 * - `slots`: the scan slots that all of these use. A search runs several scans at once, which queue here.
 */
export type CallerCount = 'scans' | 'requests' | 'slots';

/** How long a refusal is remembered: twice the clients' longest retry backoff, so a retrying caller stays known. */
const REFUSAL_REMEMBERED_MS = 10_000;

/** The default of `http.connections_max`. A caller that is forgotten is noted again at its next refusal. */
const REFUSED_CALLERS_MAX = 4096;

export class Callers {
  readonly limit: number;
  readonly counts: Readonly<Record<CallerCount, FairSemaphore>>;
  readonly #refusedAtMs = new RecentlyUsed<number>(REFUSED_CALLERS_MAX, Infinity);

  constructor(limit: number) {
    const count = (queuePerShard: number): FairSemaphore =>
      new FairSemaphore({ units: Infinity, holdersPerShard: limit, queuePerShard, queue: Infinity });
    this.limit = limit;
    this.counts = { scans: count(0), requests: count(ADMISSION_QUEUE_MAX), slots: count(ADMISSION_QUEUE_MAX) };
  }

  noteRefusedScan(callerId: string, nowMs: number): void {
    this.#refusedAtMs.set(callerId, nowMs, 0);
  }

  /** True if a scan or search of this caller was refused a moment ago. */
  wasRecentlyRefused(callerId: string, nowMs: number): boolean {
    return nowMs - (this.#refusedAtMs.get(callerId) ?? -Infinity) < REFUSAL_REMEMBERED_MS;
  }
}
