/**
 * A growing buffer into which JSON is written piece by piece, without making a string for each piece.
 *
 * Invariant: only `bytes[0, length)` is meaningful. A write may change a few bytes beyond that.
 */
import { isUtf8 } from 'node:buffer';

/** A constant piece of ASCII text, as little-endian words. PERF: four bytes are then copied at a time. */
export interface Literal {
  readonly words: Int32Array;
  readonly length: number;
}

export function literal(text: string): Literal {
  const padded = Buffer.alloc(text.length + 3);
  padded.write(text);
  const words = Int32Array.from({ length: Math.ceil(text.length / 4) }, (_, at) => padded.readInt32LE(4 * at));
  return { words, length: text.length };
}

const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const ZERO = 0x30;
const POWERS_OF_TEN = Int32Array.from({ length: 10 }, (_, exponent) => 10 ** exponent);
const BASE64_PADDING = 0x3d;
const BASE64_DIGITS = Buffer.from('ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/');
/** The two digits of base64 for each 12 bits. */
const BASE64_PAIRS = new Uint16Array(4096).map(
  (_, bits) => (BASE64_DIGITS[bits >> 6]! << 8) | BASE64_DIGITS[bits & 63]!,
);

export class JsonOutput {
  bytes = Buffer.alloc(0);
  /** Lower it to take back what was written last. */
  length = 0;
  private view = new DataView(this.bytes.buffer);

  literal({ words, length }: Literal): void {
    const start = this.advance(length);
    const { view } = this;
    for (let at = 0; at < words.length; at += 1) view.setInt32(start + 4 * at, words[at]!, true);
  }

  /** Writes text that is JSON already. */
  json(text: string): void {
    const start = this.advance(Buffer.byteLength(text));
    this.bytes.write(text, start);
  }

  /** Writes an integer from 0 to 2^53−1. */
  unsigned(value: number): void {
    // PERF: two halves of 32 bits avoid divisions of doubles.
    const high = Math.floor(value / 1e9);
    if (high > 0) this.digits(high | 0, 1);
    this.digits((value - high * 1e9) | 0, high > 0 ? 9 : 1);
  }

  /** Writes `source[start, end)` as a string. Gives up and returns false if that needs an escape or isn't UTF-8. */
  plainString(source: DataView, start: number, end: number): boolean {
    let to = this.advance(end - start + 2);
    const { bytes } = this;
    bytes[to++] = QUOTE;
    let allBits = 0;
    for (let at = start; at < end; at += 1) {
      const byte = source.getUint8(at);
      allBits |= byte;
      if (byte < 0x20 || byte === QUOTE || byte === BACKSLASH) return false;
      bytes[to++] = byte;
    }
    bytes[to] = QUOTE;
    return allBits < 0x80 || isUtf8(bytes.subarray(to - (end - start), to));
  }

  /** Writes `source[start, end)`, which must not be empty, as base64 without quotes. */
  base64(source: DataView, start: number, end: number): void {
    let to = this.advance(4 * Math.ceil((end - start) / 3));
    const { bytes, view } = this;
    const pairs = BASE64_PAIRS;
    let at = start;
    for (; at + 3 < end; at += 3, to += 4) {
      const bits = source.getInt32(at);
      view.setInt32(to, (pairs[bits >>> 20]! << 16) | pairs[(bits >>> 8) & 0xfff]!);
    }
    const left = end - at;
    const bits =
      (source.getUint8(at) << 16) |
      (left > 1 ? source.getUint8(at + 1) << 8 : 0) |
      (left > 2 ? source.getUint8(at + 2) : 0);
    view.setInt32(to, (pairs[bits >>> 12]! << 16) | pairs[bits & 0xfff]!);
    if (left < 2) bytes[to + 2] = BASE64_PADDING;
    if (left < 3) bytes[to + 3] = BASE64_PADDING;
  }

  ascii(text: string): void {
    const start = this.advance(text.length);
    this.bytes.write(text, start, text.length, 'latin1');
  }

  byte(code: number): void {
    const at = this.advance(1);
    this.bytes[at] = code;
  }

  /** Writes a number below 10^9, with leading zeros if it has fewer digits than `countMin`. */
  private digits(value: number, countMin: number): void {
    let count = countMin;
    while (value >= POWERS_OF_TEN[count]!) count += 1;
    const start = this.advance(count);
    const { bytes } = this;
    // PERF: `| 0` lets V8 divide integers instead of doubles.
    for (let at = this.length - 1, rest = value | 0; at >= start; at -= 1) {
      const tens = (rest / 10) | 0;
      bytes[at] = ZERO + rest - 10 * tens;
      rest = tens;
    }
  }

  /** Adds `count` bytes for the caller to fill, and returns where they start. Three more may be written. */
  private advance(count: number): number {
    const start = this.length;
    this.length += count;
    if (this.length + 3 > this.bytes.length) this.grow(start);
    return start;
  }

  private grow(written: number): void {
    const grown = Buffer.allocUnsafeSlow(2 ** Math.ceil(Math.log2(this.length + 3)));
    this.bytes.copy(grown, 0, 0, written);
    this.bytes = grown;
    this.view = new DataView(grown.buffer);
  }
}
