/**
 * Reads the less common parts of Protobuf's wire format: multi-byte varints, packed elements and unknown fields
 * (docs/contract/codecs.md §2).
 *
 * Up to 16 bytes past a limit may be loaded, but they never affect the result.
 */
import { header } from './protobuf-image';

// Operations: `src/engine/codec/protobuf/kernel-codes.ts`.
export const OP_STRING: u32 = 1;
export const OP_DOUBLE: u32 = 2;
export const OP_MESSAGE: u32 = 3;
export const OP_VARINT: u32 = 4;
export const OP_FLOAT: u32 = 5;
export const OP_FIXED64: u32 = 6;
export const OP_FIXED32: u32 = 7;
export const OP_BYTES: u32 = 8;
export const OP_PACKED: u32 = 9;

const TOP_BITS: u64 = ((<u64>0x80808080) << 32) | 0x80808080;
const LENGTH_MAX: u32 = 0x7fffffff;
export const DOUBLE_EXPONENT: u32 = 0x7ff00000;
export const FLOAT_EXPONENT: u32 = 0x7f800000;

/** Returns the end of the varint at `from`, or 0 if it exceeds 64 bits, ten bytes or `limit`. */
export function skipVarint(from: usize, limit: usize): usize {
  const ends = ~load<u64>(from) & TOP_BITS;
  const past = ends == 0 ? pastLong(from) : from + (<usize>ctz(ends) >> 3) + 1;
  return past > limit ? 0 : past;
}

/** Returns the end of a nine- or ten-byte varint, or the highest address if it is invalid. */
function pastLong(from: usize): usize {
  if (load<u8>(from, 8) < 0x80) return from + 9;
  return load<u8>(from, 9) <= 1 ? from + 10 : usize.MAX_VALUE;
}

/** Returns the value of the validated varint at `from`. */
export function varintAt(from: usize): u64 {
  let byte = <u64>load<u8>(from);
  let value = byte & 0x7f;
  let p = from;
  for (let shift: u64 = 7; byte >= 0x80; shift += 7) {
    byte = <u64>load<u8>(++p);
    value |= (byte & 0x7f) << shift;
  }
  return value;
}

/** Reads a validated varint as a length, capped at a value that exceeds every payload. */
export function lengthAt(from: usize): u32 {
  const value = inline.always(varintAt(from));
  return value > <u64>LENGTH_MAX ? LENGTH_MAX : <u32>value;
}

/** Returns the end of the validated varint at `from`. */
export function afterVarint(from: usize): usize {
  let p = from;
  while (load<u8>(p) >= 0x80) p++;
  return p + 1;
}

/** Returns the end of an unknown field's value, or 0 if it is truncated, a group, or has an invalid wire type. */
export function skipUnknown(wireType: u32, from: usize, limit: usize): usize {
  let past: usize = 0;
  switch (wireType) {
    case 0:
      return skipVarint(from, limit);
    case 1:
      past = from + 8;
      break;
    case 2:
      past = skipVarint(from, limit);
      if (past == 0) return 0;
      past += <usize>lengthAt(from);
      break;
    case 5:
      past = from + 4;
      break;
    default:
      return 0;
  }
  return past > limit ? 0 : past;
}

/** Returns the end of a validated field's value. */
export function skipField(wireType: u32, from: usize): usize {
  if (wireType == 0) return afterVarint(from);
  if (wireType == 2) return inline.always(afterVarint(from) + <usize>lengthAt(from));
  return wireType == 1 ? from + 8 : from + 4;
}

/** True if `from`…`end` holds whole packed elements for `op`. */
export function isPacked(op: u32, from: usize, end: usize): bool {
  let p = from;
  if (op == OP_VARINT) {
    while (p < end) {
      p = skipVarint(p, end);
      if (p == 0) return false;
    }
    return true;
  }
  return ((end - from) & (op == OP_DOUBLE || op == OP_FIXED64 ? 7 : 3)) == 0;
}

/** True unless the packed elements at `from`…`end` have a float that is not valid. */
export function areValid(op: u32, from: usize, end: usize): bool {
  let p = from;
  if (op == OP_DOUBLE) for (; p < end; p += 8) if (!isValid64(p)) return false;
  if (op == OP_FLOAT) for (; p < end; p += 4) if (!isValid32(p)) return false;
  return true;
}

/** NaN and the infinities are valid only if the filter uses typed values (`isTyped`). */
export function isValid64(at: usize): bool {
  return (load<u32>(at, 4) & DOUBLE_EXPONENT) != DOUBLE_EXPONENT || header().isTyped != 0;
}
export function isValid32(at: usize): bool {
  return (load<u32>(at) & FLOAT_EXPONENT) != FLOAT_EXPONENT || header().isTyped != 0;
}
