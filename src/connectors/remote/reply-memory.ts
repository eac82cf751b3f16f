/**
 * Allocates the shared memory for brokers' replies and scans' bodies. Memory that is given back is used again, because
 * new memory costs a page fault for every 4 KiB. The rest is freed in time.
 *
 * Replies that lived long enough to need a full collection would pile up to gigabytes, for example while many searches
 * run. So growth starts a collection.
 */
import { BUFFER_GROWTH_BYTES_MAX, startCollection } from '../../core/shared-garbage.js';

const MIB = 1024 * 1024;

/** The bytes of replies between two looks at the memory. */
const CHECK_BYTES = 16 * MIB;

/** The allocator has smaller blocks at hand anyway. */
export const REUSED_BYTES_MIN = 64 * 1024;

/** New memory is this much larger than asked, because replies to equal requests differ by a batch or so. */
const SPARE_SHARE = 1 / 8;

/** What one search has in use at full speed, and how long that is kept after the last one. */
const FREE_BYTES_MAX = 40 * MIB;
const FREE_MS_MAX = 10_000;

/** The newest is the last. */
const free: SharedArrayBuffer[] = [];
let freeBytes = 0;
let freeTimer: NodeJS.Timeout | undefined;
/** The memory that may be given back. */
const lent = new WeakSet<ArrayBufferLike>();

let uncheckedBytes = 0;
/** The least that all buffers have taken since the last collection was started. */
let lowBytes = Infinity;

/** The bytes may be those of an earlier reply, so fill them all. */
export function replyMemory(bytes: number): Buffer<SharedArrayBuffer> {
  if (bytes < REUSED_BYTES_MIN) return Buffer.from(newMemory(bytes));
  const at = free.findLastIndex(({ byteLength }) => byteLength >= bytes && byteLength <= 2 * bytes);
  const memory = at < 0 ? newMemory(Math.ceil(bytes * (1 + SPARE_SHARE))) : takeFree(at);
  lent.add(memory);
  return Buffer.from(memory, 0, bytes);
}

/**
 * Gives back the whole reply that these bytes lie in. Call it once, when nobody will read any of it again. A worker
 * that is being killed may, since its result counts for nothing.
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

/** Returns memory that isn't used again, but is freed in time. */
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
