/**
 * Bounds what one caller holds, over all shards that it names (docs/contract/scan-protocol.md §4). Callers choose their
 * shards freely, so the limits of a shard don't protect them from each other.
 *
 * Each count is a semaphore in which a caller takes the place of a shard. They have no total, so no caller ever waits
 * for another one here.
 */
import { ADMISSION_QUEUE_MAX } from '../../core/limits/service-limits.js';
import { RecentlyUsed } from '../../core/recently-used.js';
import { FairSemaphore } from './fair-semaphore.js';

/**
 * - `scans`: open scans and searches. They can last for hours, so a further one is refused at once.
 * - `requests`: its other requests, such as previews and uploads. They are short, so a further one waits.
 * - `slots`: the scan slots of all those. A search reads several windows at once, and they wait for each other here.
 */
export type CallerCount = 'scans' | 'requests' | 'slots';

/** Twice the longest pause of the clients between two attempts, so that one who keeps trying stays known. */
const CROWDED_MS = 10_000;

/** The default of `http.connections_max`. A caller that is forgotten is noted again at its next refusal. */
const CROWDED_CALLERS_MAX = 4096;

export class Callers {
  readonly limit: number;
  readonly counts: Readonly<Record<CallerCount, FairSemaphore>>;
  readonly #refusedAtMs = new RecentlyUsed<number>(CROWDED_CALLERS_MAX, Infinity);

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
  isCrowded(callerId: string, nowMs: number): boolean {
    return nowMs - (this.#refusedAtMs.get(callerId) ?? -Infinity) < CROWDED_MS;
  }
}
