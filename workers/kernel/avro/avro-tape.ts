/**
 * Writes an Avro record, array, map or byte string to the *tape*: a flat array with one cell per value, from which the
 * host (the calling TypeScript code) reads nested values (docs/contract/codecs.md §2). It follows the type table that
 * `src/engine/codec/avro/type-table.ts` describes. A value that is too large for the tape is written in *parts*.
 *
 * Invariants: `avro.ts` has validated the bytes with the same tables, so lengths, counts and indexes are trusted. There
 * is one cell for each value that it counted, and one for each byte of a `bytes` or `fixed`.
 */
import {
  ARRAY,
  BOOLEAN,
  BYTES,
  CHILD_COUNT,
  CHILD_TYPE,
  CONSTANT,
  DOUBLE,
  ENUM,
  ENUM_NAMES,
  FIELD_NAMES,
  FIELD_TYPES,
  FIXED,
  FLOAT,
  HIDDEN,
  INT,
  LONG,
  MAP,
  NAME_END,
  nameAt,
  NULL,
  OBJECT,
  PROMOTED,
  PROMOTED_CODE,
  PRUNED,
  STRING,
  TUPLE,
  TUPLE_TYPES,
  typeAt,
  TYPED,
  TYPED_ENTRY,
  TYPED_MEANING,
  UNION,
  UNION_TYPES,
} from './avro-image';
import { long, readLong } from './avro-scalars';
import { skipValue } from './avro-skip';
import { putConstant, putDouble, putLong, putPromoted, putSymbol, RAW_BYTES } from './avro-values';
import { READ_BUFFER_AT } from '../layout';
import {
  putKind,
  putMeaning,
  putNumber,
  putRange,
  SLOT_ARRAY,
  SLOT_FALSE,
  SLOT_INTEGER,
  SLOT_NULL,
  SLOT_OBJECT,
  SLOT_STRING,
  SLOT_STRING_ESCAPED,
} from '../slots';
import { endCell, endContainer, onTape, openPart, openTape, putMemberKey } from '../tape-cells';

// Each open container has a level of three words.
/** How many children are left in the container, or in its current block. */
const LEVEL_LEFT: usize = 0;
/** The address of the container's entry in the type table. */
const LEVEL_TYPE: usize = 4;
/** The container's cell on the tape. */
const LEVEL_CELL: usize = 8;
const LEVEL_BYTES: usize = 12;
/** The stack of open containers. Values nest at most 128 levels deep. */
const LEVELS: usize = memory.data(128 * <i32>LEVEL_BYTES, 4);
/** An entry like those of the type table, for a slot with RAW_BYTES. */
const RAW_TYPE: usize = memory.data<i32>([FIXED, 0]);

// Where `writeCells` goes on: the next byte, the level above the innermost open container, and the outermost value's
// type until it has been opened.
let p: usize = 0;
let top: usize = 0;
let rootType: usize = 0;

/** Writes the value of a slot to the tape, from cell `first`. Returns the next free cell, or 0 if there is none. */
export function writeAvroTape(start: usize, end: usize, type: i32, first: i32): i32 {
  beginAvroValue(start, end, type);
  const cells = openTape();
  const next = writeCells(first, cells);
  return next < cells ? next : 0;
}

/** Starts a value for `writeAvroTapePart`. The arguments are the byte range and type that `openSlot` has stored. */
export function beginAvroValue(start: usize, end: usize, type: i32): void {
  p = READ_BUFFER_AT + start;
  top = LEVELS;
  rootType = type == RAW_BYTES ? RAW_TYPE : typeAt(type);
  store<u32>(RAW_TYPE, <u32>(end - start), CHILD_COUNT);
}

/**
 * Writes the value's next part, for cell `base` of the host's tape. Returns its number of cells, or 0 after the last.
 */
export function writeAvroTapePart(base: i32): i32 {
  return writeCells(0, openPart(base));
}

/** Fills cells from `first` on, until the value is complete or `cells` is reached. Returns the next free cell. */
function writeCells(first: i32, cells: i32): i32 {
  let cell = first;
  while (cell != cells && (top != LEVELS || rootType != 0)) {
    const type = top == LEVELS ? rootType : enterChild(cell, top - LEVEL_BYTES);
    rootType = 0;
    if (type != 0) writeTapeValue(cell, type);
    else {
      // One byte of a `bytes` or `fixed`.
      putKind(cell, SLOT_INTEGER);
      putNumber(cell, <f64>load<u8>(p++));
    }
    endCell(cell++);
    while (top != LEVELS && !hasChild(top - LEVEL_BYTES)) {
      top -= LEVEL_BYTES;
      inline.always(endContainer(load<i32>(top, LEVEL_CELL), cell));
    }
  }
  return cell;
}

/** True if the container at `level` has more children. Reads the head of its next block if necessary. */
function hasChild(level: usize): bool {
  const code = load<i32>(load<u32>(level, LEVEL_TYPE));
  if (load<i32>(level, LEVEL_LEFT) != 0) return code != PRUNED || hasShownField(level);
  if (code != ARRAY && code != MAP) return false;
  const items = readInt();
  // A negative count is followed by the block's size.
  if (items < 0) readInt();
  store<i32>(level, abs(items), LEVEL_LEFT);
  return items != 0;
}

