/**
 * Detects duplicate keys in wide CBOR maps, which have too many keys for the tables of `cbor-keys.ts`.
 *
 * The walk only pushes their keys' addresses on a stack, with a zero below each map's first key. When a map ends, its
 * keys are popped and checked in one hash table. Time and memory therefore follow the keys that were read, not the counts
 * that maps claim. The hash has a secret seed, so a payload can't make its keys collide.
 *
 * Invariant: the stack has at most one word for every two bytes of the payload, and one more for each level.
 */
import { argumentAt, contentAt } from './cbor-heads';
import { isKey } from './cbor-keys';
import { SEED_AT } from './cbor-tree';
import { CBOR_WIDE_CELLS_AT, CBOR_WIDE_CELLS_BYTES, CBOR_WIDE_KEYS_AT } from './layout';
import { sipHash } from './siphash';

let top: usize = 0;

/** Must be called before each walk. */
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
  const offsets = bytes - 4;
  memory.fill(CBOR_WIDE_CELLS_AT, 0, bytes);
  for (let at = top + 4; at < end; at += 4) {
    const key: usize = load<u32>(at);
    const start = contentAt(key);
    const length = <u32>argumentAt(key);
    let cell = (<usize>sipHash(SEED_AT, start, length)) & offsets;
    for (; load<u32>(CBOR_WIDE_CELLS_AT + cell) != 0; cell = (cell + 4) & offsets) {
      if (isKey(load<u32>(CBOR_WIDE_CELLS_AT + cell), start, length)) return false;
    }
    store<u32>(CBOR_WIDE_CELLS_AT + cell, <u32>key);
  }
  return true;
}

/** Ends all open wide maps. Returns false if one has a duplicate among the keys read so far. */
export function closeWideMaps(): bool {
  while (top != CBOR_WIDE_KEYS_AT) if (!closeWideMap()) return false;
  return true;
}
