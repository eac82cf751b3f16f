/** Helpers for `KeyTable` and `SeenKeys`: hash tables with open addressing, in an `Int32Array` of 2^n cells. */

/** A slot has two cells: a hash, and what the table keeps under it. No hash is EMPTY. */
export const SLOT_CELLS = 2;
export const EMPTY = 0;
export const FIRST_SLOTS = 256;
export const LOAD_MAX = 0.75;

/** Wraps any number to the first cell of a slot. */
export function cellIn(slots: Int32Array, number: number): number {
  return number & (slots.length - SLOT_CELLS);
}

/** The result is odd, and so never EMPTY. */
export function hashOf(bytes: Uint8Array, start: number, end: number, seed: number): number {
  let hash = seed;
  for (let at = start; at < end; at++) {
    hash = Math.imul(hash ^ bytes[at]!, 0x9e37_79b1);
    hash ^= hash >>> 15;
  }
  return hash | 1;
}

/** Copies the `old` slots into the empty `slots`, and returns those. */
export function rehashed(old: Int32Array, slots: Int32Array): Int32Array {
  for (let from = 0; from < old.length; from += SLOT_CELLS) {
    if (old[from] === EMPTY) continue;
    let cell = cellIn(slots, old[from]!);
    while (slots[cell] !== EMPTY) cell = cellIn(slots, cell + SLOT_CELLS);
    slots[cell] = old[from]!;
    slots[cell + 1] = old[from + 1]!;
  }
  return slots;
}
