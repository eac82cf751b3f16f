/**
 * The strict CBOR parser (*walker*). It reads a payload once, validates all of it, and copies the values that a filter
 * reads (*wanted* paths, `cbor-tree.ts`) into *slots* (docs/contract/codecs.md §2).
 *
 * Invariants: bytes past the payload may be loaded but never affect the result. The walk is a single loop with one
 * stack entry per nesting level. It reports the first error in reading order: a duplicate key comes before its value,
 * and depth is checked before a value's first byte.
 */
import {
  ARRAY,
  contentAt,
  countAt,
  INLINE_ARGUMENTS,
  isDoubtful,
  MAP,
  pastOdd,
  pastText,
  plainSize,
  shortText,
  SHORT_TEXT_BYTES,
  TEXT,
} from './cbor-heads';
import { beginMaps, cellOf, freeCell, isTaken, LEVEL_BYTES_LOG, nextStamp, putKey, SMALL_MAP_KEYS } from './cbor-keys';
import {
  childByKey,
  depthMax,
  firstIndexOf,
  hashOf,
  hashOfText,
  indexOf,
  isMarked,
  keyMarksOf,
  nextIndexOf,
  NO_NODE,
  payloadBytesMax,
  ROOT,
  slotCount,
  slotOf,
} from './cbor-tree';
import { putItem } from './cbor-values';
import { beginWideMaps, closeWideMap, closeWideMaps, openWideMap, pushWideKey } from './cbor-wide-keys';
import { CBOR_CELLS_AT, CBOR_SLOTS_AT, READ_BUFFER_AT } from '../layout';
import { openRow, putEnd, putKind, putRange, SLOT_ARRAY, SLOT_OBJECT } from '../slots';
import { isText } from '../texts';

// Error codes (*reasons*), as in `src/core/record/verdict.ts`.
const NO_REASON: i32 = 0;
const MALFORMED: i32 = 6;
const TOO_LARGE: i32 = 7;
const TOO_DEEP: i32 = 8;

const INFO: u32 = 31;
const NO_SLOT: i32 = -1;

/** The stack. Each level holds the open container's slot and the state to restore when it ends. */
const LEVELS: usize = memory.data(128 * 32, 16);
const LEVEL_BYTES: usize = 32;
const LEVEL_BYTES_BITS: usize = 5;

/**
 * The value of `cells` inside an array, and inside a *wide* map (over SMALL_MAP_KEYS keys). Neither has a key table.
 */
const IN_ARRAY: usize = 0;
const IN_WIDE_MAP: usize = 1;

/** Walks the payload at `start`…`end` of the read buffer. Returns a reason, or NO_REASON after filling the slots. */
export function walkCbor(start: i32, end: i32): i32 {
  if (<usize>(end - start) > payloadBytesMax()) return TOO_LARGE;
  openRow(CBOR_SLOTS_AT, 1, slotCount(), 0);
  beginMaps();
  beginWideMaps();
  const reason = walk(READ_BUFFER_AT + <usize>start, READ_BUFFER_AT + <usize>end);
  // A wide map that is still open may have had a duplicate key, which comes first.
  return reason == TOO_DEEP && !closeWideMaps() ? MALFORMED : reason;
}

