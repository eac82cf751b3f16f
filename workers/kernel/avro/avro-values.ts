/**
 * Stores validated Avro values in *slots*, which hold the values that a filter reads, and in cells of the tape
 * (docs/contract/codecs.md §2). The slot of an array or object stores only its byte range and, in its low word, its
 * entry in the type table. With those, `avro-tape.ts` can decode its contents later.
 */
import { BOOLEAN, CONSTANT_CODE, CONSTANT_VALUE, FLOAT, LONG, NAME_END, nameAt, STRING } from './avro-image';
import { long, readLong } from './avro-scalars';
import { READ_BUFFER_AT } from '../layout';
import {
  putEnd,
  putKind,
  putNumber,
  putRange,
  putWords,
  SLOT_ARRAY,
  SLOT_DOUBLE,
  SLOT_FALSE,
  SLOT_INTEGER,
  SLOT_INTEGER_WIDE,
  SLOT_NEGATIVE_WIDE,
  SLOT_STRING,
  SLOT_STRING_ESCAPED,
} from '../slots';

/** Stored instead of a type if the slot's range holds the contents of a `bytes` or `fixed`. */
export const RAW_BYTES: i32 = -1;

const SAFE_MAX: i64 = (1 << 53) - 1;

/** Returns the address after the length prefix of the string at `from`…`past`. */
export function textStart(from: usize, past: usize): usize {
  return load<u8>(from) < 0x80 ? from + 1 : readLong(from, past);
}

export function putText(slot: i32, from: usize, past: usize): void {
  putKind(slot, SLOT_STRING);
  putRange(slot, textStart(from, past) - READ_BUFFER_AT, past - READ_BUFFER_AT);
}

/** Stores the integer that `readLong` has read. */
export function putLong(slot: i32): void {
  inline.always(putInteger(slot, long));
}

function putInteger(slot: i32, value: i64): void {
  if (value >= -SAFE_MAX && value <= SAFE_MAX) {
    putKind(slot, SLOT_INTEGER);
    putNumber(slot, <f64>value);
    return;
  }
  putKind(slot, value < 0 ? SLOT_NEGATIVE_WIDE : SLOT_INTEGER_WIDE);
  putWords(slot, <u64>value);
}

/** Stores the integer that `readLong` has read as a FLOAT or DOUBLE. */
export function putPromoted(slot: i32, code: i32): void {
  const value = <f64>long;
  putDouble(slot, code == FLOAT ? <f64>(<f32>value) : value);
}

/** Stores the value of the CONSTANT at the address `type`. */
export function putConstant(slot: i32, type: usize): void {
  const code = load<i32>(type, CONSTANT_CODE);
  if (code == STRING) putSymbol(slot, load<i32>(type, CONSTANT_VALUE));
  else if (code == BOOLEAN) putKind(slot, SLOT_FALSE + load<u8>(type, CONSTANT_VALUE));
  else if (code == LONG) putInteger(slot, load<i64>(type, CONSTANT_VALUE));
  else putDouble(slot, load<f64>(type, CONSTANT_VALUE));
}

export function putDouble(slot: i32, value: f64): void {
  putKind(slot, SLOT_DOUBLE);
  putNumber(slot, value);
}

export function putSymbol(slot: i32, symbol: i32): void {
  const at = nameAt(symbol);
  putKind(slot, SLOT_STRING_ESCAPED);
  putRange(slot, load<u32>(at), load<u32>(at, NAME_END));
}

/** Fills the slot of an array or object, except for its end. */
export function openSlot(slot: i32, kind: u8, start: usize, type: i32): void {
  putKind(slot, kind);
  putRange(slot, start - READ_BUFFER_AT, start - READ_BUFFER_AT);
  putWords(slot, <u64>type);
}

export function putSpan(slot: i32, start: usize, end: usize): void {
  openSlot(slot, SLOT_ARRAY, start, RAW_BYTES);
  putEnd(slot, end - READ_BUFFER_AT);
}
