/**
 * Stage two of the JSON parser. It uses the bitmaps of a valid payload (`json-bitmaps.ts`) to copy the values that a
 * filter reads (*wanted* paths, `paths.ts`) into *slots*.
 *
 * In an object, it jumps from one key's closing quote to the next, including the keys of nested objects. The last two
 * bytes of a key rule out nearly all of them, and the depth is computed only for the rest. To find the end of a wanted
 * container, it counts brackets a block at a time.
 *
 * Invariants: nothing is validated again. Taking a value first clears the slots below it, so the last of several
 * duplicate keys wins. Recursion is no deeper than the longest wanted path.
 */
import {
  BACKSLASHES,
  BRACKETS,
  COMMAS,
  hasBackslash,
  KEYS,
  OPENS,
  origin,
  QUOTES,
  rootEnd,
  ROW_BYTES,
} from './json-bitmaps';
import { KEY_AT, unescapeKey } from './json-unescape';
import { NUMBER_START_MAX, putJsonNumber } from './json-numbers';
import { BITMAPS_AT, READ_BUFFER_AT } from '../layout';
import {
  belowEndOf,
  belowOf,
  childByKey,
  firstIndexOf,
  indexOf,
  isMarked,
  keyMarksOf,
  nextIndexOf,
  nodeAt,
  NONE,
  slotOf,
} from '../paths';
import {
  clearSlots,
  putKind,
  putRange,
  SLOT_ARRAY,
  SLOT_FALSE,
  SLOT_NULL,
  SLOT_OBJECT,
  SLOT_STRING,
  SLOT_STRING_ESCAPED,
  SLOT_TRUE,
} from '../slots';

const OBJECT_OPEN: u32 = 0x7b;
const ARRAY_OPEN: u32 = 0x5b;
const QUOTE: u32 = 0x22;
const EVERY_BIT: u64 = u64.MAX_VALUE;

/** True if a key in the current payload contains an escape. */
let hasEscapedKey: bool = false;

/** Fills the current row of slots from the value at `root`, in the payload whose bitmaps were made last. */
export function findValues(root: usize): void {
  hasEscapedKey = hasBackslash && isKeyEscaped();
  take(0, root, 0);
}

/** True if the payload whose bitmaps were made last has a comma outside its strings. */
export function hasComma(): bool {
  const end = rowOf(rootEnd);
  for (let row = BITMAPS_AT; row <= end; row += ROW_BYTES) if (load<u64>(row, COMMAS) != 0) return true;
  return false;
}

/** True if the first quote after some backslash closes a key. */
function isKeyEscaped(): bool {
  let carry: u64 = 0;
  const end = rowOf(rootEnd);
  for (let row = BITMAPS_AT; row <= end; row += ROW_BYTES) {
    // Adding a backslash's bit to the non-quote bits carries up to the next quote.
    const others = ~load<u64>(row, QUOTES);
    const backslashes = load<u64>(row, BACKSLASHES);
    const reached = others + (backslashes | carry);
    carry = u64(reached < others);
    if ((reached & load<u64>(row, KEYS)) != 0) return true;
  }
  return false;
}

/**
 * Fills the slots of node `index` and its descendants from the value at `at`, which is nested `depth` deep. Returns the
 * closing bracket's address if the value is a container that was read, otherwise `at`.
 */
