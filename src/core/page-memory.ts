/**
 * Buffers for pages of scan results, shared by all threads. A worker writes a page into a buffer, and the socket sends
 * it from there. A *run* is a scan in progress, which workers execute in steps called slices.
 *
 * PERF: transferring buffers instead would take new memory for every page, which counts toward the main thread's
 * next full collection. Those collections were the slowest 1 % of pages.
 *
 * Each buffer has a cell that says who holds it:
 *
 *     FREE ── a worker takes it ──► a run's number ── the main thread lends it ──► SENDING ──► FREE
 *
 * Invariants:
 * - Only its holder touches a buffer. A run has one slice at a time, so that is one thread.
 * - Nobody waits for a buffer. If none is free, the page gets ordinary memory.
 * - A buffer still has the bytes of earlier pages, so a page sends only what it wrote.
 */
import { SHARED_PAGE_BUFFERS } from './limits/page-limits.js';

const FREE = 0;
const SENDING = -1;
const HOLDER_MAX = 0x7fff_ffff;

const SIZES: readonly number[] = SHARED_PAGE_BUFFERS.flatMap(({ bytes, count }) => Array<number>(count).fill(bytes));
/** The cells come after the buffers. */
const CELLS_AT = SIZES.reduce((sum, bytes) => sum + bytes, 0);

export function isShared(bytes: Uint8Array): boolean {
  return bytes.buffer instanceof SharedArrayBuffer;
}

export class PageMemory {
  readonly memory: SharedArrayBuffer;
  private readonly holders: Int32Array;
  private readonly buffers: Uint8Array[] = [];
  private lastHolder = 0;

  /** The main thread makes new memory. A worker passes the main thread's. */
  constructor(memory = new SharedArrayBuffer(CELLS_AT + SIZES.length * Int32Array.BYTES_PER_ELEMENT)) {
    this.memory = memory;
    this.holders = new Int32Array(memory, CELLS_AT);
    let at = 0;
    for (const bytes of SIZES) {
      this.buffers.push(new Uint8Array(memory, at, bytes));
      at += bytes;
    }
  }

  /** How many buffers aren't free. */
  get heldCount(): number {
    return this.buffers.filter((_, index) => Atomics.load(this.holders, index) !== FREE).length;
  }

  /** Returns the number for a new run. Only the main thread calls it. */
  newHolder(): number {
    this.lastHolder = (this.lastHolder % HOLDER_MAX) + 1;
    return this.lastHolder;
  }

  /** Takes the first free buffer of at least `wanted` bytes, so that a quiet service uses the same few. */
  take(holder: number, wanted: number): Uint8Array | null {
    for (let index = 0; index < SIZES.length; index++) {
      if (SIZES[index]! >= wanted && this.move(index, FREE, holder)) return this.buffers[index]!;
    }
    return null;
  }

  /** Returns the whole buffer that `part` is in. */
  around(part: Uint8Array): Uint8Array {
    return this.buffers[this.indexOf(part)]!;
  }

  /** Frees the buffer that `part` is in. */
  free(holder: number, part: Uint8Array): void {
    this.handOn(holder, part, FREE);
  }

  /** Lets a page outlive its run. The returned function frees the buffer; only its first call counts. */
  lend(holder: number, page: Uint8Array): () => void {
    this.handOn(holder, page, SENDING);
    let isBack = false;
    return () => {
      if (!isBack) this.free(SENDING, page);
      isBack = true;
    };
  }

  /** Frees what a run still holds. No thread may be working for it any more. */
  freeAll(holder: number): void {
    for (let index = 0; index < SIZES.length; index++) this.move(index, holder, FREE);
  }

  private handOn(holder: number, part: Uint8Array, to: number): void {
    if (!this.move(this.indexOf(part), holder, to)) throw new Error('a page buffer has another holder');
  }

  private move(index: number, from: number, to: number): boolean {
    return Atomics.compareExchange(this.holders, index, from, to) === from;
  }

  private indexOf({ byteOffset }: Uint8Array): number {
    let index = 0;
    for (let end = SIZES[0]!; end <= byteOffset; end += SIZES[index]!) index += 1;
    return index;
  }
}
