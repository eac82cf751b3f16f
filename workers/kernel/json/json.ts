/**
 * The entry point of the JSON parser (docs/contract/codecs.md §2). For each payload in a batch, it validates the bytes
 * (`json-bitmaps.ts`) and copies the values that a filter reads into *slots* (`json-values.ts`). A fast path for
 * payloads with a known structure, the shape cache (`shapes/shapes.ts`), is tried first, and does both for most.
 *
 * Traps:
 * - A string's backslash can be in the next 64-byte block.
 * - The last duplicate key wins, so a failed test doesn't allow an early exit.
 * - Reads go up to 64 bytes past a record. Pad the read buffer and mask the tail.
 * - Nesting can reach 127 levels, which doesn't fit a 64-bit stack.
 * - Control bytes next to a scalar can make a token loop spin forever. Fuzz with a timeout.
 * - Node's parser is not a reference on its own. Decoding repairs invalid UTF-8, and `JSON.parse` accepts lone
 *   surrogates and rounds integers above 2^53.
 */
import { FRAME_ROWS, FRAMES_AT, READ_BUFFER_AT, WALKER_SHAPES_AT } from '../layout';
import { isSpace, mapPayload } from './json-bitmaps';
import { findValues, hasComma } from './json-values';
import { isLenientJson, depthMax, openPathRow, payloadBytesMax, slotCount } from '../paths';
import { fillSlotsByShape } from './shapes/fill-slots';
import { hasKnownShape } from './shapes/shapes';

// Error codes (*reasons*), as in `src/core/record/verdict.ts`.
const NO_REASON: u8 = 0;
const MALFORMED: u8 = 6;
const TOO_LARGE: u8 = 7;
const TOO_DEEP: u8 = 8;

/** The bytes EF BB BF, as a little-endian load sees them. */
const BYTE_ORDER_MARK: u32 = 0xbfbbef;

// Columns of the frame table: `src/core/kernel.ts`.
const PAYLOAD_STARTS: usize = FRAMES_AT + <usize>FRAME_ROWS * 20;
const PAYLOAD_ENDS: usize = FRAMES_AT + <usize>FRAME_ROWS * 24;
export const PAYLOAD_REASONS: usize = FRAMES_AT + <usize>FRAME_ROWS * 32;

/**
 * Walks the payloads of `count` rows of the frame table, starting at `first`. Stores a reason for each, and fills a row
 * of slots for each valid one. Slot row 0 belongs to `first`.
 */
export function walkJson(first: i32, count: i32): void {
  for (let row = 0; row < count; row++) {
    const column = <usize>(first + row);
    const start = READ_BUFFER_AT + load<u32>(PAYLOAD_STARTS + (column << 2));
    const end = READ_BUFFER_AT + load<u32>(PAYLOAD_ENDS + (column << 2));
    store<u8>(PAYLOAD_REASONS + column, walkOne(start, end, <usize>row));
  }
}

function walkOne(start: usize, end: usize, row: usize): u8 {
  if (end - start > payloadBytesMax()) return TOO_LARGE;
  let root = start;
  if ((load<u32>(start) & 0xffffff) == BYTE_ORDER_MARK && end - start >= 3 && isLenientJson()) root += 3;
  while (root < end && isSpace(load<u8>(root))) root++;
  if (root == end) return MALFORMED;
  if ((load<u8>(root) & 0xdf) != 0x5b) return walkScalar(root, end, row) ? NO_REASON : faultOf(root, end);
  if (hasKnownShape(WALKER_SHAPES_AT, root, end, depthMax(), slotCount() != 0)) {
    openPathRow(row);
    fillSlotsByShape();
    return NO_REASON;
  }
  if (!mapPayload(root, end, depthMax(), isLenientJson())) return faultOf(root, end);
  fillRow(root, row);
  return NO_REASON;
}

/**
 * Walks a root that is no container, and returns whether it is valid. Both stages rely on a closing bracket, so `12` is
 * read as `[12]`. The two bytes around it are borrowed for that, and put back.
 */
function walkScalar(root: usize, end: usize, row: usize): bool {
  const before = load<u8>(root - 1);
  const behind = load<u8>(end);
  store<u8>(root - 1, 0x5b);
  store<u8>(end, 0x5d);
  const isValid = mapPayload(root - 1, end + 1, 1, isLenientJson()) && !hasComma();
  if (isValid) fillRow(root, row);
  store<u8>(root - 1, before);
  store<u8>(end, behind);
  return isValid;
}

function fillRow(root: usize, row: usize): void {
  if (slotCount() == 0) return;
  openPathRow(row);
  findValues(root);
}

function faultOf(start: usize, end: usize): u8 {
  return exceedsDepth(start, end, depthMax()) ? TOO_DEEP : MALFORMED;
}

/**
 * True if brackets outside strings nest deeper than `max` anywhere, even in invalid JSON. The count never falls below
 * zero and ignores other errors. An unterminated string hides everything after it.
 */
function exceedsDepth(start: usize, end: usize, max: i32): bool {
  let depth = 0;
  let at = start;
  while (at < end) {
    const byte = <u32>load<u8>(at++);
    if (byte == 0x22) {
      while (at < end && load<u8>(at) != 0x22) at += load<u8>(at) == 0x5c ? 2 : 1;
      at++;
    } else if (byte == 0x7b || byte == 0x5b) {
      if (++depth > max) return true;
    } else if ((byte == 0x7d || byte == 0x5d) && depth > 0) depth--;
  }
  return false;
}
