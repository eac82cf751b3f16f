/**
 * Reads the JSON paths that a filter needs (*wanted* paths) from the *image*, a table at `PATH_IMAGE_AT`. It is a tree
 * of keys and indexes, with the *slot* that receives each value. `src/engine/codec/kernel-paths.ts` builds it.
 *
 * The header has 32-bit words for the payload size limit, the depth limit, the slots per record, the rows of slots, the
 * positions in the image of the key table and the key bytes, and whether JSON is lenient. The nodes follow, and node 0
 * is the root. The paths are sorted, so the slots below a node form one range.
 */
import { PATH_IMAGE_AT, PATH_SLOTS_AT } from './layout';
import { openRow } from './slots';

/** No node, no slot. */
export const NONE: i32 = -1;

/** Bytes of the header, and of a node. */
const HEADER_BYTES: usize = 32;
const NODE_BYTES: usize = 56;
/** Hashes a key's last two bytes to one of 64 bits (*marks*). Must match `src/engine/codec/kernel-paths.ts`. */
const MARK_FACTOR: u32 = 40503;

export function payloadBytesMax(): usize {
  return load<u32>(PATH_IMAGE_AT);
}
export function depthMax(): i32 {
  return load<i32>(PATH_IMAGE_AT, 4);
}
export function slotCount(): usize {
  return load<u32>(PATH_IMAGE_AT, 8);
}
export function isLenientJson(): bool {
  return load<u32>(PATH_IMAGE_AT, 24) != 0;
}
function rowCount(): usize {
  return load<u32>(PATH_IMAGE_AT, 12);
}

/** Returns a node's address, which the functions below take. */
export function nodeAt(node: i32): usize {
  return PATH_IMAGE_AT + HEADER_BYTES + <usize>node * NODE_BYTES;
}
/** Slot of the value at a node, or NONE. */
export function slotOf(node: usize): i32 {
  return load<i32>(node);
}
/** The slots strictly below a node: the first, and one past the last. */
export function belowOf(node: usize): i32 {
  return load<i32>(node, 4);
}
export function belowEndOf(node: usize): i32 {
  return load<i32>(node, 8);
}
/** A node's array-element children form a list in ascending order, which ends with NONE. */
export function firstIndexOf(node: usize): i32 {
  return load<i32>(node, 12);
}
export function nextIndexOf(node: usize): i32 {
  return load<i32>(node, 16);
}
export function indexOf(node: usize): u32 {
  return load<u32>(node, 20);
}
/** Returns a 64-bit Bloom filter of the last two bytes of a node's keys, or 0 if it has no keys. */
export function keyMarksOf(node: usize): u64 {
  return load<u64>(node, 24);
}

/** False if the key with its closing quote at `end` is certainly unwanted. True means that it might be wanted. */
export function isMarked(marks: u64, end: usize): bool {
  const mark = <u64>((<u32>load<u16>(end - 2) * MARK_FACTOR) >> 10);
  return ((marks >> (mark & 63)) & 1) != 0;
}

/** The child of `node` under the key of `length` bytes at `key`, or NONE. May read up to 7 bytes past the key. */
export function childByKey(node: usize, key: usize, length: usize): i32 {
  const bucket = load<u32>(node, 32) + (hashOf(key, length) & load<u32>(node, 36));
  let child = load<i32>(PATH_IMAGE_AT + load<u32>(PATH_IMAGE_AT, 16) + ((<usize>bucket) << 2));
  while (child != NONE) {
    const at = nodeAt(child);
    if (<usize>load<u32>(at, 48) == length) {
      const known = PATH_IMAGE_AT + load<u32>(PATH_IMAGE_AT, 20) + <usize>load<u32>(at, 44);
      if (areEqual(known, key, length)) return child;
    }
    child = load<i32>(at, 40);
  }
  return NONE;
}

/**
 * Hashes a key four bytes at a time. Must match `src/engine/codec/path-trie.ts`. May read up to 4 bytes past the key.
 */
function hashOf(key: usize, length: usize): u32 {
  let hash: u32 = 0;
  let at: usize = 0;
  for (; at + 4 <= length; at += 4) hash = mix(hash ^ load<u32>(key + at));
  return mix(hash ^ (load<u32>(key + at) & ((1 << ((<u32>(length - at)) << 3)) - 1)));
}

function mix(word: u32): u32 {
  const product = word * 0x9e3779b1;
  return product ^ (product >> 16);
}

/** True if the two keys of `length` bytes are the same. May read up to 7 bytes past both. */
function areEqual(known: usize, key: usize, length: usize): bool {
  let at: usize = 0;
  for (; at + 8 <= length; at += 8) if (load<u64>(known + at) != load<u64>(key + at)) return false;
  const rest = length - at;
  if (rest == 0) return true;
  const mask = ((<u64>1) << ((<u64>rest) << 3)) - 1;
  return ((load<u64>(known + at) ^ load<u64>(key + at)) & mask) == 0;
}

/** Selects a row of slots and marks them all as missing. */
export function openPathRow(row: usize): void {
  openRow(PATH_SLOTS_AT, rowCount(), slotCount(), row);
}
