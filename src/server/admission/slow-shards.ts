/**
 * Keeps one worker free from a shard whose slices overrun (docs/contract/scan-protocol.md §4). A filter can't be
 * interrupted within a record, so costly filters on all workers would make every other shard wait for as long.
 *
 * Invariants:
 * - A shard that is alone may use all workers.
 * - An overrun is forgotten after a while, so shard names can't fill memory.
 */

/** A slice may take four times `slice.time_max` if nothing waits. It has overrun if it takes twice that. */
const OVERRUN_FACTOR = 8;

/** An overrun counts for this many times its own length. So a pause for garbage collection is soon forgotten. */
const REMEMBERED_FACTOR = 20;

/** A shard is alone if no other shard has had a worker for this long. */
const ALONE_MS = 10_000;

export class SlowShards {
  readonly #overrunMs: number;
  readonly #slowUntilMs = new Map<string, number>();
  /** The shard of the latest turn, when that turn ended, and when the latest turn of any other shard ended. */
  #last: string | undefined;
  #lastAtMs = -Infinity;
  #otherAtMs = -Infinity;

  constructor(sliceTimeMaxMs: number) {
    this.#overrunMs = OVERRUN_FACTOR * sliceTimeMaxMs;
  }

  /** Counts a turn on a worker that has just ended. */
  record(shard: string, heldMs: number, nowMs: number): void {
    if (shard !== this.#last) [this.#last, this.#otherAtMs] = [shard, this.#lastAtMs];
    this.#lastAtMs = nowMs;
    if (heldMs < this.#overrunMs) return;
    for (const [name, untilMs] of this.#slowUntilMs) if (untilMs <= nowMs) this.#slowUntilMs.delete(name);
    this.#slowUntilMs.set(shard, Math.max(nowMs + REMEMBERED_FACTOR * heldMs, this.#slowUntilMs.get(shard) ?? 0));
  }

  /** True if the shard must leave one worker to the others. */
  has(shard: string, nowMs: number): boolean {
    const othersAtMs = shard === this.#last ? this.#otherAtMs : this.#lastAtMs;
    return nowMs < (this.#slowUntilMs.get(shard) ?? 0) && nowMs < othersAtMs + ALONE_MS;
  }
}
