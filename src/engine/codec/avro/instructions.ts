/**
 * The bytecode for decoding Avro. `plan.ts` compiles schemas to it, and the WebAssembly kernel executes it. A value
 * that a filter reads is stored in a `slot`. Its `meaning` is its logical type.
 *
 * An instruction is a sequence of words, starting with its code. A datum may have only so many values, so they are
 * counted. A word shown as `+` or `begun` is the number of values started since the last instruction with a `+`. A `+`
 * is added to the count when the instruction executes; a `begun` is only used if it fails. This way counting costs
 * nothing between loops and jumps, yet the exact count is known at every fault.
 *
 *     END        +
 *     STRINGS    n begun×n                values of one type, one after another, all unwanted; likewise LONGS … BOOLEANS
 *     UNION      + size (target added)×size           `added`: values started on the way to `target`
 *     NEXT       + header                             the next item of the ARRAY or MAP at `header`
 *     ARRAY      + slot body after first type (index target)… −1 0
 *     MAP        + slot body after first type n (length key target)×n        sorted by length, then by bytes
 *     LEAVES     + slot type kind         an array of scalars, none wanted by index
 *     CALL       + target levels          the program of a record, `levels` below the one that runs
 *     RETURN     +
 *     JUMP       + target
 *     DEPTH      begun levels             a value begins that far below the record whose program runs
 *     STRING     begun slot               a wanted value; likewise LONG … BOOLEAN
 *     NULL       begun slot
 *     BYTES      begun slot               slot is NONE if it is unwanted
 *     FIXED      begun slot size
 *     PICK       begun slot index         one of the bytes that BYTES or FIXED just read
 *     ENUM       begun slot size symbols              `symbols`: index of the first in the type table's names
 *     OBJECT     begun slot type          a wanted record begins
 *     OBJECT_END begun slot
 *     CLEAR      begun from to            slots that an earlier entry under the same key may have filled
 *     CONSTANT   begun slot type          a wanted scalar of a default
 *     TUPLE      begun slot type          a wanted array of a default, or wanted bytes with a meaning
 *     PROMOTED   begun slot to            turns the INT or LONG that was just read into a FLOAT or DOUBLE
 *     TYPED      begun slot meaning       gives the value that was just read its meaning
 *
 * `type` is the value's entry in the type table (`type-table.ts`). In ARRAY, MAP and LEAVES, `slot` and `type` are NONE
 * if the value itself is not wanted.
 */
export const END = 0;
export const STRING = 1;
export const LONG = 2;
export const INT = 3;
export const DOUBLE = 4;
export const FLOAT = 5;
export const BOOLEAN = 6;
export const STRINGS = 7;
export const LONGS = 8;
export const INTS = 9;
export const DOUBLES = 10;
export const FLOATS = 11;
export const BOOLEANS = 12;
export const UNION = 13;
export const NEXT = 14;
export const ARRAY = 15;
export const MAP = 16;
export const LEAVES = 17;
export const CALL = 18;
export const RETURN = 19;
export const JUMP = 20;
export const DEPTH = 21;
export const NULL = 22;
export const BYTES = 23;
export const FIXED = 24;
export const PICK = 25;
export const ENUM = 26;
export const OBJECT = 27;
export const OBJECT_END = 28;
export const CLEAR = 29;
export const CONSTANT = 30;
export const TUPLE = 31;
export const PROMOTED = 32;
export const TYPED = 33;
/** These two only occur in the type table. */
export const PRUNED = 34;
export const HIDDEN = 35;

/** The instruction that reads each scalar type. The code also serves as the scalar's kind. */
export const SCALARS = {
  boolean: BOOLEAN,
  int: INT,
  long: LONG,
  float: FLOAT,
  double: DOUBLE,
  string: STRING,
} as const;

/** Sizes and indexes are capped here, since no payload is that large. */
export const OPERAND_MAX = 0x7fffffff;

/** Add this to the instruction that reads one value to get the one that skips several: STRING becomes STRINGS. */
export const SPAN_OF = STRINGS - STRING;

/** The operands of ARRAY and MAP, in words from the start of the instruction. */
export const HEADER_BODY = 3;
export const HEADER_AFTER = 4;
export const HEADER_FIRST = 5;
