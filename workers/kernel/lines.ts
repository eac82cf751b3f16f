/**
 * Reads the lines of an `ndjson` segment into the table of records that `frames.ts` describes (docs/contract/formats.md
 * §4).
 *
 * It takes only the usual case: a line with text that ends in a line feed. It stops before an unfinished line or a long
 * run of white space, and the TypeScript reader (`src/engine/segment/ndjson/lines.ts`) goes on from there.
 *
 * Invariant: up to 63 bytes after `end` are loaded, but they never change the result.
 */
import { storeLine } from './frames';
import { isSpace } from './json/json-bitmaps';
import { READ_BUFFER_AT } from './layout';

const LINE_FEED: u8 = 0x0a;
const CARRIAGE_RETURN: u8 = 0x0d;
const BYTE_ORDER_MARK_START: u8 = 0xef;

/**
 * Most white space before a line's text, blank lines included. TypeScript skips longer runs, and checks its deadline.
 */
const SPACE_BYTES_MAX: i32 = 256;

/**
 * Reads up to `most` lines (at most FRAME_ROWS) from `at`…`end` of the read buffer, and returns how many it read. The
 * first gets `firstOffset`. A row covers its line without the `\n` or `\r\n`. With `numbersLines`, it also stops before
 * a blank line and a byte order mark.
 */
export function readLines(at: i32, end: i32, most: i32, firstOffset: f64, numbersLines: bool): i32 {
  let row: i32 = 0;
  for (; row < most; row++) {
    const spaceEnd = min(end, at + SPACE_BYTES_MAX);
    const start = at;
    let text = at;
    for (; text < spaceEnd && isSpace(byteAt(text)); text++) {
      if (byteAt(text) == LINE_FEED) at = text + 1;
    }
    if (text == spaceEnd) break;
    if (numbersLines && (at > start || byteAt(at) == BYTE_ORDER_MARK_START)) break;
    const feed = findLineFeed(text, end);
    if (feed >= end) break;
    storeLine(row, firstOffset + <f64>row, at, feed - i32(byteAt(feed - 1) == CARRIAGE_RETURN));
    at = feed + 1;
  }
  return row;
}

function byteAt(at: i32): u8 {
  return load<u8>(READ_BUFFER_AT + <usize>at);
}

/** Returns the position of the first line feed from `at` on. If there is none before `end`, returns `end` or more. */
function findLineFeed(at: i32, end: i32): i32 {
  const feeds = i8x16.splat(LINE_FEED);
  for (; at < end; at += 64) {
    const block = READ_BUFFER_AT + <usize>at;
    const first = i8x16.eq(v128.load(block), feeds);
    const second = i8x16.eq(v128.load(block, 16), feeds);
    const third = i8x16.eq(v128.load(block, 32), feeds);
    const fourth = i8x16.eq(v128.load(block, 48), feeds);
    if (!v128.any_true(v128.or(v128.or(first, second), v128.or(third, fourth)))) continue;
    const low = <u32>(i8x16.bitmask(first) | (i8x16.bitmask(second) << 16));
    const high = <u32>(i8x16.bitmask(third) | (i8x16.bitmask(fourth) << 16));
    return at + <i32>ctz(<u64>low | ((<u64>high) << 32));
  }
  return end;
}
