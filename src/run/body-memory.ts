/**
 * The memory that one scan's body borrows from the pool. With new memory for each body, half of an inline scan's CPU
 * time would go to collecting garbage.
 *
 * Invariants:
 * - The memory has other callers' bytes. Only views of what this request has written may be read.
 * - It goes back only when nothing can read or write it. In any doubt, it is left to the garbage collector.
 * - Nothing that outlives a scan points into it: pages and planned schemas are copies.
 * - All that a running scan keeps is counted: its segments by admission, and the rest here.
 */
import { BODY_SPARE_BYTES_MAX, POOLED_BODY_BYTES_MAX } from '../core/limits/service-limits.js';
import type { InlineBytes } from '../source/inline.js';
import { newMemory, replyMemory, REUSED_BYTES_MIN, reuseReplyMemory } from '../source/remote/reply-memory.js';

/** Like the pool, this count belongs to the process. */
let allSpareBytes = 0;

export class BodyMemory {
  /** Once the body is read, at most one is left, which has all the segments. */
  readonly #borrowed = new Set<ArrayBufferLike>();
  #spareBytes = 0;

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

  /** Returns the body's segments, `bytes` in total, if they may stay where they are. {@link release} must follow. */
  keep(segments: readonly Uint8Array[], bytes: number): readonly InlineBytes[] | undefined {
    const [memory] = this.#borrowed;
    if (memory === undefined) return undefined;
    const spareBytes = memory.byteLength - bytes;
    // Base64 in a MessagePack body is decoded into ordinary memory, which each slice would copy.
    const areShared = segments.every(({ buffer }) => buffer instanceof SharedArrayBuffer);
    if (bytes === 0 || !areShared || allSpareBytes + spareBytes > BODY_SPARE_BYTES_MAX) return void this.abandon();
    this.#spareBytes += spareBytes;
    allSpareBytes += spareBytes;
    return segments as readonly InlineBytes[];
  }

  /** Sees to it that nobody else ever gets the memory, because something may still use it. */
  abandon(): void {
    this.#borrowed.clear();
  }

  /** Call it when nothing uses the body any more. A second call does nothing. */
  release(): void {
    for (const memory of this.#borrowed) this.giveBack(new Uint8Array(memory));
    allSpareBytes -= this.#spareBytes;
    this.#spareBytes = 0;
  }
}
