/**
 * Tests one condition of a filter on up to 32 JSON records (*rows*) at once. It reads their *slots*, the values that
 * `walkJson` extracted last. A set of rows is a word with one bit per row. What it can't decide is left to the *host*,
 * the calling TypeScript code.
 *
 * `src/engine/filter/compiled/row-conditions.ts` writes a condition as these words:
 *
 *     answers (4 words: a byte for each slot kind) | slot | test | orders that match | number of literals | literals
 *
 * A literal is its length in bytes and those bytes, padded to whole words. A number is the 8 bytes of a double.
 *
 * Invariant: text is read only for valid rows. The slots of the others may point anywhere.
 */
import { closingQuote, hasEscape, skipSpace } from './json/json-tape';
import { PATH_SLOTS_AT, READ_BUFFER_AT } from './layout';

// Answers and tests: `src/engine/filter/compiled/row-conditions.ts`.
const NO_MATCH: i8 = 0;
const MATCH: i8 = 1;
const UNKNOWN: i8 = 2;
const UNDECIDED: i8 = 3;
const TESTED: i8 = 4;
const SEARCHED: i8 = 5;

const TEST_NUMBER = 0;
const TEST_EQUALS = 1;
const TEST_SUFFIX = 3;
const TEST_CONTAINS = 4;

// The comparison results (*orders*) that count as a match, as bits. A text test is negated unless they are just EQUAL.
const BELOW = 1;
const EQUAL = 2;
const ABOVE = 4;

/** Longer texts and arrays are left undecided, because the host can't check its deadline during a call. */
const SEARCHED_BYTES_MAX: usize = 256;

/** A cache of slots by their number modulo 16. An entry has a byte per row for the kind, then one for the length. */
const GATHERED: usize = memory.data(16 * 64, 16);
const GATHERED_SLOTS: usize = memory.data(16 * 4, 16);

let rowCount: usize = 0;
let validRows: u32 = 0;
let slotCount: usize = 0;
let cellCount: usize = 0;
/** The rows that the current condition leaves to the host. */
let undecidedRows: u32 = 0;

/** Selects the first `rows` rows of a table that has `slots` slots in a row and `cells` in all. */
export function beginRows(rows: usize, valid: u32, slots: usize, cells: usize): void {
  rowCount = rows;
  validRows = valid;
  slotCount = slots;
  cellCount = cells;
  for (let at: usize = 0; at < 64; at += 16) v128.store(GATHERED_SLOTS + at, i32x4.splat(-1));
}

/** Tests the condition at `at` and stores its bounds (see `row-filters.ts`) at `into`. Returns where it ends. */
export function testCondition(at: usize, into: usize): usize {
  const slot = <usize>load<u32>(at, 16);
  const test = load<i32>(at, 20);
  const orders = load<i32>(at, 24);
  const entry = gather(slot);
  const low = i8x16.swizzle(v128.load(at), v128.load(entry));
  const high = i8x16.swizzle(v128.load(at), v128.load(entry, 16));
  const tested = rowsWith(low, high, TESTED);
  const searched = rowsWith(low, high, SEARCHED);
  let matches = rowsWith(low, high, MATCH);
  undecidedRows = rowsWith(low, high, UNDECIDED);
  let next = at + 32;
  for (let left = load<i32>(at, 28); left > 0; left--) {
    const length = <usize>load<u32>(next);
    const literal = next + 4;
    if (test == TEST_NUMBER) matches |= orderedRows(tested, slot, load<f64>(literal), orders);
    else if (test == TEST_CONTAINS) matches |= containingRows(tested, searched, slot, literal, length);
    else {
      const alike = test == TEST_EQUALS ? rowsWith(v128.load(entry, 32), v128.load(entry, 48), <i8>length) : tested;
      matches |= textRows(tested & alike, slot, test, literal, length) ^ (orders == EQUAL ? 0 : tested);
    }
    next = literal + ((length + 3) & ~3);
  }
  const unrefuted = matches | rowsWith(low, high, UNKNOWN);
  v128.store(into, i32x4(matches, matches | undecidedRows, unrefuted, unrefuted | undecidedRows));
  return next;
}

/** Returns the slot's entry in GATHERED. Lengths are modulo 256. */
function gather(slot: usize): usize {
  const entry = GATHERED + ((slot & 15) << 6);
  const tag = GATHERED_SLOTS + ((slot & 15) << 2);
  if (load<usize>(tag) == slot) return entry;
  store<usize>(tag, slot);
  const starts = PATH_SLOTS_AT + cellCount * 16;
  const ends = PATH_SLOTS_AT + cellCount * 20;
  const kinds = PATH_SLOTS_AT + cellCount * 24;
  const step = slotCount;
  for (let to = entry, end = entry + rowCount, cell = slot; to < end; to++, cell += step) {
    store<u8>(to, load<u8>(kinds + cell));
    store<u8>(to, load<u32>(ends + (cell << 2)) - load<u32>(starts + (cell << 2)), 32);
  }
  return entry;
}

