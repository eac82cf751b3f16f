/**
 * Skips JSON values and members that a rewrite for hidden fields keeps or removes whole
 * (`src/engine/rewrite/json/tokens.ts`). Positions are relative to the read buffer.
 *
 * Invariant: the positions lie in the JSON that `mapJson` accepted last, and no other payload's bitmaps were built
 * since.
 */
import { BITMAPS_AT, PAYLOAD_BYTES, READ_BUFFER_AT } from '../layout';
import { BRACKETS, COMMAS, isSpace, mapPayload, OPENS, origin, ROW_BYTES } from './json-bitmaps';

/** True if `start`…`end` is a valid object or array, with no white space before it. */
export function mapJson(start: usize, end: usize, maxDepth: i32, isLenientJson: bool): bool {
  const root = READ_BUFFER_AT + start;
  if (end == start || end - start > PAYLOAD_BYTES || (load<u8>(root) & 0xdf) != 0x5b) return false;
  return mapPayload(root, READ_BUFFER_AT + end, maxDepth, isLenientJson);
}

/** Returns the end of the value at `start`, which isn't the root. */
export function skipJsonValue(start: usize): usize {
  return beforeSpace(separatorAfter(READ_BUFFER_AT + start)) - READ_BUFFER_AT;
}

/**
 * Steps over the members from `start` on, up to one whose name has an escape or a bit in `names`. Returns the end of
 * the last one's value, or `start` if there is none. `FieldRule.nameBits` says which bit a name has.
 */
export function skipJsonMembers(start: usize, names: u32): usize {
  let end = READ_BUFFER_AT + start;
  let at = end;
  while (!mayBeNamed(at + 1, names)) {
    at = separatorAfter(at);
    end = beforeSpace(at);
    if (load<u8>(at) != 0x2c) break;
    do at++;
    while (isSpace(load<u8>(at)));
  }
  return end - READ_BUFFER_AT;
}

/**
 * True if a member's name may be in the Bloom filter `names`. Only the part before the first dot is hashed, because a
 * path may match the parts of a name one by one.
 */
function mayBeNamed(name: usize, names: u32): bool {
  let end = name;
  let stops = 0;
  for (; stops == 0; end += 16) {
    const bytes = v128.load(end);
    const ends = v128.or(i8x16.eq(bytes, i8x16.splat(0x22)), i8x16.eq(bytes, i8x16.splat(0x2e)));
    stops = i8x16.bitmask(v128.or(ends, i8x16.eq(bytes, i8x16.splat(0x5c))));
  }
  end += <usize>ctz(stops) - 16;
  return end == name || load<u8>(end) == 0x5c || ((names >> (<u32>load<u8>(name) + <u32>(end - name))) & 1) != 0;
}

/** Returns the first comma or closing bracket from `at` on that belongs to the container around `at`. */
function separatorAfter(at: usize): usize {
  let depth = 0;
  let wanted = u64.MAX_VALUE << (<u64>((at - origin) & 63));
  let index = (at - origin) >> 6;
  let bits: u64 = 0;
  while (depth >= 0) {
    const row = BITMAPS_AT + index * ROW_BYTES;
    bits = (load<u64>(row, BRACKETS) | (depth == 0 ? load<u64>(row, COMMAS) : 0)) & wanted;
    if (bits == 0) {
      index++;
      wanted = u64.MAX_VALUE;
    } else {
      depth += (load<u64>(row, OPENS) >> ctz(bits)) & 1 ? 1 : -1;
      wanted = ~(bits ^ (bits - 1));
    }
  }
  return origin + (index << 6) + <usize>ctz(bits);
}

function beforeSpace(at: usize): usize {
  while (isSpace(load<u8>(at - 1))) at--;
  return at;
}