function take(index: i32, at: usize, depth: i32): usize {
  const node = nodeAt(index);
  const slot = slotOf(node);
  const below = belowOf(node);
  const belowEnd = belowEndOf(node);
  if (below != belowEnd) clearSlots(below, belowEnd);
  const byte = <u32>load<u8>(at);
  if (byte == OBJECT_OPEN || byte == ARRAY_OPEN) {
    const isObject = byte == OBJECT_OPEN;
    const isWantedInside = isObject ? keyMarksOf(node) != 0 : firstIndexOf(node) != NONE;
    if (slot == NONE && !isWantedInside) return at;
    const end = at == origin ? rootEnd : closingBracket(at);
    if (slot != NONE) {
      putKind(slot, isObject ? SLOT_OBJECT : SLOT_ARRAY);
      putRange(slot, at - READ_BUFFER_AT, end + 1 - READ_BUFFER_AT);
    }
    if (isWantedInside) {
      if (isObject) takeMembers(node, at, end, depth + 1);
      else takeElements(node, at, end, depth + 1);
    }
    return end;
  }
  if (slot == NONE) return at;
  if (byte == QUOTE) {
    const end = closingQuote(at + 1);
    putKind(slot, hasBackslash && holdsBackslash(at + 1, end) ? SLOT_STRING_ESCAPED : SLOT_STRING);
    putRange(slot, at + 1 - READ_BUFFER_AT, end - READ_BUFFER_AT);
  } else if (byte <= NUMBER_START_MAX) putRange(slot, at - READ_BUFFER_AT, putJsonNumber(slot, at) - READ_BUFFER_AT);
  else if (byte == 0x74) putKind(slot, SLOT_TRUE);
  else if (byte == 0x66) putKind(slot, SLOT_FALSE);
  else putKind(slot, SLOT_NULL);
  return at;
}

/** Takes the wanted members of the object with brackets at `start` and `end`. Its keys are nested `depth` deep. */
function takeMembers(node: usize, start: usize, end: usize, depth: i32): void {
  // An escape may disguise a key's last bytes, so no key can be ruled out by them.
  const marks = hasEscapedKey ? EVERY_BIT : keyMarksOf(node);
  let row = rowOf(start);
  let base = baseOf(start);
  let keys = load<u64>(row, KEYS) & bitsFrom(start);
  // How many containers are open where the block of `counted` begins.
  let counted = row;
  let open = depth - nesting(row, ~bitsPast(start));
  while (true) {
    while (keys != 0) {
      const bit = keys & (0 - keys);
      const keyEnd = base + <usize>ctz(keys);
      keys ^= bit;
      // PERF: this is all that most keys cost.
      if (!isMarked(marks, keyEnd)) continue;
      if (keyEnd > end) return;
      for (; counted != row; counted += ROW_BYTES) open += nesting(counted, EVERY_BIT);
      if (open + nesting(row, bit - 1) != depth) continue;
      const quotes = load<u64>(row, QUOTES) & (bit - 1);
      const key = (quotes != 0 ? base + 63 - <usize>clz(quotes) : openingQuote(row, base)) + 1;
      const child = childByWrittenKey(node, key, keyEnd);
      if (child == NONE) continue;
      const colon = keyEnd + 1;
      const at = load<u8>(colon) == 0x3a && load<u8>(colon, 1) > 0x20 ? colon + 1 : skipSpace(skipSpace(colon) + 1);
      const past = take(child, at, depth);
      if (past == at) continue;
      row = rowOf(past);
      base = baseOf(past);
      keys = load<u64>(row, KEYS) & bitsFrom(past);
      counted = row;
      open = depth - nesting(row, ~bitsPast(past));
    }
    row += ROW_BYTES;
    base += 64;
    if (base > end) return;
    keys = load<u64>(row, KEYS);
  }
}

/** Returns opening minus closing brackets among the bytes that `mask` selects in a block. */
function nesting(row: usize, mask: u64): i32 {
  return ((<i32>popcnt(load<u64>(row, OPENS) & mask)) << 1) - <i32>popcnt(load<u64>(row, BRACKETS) & mask);
}

function childByWrittenKey(node: usize, start: usize, end: usize): i32 {
  if (hasEscapedKey && holdsBackslash(start, end)) {
    const length = unescapeKey(start, end);
    return length < 0 ? NONE : childByKey(node, KEY_AT, <usize>length);
  }
  return childByKey(node, start, end - start);
}

