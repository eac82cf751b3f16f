/**
 * Allocates the shared memory for brokers' replies, and has the dropped ones freed in time.
 *
 * Shared memory doesn't make V8 collect garbage. Replies that lived long enough to need a full collection would pile up
 * to gigabytes, for example while many searches run. Ordinary buffers do count, so a large one is allocated to start a
 * collection. It is never written, and so takes no memory itself.
 */

const MIB = 1024 * 1024;

/** How far buffers may grow before a collection. V8 allows ordinary ones as much. */
const GROWTH_BYTES_MAX = 64 * MIB;

/** The bytes of replies between two looks at the memory. */
const CHECK_BYTES = 16 * MIB;

let uncheckedBytes = 0;
/** The least that all buffers have taken since the last collection was started. */
let lowBytes = Infinity;

export function replyMemory(bytes: number): Buffer<SharedArrayBuffer> {
  uncheckedBytes += bytes;
  if (uncheckedBytes >= CHECK_BYTES) collectIfGrown();
  return Buffer.from(new SharedArrayBuffer(bytes));
}

function collectIfGrown(): void {
  const { arrayBuffers } = process.memoryUsage();
  uncheckedBytes = 0;
  lowBytes = Math.min(lowBytes, arrayBuffers);
  if (arrayBuffers - lowBytes < GROWTH_BYTES_MAX) return;
  lowBytes = arrayBuffers;
  Buffer.allocUnsafeSlow(GROWTH_BYTES_MAX + MIB);
}
