/**
 * Limits the memory of filter results that their readers haven't fetched yet, to half of `kafka.cache_max`.
 *
 * There are two kinds. A filtered range (../view-logs/view-log.ts) counts once, until the last view log releases it. A
 * kept pass (shared-passes.ts) holds results for readers that fetch over their own connections. No reader can pin
 * either kind: `shrink` evicts them even if they are still wanted.
 *
 * Invariants:
 * - Results never exceed the limit. The oldest are evicted first, and are computed again if a reader needs them.
 * - A backlog's results are made no faster than readers take them, but readers that take nothing hold nobody up for
 *   long.
 */
import type { Clock } from '../../../core/clock.js';
import { RESULTS_AGED_MS, RESULTS_STALLED_MS, SHARED_LAG_MS_MAX } from '../../../core/limits/fetch-filter-limits.js';
import type { PoolFigures } from '../../../server/metrics/fetch-metrics.js';

export interface KeptResult {
  /** It may change only together with a call of `resize`. */
  readonly bytes: number;
  readonly keptAtMs: number;
  /** Gives the result up. It must call `remove`. */
  drop(): void;
}

export class ResultMemory {
  readonly bytesMax: number;
  bytes = 0;
  readonly #clock: Clock;
  /** Oldest first. */
  readonly #results = new Set<KeptResult>();
  /** The total size of the results that were stored before `untilMs`. */
  #old = { untilMs: -Infinity, bytes: 0 };
  #removals = 0;
  #isStalled = false;
  readonly #waiting = new Set<() => void>();

  constructor(bytesMax: number, clock: Clock) {
    this.bytesMax = bytesMax;
    this.#clock = clock;
  }

  get figures(): PoolFigures {
    return { usedBytes: this.bytes, heldBytes: this.#newBytes, bytesMax: this.bytesMax };
  }

  /** True while unread results fill over half the memory. Only readers without any result then get new ones. */
  get isStalled(): boolean {
    return this.#isStalled && this.bytes > this.bytesMax / 2;
  }

  /** True while `untilTaken` would wait. */
  get hasBackpressure(): boolean {
    return !this.#isStalled && this.#isCrowded;
  }

  /** True if recent results fill over half the memory. With more, lagging readers would evict each other's results. */
  get #isCrowded(): boolean {
    const half = this.bytesMax / 2;
    return this.bytes > half && this.#newBytes > half;
  }

  /** The size of the recent results, whose readers are still expected. */
  get #newBytes(): number {
    const sinceMs = this.#clock.nowMs() - SHARED_LAG_MS_MAX;
    if (sinceMs >= this.#old.untilMs + RESULTS_AGED_MS) {
      this.#old = { untilMs: sinceMs, bytes: 0 };
      for (const { keptAtMs, bytes } of this.#results) {
        if (keptAtMs >= sinceMs) break;
        this.#old.bytes += bytes;
      }
    }
    return this.bytes - this.#old.bytes;
  }

  /** Call `shrink` after it. */
  add(result: KeptResult): void {
    this.#results.add(result);
    this.bytes += result.bytes;
  }

  resize(bytes: number): void {
    this.bytes += bytes;
  }

  /** Returns false if it wasn't kept. */
  remove(result: KeptResult): boolean {
    if (!this.#results.delete(result)) return false;
    this.bytes -= result.bytes;
    if (result.keptAtMs < this.#old.untilMs) this.#old.bytes -= result.bytes;
    this.#removals += 1;
    if (this.#waiting.size > 0 && this.bytes <= this.bytesMax / 2) for (const resume of this.#waiting) resume();
    return true;
  }

  /** Drops the oldest results until the others fit. */
  shrink(): void {
    while (this.bytes > this.bytesMax) this.#results.values().next().value!.drop();
  }

  /** Resolves when the memory isn't crowded, or is stalled. */
  async untilTaken(): Promise<void> {
    while (this.#isCrowded) {
      if (this.#isStalled) return;
      const removals = this.#removals;
      await new Promise<void>((resolve) => {
        const resume = (): void => {
          clearTimeout(timer);
          this.#waiting.delete(resume);
          resolve();
        };
        const timer = setTimeout(resume, RESULTS_STALLED_MS).unref();
        this.#waiting.add(resume);
      });
      this.#isStalled = removals === this.#removals;
    }
    this.#isStalled = false;
  }
}
