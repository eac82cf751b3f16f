/**
 * Detects duplicate keys in wide CBOR maps, which have too many keys for the tables of `cbor-keys.ts`.
 *
 * The parser only pushes their keys' addresses on a stack, with a zero below each map's first key. When a map ends, its
 * keys are popped and checked in one hash table. Time and memory therefore follow the keys that were read, not the
 * counts that maps claim. The hash has a secret seed, so a payload can't make its keys collide.
 *
 * Invariant: the stack has at most one word for every two bytes of the payload, and one more for each level.
 */
import { argumentAt, contentAt } from './cbor-heads';
import { isKey } from './cbor-keys';
import { SEED_AT } from './cbor-tree';
import {
  CBOR_WIDE_CELLS_AT,
  CBOR_WIDE_CELLS_BYTES,
  CBOR_WIDE_KEYS_AT,
  READ_BUFFER_AT,
  READ_BUFFER_BYTES,
} from '../layout';
import { sipHash } from '../siphash';

/**
 * The bits of a cell that hold a key's position in the read buffer, which is never 0. The others come from its hash.
 */
const POSITION: u32 = u32.MAX_VALUE >> clz<u32>(<u32>READ_BUFFER_BYTES);
/** Keys are added 64 at a time. */
const GROUP_BYTES: usize = 64 * 4;
const HASHES: usize = memory.data(64 * 4, 4);
const FETCHED: usize = memory.data(4, 4);

let top: usize = 0;

/** Must be called before each payload. */
export function beginWideMaps(): void {
  top = CBOR_WIDE_KEYS_AT;
}

export function openWideMap(): void {
  pushWideKey(0);
}

/** Notes that the innermost wide map has the valid key whose head is at `key`. */
export function pushWideKey(key: usize): void {
  store<u32>(top, <u32>key);
  top += 4;
}

/** Ends the innermost wide map. Returns false if it has a duplicate key. */
export function closeWideMap(): bool {
  const end = top;
  do top -= 4;
  while (load<u32>(top) != 0);
  // Two to four cells for each key. The largest table has that many for the distinct keys that a payload can hold.
  const bytes = min<usize>((<usize>2) << (32 - clz<u32>(<u32>(end - top))), CBOR_WIDE_CELLS_BYTES);
  memory.fill(CBOR_WIDE_CELLS_AT, 0, bytes);
  for (let at = top + 4; at < end; at += GROUP_BYTES) {
    if (!addGroup(at, min(GROUP_BYTES, end - at), <u32>bytes - 4)) return false;
  }
  return true;
}

/** Adds the keys in `bytes` bytes of the stack to the table, whose mask is `offsets`. Returns false on a duplicate. */
function addGroup(keys: usize, bytes: usize, offsets: u32): bool {
  for (let at: usize = 0; at < bytes; at += 4) {
    const key: usize = load<u32>(keys + at);
    store<u32>(HASHES + at, <u32>sipHash(SEED_AT, contentAt(key), <u32>argumentAt(key)));
  }
  // PERF: WebAssembly can't prefetch. Loading the cells in a loop of their own lets their cache misses overlap.
  for (let at: usize = 0; at < bytes; at += 4) {
    store<u32>(FETCHED, load<u32>(CBOR_WIDE_CELLS_AT + (load<u32>(HASHES + at) & offsets)));
  }
  for (let at: usize = 0; at < bytes; at += 4) {
    if (!addKey(load<u32>(keys + at), load<u32>(HASHES + at), offsets)) return false;
  }
  return true;
}

function addKey(key: usize, hash: u32, offsets: u32): bool {
  let cell = hash & offsets;
  for (; load<u32>(CBOR_WIDE_CELLS_AT + cell) != 0; cell = (cell + 4) & offsets) {
    const other = load<u32>(CBOR_WIDE_CELLS_AT + cell);
    if (((other ^ hash) & ~POSITION) != 0) continue;
    if (isKey(READ_BUFFER_AT + (other & POSITION), contentAt(key), <u32>argumentAt(key))) return false;
  }
  store<u32>(CBOR_WIDE_CELLS_AT + cell, (hash & ~POSITION) | <u32>(key - READ_BUFFER_AT));
  return true;
}

/** Ends all open wide maps. Returns false if one has a duplicate among the keys read so far. */
export function closeWideMaps(): bool {
  while (top != CBOR_WIDE_KEYS_AT) if (!closeWideMap()) return false;
  return true;
}
