/**
 * The data structure of the shape cache (docs/internals/architecture.md, "JSON shapes"), and the memory that holds it.
 *
 * A **step** is all the text between two scalars of a payload. `{"id":7,"user":{"name":"Ann"}}` has three steps:
 * `{"id":`, `,"user":{"name":"` and `}}`. A string's opening quote belongs to the step before the string.
 *
 * A **path** is a position in a document, such as `user.name`. Its chain of parents says which containers are open, so
 * a path is the whole state of a JSON parser between two values. Each path lists the steps that have followed a value
 * there. The root's list has the steps with which payloads have begun.
 *
 * Invariant: a step's text is valid JSON after a value at the path that lists the step, and leads to the step's TARGET.
 * Everything else here is only a prediction, which can change the time but never a result.
 */
import { SHAPE_CACHE_AT, SHAPE_CACHE_BYTES } from '../../layout';

// The fields of a step, as byte offsets. Each has 32 bits.

/** A bit for each of the first 16 bytes of TEXT that lies past the text's end. */
export const PADDING: usize = 0;
export const LENGTH: usize = 4;
/** What follows the text: one of the kinds below. */
export const KIND: usize = 8;
/** The step that came next last time. */
export const PREDICTED: usize = 12;
/** The path of the value that follows the text. */
export const TARGET: usize = 16;
/** The next step in the same path's list, or 0. */
export const ALTERNATIVE: usize = 20;
/** The address of the step's actions (see `fill-slots.ts`), or 0 if the step touches no wanted value. */
export const ACTIONS: usize = 24;
export const TEXT: usize = 32;

// The kinds of steps.

export const BEFORE_STRING: u32 = 1;
/** So far, every number here was a short run of digits. */
export const BEFORE_DIGITS: u32 = 2;
export const BEFORE_NUMBER: u32 = 4;
/** `true`, `false` or `null`. */
export const BEFORE_WORD: u32 = 8;
/** The text ends with an empty container. Ending the step there keeps `"a":[],"b":[],…` from having 2^n forms. */
export const AFTER_EMPTY: u32 = 16;
/** The text closes the root. */
export const LAST: u32 = 32;

// The fields of a path.

/** The path of the enclosing container, or 0 for the root. */
export const PARENT: usize = 0;
/** The number of enclosing containers. */
export const DEPTH: usize = 4;
/** The address of the node in `paths.ts`, or 0 if the filter reads nothing at this path or below. */
export const NODE: usize = 8;
/** An element's index, or MEMBER, or ANY_INDEX. */
export const INDEX: usize = 12;
/** Two keys with the same hash and the same NODE share a path, which does no harm. */
export const KEY_HASH: usize = 16;
export const FIRST_STEP: usize = 20;
export const STEP_COUNT: usize = 24;
const PATH_BYTES: usize = 32;

export const MEMBER: i32 = -1;
/** All elements after the last wanted one share a path. */
export const ANY_INDEX: i32 = -2;

/** A step that matches no text. It is the prediction of a new step. */
const NO_STEP: usize = memory.data<u32>([0x10000, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0], 16);

/** Finds a path again by its parent and key. A collision replaces the older path, which is then made a second time. */
const PATH_TABLE: usize = SHAPE_CACHE_AT;
const PATH_TABLE_BITS: u32 = 13;
const PATH_TABLE_BYTES: usize = 4 << PATH_TABLE_BITS;
const HEAP: usize = PATH_TABLE + PATH_TABLE_BYTES;
/** Learning one step takes less: 127 paths, 512 bytes of text, and 256 actions of 12 bytes. */
const RESERVE_BYTES: usize = 16 * 1024;

let heapEnd: usize = HEAP;
/** Grows whenever the cache is emptied. Addresses from an earlier generation must not be used. */
export let generation: u64 = 1;

