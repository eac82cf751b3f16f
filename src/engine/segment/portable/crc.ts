/** CRC-32 and CRC-32C in JavaScript, for installations without the native library (see `../native-library.ts`). */

/** Returns a function that computes a CRC a byte at a time. `polynomial` has its bits in reverse order. */
function crcWith(polynomial: number): (bytes: Uint8Array) => number {
  const table = Int32Array.from({ length: 256 }, (_, byte) => {
    let crc = byte;
    for (let bit = 0; bit < 8; bit += 1) crc = (crc >>> 1) ^ (crc & 1 ? polynomial : 0);
    return crc;
  });
  return (bytes) => {
    let crc = -1;
    for (let at = 0; at < bytes.length; at += 1) crc = table[(crc ^ bytes[at]!) & 0xff]! ^ (crc >>> 8);
    return ~crc >>> 0;
  };
}

export const crc32 = crcWith(0xedb88320);
export const crc32c = crcWith(0x82f63b78);