/** The valid rows whose byte among these 32 is `byte`. */
function rowsWith(low: v128, high: v128, byte: i8): u32 {
  const wanted = i8x16.splat(byte);
  return (i8x16.bitmask(i8x16.eq(low, wanted)) | (i8x16.bitmask(i8x16.eq(high, wanted)) << 16)) & validRows;
}

/** NaN is neither below, equal to nor above the literal. It is left to the host. */
function orderedRows(rows: u32, slot: usize, literal: f64, orders: i32): u32 {
  let below: u32 = 0;
  let above: u32 = 0;
  let equal: u32 = 0;
  for (let left = rows; left != 0; left &= left - 1) {
    const row = ctz(left);
    const value = load<f64>(PATH_SLOTS_AT + ((<usize>row * slotCount + slot) << 3));
    below |= u32(value < literal) << row;
    above |= u32(value > literal) << row;
    equal |= u32(value == literal) << row;
  }
  undecidedRows |= rows & ~(below | equal | above);
  return (orders & BELOW ? below : 0) | (orders & EQUAL ? equal : 0) | (orders & ABOVE ? above : 0);
}

/** The rows whose text equals the literal, starts with it or ends with it. */
function textRows(rows: u32, slot: usize, test: i32, literal: usize, length: usize): u32 {
  const starts = PATH_SLOTS_AT + (cellCount << 4) + (slot << 2);
  const ends = starts + (cellCount << 2);
  const step = slotCount << 2;
  const spareMax: usize = test == TEST_EQUALS ? 0 : <usize>i32.MAX_VALUE;
  const head = v128.load(literal);
  const headBits = length < 16 ? (1 << (<i32>length)) - 1 : 0xffff;
  let found: u32 = 0;
  // PERF: for a literal of up to 16 bytes, no branch depends on the text.
  for (let left = rows; left != 0; left &= left - 1) {
    const row = ctz(left);
    const start = <usize>load<u32>(starts + <usize>row * step);
    // This wraps around if the text is too short.
    const spare = <usize>load<u32>(ends + <usize>row * step) - start - length;
    const fits = spare <= spareMax;
    const from = READ_BUFFER_AT + start + (test == TEST_SUFFIX ? spare * usize(fits) : 0);
    let holds = u32(fits) & u32((i8x16.bitmask(i8x16.ne(v128.load(from), head)) & headBits) == 0);
    if (length > 16 && holds != 0) holds = u32(isSame(from, literal, length));
    found |= holds << row;
  }
  return found;
}

/** The rows of `texts` that contain the literal, and those of `arrays` that have it as an element. */
function containingRows(texts: u32, arrays: u32, slot: usize, literal: usize, length: usize): u32 {
  let found: u32 = 0;
  for (let left = texts | arrays; left != 0; left &= left - 1) {
    const row = ctz(left);
    const cell = PATH_SLOTS_AT + (cellCount << 4) + ((<usize>row * slotCount + slot) << 2);
    const start = READ_BUFFER_AT + load<u32>(cell);
    const end = READ_BUFFER_AT + load<u32>(cell + (cellCount << 2));
    let answer = UNDECIDED;
    if (end - start <= SEARCHED_BYTES_MAX) {
      answer = (arrays >> row) & 1 ? findElement(start, literal, length) : i8(hasText(start, end, literal, length));
    }
    found |= u32(answer == MATCH) << row;
    undecidedRows |= u32(answer == UNDECIDED) << row;
  }
  return found;
}

function hasText(start: usize, end: usize, literal: usize, length: usize): bool {
  if (length == 0) return true;
  const first = v128.load8_splat(literal);
  for (let at = start; at + length <= end; at += 16) {
    for (let places = i8x16.bitmask(i8x16.eq(v128.load(at), first)); places != 0; places &= places - 1) {
      const from = at + <usize>ctz(places);
      if (from + length <= end && isSame(from, literal, length)) return true;
    }
  }
  return false;
}

/** Searches a valid JSON array. Gives up with UNDECIDED at the first element that isn't a string without escapes. */
function findElement(array: usize, literal: usize, length: usize): i8 {
  let at = skipSpace(array + 1);
  while (load<u8>(at) == 0x22) {
    const close = closingQuote(at + 1);
    if (hasEscape) return UNDECIDED;
    if (close - at - 1 == length && isSame(at + 1, literal, length)) return MATCH;
    at = skipSpace(close + 1);
    if (load<u8>(at) == 0x2c) at = skipSpace(at + 1);
  }
  return load<u8>(at) == 0x5d ? NO_MATCH : UNDECIDED;
}

/** Compares `length` bytes, and loads up to 15 more. */
function isSame(one: usize, other: usize, length: usize): bool {
  for (let at: usize = 0; at < length; at += 16) {
    const differences = i8x16.bitmask(i8x16.ne(v128.load(one + at), v128.load(other + at)));
    if (differences != 0) return at + <usize>ctz(differences) >= length;
  }
  return true;
}
