/**
 * Checks what can be checked only once the repeated parts of a Protobuf payload are merged: that no required field is
 * missing, and that all floats that were not replaced are valid. Such a value is *sound*. `protobuf-chains.ts` explains
 * occurrences, chains and groups.
 *
 * The parser calls this only if it saw a missing field or an invalid float, which ordinary payloads don't have. The
 * time is linear in the payload, and the depth limit bounds the recursion.
 */
import { PROTOBUF_HASHES_AT } from '../layout';
import { MESSAGE } from './protobuf-capture';
import { gather, Group, GROUP_BYTES, nextOf, NO_GROUPS, PACKED, ROOT } from './protobuf-chains';
import { ImageField, MAP, ImageMessage, SINGULAR } from './protobuf-image';
import { entryKey, hashKey, isSameKey, readEntry, valueFirst, valueLast } from './protobuf-maps';
import { afterVarint, areValid, isValid32, isValid64, lengthAt, OP_DOUBLE, OP_FLOAT } from './protobuf-wire';

/** A cell of a hash table has the occurrence of a key, and these marks. No address has these bits. */
const IS_USED: usize = 0x80000000;
const IS_FAULTY: usize = 0x40000000;
const KEY_MASK: usize = IS_FAULTY - 1;

/** The end of the stack of hash tables, one for each map that is being judged. */
let tablesEnd: usize = PROTOBUF_HASHES_AT;

/** True if the payload that has just been walked is sound. */
export function isSoundPayload(root: ImageField): bool {
  return isSoundValue(root, ROOT, ROOT, NO_GROUPS);
}

/** Judges the single value with the chain `first`…`last`. The stack of groups ends at `bottom`. */
function isSoundValue(field: ImageField, first: usize, last: usize, bottom: usize): bool {
  if (field.op == OP_DOUBLE) return last == 0 || isValid64(last);
  if (field.op == OP_FLOAT) return last == 0 || isValid32(last);
  if (field.type != MESSAGE) return true;
  if (first == 0) return field.message.requiredCount == 0;
  const top = gather(field.message, first, last, bottom);
  let required: u32 = 0;
  for (let at = bottom; at < top; at += GROUP_BYTES) {
    const group = changetype<Group>(at);
    if (!isSoundField(group.field, group.first, group.last, top)) return false;
    if (group.field.requiredBit != 0) required++;
  }
  return required == field.message.requiredCount;
}

function isSoundField(field: ImageField, first: usize, last: usize, top: usize): bool {
  if (field.shape == SINGULAR) return isSoundValue(field, first, last, top);
  if (field.shape == MAP) return isSoundMap(field.message, first, last, top);
  for (let element = first; element != 0; element = nextOf(element, last)) {
    if ((element & PACKED) != 0) {
      const start = afterVarint(element & ~PACKED);
      if (!areValid(field.op, start, start + <usize>lengthAt(element & ~PACKED))) return false;
    } else if (!isSoundValue(field, element, element, top)) return false;
  }
  return true;
}

/** A map is sound if the last entry of each key is. */
function isSoundMap(entry: ImageMessage, first: usize, last: usize, top: usize): bool {
  // Each key gets two cells. Empty entries all have the same key, and any other entry has four bytes of its own, so the
  // tables take at most twice the payload's size.
  let cells: usize = 2;
  for (let at = first; at != 0; at = nextOf(at, last)) if (lengthAt(at) != 0) cells += 2;
  const table = tablesEnd;
  tablesEnd += cells << 2;
  memory.fill(table, 0, cells << 2);
  let faulty = 0;
  let cell: usize = 0;
  for (let at = first; at != 0; at = nextOf(at, last)) {
    readEntry(entry, at);
    const key = entryKey;
    const isSound = isSoundValue(entry.value, valueFirst, valueLast, top);
    if (isSound && faulty == 0) continue;
    // Only entries without a key have the same occurrence. They are the shortest, so there may be the most of them.
    if (cell == 0 || (load<usize>(cell) & KEY_MASK) != key) cell = cellOf(table, cells, entry.key.type, key);
    faulty += i32(!isSound) - i32((load<usize>(cell) & IS_FAULTY) != 0);
    store<usize>(cell, key | IS_USED | (isSound ? 0 : IS_FAULTY));
  }
  tablesEnd = table;
  return faulty == 0;
}

/** Returns the address of the cell that has `key`, or of the free cell where it belongs. */
function cellOf(table: usize, cells: usize, type: i32, key: usize): usize {
  let index = <usize>((<u64>hashKey(type, key) * <u64>cells) >> 32);
  while (true) {
    const cell = table + (index << 2);
    const found = load<usize>(cell);
    if (found == 0 || isSameKey(type, found & KEY_MASK, key)) return cell;
    if (++index == cells) index = 0;
  }
}
