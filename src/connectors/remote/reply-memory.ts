/**
 * Allocates the shared memory for brokers' replies and scan request bodies. Returned buffers are pooled, because new
 * memory costs a page fault for every 4 KiB. The others are left to the garbage collector.
 *
 * Long-lived replies are freed only by a full collection, and would pile up to gigabytes, for example while many
 * searches run. So this file starts a collection when buffer memory has grown.
 */
import { BUFFER_GROWTH_BYTES_MAX, startCollection } from '../../core/shared-garbage.js';

const MIB = 1024 * 1024;

/** Memory use is checked each time this many bytes have been allocated. */
const CHECK_BYTES = 16 * MIB;

/** Smaller buffers aren't pooled, since the allocator reuses those anyway. */
export const REUSED_BYTES_MIN = 64 * 1024;

/** New memory is this much larger than asked, because replies to equal requests differ by a batch or so. */
const SPARE_SHARE = 1 / 8;

/** The pool's size, which is what one search uses at full speed, and how long an unused pool is kept. */
const FREE_BYTES_MAX = 40 * MIB;
const FREE_MS_MAX = 10_000;

/** The pool, with the most recently returned buffer last. */
const free: SharedArrayBuffer[] = [];
let freeBytes = 0;
let freeTimer: NodeJS.Timeout | undefined;
/** The buffers that are in use and may be returned to the pool. */
const lent = new WeakSet<ArrayBufferLike>();

let uncheckedBytes = 0;
/** The lowest total size of all buffers since the last collection was started. */
let lowBytes = Infinity;

/** Returns a buffer that may hold the bytes of an earlier reply, so fill it completely. */
export function replyMemory(bytes: number): Buffer<SharedArrayBuffer> {
  if (bytes < REUSED_BYTES_MIN) return Buffer.from(newMemory(bytes));
  const at = free.findLastIndex(({ byteLength }) => byteLength >= bytes && byteLength <= 2 * bytes);
  const memory = at < 0 ? newMemory(Math.ceil(bytes * (1 + SPARE_SHARE))) : takeFree(at);
  lent.add(memory);
  return Buffer.from(memory, 0, bytes);
}

/**
 * Returns the whole buffer behind these bytes to the pool. Call it once, when nothing will read any of it again. A
 * worker that is being killed may still read it, since its result is discarded.
 */
export function reuseReplyMemory({ buffer }: Uint8Array): void {
  if (!lent.delete(buffer)) return;
  free.push(buffer as SharedArrayBuffer);
  freeBytes += buffer.byteLength;
  keepFree(FREE_BYTES_MAX);
  (freeTimer ??= setTimeout(() => keepFree(0), FREE_MS_MAX).unref()).refresh();
}

function keepFree(bytesMax: number): void {
  for (let over = freeBytes - bytesMax; over > 0;) over -= takeFree(0).byteLength;
}

function takeFree(at: number): SharedArrayBuffer {
  const memory = free.splice(at, 1)[0]!;
  freeBytes -= memory.byteLength;
  return memory;
}

/** Allocates memory outside the pool. The garbage collector frees it. */
export function newMemory(bytes: number): SharedArrayBuffer {
  uncheckedBytes += bytes;
  if (uncheckedBytes >= CHECK_BYTES) collectIfGrown();
  return new SharedArrayBuffer(bytes);
}

function collectIfGrown(): void {
  const { arrayBuffers } = process.memoryUsage();
  uncheckedBytes = 0;
  lowBytes = Math.min(lowBytes, arrayBuffers);
  if (arrayBuffers - lowBytes < BUFFER_GROWTH_BYTES_MAX) return;
  lowBytes = arrayBuffers;
  startCollection();
}
