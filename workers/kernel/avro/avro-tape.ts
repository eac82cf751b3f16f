/**
 * Writes an Avro record, array, map or byte string to the tape, one cell per value (docs/contract/codecs.md §2). It
 * follows the image's type table, which `src/codec/avro/type-table.ts` describes.
 *
 * Invariants: the walk has validated the bytes with the same image, so lengths, counts and indexes are trusted. There
 * is one cell for each value of the walk's budget, and one for each byte of a `bytes` or `fixed`.
 */
import {
  ARRAY,
  BOOLEAN,
  BYTES,
  CONSTANT,
  DOUBLE,
  ENUM,
  FIXED,
  FLOAT,
  HIDDEN,
  INT,
  LONG,
  MAP,
  nameAt,
  NULL,
  OBJECT,
  PROMOTED,
  PRUNED,
  STRING,
  TUPLE,
  typeAt,
  TYPED,
  UNION,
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

/** A level has what is left of a container or its block, its type's address and its cell. Values have 128 depths. */
const LEVELS: usize = memory.data(128 * 12, 4);
const LEVEL_BYTES: usize = 12;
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

/** Chooses a value for `writeAvroTapePart`, by the range and the low word of its slot. */
export function beginAvroValue(start: usize, end: usize, type: i32): void {
  p = READ_BUFFER_AT + start;
  top = LEVELS;
  rootType = type == RAW_BYTES ? RAW_TYPE : typeAt(type);
  store<u32>(RAW_TYPE, <u32>(end - start), 4);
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
      putKind(cell, SLOT_INTEGER);
      putNumber(cell, <f64>load<u8>(p++));
    }
    endCell(cell++);
    while (top != LEVELS && !hasChild(top - LEVEL_BYTES)) {
      top -= LEVEL_BYTES;
      inline.always(endContainer(load<i32>(top, 8), cell));
    }
  }
  return cell;
}

/** True if the container at `level` has more children. Reads the head of its next block if necessary. */
function hasChild(level: usize): bool {
  const code = load<i32>(load<u32>(level, 4));
  if (load<i32>(level) != 0) return code != PRUNED || hasShownField(level);
  if (code != ARRAY && code != MAP) return false;
  const items = readInt();
  // A negative count is followed by the block's size.
  if (items < 0) readInt();
  store<i32>(level, abs(items));
  return items != 0;
}

/** Steps over the hidden fields that come next in the record at `level`. True if another field follows. */
function hasShownField(level: usize): bool {
  const record: usize = load<u32>(level, 4);
  for (let left = load<i32>(level); left != 0; left--) {
    const type = typeAt(load<i32>(record + ((<usize>(load<i32>(record, 4) - left)) << 2), 12));
    if (load<i32>(type) != HIDDEN) return true;
    p = skipValue(p, typeAt(load<i32>(type, 4)));
    store<i32>(level, left - 1);
  }
  return false;
}

/** Gives `cell` the key, if any, of the next child at `level`. Returns the child's type, or 0 for a byte. */
function enterChild(cell: i32, level: usize): usize {
  const left = load<i32>(level);
  store<i32>(level, left - 1);
  const parent: usize = load<u32>(level, 4);
  const code = load<i32>(parent);
  if (code == OBJECT || code == PRUNED) {
    const field = load<i32>(parent, 4) - left;
    const name = nameAt(load<i32>(parent, 8) + field);
    putMemberKey(cell, SLOT_STRING_ESCAPED, load<u32>(name), load<u32>(name, 4));
    return typeAt(load<i32>(parent + ((<usize>field) << 2), 12));
  }
  if (code == MAP) {
    const start = readText();
    putMemberKey(cell, SLOT_STRING, start, p - READ_BUFFER_AT);
  } else if (code != ARRAY) {
    return code == TUPLE ? typeAt(load<i32>(parent + ((<usize>(load<i32>(parent, 4) - left)) << 2), 8)) : 0;
  }
  return typeAt(load<i32>(parent, 4));
}

/** Fills `cell` with the next value. A container is only opened. */
function writeTapeValue(cell: i32, declared: usize): void {
  const type =
    load<i32>(declared) == UNION ? typeAt(load<i32>(declared + ((<usize>inline.always(readInt())) << 2), 4)) : declared;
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
      putSymbol(cell, load<i32>(type, 4) + readInt());
      return;
    case CONSTANT:
      putConstant(cell, type);
      return;
    case TYPED:
      writeTapeValue(cell, type + 8);
      putMeaning(cell, load<i32>(type, 4));
      return;
    case PROMOTED:
      p = readLong(p, usize.MAX_VALUE);
      putPromoted(cell, load<i32>(type, 4));
      return;
    default:
      putKind(cell, code == OBJECT || code == MAP || code == PRUNED ? SLOT_OBJECT : SLOT_ARRAY);
      if (code == OBJECT || code == FIXED || code == PRUNED || code == TUPLE) store<i32>(top, load<i32>(type, 4));
      else store<i32>(top, code == BYTES ? readInt() : 0);
      store<u32>(top, <u32>type, 4);
      store<i32>(top, onTape(cell), 8);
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
  if ((load<u8>(p) & 0x81) == 0) return (<i32>load<u8>(p++)) >> 1;
  p = readLong(p, usize.MAX_VALUE);
  return <i32>long;
}