/** Takes the wanted elements of the array with brackets at `start` and `end`. They are nested `depth` deep. */
function takeElements(node: usize, start: usize, end: usize, depth: i32): void {
  const first = skipSpace(start + 1);
  if (first == end) return;
  let next = firstIndexOf(node);
  if (indexOf(nodeAt(next)) == 0) {
    take(next, first, depth);
    next = nextIndexOf(nodeAt(next));
  }
  let index: u32 = 0;
  // Containers that are open inside the array.
  let nested = 0;
  let row = rowOf(start);
  let base = baseOf(start);
  let mask = bitsPast(start);
  while (next != NONE) {
    const opens = load<u64>(row, OPENS) & mask;
    const brackets = load<u64>(row, BRACKETS) & mask;
    let marks = brackets | (load<u64>(row, COMMAS) & mask);
    for (; marks != 0; marks &= marks - 1) {
      const bit = marks & (0 - marks);
      if ((brackets & bit) != 0) {
        nested += (opens & bit) != 0 ? 1 : -1;
        if (nested < 0) return;
      } else if (nested == 0) {
        index++;
        const child = nodeAt(next);
        if (indexOf(child) == index) {
          take(next, skipSpace(base + <usize>ctz(bit) + 1), depth);
          next = nextIndexOf(child);
          if (next == NONE) return;
        }
      }
    }
    row += ROW_BYTES;
    base += 64;
    mask = EVERY_BIT;
  }
}

/** Returns the address of the bracket that matches the one at `at`. */
function closingBracket(at: usize): usize {
  let row = rowOf(at);
  let base = baseOf(at);
  const mask = bitsPast(at);
  let brackets = load<u64>(row, BRACKETS) & mask;
  let opens = load<u64>(row, OPENS) & mask;
  let depth = 1;
  while (depth != 0) {
    const closes = <i32>popcnt(brackets ^ opens);
    // PERF: if the container can't close in this block, count all its brackets at once.
    if (closes < depth) {
      depth += <i32>popcnt(opens) - closes;
      brackets = 0;
    }
    for (; brackets != 0; brackets &= brackets - 1) {
      depth += (opens & brackets & (0 - brackets)) != 0 ? 1 : -1;
      if (depth == 0) return base + <usize>ctz(brackets);
    }
    row += ROW_BYTES;
    base += 64;
    brackets = load<u64>(row, BRACKETS);
    opens = load<u64>(row, OPENS);
  }
  return base;
}

/** Finds the opening quote of a string that starts before the block of `row`. That block starts at `base`. */
function openingQuote(row: usize, base: usize): usize {
  let quotes: u64 = 0;
  while (quotes == 0) {
    row -= ROW_BYTES;
    base -= 64;
    quotes = load<u64>(row, QUOTES);
  }
  return base + 63 - <usize>clz(quotes);
}

/** Finds the closing quote of the string whose contents start at `from`. */
function closingQuote(from: usize): usize {
  let row = rowOf(from);
  let base = baseOf(from);
  let quotes = load<u64>(row, QUOTES) & bitsFrom(from);
  while (quotes == 0) {
    row += ROW_BYTES;
    base += 64;
    quotes = load<u64>(row, QUOTES);
  }
  return base + <usize>ctz(quotes);
}

/** The row of the block that holds the byte at `at`, and where that block begins. */
function rowOf(at: usize): usize {
  return BITMAPS_AT + ((at - origin) >> 6) * ROW_BYTES;
}
function baseOf(at: usize): usize {
  return origin + ((at - origin) & ~63);
}

/** Masks that select the rest of a block, with and without the byte at `at`. */
function bitsFrom(at: usize): u64 {
  const offset = <u64>(at - origin);
  return EVERY_BIT << offset;
}
function bitsPast(at: usize): u64 {
  return bitsFrom(at) << 1;
}

/** True if `from`…`to` contains a backslash. */
export function holdsBackslash(from: usize, to: usize): bool {
  const backslash = i8x16.splat(0x5c);
  let at = from;
  for (; at + 16 <= to; at += 16) if (v128.any_true(i8x16.eq(v128.load(at), backslash))) return true;
  for (; at < to; at++) if (load<u8>(at) == 0x5c) return true;
  return false;
}

function skipSpace(from: usize): usize {
  let at = from;
  while (load<u8>(at) <= 0x20) at++;
  return at;
}
