/**
 * The memory for the batches that Winnow's own Kafka client fetches: one ring buffer of shared memory, which sockets
 * write to and workers read from. A new reply overwrites the oldest ones, so nothing is left to the garbage collector.
 * It is half of `kafka.cache_max`. The other half is for results (../passes/result-memory.ts), and the messages of
 * clients' connections have a bound of their own (../message-memory.ts).
 *
 * Each reply is one reference-counted block, which is held by:
 * - the tail fetch or backlog that got it, until it is filtered;
 * - each filter pass over its batches, until the pass has ended (filling.ts);
 * - a filter that waits to run alone, until it has run (filling.ts);
 * - a Fetch that needs a pass of its own, until its reply is made or abandoned (view-read.ts).
 *
 * A fetch cache holds no block. It loses its batches when they are overwritten, or after `BATCHES_KEPT_MS`.
 *
 * Invariants:
 * - A block that is held is never overwritten.
 * - A reply that doesn't fit in the ring gets memory of its own, which is freed as soon as nobody holds it.
 * - No fetch starts while held blocks and fetches under way add up to the ring's size. Tail fetches may exceed that
 *   size.
 */
import type { PoolFigures } from '../../../server/metrics/fetch-metrics.js';
import { replyMemory } from '../../../connectors/remote/reply-memory.js';
import { BLOCK_BYTES_MIN, TAIL_EXTRA_SHARE } from './limits.js';

/** The memory of one reply. */
export interface Block {
  readonly bytes: Buffer<SharedArrayBuffer>;
  /** Where it lies in the ring, or −1. */
  readonly at: number;
  readonly size: number;
  /** When it was fetched. */
  readonly atMs: number;
  holders: number;
  /** Called when the bytes are no longer there. A block without it is of no use once it is released. */
  onDrop: (() => void) | undefined;
}

export class BatchMemory {
  readonly bytesMax: number;
  /** The size of all blocks. */
  bytes = 0;
  #ring: SharedArrayBuffer | undefined;
  /** In ring order, starting at `#next`, the position at which the next block is written. */
  readonly #blocks = new Set<Block>();
  #next = 0;
  #busyBytes = 0;
  readonly #waiting: { readonly bytes: number; resolve(): void }[] = [];

  constructor(bytesMax: number) {
    this.bytesMax = bytesMax;
  }

  get figures(): PoolFigures {
    return { usedBytes: this.bytes, heldBytes: this.#busyBytes, bytesMax: this.bytesMax };
  }

  /** True while a fetch waits for memory. */
  get isFull(): boolean {
    return this.#waiting.length > 0;
  }

  /**
   * Waits for memory for a fetch. Call `unreserve` when it is answered. A tail fetch reserves nothing, and goes first.
   */
  reserve(bytes: number): Promise<void> {
    return new Promise((resolve) => {
      if (bytes === 0) this.#waiting.unshift({ bytes, resolve });
      else this.#waiting.push({ bytes, resolve });
      this.#admit();
    });
  }

  unreserve(bytes: number): void {
    this.#busyBytes -= bytes;
    this.#admit();
  }

  /** Returns a block that is held once. */
  allocate(length: number, nowMs: number): Block {
    const size = Math.max(length, BLOCK_BYTES_MIN);
    const at = this.#findFreePosition(size);
    const bytes =
      at < 0 ? replyMemory(length) : Buffer.from((this.#ring ??= new SharedArrayBuffer(this.bytesMax)), at, length);
    const block: Block = { bytes, at, size, atMs: nowMs, holders: 0, onDrop: undefined };
    if (at >= 0) {
      this.#blocks.add(block);
      this.#next = at + size;
    }
    this.bytes += size;
    this.hold(block);
    return block;
  }

  hold(block: Block): void {
    if (block.holders === 0) this.#busyBytes += block.size;
    block.holders += 1;
  }

  release(block: Block): void {
    block.holders -= 1;
    if (block.holders > 0) return;
    if (block.at < 0 || block.onDrop === undefined) this.#drop(block);
    this.unreserve(block.size);
  }

  dropOlder(thanMs: number): void {
    for (const block of this.#blocks) if (block.atMs < thanMs && block.holders === 0) this.#drop(block);
  }

  /**
   * Returns a ring position with `size` free bytes, or −1 after a full lap. Evicts unheld blocks that are in the way.
   */
  #findFreePosition(size: number): number {
    if (size > this.bytesMax) return -1;
    let at = this.#next;
    for (let steps = this.#blocks.size + 1; steps >= 0;) {
      const [first] = this.#blocks;
      const isAhead = first !== undefined && first.at >= at;
      if (at + size <= (isAhead ? first.at : this.bytesMax)) return at;
      if (!isAhead) {
        at = 0;
        steps -= 1;
      } else if (first.holders === 0) {
        this.#drop(first);
      } else {
        this.#blocks.delete(first);
        this.#blocks.add(first);
        at = this.#next = first.at + first.size;
        steps -= 1;
      }
    }
    return -1;
  }

  #drop(block: Block): void {
    this.#blocks.delete(block);
    this.bytes -= block.size;
    // Reuse the freed space at once. So empty replies don't advance the ring, and untouched pages use no RAM.
    if (this.#blocks.size === 0) this.#next = 0;
    else if (block.at >= 0 && block.at + block.size === this.#next) this.#next = block.at;
    block.onDrop?.();
  }

  #admit(): void {
    while (this.#waiting.length > 0) {
      const { bytes, resolve } = this.#waiting[0]!;
      if (this.#busyBytes >= this.bytesMax * (bytes === 0 ? 1 + TAIL_EXTRA_SHARE : 1)) return;
      this.#waiting.shift();
      this.#busyBytes += bytes;
      resolve();
    }
  }
}