/** Steps over the hidden fields that come next in the record at `level`. True if another field follows. */
function hasShownField(level: usize): bool {
  const record: usize = load<u32>(level, LEVEL_TYPE);
  for (let left = load<i32>(level, LEVEL_LEFT); left != 0; left--) {
    const type = typeAt(load<i32>(record + ((<usize>(load<i32>(record, CHILD_COUNT) - left)) << 2), FIELD_TYPES));
    if (load<i32>(type) != HIDDEN) return true;
    p = skipValue(p, typeAt(load<i32>(type, CHILD_TYPE)));
    store<i32>(level, left - 1, LEVEL_LEFT);
  }
  return false;
}

/** Gives `cell` the key, if any, of the next child at `level`. Returns the child's type, or 0 for a byte. */
function enterChild(cell: i32, level: usize): usize {
  const left = load<i32>(level, LEVEL_LEFT);
  store<i32>(level, left - 1, LEVEL_LEFT);
  const parent: usize = load<u32>(level, LEVEL_TYPE);
  const code = load<i32>(parent);
  if (code == OBJECT || code == PRUNED) {
    const field = load<i32>(parent, CHILD_COUNT) - left;
    const name = nameAt(load<i32>(parent, FIELD_NAMES) + field);
    putMemberKey(cell, SLOT_STRING_ESCAPED, load<u32>(name), load<u32>(name, NAME_END));
    return typeAt(load<i32>(parent + ((<usize>field) << 2), FIELD_TYPES));
  }
  if (code == MAP) {
    const start = readText();
    putMemberKey(cell, SLOT_STRING, start, p - READ_BUFFER_AT);
  } else if (code != ARRAY) {
    // The children of a BYTES or FIXED are bytes.
    return code == TUPLE
      ? typeAt(load<i32>(parent + ((<usize>(load<i32>(parent, CHILD_COUNT) - left)) << 2), TUPLE_TYPES))
      : 0;
  }
  return typeAt(load<i32>(parent, CHILD_TYPE));
}

/** Fills `cell` with the next value. A container is only opened. */
function writeTapeValue(cell: i32, declared: usize): void {
  // A union's bytes begin with the index of its branch.
  const type =
    load<i32>(declared) == UNION
      ? typeAt(load<i32>(declared + ((<usize>inline.always(readInt())) << 2), UNION_TYPES))
      : declared;
  const code = load<i32>(type);
  switch (code) {
    case NULL:
      putKind(cell, SLOT_NULL);
      return;
    case BOOLEAN:
      putKind(cell, SLOT_FALSE + load<u8>(p++));
      return;
    case INT:
    case LONG:
      if (load<u8>(p) < 0x80) {
        const zigzag = <i32>load<u8>(p++);
        putKind(cell, SLOT_INTEGER);
        putNumber(cell, <f64>((zigzag >> 1) ^ -(zigzag & 1)));
        return;
      }
      p = readLong(p, usize.MAX_VALUE);
      putLong(cell);
      return;
    case FLOAT:
      putDouble(cell, <f64>load<f32>(p));
      p += 4;
      return;
    case DOUBLE:
      putDouble(cell, load<f64>(p));
      p += 8;
      return;
    case STRING: {
      const start = readText();
      putKind(cell, SLOT_STRING);
      putRange(cell, start, p - READ_BUFFER_AT);
      return;
    }
    case ENUM:
      putSymbol(cell, load<i32>(type, ENUM_NAMES) + readInt());
      return;
    case CONSTANT:
      putConstant(cell, type);
      return;
    case TYPED:
      writeTapeValue(cell, type + TYPED_ENTRY);
      putMeaning(cell, load<i32>(type, TYPED_MEANING));
      return;
    case PROMOTED:
      p = readLong(p, usize.MAX_VALUE);
      putPromoted(cell, load<i32>(type, PROMOTED_CODE));
      return;
    default:
      putKind(cell, code == OBJECT || code == MAP || code == PRUNED ? SLOT_OBJECT : SLOT_ARRAY);
      // An ARRAY or MAP starts with 0 left, so that `hasChild` reads the head of its first block.
      if (code == OBJECT || code == FIXED || code == PRUNED || code == TUPLE)
        store<i32>(top, load<i32>(type, CHILD_COUNT), LEVEL_LEFT);
      else store<i32>(top, code == BYTES ? readInt() : 0, LEVEL_LEFT);
      store<u32>(top, <u32>type, LEVEL_TYPE);
      store<i32>(top, onTape(cell), LEVEL_CELL);
      top += LEVEL_BYTES;
  }
}

/** Steps over a string, and returns the position of its contents in the read buffer. */
function readText(): usize {
  const length = <usize>readInt();
  p += length;
  return p - length - READ_BUFFER_AT;
}

/** Reads a length, count or index. Most are one byte and not negative. */
function readInt(): i32 {
  if ((load<u8>(p) & 0x81) == 0) return <i32>load<u8>(p++) >> 1;
  p = readLong(p, usize.MAX_VALUE);
  return <i32>long;
}
