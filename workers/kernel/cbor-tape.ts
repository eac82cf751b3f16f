/**
 * Writes a CBOR array, map or byte string to the tape, one cell per value (docs/contract/laser-filter.md §5).
 *
 * Invariants: the walk has validated the bytes, so lengths and counts are trusted. There is at most one cell per byte.
 */
import { argumentAt, ARRAY, BYTES, contentAt, INLINE_ARGUMENTS, MAP, TEXT } from './cbor-heads';
import { putValue } from './cbor-values';
import { WINDOW_AT } from './layout';
import { putKind, putNumber, SLOT_ARRAY, SLOT_INTEGER, SLOT_OBJECT, SLOT_STRING } from './slots';
import { endCell, endContainer, onTape, openPart, openTape, putMemberKey } from './tape-cells';

/** A level has a container's remaining entries, major type and cell. One is outside the value, and 128 can be inside. */
const LEVELS: usize = memory.data(129 * 12, 4);
const LEVEL_BYTES: usize = 12;

// Where `layCells` goes on.
let nextAt: usize = 0;
let nextLevel: usize = 0;

/** Writes the value at `start` of the window to the tape, from cell `first`. Returns the next free cell, or 0 if none. */
export function layCbor(start: usize, first: i32): i32 {
  beginCborValue(start);
  const cells = openTape();
  const next = layCells(first, cells);
  return next < cells ? next : 0;
}

/** Chooses the value at `start` of the window for `layCborPart`. */
export function beginCborValue(start: usize): void {
  nextAt = WINDOW_AT + start;
  nextLevel = LEVELS;
  store<i32>(LEVELS, 1);
}

/** Writes the value's next part, for cell `base` of the host's tape. Returns its number of cells, or 0 after the last. */
export function layCborPart(base: i32): i32 {
  return layCells(0, openPart(base));
}

/** Fills cells from `first` on, until the value is complete or `cells` is reached. Returns the next free cell. */
function layCells(first: i32, cells: i32): i32 {
  let p = nextAt;
  let level = nextLevel;
  let left = load<i32>(level);
  let cell = first;
  while (left != 0 && cell != cells) {
    left--;
    const parent = load<u32>(level, 4);
    if (parent == MAP) {
      const key = contentAt(p);
      p = key + <usize>argumentAt(p);
      putMemberKey(cell, SLOT_STRING, key - WINDOW_AT, p - WINDOW_AT);
    }
    const from = p;
    const head = <u32>load<u8>(from);
    const major = head & 0xe0;
    if (parent == BYTES || head < INLINE_ARGUMENTS) {
      putKind(cell, SLOT_INTEGER);
      putNumber(cell, <f64>head);
      p++;
    } else if (major == ARRAY || major == MAP || major == BYTES) {
      putKind(cell, major == MAP ? SLOT_OBJECT : SLOT_ARRAY);
      store<i32>(level, left);
      level += LEVEL_BYTES;
      store<u32>(level, major, 4);
      store<i32>(level, onTape(cell), 8);
      left = <i32>argumentAt(from);
      p = contentAt(from);
    } else {
      p = contentAt(from) + (major == TEXT ? <usize>argumentAt(from) : 0);
      putValue(cell, head, from, p);
    }
    endCell(cell++);
    while (left == 0 && level != LEVELS) {
      inline.always(endContainer(load<i32>(level, 8), cell));
      level -= LEVEL_BYTES;
      left = load<i32>(level);
    }
  }
  store<i32>(level, left);
  nextAt = p;
  nextLevel = level;
  return cell;
}
