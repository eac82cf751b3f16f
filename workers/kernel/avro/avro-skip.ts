/**
 * Skips an Avro field that the reader schema omits, while `avro-tape.ts` decodes its record.
 *
 * Invariant: `avro.ts` has validated the bytes, so its limits on depth and values bound the recursion and the work.
 */
import {
  ARRAY,
  BOOLEAN,
  BYTES,
  CHILD_COUNT,
  CHILD_TYPE,
  DOUBLE,
  FIELD_TYPES,
  FIXED,
  FLOAT,
  MAP,
  NULL,
  OBJECT,
  STRING,
  typeAt,
  TYPED,
  TYPED_ENTRY,
  UNION,
  UNION_TYPES,
} from './avro-image';
import { long, readLong } from './avro-scalars';

/** Returns the address after the value at `from`. `type` is the address of a type that the writer declared. */
export function skipValue(from: usize, type: usize): usize {
  const code = load<i32>(type);
  if (code == TYPED) return skipValue(from, type + TYPED_ENTRY);
  if (code == NULL) return from;
  if (code == BOOLEAN) return from + 1;
  if (code == FLOAT) return from + 4;
  if (code == DOUBLE) return from + 8;
  if (code == FIXED) return from + load<u32>(type, CHILD_COUNT);
  if (code == OBJECT) return skipFields(from, type);
  if (code == ARRAY || code == MAP) return skipBlocks(from, typeAt(load<i32>(type, CHILD_TYPE)), code == MAP);
  if (code == STRING || code == BYTES) return skipBytes(from);
  const p = readLong(from, usize.MAX_VALUE);
  return code == UNION ? skipValue(p, typeAt(load<i32>(type + ((<usize>long) << 2), UNION_TYPES))) : p;
}

function skipFields(from: usize, type: usize): usize {
  let p = from;
  for (let field: usize = 0; field < <usize>load<u32>(type, CHILD_COUNT); field++) {
    p = skipValue(p, typeAt(load<i32>(type + (field << 2), FIELD_TYPES)));
  }
  return p;
}

function skipBlocks(from: usize, item: usize, hasKeys: bool): usize {
  let p = readLong(from, usize.MAX_VALUE);
  for (let items = long; items != 0; items = long) {
    // A negative count is followed by the block's size.
    if (items < 0) p = skipBytes(p);
    else for (let left = items; left > 0; left--) p = skipValue(hasKeys ? skipBytes(p) : p, item);
    p = readLong(p, usize.MAX_VALUE);
  }
  return p;
}

/** Steps over a length and that many bytes. */
function skipBytes(from: usize): usize {
  const p = readLong(from, usize.MAX_VALUE);
  return p + <usize>long;
}
