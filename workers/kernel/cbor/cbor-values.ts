/**
 * Stores validated CBOR items in *slots*, which hold the values that a filter reads (docs/contract/codecs.md §2).
 * Integers are exact to 64 bits, all floats become doubles, and byte strings become arrays.
 * An array or map that a filter reads whole goes onto the *tape*, a flat list with one cell for each value in it.
 */
import { argumentAt, ARRAY, BYTES, contentAt, MAP, NEGATIVE, SIMPLE, TEXT } from './cbor-heads';
import { firstIndexOf, indexOf, isTyped, NO_NODE, nextIndexOf, slotOf } from './cbor-tree';
import { READ_BUFFER_AT } from '../layout';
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
  SLOT_NULL,
  SLOT_OBJECT,
  SLOT_STRING,
  SLOT_TRUE,
} from '../slots';

/** 2^53 − 1. */
const SAFE_MAX: u64 = 0x1fffffffffffff;

/** As in `src/engine/codec/cbor/decode.ts`. */
const TYPED_FLOAT_BELOW: f32 = 1e6;

// Codes of logical types (*meanings*), as in `src/engine/codec/cbor/kernel-walker.ts`.
export const MEANS_BYTES: i32 = 1;
const MEANS_FLOAT: i32 = 2;
export const MEANS_UUID: i32 = 3;

/** Tags the value in a slot or tape cell with a logical type, if the filter uses typed values. */
export function putType(slot: i32, meaning: i32): void {
  if (isTyped()) putMeaning(slot, meaning);
}

/** Fills the slot of `node` from the childless item at `from`…`past`, and those of any bytes wanted by index. */
export function putItem(node: usize, from: usize, past: usize): void {
  const slot = slotOf(node);
  const head = <u32>load<u8>(from);
  if (slot >= 0) putValue(slot, head, from, past);
  if (head < BYTES || head >= TEXT) return;
  const start = contentAt(from);
  putBytes(node, start, past - start);
}

/** Fills the slots of the wanted elements of `node` from the `length` bytes at `start`. */
export function putBytes(node: usize, start: usize, length: usize): void {
  for (let child = firstIndexOf(node); child != NO_NODE; child = nextIndexOf(child)) {
    const index = <usize>indexOf(child);
    if (index >= length) return;
    const slotOfByte = slotOf(child);
    if (slotOfByte >= 0) putInteger(slotOfByte, false, load<u8>(start + index));
  }
}

/** Fills a slot or tape cell from the item at `from`…`past`, whose first byte is `head`. */
export function putValue(slot: i32, head: u32, from: usize, past: usize): void {
  if (head >= SIMPLE) putSimple(slot, head, from);
  else if (head < BYTES) putInteger(slot, head >= NEGATIVE, argumentAt(from));
  else if (head >= TEXT && head < ARRAY) {
    putKind(slot, SLOT_STRING);
    putRange(slot, contentAt(from) - READ_BUFFER_AT, past - READ_BUFFER_AT);
  } else {
    putKind(slot, head >= MAP ? SLOT_OBJECT : SLOT_ARRAY);
    putRange(slot, from - READ_BUFFER_AT, past - READ_BUFFER_AT);
    if (head < TEXT) putType(slot, MEANS_BYTES);
  }
}

/** A negative integer has the value −1 − `argument`. */
function putInteger(slot: i32, isNegative: bool, argument: u64): void {
  if (argument > SAFE_MAX - u64(isNegative)) {
    putKind(slot, isNegative ? SLOT_NEGATIVE_WIDE : SLOT_INTEGER_WIDE);
    putWords(slot, isNegative ? ~argument : argument);
    return;
  }
  putKind(slot, SLOT_INTEGER);
  putNumber(slot, <f64>(isNegative ? ~(<i64>argument) : <i64>argument));
}

export function putSimple(slot: i32, head: u32, from: usize): void {
  if (head >= 0xf8) {
    putKind(slot, SLOT_DOUBLE);
    putNumber(slot, head == 0xfb ? reinterpret<f64>(argumentAt(from)) : shortFloat(head, <u32>argumentAt(from)));
    if (head == 0xfa && abs(reinterpret<f32>(<u32>argumentAt(from))) < TYPED_FLOAT_BELOW) putType(slot, MEANS_FLOAT);
    return;
  }
  putKind(slot, head == 0xf4 ? SLOT_FALSE : head == 0xf5 ? SLOT_TRUE : SLOT_NULL);
}

/** Converts a 32-bit or 16-bit float to a double, exactly. */
function shortFloat(head: u32, bits: u32): f64 {
  if (head == 0xfa) return <f64>reinterpret<f32>(bits);
  // 1 sign bit, 5 exponent bits, 10 fraction bits. The unit is 2^−24, and exponent 0 has no hidden bit.
  const exponent = (bits >> 10) & 31;
  const fraction = bits & 1023;
  const finite = <f64>(exponent == 0 ? <u64>fraction : (<u64>(1024 + fraction)) << (exponent - 1)) / 16777216;
  const value = exponent < 31 ? finite : fraction == 0 ? Infinity : NaN;
  return bits >= 0x8000 ? -value : value;
}
