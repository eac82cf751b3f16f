/** Keeps buffers of many megabytes from taking more memory than they need, or for longer. */

const ZEROS = new Uint8Array(64 * 1024);

/** Copies `from` to the start of `to`, which must be new. Blocks of zeros are left out, so their pages stay unused. */
export function copySparse(from: ArrayBufferView, to: ArrayBufferView): void {
  const target = new Uint8Array(to.buffer, to.byteOffset, to.byteLength);
  for (let at = 0; at < from.byteLength; at += ZEROS.length) {
    const block = Buffer.from(from.buffer, from.byteOffset + at, Math.min(ZEROS.length, from.byteLength - at));
    if (block.compare(ZEROS, 0, block.length) !== 0) target.set(block, at);
  }
}

/**
 * Frees a buffer and leaves its views empty. An idle worker may not collect garbage for a long time, so the buffer is
 * moved into a message for a closed port, which drops it.
 */
export function freeNow(buffer: ArrayBuffer): void {
  const { port1 } = new MessageChannel();
  port1.close();
  port1.postMessage(null, [buffer]);
}
