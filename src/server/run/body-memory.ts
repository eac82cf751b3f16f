/**
 * The memory that one request's body borrows from a buffer pool. If each body got new memory, garbage collection would
 * take half the CPU time of a scan whose records are sent in the request.
 *
 * Invariants:
 * - Borrowed memory still holds other callers' bytes. Only the ranges that this request has written may be read.
 * - Memory returns to the pool only when nothing can read or write it. If in doubt, it is left to the garbage
 *   collector.
 * - Nothing that outlives a scan points into it: pages and planned schemas are copies.
 * - `body-budget.ts` counts the memory, whether it is borrowed or new.
 */
import { POOLED_BODY_BYTES_MAX } from '../../core/limits/service-limits.js';
import { newMemory, replyMemory, REUSED_BYTES_MIN, reuseReplyMemory } from '../../connectors/remote/reply-memory.js';

export class BodyMemory {
  /** Once the body is read, at most one buffer is left here, and it holds all the request's segments. */
  readonly #borrowed = new Set<ArrayBufferLike>();

  /** Returns memory that isn't zeroed. It is shared with the workers, unless it is small. */
  take(bytes: number): Buffer {
    if (bytes < REUSED_BYTES_MIN) return Buffer.allocUnsafe(bytes);
    if (bytes > POOLED_BODY_BYTES_MAX) return Buffer.from(newMemory(bytes));
    const memory = replyMemory(bytes);
    this.#borrowed.add(memory.buffer);
    return memory;
  }

  /** Returns the whole buffer that contains `bytes` to the pool. */
  giveBack(bytes: Uint8Array): void {
    if (this.#borrowed.delete(bytes.buffer)) reuseReplyMemory(bytes);
  }

  /** Keeps the borrowed memory from ever returning to the pool, because something may still use it. */
  abandon(): void {
    this.#borrowed.clear();
  }

  /** Call it when nothing uses the body any more. A second call does nothing. */
  release(): void {
    for (const memory of this.#borrowed) this.giveBack(new Uint8Array(memory));
  }
}
