/**
 * Detects duplicate keys in the small CBOR maps that are open while `cbor.ts` parses (docs/contract/codecs.md §2).
 *
 * Each nesting level has a hash table with linear probing. A cell holds a key's address and the *stamp* of its map, a
 * serial number. Stamps are unique, even across payloads, so the table doesn't need clearing between maps.
 *
 * Invariant: a map has at most SMALL_MAP_KEYS keys, so a table is at most a quarter full. A secret factor picks the
 * cell, so only keys with the same 64-bit hash can be crafted to collide. Those are long, and average 32 comparisons.
 */
import { argumentAt, contentAt } from './cbor-heads';
import { cellFactor, isSame } from './cbor-tree';
import { CBOR_CELLS_AT, CBOR_CELLS_BYTES } from '../layout';

/** Maps with more keys than this are checked by `cbor-wide-keys.ts`. */
export const SMALL_MAP_KEYS: i32 = 64;
/** The size of one level's table, as a power of two: 256 cells of eight bytes. */
export const LEVEL_BYTES_LOG: usize = 11;
const CELL_OFFSETS: usize = 0x7f8;
const STAMPS_MAX: u32 = 0x40000000;

let lastStamp: u32 = 0;

/** Must be called before each payload. */
export function beginMaps(): void {
  // No payload has enough maps to take the stamp from here to 2^32.
  if (lastStamp < STAMPS_MAX) return;
  lastStamp = 0;
  memory.fill(CBOR_CELLS_AT, 0, CBOR_CELLS_BYTES);
}

/** A stamp for the map that opens now. */
export function nextStamp(): u32 {
  lastStamp++;
  return lastStamp;
}

/** Returns the first cell to try for a hash. */
export function cellOf(cells: usize, hash: u64): usize {
  return cells + (<usize>((hash * cellFactor()) >> 53) & CELL_OFFSETS);
}
export function isTaken(cell: usize, stamp: u32): bool {
  return load<u32>(cell, 4) == stamp;
}
/** Records that the map with `stamp` has the key whose head is at `key`. */
export function putKey(cell: usize, stamp: u32, key: usize): void {
  store<u64>(cell, ((<u64>stamp) << 32) | <u64>key);
}

/** Returns the next free cell for the map with `stamp`, or 0 if the key at `key` is a duplicate. */
export function freeCell(cells: usize, taken: usize, stamp: u32, key: usize, past: usize): usize {
  const start = contentAt(key);
  const length = <u32>(past - start);
  let cell = taken;
  while (isTaken(cell, stamp)) {
    if (isKey(load<u32>(cell), start, length)) return 0;
    cell = cells + ((cell + 8 - cells) & CELL_OFFSETS);
  }
  return cell;
}

/** True if the key whose head is at `key` has the `length` bytes at `start`. The same length can have several heads. */
export function isKey(key: usize, start: usize, length: u32): bool {
  return <u32>argumentAt(key) == length && isSame(contentAt(key), start, length);
}
