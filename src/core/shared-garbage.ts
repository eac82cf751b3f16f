/**
 * Triggers garbage collection in threads that receive shared memory. A thread keeps a SharedArrayBuffer alive until its
 * next collection, but V8 doesn't count shared memory when it decides to collect. V8 does count ordinary buffers, so a
 * large one is allocated to start a collection. That buffer is never written, and so takes no physical memory.
 */
import { getHeapStatistics } from 'node:v8';

const MIB = 1024 * 1024;

/** How far V8 lets ordinary buffers grow before a collection. */
export const BUFFER_GROWTH_BYTES_MAX = 64 * MIB;

/** A thread collects after it was sent this much new memory. That takes it a few ms. */
const UNCOLLECTED_BYTES_MAX = 24 * MIB;

/** Has the calling thread collect its garbage soon. */
export function startCollection(): void {
  Buffer.allocUnsafeSlow(BUFFER_GROWTH_BYTES_MAX + MIB);
}

/**
 * Runs work that may leave much garbage on the heap, and starts a collection if it has. For example, a JSON body of 4 MiB
 * with a million empty objects leaves over 200 MiB. By itself, V8 lets that garbage pile up for several bodies.
 */
export async function collectingHeapGrowth<T>(work: () => T | Promise<T>): Promise<T> {
  const usedBytesBefore = getHeapStatistics().used_heap_size;
  try {
    return await work();
  } finally {
    // The work's result is still in use now, and usually garbage after this turn of the event loop.
    if (getHeapStatistics().used_heap_size - usedBytesBefore > UNCOLLECTED_BYTES_MAX) setImmediate(startCollection);
  }
}

/** Counts the shared memory sent to another thread, and asks that thread to collect. Reused memory counts once. */
export class SentMemory {
  readonly #seen = new WeakSet<ArrayBufferLike>();
  readonly #askToCollect: () => void;
  #uncollectedBytes = 0;

  /** `askToCollect` must make that thread call {@link startCollection}. */
  constructor(askToCollect: () => void) {
    this.#askToCollect = askToCollect;
  }

  note(memory: ArrayBufferLike): void {
    if (this.#seen.has(memory)) return;
    this.#seen.add(memory);
    this.#uncollectedBytes += memory.byteLength;
    if (this.#uncollectedBytes < UNCOLLECTED_BYTES_MAX) return;
    this.#uncollectedBytes = 0;
    this.#askToCollect();
  }
}