/** Empties the cache of all programs if another step might not fit. Returns true if it did. */
export function clearIfFull(): bool {
  if (heapEnd + RESERVE_BYTES <= SHAPE_CACHE_AT + SHAPE_CACHE_BYTES) return false;
  memory.fill(PATH_TABLE, 0, PATH_TABLE_BYTES);
  heapEnd = HEAP;
  generation++;
  return true;
}

/** Returns a copy of `length` bytes in the cache. */
export function keepBytes(from: usize, length: usize): usize {
  const copy = allocate(length);
  for (let done: usize = 0; done < length; done += 16) v128.store(copy + done, v128.load(from + done));
  return copy;
}

function allocate(bytes: usize): usize {
  const at = heapEnd;
  heapEnd += (bytes + 15) & ~15;
  return at;
}

/** Makes a step with the text at `start`…`end`. No path lists it yet. */
export function createStep(start: usize, end: usize, kind: u32, target: usize, actions: usize): usize {
  const length = end - start;
  const step = allocate(TEXT);
  keepBytes(start, length);
  store<u32>(step, length < 16 ? (0xffff << (<u32>length)) & 0xffff : 0, PADDING);
  store<u32>(step, length, LENGTH);
  store<u32>(step, kind, KIND);
  store<u32>(step, NO_STEP, PREDICTED);
  store<u32>(step, target, TARGET);
  store<u32>(step, 0, ALTERNATIVE);
  store<u32>(step, actions, ACTIONS);
  return step;
}

export function createPath(parent: usize, node: usize, index: i32, keyHash: u32): usize {
  const path = allocate(PATH_BYTES);
  store<u32>(path, parent, PARENT);
  store<i32>(path, parent == 0 ? 0 : load<i32>(parent, DEPTH) + 1, DEPTH);
  store<u32>(path, node, NODE);
  store<i32>(path, index, INDEX);
  store<u32>(path, keyHash, KEY_HASH);
  store<u32>(path, 0, FIRST_STEP);
  store<u32>(path, 0, STEP_COUNT);
  return path;
}

/** Returns the path with these fields, and makes it if the table doesn't have it. */
export function findPath(parent: usize, node: usize, index: i32, keyHash: u32): usize {
  const hash = (<u32>parent * 0x85ebca6b + keyHash + <u32>index) * 0x9e3779b1;
  const cell = PATH_TABLE + ((<usize>(hash >> (32 - PATH_TABLE_BITS))) << 2);
  const known = <usize>load<u32>(cell);
  const isSame =
    known != 0 &&
    load<usize>(known, PARENT) == parent &&
    load<usize>(known, NODE) == node &&
    load<i32>(known, INDEX) == index &&
    load<u32>(known, KEY_HASH) == keyHash;
  if (isSame) return known;
  const path = createPath(parent, node, index, keyHash);
  store<u32>(cell, path);
  return path;
}

/**
 * True if the bytes at `at` begin with the step's text. May read past the payload, by at most the text's length + 16.
 */
export function hasText(step: usize, at: usize): bool {
  if (!inline.always(hasHead(step, at))) return false;
  // The rest is compared backwards, so that the last block ends with the text.
  for (let rest = load<i32>(step, LENGTH) - 16; rest > 0; rest -= 16) {
    if (v128.any_true(v128.xor(v128.load(at + <usize>rest), v128.load(step + <usize>rest, TEXT)))) return false;
  }
  return true;
}

/** Like `hasText`, but for the first 16 bytes of the text. */
export function hasHead(step: usize, at: usize): bool {
  const equal = i8x16.bitmask(i8x16.eq(v128.load(at), v128.load(step, TEXT)));
  return (equal | load<i32>(step, PADDING)) == 0xffff;
}

/**
 * False if the value that starts with `byte` needs a step of another kind. For example, `,"a":` also begins `,"a":[`.
 */
export function suitsValue(kind: u32, byte: u32): bool {
  if (kind & (BEFORE_DIGITS | BEFORE_NUMBER)) return byte - 0x30 <= 9 || byte == 0x2d;
  return kind != BEFORE_WORD || byte == 0x74 || byte == 0x66 || byte == 0x6e;
}
