/** Frees a buffer at once, and not when garbage is next collected. */

/** Smaller chunks of a socket are cheaper to leave to the garbage collector. */
export const FREED_CHUNK_BYTES_MIN = 8 * 1024;

/** The array may be detached afterwards, so don't use it again. Does nothing for a view of part of a buffer. */
export function freeBytes({ buffer, length }: Uint8Array): void {
  if (length === 0 || length !== buffer.byteLength || !(buffer instanceof ArrayBuffer)) return;
  buffer.transfer(0);
}

/**
 * Call it before the hot code runs in a thread that will free or transfer buffers. PERF: when a thread first does so,
 * V8 discards all its optimised code that reads a typed array.
 */
export function prepareToFreeBytes(): void {
  freeBytes(new Uint8Array(1));
}
