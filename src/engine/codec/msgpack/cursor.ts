/**
 * Reads the heads of MessagePack values in place, for `walker.ts`. Unlike `MsgpackReader`, it allocates nothing.
 *
 *     value = code [length] [type] content
 *
 * The first byte, `code`, gives the value's family. It also gives the length, or else the width of the `length` field.
 * Only an extension has a `type`. The content of a list or a map is its entries.
 *
 * Invariant: a length is checked against the bytes left before it is used, so no read goes past `end`.
 */
import { isUtf8 as isLongUtf8 } from 'node:buffer';
import {
  SLOT_DOUBLE,
  SLOT_FALSE,
  SLOT_INTEGER,
  SLOT_INTEGER_WIDE,
  SLOT_NEGATIVE_WIDE,
  SLOT_NULL,
  SLOT_TRUE,
  type Slots,
} from '../../../core/record/slots.js';
import { MALFORMED } from '../../../core/record/verdict.js';
import { isUtf8 } from '../../../core/utf8.js';

// The families of values. Those from LIST on have entries.
const UNUSED = 0;
export const TEXT = 1;
export const BIN = 2;
export const INTEGER = 3;
export const BOOLEAN = 4;
export const NIL = 5;
export const FLOAT = 6;
export const EXTENSION = 7;
export const LIST = 8;
export const MAP = 9;

const FAMILIES = new Uint8Array(256);
const LENGTHS = new Uint8Array(256);
const WIDTHS = new Uint8Array(256);
FAMILIES.fill(INTEGER).fill(MAP, 0x80).fill(LIST, 0x90).fill(TEXT, 0xa0).fill(INTEGER, 0xc0);
FAMILIES.set([NIL, UNUSED, BOOLEAN, BOOLEAN], 0xc0);
for (let code = 0x80; code < 0xc0; code++) LENGTHS[code] = code & (code < 0xa0 ? 0x0f : 0x1f);
for (const [first, family, column, sizes] of [
  [0xc4, BIN, WIDTHS, [1, 2, 4]],
  [0xc7, EXTENSION, WIDTHS, [1, 2, 4]],
  [0xca, FLOAT, LENGTHS, [4, 8]],
  [0xcc, INTEGER, LENGTHS, [1, 2, 4, 8, 1, 2, 4, 8]],
  [0xd4, EXTENSION, LENGTHS, [1, 2, 4, 8, 16]],
  [0xd9, TEXT, WIDTHS, [1, 2, 4]],
  [0xdc, LIST, WIDTHS, [2, 4]],
  [0xde, MAP, WIDTHS, [2, 4]],
] as const) {
  FAMILIES.fill(family, first, first + sizes.length);
  column.set(sizes, first);
}

const SCALAR_SIZES = FAMILIES.map((family, code) => (family >= INTEGER && family <= FLOAT ? 1 + LENGTHS[code]! : 0));

const TRUE_CODE = 0xc3;
const SIGNED_CODES_FROM = 0xd0;

/** From this length on, Node's native check of UTF-8 is faster than a loop. */
const LONG_TEXT_BYTES = 128;

export class MsgpackCursor {
  bytes: Uint8Array = new Uint8Array(0);
  view: DataView = new DataView(this.bytes.buffer);
  end = 0;
  /** The last head's family, and the bytes or entries of its content. */
  family = UNUSED;
  length = 0;

  open(bytes: Uint8Array, end: number): void {
    if (bytes !== this.bytes) this.view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    this.bytes = bytes;
    this.end = end;
  }

  /** Reads the head at `start`. Returns where the content starts, or −MALFORMED. */
  head(start: number): number {
    const { bytes, end } = this;
    if (start >= end) return -MALFORMED;
    const code = bytes[start]!;
    const family = (this.family = FAMILIES[code]!);
    const lengthEnd = start + 1 + WIDTHS[code]!;
    const content = family === EXTENSION ? lengthEnd + 1 : lengthEnd;
    if (content > end || family === UNUSED) return -MALFORMED;
    let length = LENGTHS[code]!;
    for (let at = start + 1; at < lengthEnd; at++) length = (length << 8) | bytes[at]!;
    // A length of 2^31 or more has become negative. An element takes at least one byte, and a member two.
    if (length < 0 || length > (family === MAP ? (end - content) >> 1 : end - content)) return -MALFORMED;
    this.length = length;
    return content;
  }

  /** Returns the position after the nil, boolean or number at `start`, or `start` for any other or a cut-off value. */
  pastScalar(start: number): number {
    const past = start < this.end ? start + SCALAR_SIZES[this.bytes[start]!]! : start;
    return past <= this.end ? past : start;
  }

  isUtf8(start: number, end: number): boolean {
    const { bytes, view } = this;
    if (end - start >= LONG_TEXT_BYTES) return isLongUtf8(bytes.subarray(start, end));
    let bits = 0;
    if (end - start < 4) for (let at = start; at < end; at++) bits |= bytes[at]!;
    else {
      bits = view.getInt32(end - 4, true);
      for (let at = start; at < end - 4; at += 4) bits |= view.getInt32(at, true);
    }
    return (bits & 0x80808080) === 0 || isUtf8(bytes, start, end);
  }

  /** Stores the nil, boolean or number whose head, at `start`, was read last. */
  putScalar(slots: Slots, index: number, start: number): void {
    const { bytes, view, family, length } = this;
    const { kinds, numbers } = slots;
    const code = bytes[start]!;
    if (family === FLOAT) {
      kinds[index] = SLOT_DOUBLE;
      numbers[index] = length === 4 ? view.getFloat32(start + 1) : view.getFloat64(start + 1);
    } else if (family === INTEGER) {
      const isNegative = code >= SIGNED_CODES_FROM && bytes[length === 0 ? start : start + 1]! >= 0x80;
      let number = length === 0 ? (code << 24) >> 24 : isNegative ? -1 : 0;
      for (let at = start + 1; at <= start + length; at++) number = number * 256 + bytes[at]!;
      numbers[index] = number;
      kinds[index] = SLOT_INTEGER;
      if (length < 8 || Number.isSafeInteger(number)) return;
      kinds[index] = isNegative ? SLOT_NEGATIVE_WIDE : SLOT_INTEGER_WIDE;
      slots.high[index] = view.getUint32(start + 1);
      slots.low[index] = view.getUint32(start + 5);
      numbers[index] = (isNegative ? slots.high[index] | 0 : slots.high[index]) * 2 ** 32 + slots.low[index];
    } else kinds[index] = family === NIL ? SLOT_NULL : code === TRUE_CODE ? SLOT_TRUE : SLOT_FALSE;
  }
}
