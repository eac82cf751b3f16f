/**
 * Keeps the process's resident memory below `memory.max`, where the shares of that setting alone can't.
 *
 * The shares limit live data. But V8 lets each thread pile up garbage without regard for the others, and several parts
 * of the service may fill their shares at once. So near the limit, all threads collect their garbage, and
 * fewer large bodies are read at once. If that isn't enough, new requests are refused as they are while the event loop
 * lags (`loop-delay.ts`).
 */

/** How often to call `check`. A loaded service allocates up to about 50 MiB in this time. */
export const MEMORY_CHECK_PERIOD_MS = 50;

/** The shares of `memory.max` above which memory is scarce, and full. The rest must fit the largest body twice. */
const SCARCE_SHARE = 5 / 8;
const FULL_SHARE = 3 / 4;

/** A collection costs a busy worker up to 100 ms, so the next waits until memory has grown by this share. */
const GROWTH_SHARE = 1 / 16;

/** Memory that is full doesn't grow, but requests that end leave garbage. So it is also collected after this time. */
const FULL_COLLECT_PERIOD_MS = 1000;

export class MemoryGuard {
  /** True while fewer large bodies should be read. */
  isScarce = false;
  /** True while new requests should be refused. */
  isFull = false;
  readonly #bytesMax: number;
  readonly #collectGarbage: () => void;
  /** The least resident memory since the last collection began. */
  #lowBytes = 0;
  #collectedAtMs = -Infinity;

  constructor(bytesMax: number, collectGarbage: () => void) {
    this.#bytesMax = bytesMax;
    this.#collectGarbage = collectGarbage;
  }

  check(residentBytes: number, nowMs: number): void {
    this.isScarce = residentBytes > this.#bytesMax * SCARCE_SHARE;
    this.isFull = residentBytes > this.#bytesMax * FULL_SHARE;
    this.#lowBytes = Math.min(this.#lowBytes, residentBytes);
    if (!this.isScarce) return;
    const hasGrown = residentBytes - this.#lowBytes >= this.#bytesMax * GROWTH_SHARE;
    if (!hasGrown && !(this.isFull && nowMs - this.#collectedAtMs >= FULL_COLLECT_PERIOD_MS)) return;
    this.#lowBytes = residentBytes;
    this.#collectedAtMs = nowMs;
    this.#collectGarbage();
  }
}
