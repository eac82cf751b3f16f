/** Stores one validated Protobuf value in a *slot* (a value that a filter reads) or a cell of `protobuf-tape.ts`. */
import { READ_BUFFER_AT } from '../layout';
import { ImageField } from './protobuf-image';
import { afterVarint, lengthAt, varintAt } from './protobuf-wire';
import {
  putKind,
  putMeaning,
  putNumber,
  putRange,
  putWords,
  SLOT_ARRAY,
  SLOT_DOUBLE,
  SLOT_FALSE,
  SLOT_INTEGER,
  SLOT_INTEGER_WIDE,
  SLOT_NEGATIVE_WIDE,
  SLOT_OBJECT,
  SLOT_STRING,
  SLOT_STRING_ESCAPED,
  SLOT_TRUE,
} from '../slots';

// Types of values: `src/engine/codec/protobuf/kernel-codes.ts`.
const RAW_BYTE: i32 = 0;
const DOUBLE: i32 = 1;
const FLOAT: i32 = 2;
const UINT64: i32 = 4;
const INT32: i32 = 5;
const FIXED64: i32 = 6;
const FIXED32: i32 = 7;
export const BOOL: i32 = 8;
export const STRING: i32 = 9;
export const MESSAGE: i32 = 11;
export const BYTES: i32 = 12;
const UINT32: i32 = 13;
const SFIXED32: i32 = 15;
const SFIXED64: i32 = 16;
const SINT32: i32 = 17;
const SINT64: i32 = 18;

const SAFE_MAX: i64 = 9007199254740991;

/** Fills `slot` with the value at `from`, or with the default if that is 0. A container gets only its kind. */
export function capture(field: ImageField, from: usize, slot: i32): void {
  const type = field.type;
  if (type == STRING && from == 0 && field.defaultHigh != 0) {
    putKind(slot, SLOT_STRING_ESCAPED);
    putRange(slot, field.defaultLow, field.defaultHigh);
  } else if (type == STRING) {
    const start: usize = from == 0 ? 0 : afterVarint(from) - READ_BUFFER_AT;
    putKind(slot, SLOT_STRING);
    putRange(slot, start, from == 0 ? 0 : start + <usize>lengthAt(from));
  } else if (type == MESSAGE) putKind(slot, SLOT_OBJECT);
  else if (type == BYTES) putKind(slot, SLOT_ARRAY);
  else if (type == DOUBLE) putDouble(slot, from == 0 ? reinterpret<f64>(defaultOf(field)) : load<f64>(from));
  else if (type == FLOAT) putDouble(slot, from == 0 ? reinterpret<f64>(defaultOf(field)) : <f64>load<f32>(from));
  else {
    const value = from == 0 ? defaultOf(field) : inline.always(integerAt(type, from));
    if (type == BOOL) putKind(slot, value == 0 ? SLOT_FALSE : SLOT_TRUE);
    else if (isUnsigned(type)) putUnsigned(slot, value);
    else inline.always(putSigned(slot, <i64>value));
  }
  if (field.meaning != 0) putMeaning(slot, field.meaning);
}

function defaultOf(field: ImageField): u64 {
  return ((<u64>field.defaultHigh) << 32) | <u64>field.defaultLow;
}

/** True if the value at `from` is 0, false or empty. As in Protobuf, −0.0 isn't. */
export function isZero(type: i32, from: usize): bool {
  return integerAt(type == DOUBLE ? FIXED64 : type == FLOAT ? FIXED32 : type, from) == 0;
}

/** Returns the integer or boolean at `from`, extended to 64 bits. */
export function integerAt(type: i32, from: usize): u64 {
  switch (type) {
    case RAW_BYTE:
      return <u64>load<u8>(from);
    case FIXED32:
      return <u64>load<u32>(from);
    case SFIXED32:
      return <i64>load<i32>(from);
    case FIXED64:
    case SFIXED64:
      return load<u64>(from);
    case INT32:
      return inline.always(<i64>(<i32>varintAt(from)));
    case UINT32:
      return <u64>(<u32>varintAt(from));
    case SINT32:
      return unzigzag(<u64>(<u32>varintAt(from)));
    case SINT64:
      return unzigzag(varintAt(from));
    case BOOL:
      return u64(varintAt(from) != 0);
    default:
      return varintAt(from);
  }
}

/** True if the top bit of what `integerAt` returns is not a sign. */
export function isUnsigned(type: i32): bool {
  return type == UINT64 || type == FIXED64;
}

function unzigzag(value: u64): u64 {
  return (value >> 1) ^ (0 - (value & 1));
}

/** Returns the end of the packed element that starts at `from`. */
export function elementEnd(type: i32, from: usize): usize {
  if (type == DOUBLE || type == FIXED64 || type == SFIXED64) return from + 8;
  if (type == FLOAT || type == FIXED32 || type == SFIXED32) return from + 4;
  return afterVarint(from);
}

function putDouble(slot: i32, value: f64): void {
  putKind(slot, SLOT_DOUBLE);
  putNumber(slot, value);
}
export function putSmall(slot: i32, value: f64): void {
  putKind(slot, SLOT_INTEGER);
  putNumber(slot, value);
}
function putSigned(slot: i32, value: i64): void {
  if (value >= -SAFE_MAX && value <= SAFE_MAX) {
    putSmall(slot, <f64>value);
    return;
  }
  putKind(slot, value < 0 ? SLOT_NEGATIVE_WIDE : SLOT_INTEGER_WIDE);
  putWords(slot, <u64>value);
}
function putUnsigned(slot: i32, value: u64): void {
  if (value <= <u64>SAFE_MAX) {
    putSmall(slot, <f64>value);
    return;
  }
  putKind(slot, SLOT_INTEGER_WIDE);
  putWords(slot, value);
}
