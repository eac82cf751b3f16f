/**
 * The memory for results that wait for their readers: the filtered ranges of view logs, and the passes that are kept for
 * readers with their own connections. It is half of `kafka.cache_max`.
 *
 * A filtered range (../view-logs/view-log.ts) is held by the view logs that have it, and counts once until the last lets go. A
 * kept pass (shared-passes.ts) is held for its sharers. No reader can pin either: `shrink` drops them all the same.
 *
 * Invariants:
 * - The results never take more than that. The oldest go first, and their readers have them made again.
 * - A backlog's results are made no faster than readers take them, but readers that take nothing hold nobody up for long.
 */
import type { Clock } from '../../../core/clock.js';
import { RESULTS_AGED_MS, RESULTS_STILL_MS, SHARED_LAG_MS_MAX } from '../../../core/limits/fetch-filter-limits.js';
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
  /** Those that were kept before `untilMs`. */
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

  /** True while it is crowded with results that nobody takes. More are then made only for readers that have none. */
  get isStalled(): boolean {
    return this.#isStalled && this.bytes > this.bytesMax / 2;
  }

  /** True while `untilTaken` would wait. */
  get needsRest(): boolean {
    return !this.#isStalled && this.#isCrowded;
  }

  /** True if new results fill half the memory. With more of them, readers that are behind would drop each other's. */
  get #isCrowded(): boolean {
    const half = this.bytesMax / 2;
    return this.bytes > half && this.#newBytes > half;
  }

  /** Those of the results whose readers are still expected. */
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
        const timer = setTimeout(resume, RESULTS_STILL_MS).unref();
        this.#waiting.add(resume);
      });
      this.#isStalled = removals === this.#removals;
    }
    this.#isStalled = false;
  }
}
