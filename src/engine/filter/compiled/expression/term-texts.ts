/** A scratch buffer for the strings that expressions create, and `contains`, `startsWith` and `endsWith` on bytes. */
import { TERM_MEMORY_BYTES_KEPT } from '../../../../core/limits/expression-limits.js';
import { isText, type Operand, TEXT } from './operand.js';

/** A native copy is far faster, but allocates a view. */
const LONG_COPY_BYTES = 4096;

/** Holds the texts that one evaluation decodes or makes. Each byte counts as work, and that bounds their size. */
export class TextArena {
  /** Growing replaces the array. A text keeps its position, and stays valid in the old array too. */
  bytes = new Uint8Array(0);
  used = 0;

  clear(): void {
    this.used = 0;
    if (this.bytes.length > TERM_MEMORY_BYTES_KEPT) this.bytes = new Uint8Array(0);
  }

  /** Returns the position of `length` new bytes. */
  take(length: number): number {
    const start = this.used;
    this.used += length;
    if (this.used > this.bytes.length) {
      const old = this.bytes;
      this.bytes = new Uint8Array(Math.max(this.used, 2 * old.length));
      this.bytes.set(old);
    }
    return start;
  }

  /** Makes `out` a copy of the text `from[start, end)`. */
  copy(from: Uint8Array, start: number, end: number, out: Operand): Operand {
    const to = this.take(end - start);
    const { bytes } = this;
    if (end - start >= LONG_COPY_BYTES) bytes.set(from.subarray(start, end), to);
    else for (let at = 0; at < end - start; at++) bytes[to + at] = from[start + at]!;
    return out.setBytes(TEXT, bytes, to, this.used);
  }

  join(left: Operand, right: Operand, out: Operand): Operand {
    const { start } = this.copy(left.bytes, left.start, left.end, out);
    this.copy(right.bytes, right.start, right.end, out).start = start;
    return out;
  }

  /** Makes `out` a copy of the text in which `table` has replaced each byte. */
  fold(text: Operand, table: Uint8Array, out: Operand): Operand {
    const { bytes, start, end } = this.copy(text.bytes, text.start, text.end, out);
    for (let at = start; at < end; at++) bytes[at] = table[bytes[at]!]!;
    return out;
  }

  /** Makes `out` the bytes `from[start, end)` backwards. */
  reverse(from: Uint8Array, start: number, end: number, out: Operand): void {
    const to = this.take(end - start);
    const { bytes } = this;
    if (end - start >= LONG_COPY_BYTES) {
      bytes.set(from.subarray(start, end), to);
      bytes.subarray(to, this.used).reverse();
    } else for (let at = 0; at < end - start; at++) bytes[to + at] = from[end - 1 - at]!;
    out.setBytes(TEXT, bytes, to, this.used);
  }

  hex({ bytes: from, start, end }: Operand, out: Operand): Operand {
    const first = this.take(2 * (end - start));
    const { bytes } = this;
    for (let at = start, to = first; at < end; at++) {
      bytes[to++] = HEX_DIGITS[from[at]! >> 4]!;
      bytes[to++] = HEX_DIGITS[from[at]! & 15]!;
    }
    return out.setBytes(TEXT, bytes, first, this.used);
  }
}

const HEX_DIGITS = new TextEncoder().encode('0123456789abcdef');

export function countCodePoints({ bytes, start, end }: Operand): number {
  let count = 0;
  for (let at = start; at < end; at++) if ((bytes[at]! & 0xc0) !== 0x80) count += 1;
  return count;
}

export function hasPrefix({ bytes, start, end }: Operand, part: Operand): boolean {
  return isText(part, bytes, start, Math.min(end, start + part.end - part.start));
}

export function hasSuffix({ bytes, start, end }: Operand, part: Operand): boolean {
  return isText(part, bytes, Math.max(start, end - part.end + part.start), end);
}

/** The reusable failure table of the Knuth–Morris–Pratt search. A longer substring allocates its own. */
const FAILURE_TABLE = new Int32Array(4096);

/**
 * Returns the length of the text up to the end of the first `part` in it, or −1. It takes linear time like
 * `LiteralSearch`, but the part may differ in every call.
 */
export function lengthThrough(text: Operand, { bytes, start, end }: Operand): number {
  const length = end - start;
  if (length > text.end - text.start) return -1;
  const failure = length < FAILURE_TABLE.length ? FAILURE_TABLE : new Int32Array(length + 1);
  for (let at = 1, matched = 0; at < length; at++) {
    while (matched > 0 && bytes[start + at] !== bytes[start + matched]) matched = failure[matched]!;
    if (bytes[start + at] === bytes[start + matched]) matched += 1;
    failure[at + 1] = matched;
  }
  let matched = 0;
  let at = text.start;
  for (const { bytes: subject, end: past } = text; at < past && matched < length; at++) {
    const byte = subject[at];
    while (matched > 0 && byte !== bytes[start + matched]) matched = failure[matched]!;
    if (byte === bytes[start + matched]) matched += 1;
  }
  return matched === length ? at - text.start : -1;
}
