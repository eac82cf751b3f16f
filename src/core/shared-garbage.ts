/**
 * Has threads collect their garbage in time. A thread keeps shared memory alive until it does, and shared memory doesn't
 * make V8 collect. Ordinary buffers do count, so a large one is allocated to start a collection. It is never written,
 * and so takes no memory itself.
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

/** The shared memory that another thread was sent. Memory that is reused counts once. */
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
