/**
 * Reads the *image* at `AVRO_IMAGE_AT`: the tables that the host (the calling TypeScript code) compiles from a filter
 * and its schemas, in `src/engine/codec/avro/kernel-image.ts`. It has the bytecode that `avro.ts` runs, a table of
 * types, and the map keys that the filter reads. A *slot* receives one value that the filter reads.
 *
 * It consists of 32-bit words. Each "at" is a byte position from the start of the image:
 *
 *     largest payload | deepest level | slots | entries at | name starts at | types at | keys at | free values
 *     | is typed | the program | entries, a word of the program for each schema | name starts | types | bytes of keys
 */
import { AVRO_IMAGE_AT } from '../layout';

/** No slot. */
export const NONE: i32 = -1;

// The codes that name a type: `src/engine/codec/avro/instructions.ts`.
export const STRING: i32 = 1;
export const LONG: i32 = 2;
export const INT: i32 = 3;
export const DOUBLE: i32 = 4;
export const FLOAT: i32 = 5;
export const BOOLEAN: i32 = 6;
export const UNION: i32 = 13;
export const ARRAY: i32 = 15;
export const MAP: i32 = 16;
export const NULL: i32 = 22;
export const BYTES: i32 = 23;
export const FIXED: i32 = 24;
export const ENUM: i32 = 26;
export const OBJECT: i32 = 27;
export const CONSTANT: i32 = 30;
export const TUPLE: i32 = 31;
export const PROMOTED: i32 = 32;
export const TYPED: i32 = 33;
export const PRUNED: i32 = 34;
export const HIDDEN: i32 = 35;

// Where the words of an entry of the type table are, in bytes from its code: `src/engine/codec/avro/type-table.ts`.
/** The fields of an OBJECT or PRUNED, the items of a TUPLE, or the bytes of a FIXED. */
export const CHILD_COUNT: usize = 4;
/** The type inside an ARRAY, MAP or HIDDEN. */
export const CHILD_TYPE: usize = 4;
export const FIELD_NAMES: usize = 8;
export const FIELD_TYPES: usize = 12;
export const TUPLE_TYPES: usize = 8;
export const UNION_TYPES: usize = 4;
export const ENUM_NAMES: usize = 4;
export const TYPED_MEANING: usize = 4;
/** The entry of the type itself follows the two words of a TYPED. */
export const TYPED_ENTRY: usize = 8;
export const CONSTANT_CODE: usize = 4;
export const CONSTANT_VALUE: usize = 8;
export const PROMOTED_CODE: usize = 4;

/** The second of the two words at `nameAt`. */
export const NAME_END: usize = 4;

/** The address of word 0 of the program. */
const CODE_AT: usize = AVRO_IMAGE_AT + 36;

/** The most values in a datum of `bytes` bytes. It is less than `bytes` only if the datum is over the payload limit. */
export function budgetFor(bytes: i32): i32 {
  return min(load<i32>(AVRO_IMAGE_AT), bytes + load<i32>(AVRO_IMAGE_AT, 28));
}
export function depthMax(): i32 {
  return load<i32>(AVRO_IMAGE_AT, 4);
}
/** True if NaN and the infinities are malformed. */
export function wantsFinite(): bool {
  return load<i32>(AVRO_IMAGE_AT, 32) == 0;
}
export function slotCount(): usize {
  return load<u32>(AVRO_IMAGE_AT, 8);
}
/** Returns the address of a schema's program. */
export function entryOf(schema: i32): usize {
  return codeAt(load<u32>(AVRO_IMAGE_AT + load<u32>(AVRO_IMAGE_AT, 12) + ((<usize>schema) << 2)));
}
/** Returns the address of a word of the program. */
export function codeAt(word: u32): usize {
  return CODE_AT + ((<usize>word) << 2);
}
/** Returns the address of two words: the start and end of a symbol or field name in the host's table of names. */
export function nameAt(name: i32): usize {
  return AVRO_IMAGE_AT + load<u32>(AVRO_IMAGE_AT, 16) + ((<usize>name) << 2);
}
/** Returns the address of an entry of the type table. */
export function typeAt(entry: i32): usize {
  return AVRO_IMAGE_AT + load<u32>(AVRO_IMAGE_AT, 20) + ((<usize>entry) << 2);
}

/**
 * Returns the address of the code for a map's value with the given key, or `otherwise` if it isn't wanted. `targets` is
 * the address of the MAP's sorted keys. A binary search takes few steps however alike the keys are.
 */
export function codeByKey(targets: usize, key: usize, length: i32, otherwise: usize): usize {
  const keys = AVRO_IMAGE_AT + load<u32>(AVRO_IMAGE_AT, 24);
  let low: usize = 0;
  let high: usize = load<u32>(targets);
  while (low < high) {
    const middle = (low + high) >> 1;
    const target = targets + 4 + middle * 12;
    let order = length - load<i32>(target);
    if (order == 0) order = compareBytes(key, keys + load<u32>(target, 4), <usize>length);
    if (order == 0) return codeAt(load<u32>(target, 8));
    if (order < 0) high = middle;
    else low = middle + 1;
  }
  return otherwise;
}

/** Returns the difference of the first two bytes that differ, or 0. May load 7 bytes past the texts. */
function compareBytes(one: usize, other: usize, length: usize): i32 {
  for (let at: usize = 0; at < length; at += 8) {
    const bits = load<u64>(one + at) ^ load<u64>(other + at);
    if (bits == 0) continue;
    at += <usize>ctz(bits) >> 3;
    return at < length ? <i32>load<u8>(one + at) - <i32>load<u8>(other + at) : 0;
  }
  return 0;
}
