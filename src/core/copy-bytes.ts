/**
 * Copies bytes to or from shared memory as fast as between ordinary buffers.
 *
 * PERF: `Uint8Array.prototype.set` copies shared memory in small steps, even byte by byte if the two sides are aligned
 * differently. `Buffer.fill` with a pattern as long as the target copies it in one go: 23 ns instead of 250 for 787
 * bytes, and 3.2 ms instead of 10.5 for 16 MiB in chunks of 64 KiB.
 *
 * The caller must make sure that no other thread writes to either side during the copy.
 */

/** Copies `from` to `into`, from position `at` on. Throws a `RangeError` where it does not fit. */
export function copyBytes(from: Uint8Array, into: Uint8Array, at: number): void {
  if (at + from.length > into.length) throw new RangeError(`${from.length} bytes at ${at} of ${into.length}`);
  if (from.length === 0) return;
  // The methods of `Buffer` work on any `Uint8Array`, so no view has to be made.
  Buffer.prototype.fill.call(into, from, at, at + from.length);
}

/** Copies bytes into memory that all workers can read. */
export function sharedCopyOf(bytes: Uint8Array): SharedArrayBuffer {
  const memory = new SharedArrayBuffer(bytes.byteLength);
  copyBytes(bytes, new Uint8Array(memory), 0);
  return memory;
}