function walk(start: usize, end: usize): i32 {
  const deepest = LEVELS + depthMax() * LEVEL_BYTES;
  let p = start;
  let level = LEVELS;
  // The state of the open container: its remaining entries, a map's key table and stamp, its node and key marks, the
  // next wanted element's node, and the value that `left` will have at that element.
  let left = 1;
  let cells = IN_ARRAY;
  let stamp: u32 = 0;
  let node = NO_NODE;
  let marks: u64 = 0;
  let wanted = NO_NODE;
  let wantedLeft = 0;
  // The node of the item that is read.
  let child = ROOT;
  // Each iteration either closes a container or reads one item, with its key if it is in a map.
  while (true) {
    if (left == 0) {
      if (level == LEVELS) return p == end ? NO_REASON : MALFORMED;
      if (cells == IN_WIDE_MAP && !closeWideMap()) return MALFORMED;
      level -= LEVEL_BYTES;
      left = load<i32>(level);
      cells = load<u32>(level, 4);
      stamp = load<u32>(level, 8);
      node = load<u32>(level, 12);
      wanted = load<u32>(level, 16);
      wantedLeft = load<i32>(level, 20);
      marks = node == NO_NODE ? 0 : keyMarksOf(node);
      const slot = load<i32>(level, 24);
      if (slot != NO_SLOT) putEnd(slot, p - READ_BUFFER_AT);
      continue;
    }
    if (p >= end) return MALFORMED;
    if (cells != IN_ARRAY) {
      const key = p;
      const length = <u32>load<u8>(key) - TEXT;
      let hash: u64;
      if (length <= SHORT_TEXT_BYTES) {
        const content = shortText(key + 1, length);
        p = key + 1 + <usize>length;
        if (p >= end || (i8x16.bitmask(content) != 0 && !isText(key + 1, length))) return MALFORMED;
        hash = hashOf(content, length);
      } else {
        p = pastText(key, end);
        if (p == 0 || p >= end) return MALFORMED;
        const from = contentAt(key);
        hash = hashOfText(from, <u32>(p - from));
      }
      if (cells == IN_WIDE_MAP) pushWideKey(key);
      else {
        let cell = cellOf(cells, hash);
        if (isTaken(cell, stamp)) {
          cell = freeCell(cells, cell, stamp, key, p);
          if (cell == 0) return MALFORMED;
        }
        putKey(cell, stamp, key);
      }
      if (isMarked(marks, hash)) {
        const from = contentAt(key);
        child = childByKey(node, hash, from, <u32>(p - from));
      }
    } else if (left == wantedLeft) {
      child = wanted;
      wanted = nextIndexOf(child);
      wantedLeft = leftAtNext(child, wanted, left);
    }
    left--;

    const head = <u32>load<u8>(p);
    const from = p;
    if (head - ARRAY < 0x40) {
      const info = head & INFO;
      const count = info < INLINE_ARGUMENTS ? <i32>info : countAt(p, end);
      if (count < 0) return MALFORMED;
      p = info < INLINE_ARGUMENTS ? p + 1 : contentAt(p);
      if (<usize>count > (head < MAP ? end - p : (end - p) >> 1)) return MALFORMED;
      if (count != 0) {
        if (level >= deepest) return head >= MAP && pastText(p, end) == 0 ? MALFORMED : TOO_DEEP;
        store<i32>(level, left);
        store<u32>(level, <u32>cells, 4);
        store<u32>(level, stamp, 8);
        store<u32>(level, <u32>node, 12);
        store<u32>(level, <u32>wanted, 16);
        store<i32>(level, wantedLeft, 20);
        store<i32>(level, child == NO_NODE ? NO_SLOT : openSlot(child, head, from), 24);
        left = count;
        node = child;
        child = NO_NODE;
        marks = 0;
        wanted = NO_NODE;
        wantedLeft = 0;
        if (head < MAP) {
          cells = IN_ARRAY;
          if (node != NO_NODE) {
            wanted = firstIndexOf(node);
            wantedLeft = leftAtFirst(wanted, left);
          }
        } else {
          if (node != NO_NODE) marks = keyMarksOf(node);
          if (count > SMALL_MAP_KEYS) {
            cells = IN_WIDE_MAP;
            openWideMap();
          } else {
            cells = CBOR_CELLS_AT + ((level - LEVELS) << (LEVEL_BYTES_LOG - LEVEL_BYTES_BITS));
            stamp = nextStamp();
          }
        }
        level += LEVEL_BYTES;
        continue;
      }
    } else {
      p = pastItem(p, end, head);
      if (p == 0) return MALFORMED;
    }
    if (child != NO_NODE) {
      putItem(child, from, p);
      child = NO_NODE;
    }
  }
}

/** Returns the end of the scalar at `p`, or 0 if it is malformed. */
function pastItem(p: usize, end: usize, head: u32): usize {
  const size = plainSize(head);
  if (size == 0) return pastOdd(p, end);
  const past = p + size;
  return past > end || (isDoubtful(p, head) && pastOdd(p, end) == 0) ? 0 : past;
}

/** Fills the slot of `node` for the container at `from`, except for its end. Returns the slot or NO_SLOT. */
function openSlot(node: usize, head: u32, from: usize): i32 {
  const slot = slotOf(node);
  if (slot < 0) return NO_SLOT;
  putKind(slot, head < MAP ? SLOT_ARRAY : SLOT_OBJECT);
  putRange(slot, from - READ_BUFFER_AT, from - READ_BUFFER_AT);
  return slot;
}

/** Returns how many of `count` elements remain when `wanted` is reached, or 0 if it never is. */
function leftAtFirst(wanted: usize, count: i32): i32 {
  if (wanted == NO_NODE || indexOf(wanted) >= <u32>count) return 0;
  return count - <i32>indexOf(wanted);
}

/** Like `leftAtFirst`, given that `left` elements remained at `child`. */
function leftAtNext(child: usize, wanted: usize, left: i32): i32 {
  if (wanted == NO_NODE) return 0;
  const further = indexOf(wanted) - indexOf(child);
  return further >= <u32>left ? 0 : left - <i32>further;
}
