/**
 * Writes the *tape*: a flat array with one cell per value of a decoded object or array
 * (`src/core/record/value-tape.ts`). A cell has the columns of `slots.ts`, and those written here: its key, and `past`,
 * the first cell after its children.
 *
 * Cells go either straight to the kernel's tape or, if that is too short, to one *part* after another, which the host
 * (the calling TypeScript code) copies to a larger tape (`src/engine/codec/tape-parts.ts`). PART_ENDS then holds a
 * count, followed by the cell and the `past` of each container of an earlier part that ends in this one.
 */
import { PART_AT, PART_CELLS, PART_ENDS_AT, TAPE_AT, TAPE_CELLS } from './layout';
import { openCells } from './slots';

/** The kind of a key that is an integer or a boolean: SLOT_TYPED + SLOT_STRING_ESCAPED. */
export const TYPED_KEY: u8 = 25;

/** The number that cell 0 has on the host's tape. */
let base: i32 = 0;
let pastsAt: usize = 0;
let keyStartsAt: usize = 0;
let keyEndsAt: usize = 0;
let keyKindsAt: usize = 0;

/** Selects the kernel's tape for writing. Returns how many cells it has. */
export function openTape(): i32 {
  base = 0;
  return openColumns(TAPE_AT, <usize>TAPE_CELLS);
}

/** Selects a part that the host will copy to cell `first` of its tape. Returns how many cells it has. */
export function openPart(first: i32): i32 {
  base = first;
  store<i32>(PART_ENDS_AT, 0);
  return openColumns(PART_AT, <usize>PART_CELLS);
}

function openColumns(at: usize, cells: usize): i32 {
  openCells(at, cells);
  pastsAt = at + cells * 25;
  keyStartsAt = at + cells * 29;
  keyEndsAt = at + cells * 33;
  keyKindsAt = at + cells * 37;
  return <i32>cells;
}

/** Returns the number that `cell` has on the host's tape, which stays valid in later parts. */
export function onTape(cell: i32): i32 {
  return base + cell;
}

export function putMemberKey(cell: i32, kind: u8, start: usize, end: usize): void {
  store<u8>(keyKindsAt + <usize>cell, kind);
  putWord(keyStartsAt, cell, <i32>start);
  putWord(keyEndsAt, cell, <i32>end);
}

/** Notes that the value in `cell` takes no other cell. */
export function endCell(cell: i32): void {
  putWord(pastsAt, cell, base + cell + 1);
}

/** Ends a container before the cell `next`. `container` is a result of `onTape`. */
export function endContainer(container: i32, next: i32): void {
  if (container >= base) putWord(pastsAt, container - base, base + next);
  else {
    const count = load<i32>(PART_ENDS_AT) + 1;
    store<i32>(PART_ENDS_AT, count);
    putWord(PART_ENDS_AT, count * 2 - 1, container);
    putWord(PART_ENDS_AT, count * 2, base + next);
  }
}

function putWord(column: usize, index: i32, word: i32): void {
  store<i32>(column + ((<usize>index) << 2), word);
}
