/** Returns the same bytes as a `Buffer`, without a copy. A buffer that has crossed threads is only a `Uint8Array`. */
export function bufferOf(bytes: Uint8Array): Buffer {
  return Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
}
