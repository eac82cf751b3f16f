/**
 * Provides the memory for a worker's reply pages: a shared buffer (`core/page-memory.ts`) if the scan may use one and
 * one is free, and otherwise ordinary memory, which is transferred to the main thread.
 *
 * PERF: an ordinary page that grows by doubling leaves twice its size as garbage outside the heap, which triggers full
 * collections. So the worker keeps one such buffer for reuse.
 */
import { copyBytes } from '../../../core/copy-bytes.js';
import { REUSED_PAGE_BYTES_MAX } from '../../../core/limits/limits.js';
import { PAGE_HEAD_BYTES, PAGE_TAIL_BYTES, SHARED_PAGE_BYTES_MIN } from '../../../core/limits/page-limits.js';
import { isShared, type PageMemory } from '../../../core/page-memory.js';

/** A page that has deferred copying some of its records out of the read buffer. `catchUp` does that copy. */
interface DeferredPage {
  catchUp(): void;
}

export class PageBuffers {
  private readonly shared: PageMemory | undefined;
  private holder: number | undefined;
  private reusableBuffer: Uint8Array | null = null;
  private readonly deferredPages: DeferredPage[] = [];

  constructor(shared?: PageMemory) {
    this.shared = shared;
  }

  /** Begins a slice. `holder` identifies the scan as an owner of shared buffers; without it, none are used. */
  begin(holder: number | undefined): void {
    this.holder = holder;
  }

  /** Ends a slice. Deferred copies are dropped: if the slice failed, their buffers may soon belong to another scan. */
  end(): void {
    this.holder = undefined;
    this.deferredPages.length = 0;
  }

  noteDeferred(page: DeferredPage): void {
    this.deferredPages.push(page);
  }

  /** Lets all pages copy their records. Must be called before the read buffer changes. */
  catchUp(): void {
    while (this.deferredPages.length > 0) this.deferredPages.pop()!.catchUp();
  }

  /** Takes a used buffer for at least `wanted` bytes of records, if there is one. */
  take(wanted: number): Uint8Array | null {
    const shared = this.takeShared(wanted, PAGE_HEAD_BYTES + PAGE_TAIL_BYTES);
    if (shared !== null) return shared.subarray(PAGE_HEAD_BYTES, -PAGE_TAIL_BYTES);
    const { reusableBuffer } = this;
    // Don't give the large reusable buffer to a small page: it would never outgrow that and move to shared memory.
    if (this.holder !== undefined && wanted < SHARED_PAGE_BYTES_MIN) return null;
    if (reusableBuffer === null || reusableBuffer.length < wanted) return null;
    this.reusableBuffer = null;
    return reusableBuffer;
  }

  /** Gives back a buffer of records. The caller must not use it again. */
  give(bytes: Uint8Array): void {
    if (isShared(bytes)) this.shared!.free(this.holder!, bytes);
    else if (bytes.length <= REUSED_PAGE_BYTES_MAX && bytes.length > (this.reusableBuffer?.length ?? 0))
      this.reusableBuffer = bytes;
  }

  /** Returns memory for an encoded page. The caller must write all of it. */
  forEncoded(length: number): Uint8Array {
    return this.takeShared(length, 0)?.subarray(0, length) ?? new Uint8Array(length);
  }

  /**
   * Joins `head`, `records[0, used)` and `tail`, in place if there is room. The caller must not use `records` again.
   */
  join(head: Uint8Array, records: Uint8Array, used: number, tail: Uint8Array): Uint8Array {
    const length = head.length + used + tail.length;
    let page: Uint8Array;
    if (isShared(records) && head.length <= PAGE_HEAD_BYTES && tail.length <= PAGE_TAIL_BYTES) {
      const start = PAGE_HEAD_BYTES - head.length;
      page = this.shared!.around(records).subarray(start, start + length);
    } else {
      page = this.forEncoded(length);
      copyBytes(records.subarray(0, used), page, head.length);
      this.give(records);
    }
    copyBytes(head, page, 0);
    copyBytes(tail, page, head.length + used);
    return page;
  }

  private takeShared(wanted: number, extraBytes: number): Uint8Array | null {
    const { shared, holder } = this;
    if (shared === undefined || holder === undefined || wanted < SHARED_PAGE_BYTES_MIN) return null;
    return shared.take(holder, wanted + extraBytes);
  }
}
