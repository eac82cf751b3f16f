/**
 * Recognises out-of-memory errors. A full heap ends its thread by itself, but memory outside the heap (segment read
 * buffers, page buffers, regex instances) fails with an ordinary exception.
 */

/**
 * True if a buffer or a WebAssembly instance couldn't be allocated. The code that threw is left half done, so the
 * thread must be replaced.
 */
export function isMemoryExhausted(thrown: unknown): boolean {
  return thrown instanceof RangeError && /allocat|out of memory/i.test(thrown.message);
}
