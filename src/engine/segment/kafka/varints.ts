/**
 * Reads and writes Kafka's zig-zag varints without allocating.
 *
 * Each byte has seven bits, lowest first, and its high bit says that another byte follows. The lowest bit is the sign:
 * 0, −1, 1, −2 are written as 0, 1, 2, 3.
 *
 * Invariant: an overlong or truncated varint leaves `at` beyond `end`, so a caller can read several and check once.
 */
const TWO_POW_28 = 2 ** 28;
/** Bytes of a 64-bit number at most. */
const LONG_BYTES_MAX = 10;

export class Varints {
  bytes: Uint8Array = new Uint8Array(0);
  /** Next byte to read; beyond `end` after a broken one. */
  at = 0;
  end = 0;

  start(bytes: Uint8Array, at: number, end: number): void {
    this.bytes = bytes;
    this.at = at;
    this.end = end;
  }

  /** An i32. */
  next(): number {
    const { bytes } = this;
    let at = this.at;
    let byte = bytes[at++]!;
    let value = byte & 0x7f;
    for (let shift = 7; byte >= 0x80; shift += 7) {
      if (shift > 28 || at >= this.end) {
        this.at = this.end + 1;
        return 0;
      }
      byte = bytes[at++]!;
      value |= (byte & 0x7f) << shift;
    }
    this.at = at;
    return (value >>> 1) ^ -(value & 1);
  }

  /** An i64 as a number, which is inexact beyond ±2^53. */
  nextLong(): number {
    const { bytes } = this;
    let at = this.at;
    let byte = bytes[at++]!;
    let low = byte & 0x7f;
    let high = 0;
    for (let count = 1; byte >= 0x80; count += 1) {
      if (count === LONG_BYTES_MAX || at >= this.end) {
        this.at = this.end + 1;
        return 0;
      }
      byte = bytes[at++]!;
      if (count < 4) low |= (byte & 0x7f) << (7 * count);
      else high += (byte & 0x7f) * 2 ** (7 * (count - 4));
    }
    this.at = at;
    const half = Math.floor(low / 2) + high * (TWO_POW_28 / 2);
    return (low & 1) === 0 ? half : -half - 1;
  }
}

/** Bytes that {@link writeVarint} takes for an integer within ±2^53. */
export function varintBytes(value: number): number {
  let count = 1;
  for (let left = (value < 0 ? -value - 1 : value) / 64; left >= 1; left /= 128) count += 1;
  return count;
}

/** Writes an integer within ±2^53 at `at`, and returns where it ends. */
export function writeVarint(bytes: Uint8Array, at: number, value: number): number {
  // The sign is split off first: twice the number may not be exact.
  const magnitude = value < 0 ? -value - 1 : value;
  let byte = (magnitude % 64) * 2 + (value < 0 ? 1 : 0);
  let to = at;
  for (let left = Math.floor(magnitude / 64); left > 0; left = Math.floor(left / 128)) {
    bytes[to++] = byte | 0x80;
    byte = left % 128;
  }
  bytes[to] = byte;
  return to + 1;
}
