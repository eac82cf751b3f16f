/**
 * Writes a CBOR array, map or byte string to the *tape*: a flat array with one cell per value, from which the host (the
 * calling TypeScript code) reads nested values (docs/contract/codecs.md §2). A large value is written in *parts*.
 *
 * Invariants: the parser has validated the bytes, so lengths and counts are trusted. There is at most one cell per
 * byte.
 */
import { isPlainKey, pastChunks, pastOddKey } from './cbor-chunks';
import {
  argumentAt,
  ARRAY,
  BREAK,
  BYTES,
  contentAt,
  INDEFINITE,
  INLINE_ARGUMENTS,
  isDoubtful,
  MAP,
  TAG,
  TEXT,
} from './cbor-heads';
import { isTag, isUuid, pastTaggedNumber, pastTags, putOddNumber } from './cbor-tags';
import { hasCelRules } from './cbor-tree';
import { MEANS_BYTES, MEANS_UUID, putType, putValue } from './cbor-values';
import { READ_BUFFER_AT, READ_BUFFER_BYTES } from '../layout';
import {
  putKind,
  putNumber,
  putRange,
  SLOT_ARRAY,
  SLOT_INTEGER,
  SLOT_OBJECT,
  SLOT_STRING,
  SLOT_STRING_ESCAPED,
} from '../slots';
import { endCell, endContainer, onTape, openPart, openTape, putMemberKey, TYPED_KEY } from '../tape-cells';

/**
 * The stack of open containers, each with its remaining entries, major type, additional information and cell. It has
 * one entry for the root value, and up to 128 for nesting.
 */
const LEVELS: usize = memory.data(129 * 12, 4);
const LEVEL_BYTES: usize = 12;

/** Validated items end before this. */
const END: usize = READ_BUFFER_AT + READ_BUFFER_BYTES;

// Where `writeCells` goes on.
let nextAt: usize = 0;
let nextLevel: usize = 0;
let isValueLenient = false;

/**
 * Writes the value at `start` of the read buffer to the tape, from cell `first`. Returns the next free cell, or 0 if
 * none.
 */
export function writeCborTape(start: usize, first: i32, isLenient: bool): i32 {
  beginCborValue(start, isLenient);
  const cells = openTape();
  const next = writeCells(first, cells);
  return next < cells ? next : 0;
}

/** Chooses the value at `start` of the read buffer for `writeCborTapePart`. */
export function beginCborValue(start: usize, isLenient: bool): void {
  isValueLenient = isLenient;
  nextAt = READ_BUFFER_AT + start;
  nextLevel = LEVELS;
  store<i32>(LEVELS, 1);
}

/**
 * Writes the value's next part, for cell `base` of the host's tape. Returns its number of cells, or 0 after the last.
 */
export function writeCborTapePart(base: i32): i32 {
  return writeCells(0, openPart(base));
}

/** Fills cells from `first` on, until the value is complete or `cells` is reached. Returns the next free cell. */
function writeCells(first: i32, cells: i32): i32 {
  // PERF: each call becomes a copy of the loop, and the strict one has none of the lenient branches.
  return isValueLenient ? inline.always(fill(first, cells, true)) : inline.always(fill(first, cells, false));
}

/** `left` is negative in a container that ends with a break. In chunked bytes it counts those of one chunk. */
function fill(first: i32, cells: i32, isLenient: bool): i32 {
  let p = nextAt;
  let level = nextLevel;
  let left = load<i32>(level);
  let cell = first;
  while (left != 0 && cell != cells) {
    left--;
    const parent = <u32>load<u8>(level, 4);
    if (isLenient && parent == MAP && !isPlainKey(p)) {
      const key = p;
      p = pastOddKey(key, END);
      const isTyped = hasCelRules() && load<u8>(key) != TEXT + INDEFINITE;
      putMemberKey(cell, isTyped ? TYPED_KEY : SLOT_STRING_ESCAPED, key - READ_BUFFER_AT, p - READ_BUFFER_AT);
    } else if (parent == MAP) {
      const key = contentAt(p);
      p = key + <usize>argumentAt(p);
      putMemberKey(cell, SLOT_STRING, key - READ_BUFFER_AT, p - READ_BUFFER_AT);
    }
    const tags = p;
    if (isLenient && parent != BYTES && isTag(p)) p = pastTags(p, END);
    const from = p;
    const head = <u32>load<u8>(from);
    const major = head & 0xe0;
    if (parent == BYTES || head < INLINE_ARGUMENTS) {
      putKind(cell, SLOT_INTEGER);
      putNumber(cell, <f64>head);
      p++;
    } else if (major == ARRAY || major == MAP || major == BYTES) {
      putKind(cell, major == MAP ? SLOT_OBJECT : SLOT_ARRAY);
      if (isLenient && major == BYTES) putType(cell, isUuid(tags, from) ? MEANS_UUID : MEANS_BYTES);
      store<i32>(level, left);
      level += LEVEL_BYTES;
      store<u8>(level, major, 4);
      if (isLenient) store<u8>(level, head & 31, 5);
      store<i32>(level, onTape(cell), 8);
      if (isLenient && (head & 31) == INDEFINITE) {
        left = major == BYTES ? 0 : -1;
        p++;
      } else {
        left = <i32>argumentAt(from);
        p = contentAt(from);
      }
    } else if (isLenient && head == TEXT + INDEFINITE) {
      p = pastChunks(from, END);
      putKind(cell, SLOT_STRING_ESCAPED);
      putRange(cell, from - READ_BUFFER_AT, p - READ_BUFFER_AT);
    } else if (isLenient && (major == TAG || (major != TEXT && isDoubtful(from, head)))) {
      p = major == TAG ? pastTaggedNumber(from, END) : contentAt(from);
      putOddNumber(cell, from);
    } else {
      p = contentAt(from) + (major == TEXT ? <usize>argumentAt(from) : 0);
      putValue(cell, head, from, p);
    }
    endCell(cell++);
    while (left <= 0 && level != LEVELS) {
      if (isLenient && load<u8>(level, 5) == INDEFINITE) {
        if (load<u8>(p) != BREAK) {
          if (left < 0) break;
          left = <i32>argumentAt(p);
          p = contentAt(p);
          continue;
        }
        p++;
      }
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
