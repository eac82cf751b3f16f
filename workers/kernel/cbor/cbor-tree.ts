/**
 * Reads the paths that a filter needs (*wanted* paths) at `CBOR_IMAGE_AT`: a tree of keys and indexes whose nodes are
 * identified by address. A node's *slot* receives its value. `src/engine/codec/cbor/kernel-tree.ts` builds the tree.
 *
 * The header has 32-bit words for the payload size limit, the depth limit, the slots per record, and whether values
 * are typed. Random bytes for the duplicate checks follow, then `hasCelRules` and the root node. A node's keyed children are in a
 * chained hash table.
 */
import { shortText, SHORT_TEXT_BYTES } from './cbor-heads';
import { CBOR_IMAGE_AT } from '../layout';
import { clearSlots } from '../slots';

/** No node. */
export const NO_NODE: usize = 0;
/** The node of the whole payload. */
export const ROOT: usize = CBOR_IMAGE_AT + 48;
/** The address of 16 secret bytes. */
export const SEED_AT: usize = CBOR_IMAGE_AT + 16;

/** Must match the hash in `src/engine/codec/cbor/kernel-tree.ts`. */
const SECOND_FACTOR: u64 = ((<u64>0x9e3779b9) << 32) | 0x7f4a7c15;
const HASH_FACTOR: u64 = ((<u64>0xff51afd7) << 32) | 0xed558ccd;

export function payloadBytesMax(): usize {
  return load<u32>(CBOR_IMAGE_AT);
}
export function depthMax(): usize {
  return load<u32>(CBOR_IMAGE_AT, 4);
}
export function slotCount(): usize {
  return load<u32>(CBOR_IMAGE_AT, 8);
}
/** True if byte strings, floats and UUIDs are to be tagged with their type (see `putType`). */
export function isTyped(): bool {
  return load<u32>(CBOR_IMAGE_AT, 12) != 0;
}
/** True if an index finds an integer key, the tape marks the keys that are no texts, and a float may be infinite. */
export function hasCelRules(): bool {
  return load<u32>(CBOR_IMAGE_AT, 40) != 0;
}
/** Returns a secret odd number. */
export function cellFactor(): u64 {
  return load<u64>(CBOR_IMAGE_AT, 32) | 1;
}

/** Slot of the value at a node, or a negative number. */
export function slotOf(node: usize): i32 {
  return load<i32>(node);
}
/** Empties the slots of the paths below a node. */
export function clearSubtree(node: usize): void {
  clearSlots(load<u16>(node, 44), load<u16>(node, 46));
}
/** A node's array-element children form a list in ascending order, which ends with NO_NODE. */
export function firstIndexOf(node: usize): usize {
  return load<u32>(node, 4);
}
export function nextIndexOf(node: usize): usize {
  return load<u32>(node, 8);
}
export function indexOf(node: usize): u32 {
  return load<u32>(node, 12);
}
/** Returns a 64-bit Bloom filter of a node's keys (its *marks*), or 0 if it has no keys. */
export function keyMarksOf(node: usize): u64 {
  return load<u64>(node, 16);
}

/** False if no wanted key has this hash. True means that one might. */
export function isMarked(marks: u64, hash: u64): bool {
  return ((marks >> ((hash >> 50) & 63)) & 1) != 0;
}

/** The hash of a short text: its content as `shortText` gives it, and its length. */
export function hashOf(content: v128, length: u32): u64 {
  const first = v128.extract_lane<u64>(content, 0);
  const second = v128.extract_lane<u64>(content, 1);
  return (first + second * SECOND_FACTOR + <u64>length) * HASH_FACTOR;
}

/** Hashes text of any length. For long text, only the start and end count. */
export function hashOfText(start: usize, length: u32): u64 {
  if (length <= SHORT_TEXT_BYTES) return hashOf(shortText(start, length), length);
  const first = load<u64>(start) ^ load<u64>(start + <usize>length - 8);
  return (first + load<u64>(start, 8) * SECOND_FACTOR + <u64>length) * HASH_FACTOR;
}

/** Returns the child of `node` with the given key, or NO_NODE. The node must have keyed children. */
export function childByKey(node: usize, hash: u64, key: usize, length: u32): usize {
  const bucket = <usize>(hash >> 32) & <usize>load<u32>(node, 28);
  let child: usize = load<u32>(<usize>load<u32>(node, 24) + (bucket << 2));
  while (child != NO_NODE) {
    if (load<u32>(child, 40) == length && isSame(load<u32>(child, 36), key, length)) return child;
    child = load<u32>(child, 32);
  }
  return NO_NODE;
}

/** Compares `length` bytes at two addresses. May read up to 7 bytes past them. */
export function isSame(known: usize, key: usize, length: u32): bool {
  let at: usize = 0;
  for (; at + 8 <= <usize>length; at += 8) if (load<u64>(known + at) != load<u64>(key + at)) return false;
  const rest = <u64>length & 7;
  const mask = ((<u64>1) << (rest << 3)) - 1;
  return ((load<u64>(known + at) ^ load<u64>(key + at)) & mask) == 0;
}
