/**
 * Tells busy shards from quiet ones, by how long each has recently held a worker (docs/contract/scan-protocol.md §4).
 * A waiting scan of a busy shard lets a running long slice finish. A waiting scan of a quiet shard cuts that slice
 * short.
 *
 * Invariants:
 * - A shard that gets less than half the worker time of the busiest shard is quiet. So long slices can't crowd out a
 *   shard whose own slices are short, for example because each of them fills a page.
 * - A shard that has stopped using the workers is forgotten, so shard names can't fill memory.
 */

/** Worker time counts half as much after this long. That is 25 long slices, so a single one changes little. */
const HALF_LIFE_MS = 250;

/** A shard below this is quiet, even if no other shard has had more. It is the time of two long slices. */
const BUSY_MS_MIN = 20;

/** A shard is forgotten once its time has fallen below this. */
const REMEMBERED_MS_MIN = 1;

export class BusyShards {
  readonly #heldMs = new Map<string, number>();
  #busiestMs = 0;
  #halvedAtMs = 0;

  /** How many shards are remembered. */
  get size(): number {
    return this.#heldMs.size;
  }

  /** Counts a turn on a worker that has just ended. */
  record(shard: string, heldMs: number, nowMs: number): void {
    this.#decay(nowMs);
    const totalMs = (this.#heldMs.get(shard) ?? 0) + heldMs;
    this.#heldMs.set(shard, totalMs);
    this.#busiestMs = Math.max(this.#busiestMs, totalMs);
  }

  has(shard: string, nowMs: number): boolean {
    this.#decay(nowMs);
    return (this.#heldMs.get(shard) ?? 0) >= Math.max(BUSY_MS_MIN, this.#busiestMs / 2);
  }

  #decay(nowMs: number): void {
    const halvings = Math.floor((nowMs - this.#halvedAtMs) / HALF_LIFE_MS);
    if (halvings <= 0) return;
    this.#halvedAtMs += halvings * HALF_LIFE_MS;
    const factor = 2 ** -halvings;
    this.#busiestMs *= factor;
    for (const [shard, heldMs] of this.#heldMs) {
      if (heldMs * factor < REMEMBERED_MS_MIN) this.#heldMs.delete(shard);
      else this.#heldMs.set(shard, heldMs * factor);
    }
  }
}
