/**
 * The memory that one request's body borrows from the pool. With new memory for each body, half of an inline scan's CPU
 * time would go to collecting garbage.
 *
 * Invariants:
 * - The memory has other callers' bytes. Only views of what this request has written may be read.
 * - It goes back only when nothing can read or write it. In any doubt, it is left to the garbage collector.
 * - Nothing that outlives a scan points into it: pages and planned schemas are copies.
 * - `body-budget.ts` counts the memory, whether it is borrowed or new.
 */
import { POOLED_BODY_BYTES_MAX } from '../../core/limits/service-limits.js';
import { newMemory, replyMemory, REUSED_BYTES_MIN, reuseReplyMemory } from '../../connectors/remote/reply-memory.js';

export class BodyMemory {
  /** Once the body is read, at most one is left, which has all the segments. */
  readonly #borrowed = new Set<ArrayBufferLike>();

  /** Returns memory that isn't cleared. Workers can see it, unless it is small. */
  take(bytes: number): Buffer {
    if (bytes < REUSED_BYTES_MIN) return Buffer.allocUnsafe(bytes);
    if (bytes > POOLED_BODY_BYTES_MAX) return Buffer.from(newMemory(bytes));
    const memory = replyMemory(bytes);
    this.#borrowed.add(memory.buffer);
    return memory;
  }

  /** Gives back the whole of what these bytes lie in. */
  giveBack(bytes: Uint8Array): void {
    if (this.#borrowed.delete(bytes.buffer)) reuseReplyMemory(bytes);
  }

  /** Sees to it that nobody else ever gets the memory, because something may still use it. */
  abandon(): void {
    this.#borrowed.clear();
  }

  /** Call it when nothing uses the body any more. A second call does nothing. */
  release(): void {
    for (const memory of this.#borrowed) this.giveBack(new Uint8Array(memory));
  }
}
