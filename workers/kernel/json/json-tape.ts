/**
 * Writes a JSON object or array to the *tape*: a flat array with one cell per value in document order, from which the
 * host (the calling TypeScript code) reads nested values (see `src/core/record/value-tape.ts`). A cell's `past` is the
 * index of the first cell after that value and its children.
 *
 * `json.ts` has already validated the bytes, so this only finds where values start and end. It goes token by token and
 * reads strings 16 bytes at a time. That is twice as fast as building bitmaps first, because each token tells what can
 * follow.
 *
 * Invariants: the container is known to close, so there is no check for the end of the payload. Up to 15 bytes after it
 * are read and ignored. The walk has limited nesting to at most 127 levels.
 */
import { NUMBER_START_MAX, putJsonNumber } from './json-numbers';
import { PART_ENDS_AT, PART_AT, PART_CELLS, TAPE_AT, TAPE_CELLS, READ_BUFFER_AT } from '../layout';
import {
  openCells,
  putKind,
  putRange,
  SLOT_ARRAY,
  SLOT_FALSE,
  SLOT_NULL,
  SLOT_OBJECT,
  SLOT_STRING,
  SLOT_TRUE,
} from '../slots';

const QUOTE: u32 = 0x22;
const COMMA: u32 = 0x2c;
const COLON: u32 = 0x3a;
const OBJECT_OPEN: u32 = 0x7b;
const ARRAY_OPEN: u32 = 0x5b;

/** For each level: 2 × the open container's cell, plus 1 if its parent is an object. */
const OPEN: usize = memory.data(128 * 4, 4);

// Where `writeCells` goes on. The address is 0 once the value is complete.
let nextAt: usize = 0;
let nextLevel: usize = 0;
let nextInObject: bool = false;

/**
 * Writes the container at `start` of the read buffer to the tape, from cell `first`. Returns the next free cell, or 0
 * if the tape is full; the cells from `first` on are then undefined.
 */
export function writeJsonTape(start: usize, first: i32): i32 {
  beginJsonValue(start);
  const count = writeCells(TAPE_AT, <usize>TAPE_CELLS, first, 0);
  return nextAt == 0 ? count : 0;
}

/** Chooses the container at `start` of the read buffer for `writeJsonTapePart`. */
export function beginJsonValue(start: usize): void {
  nextAt = READ_BUFFER_AT + start;
  nextLevel = 0;
  nextInObject = false;
}

/**
 * Writes the value's next cells to PART, for the host to copy to its tape at cell `base`. Returns how many, or 0
 * after the last. PART_ENDS gets a count, and the cell and `past` of each container of an earlier part that ends here.
 */
export function writeJsonTapePart(base: i32): i32 {
  store<i32>(PART_ENDS_AT, 0);
  return nextAt == 0 ? 0 : writeCells(PART_AT, <usize>PART_CELLS, 0, base);
}

/** Fills the `cells` cells at `table` from `first` on, and returns the next free one. Cell 0 is `base` on the tape. */
function writeCells(table: usize, cells: usize, first: i32, base: i32): i32 {
  openCells(table, cells);
  // The tape's own columns follow the slot columns.
  const pasts = table + cells * 25;
  const keyStarts = table + cells * 29;
  const keyEnds = table + cells * 33;
  const keyKinds = table + cells * 37;
  let at = nextAt;
  let level = nextLevel;
  let inObject = nextInObject;
  let cell = first;
  nextAt = 0;
  // Each iteration writes one value, with its key if it is in an object.
  while (cell != <i32>cells) {
    if (inObject) {
      const close = closingQuote(at + 1);
      putWord(keyStarts, cell, <i32>(at + 1 - READ_BUFFER_AT));
      putWord(keyEnds, cell, <i32>(close - READ_BUFFER_AT));
      store<u8>(keyKinds + <usize>cell, SLOT_STRING + <u8>hasEscape);
      at = close + 1;
      // Usually there is no white space around the colon.
      if (load<u8>(at) != COLON) at = skipSpace(at);
      at = skipSpace(at + 1);
    }
    const byte = <u32>load<u8>(at);
    if (byte == QUOTE) {
      const close = closingQuote(at + 1);
      putKind(cell, SLOT_STRING + <u8>hasEscape);
      putRange(cell, at + 1 - READ_BUFFER_AT, close - READ_BUFFER_AT);
      at = close + 1;
    } else if (byte == OBJECT_OPEN || byte == ARRAY_OPEN) {
      store<i32>(OPEN + (level << 2), ((base + cell) << 1) | i32(inObject));
      level++;
      inObject = byte == OBJECT_OPEN;
      putKind(cell, inObject ? SLOT_OBJECT : SLOT_ARRAY);
      at = skipSpace(at + 1);
      // In ASCII, a closing bracket is its opening bracket plus 2.
      if (load<u8>(at) != byte + 2) {
        cell++;
        continue;
      }
    } else if (byte <= NUMBER_START_MAX) at = putJsonNumber(cell, at);
    else {
      putKind(cell, byte == 0x66 ? SLOT_FALSE : byte == 0x74 ? SLOT_TRUE : SLOT_NULL);
      at += byte == 0x66 ? 5 : 4;
    }
    cell++;
    putWord(pasts, cell - 1, base + cell);

    // Close containers until a comma announces another value.
    while (true) {
      at = skipSpace(at) + 1;
      if (load<u8>(at - 1) == COMMA) break;
      level--;
      const outer = load<i32>(OPEN + (level << 2));
      const container = outer >> 1;
      if (container >= base) putWord(pasts, container - base, base + cell);
      else noteEnd(container, base + cell);
      if (level == 0) return cell;
      inObject = (outer & 1) != 0;
    }
    at = skipSpace(at);
  }
  nextAt = at;
  nextLevel = level;
  nextInObject = inObject;
  return cell;
}

/** True if the string that `closingQuote` last read contains an escape. */
export let hasEscape: bool = false;

/** Returns the address of the closing quote of the string whose contents start at `from`. */
export function closingQuote(from: usize): usize {
  const quote = i8x16.splat(0x22);
  const backslash = i8x16.splat(0x5c);
  hasEscape = false;
  let at = from;
  while (true) {
    const bytes = v128.load(at);
    const marks = i8x16.bitmask(v128.or(i8x16.eq(bytes, quote), i8x16.eq(bytes, backslash)));
    if (marks == 0) {
      at += 16;
      continue;
    }
    at += <usize>ctz(marks);
    if (load<u8>(at) == QUOTE) return at;
    hasEscape = true;
    at += 2;
  }
}

/** Returns the address of the next byte that isn't white space. */
export function skipSpace(from: usize): usize {
  let at = from;
  while (load<u8>(at) <= 0x20) at++;
  return at;
}

function putWord(column: usize, index: i32, word: i32): void {
  store<i32>(column + ((<usize>index) << 2), word);
}

function noteEnd(container: i32, past: i32): void {
  const count = load<i32>(PART_ENDS_AT) + 1;
  store<i32>(PART_ENDS_AT, count);
  putWord(PART_ENDS_AT, count * 2 - 1, container);
  putWord(PART_ENDS_AT, count * 2, past);
}
