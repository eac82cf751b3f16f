/**
 * The lenient CBOR parser, which also accepts indefinite lengths, tags and repeated keys (docs/contract/codecs.md
 * "Lenient CBOR"). It is separate from the strict one in `cbor.ts`, which relies on known counts and rejects repeated
 * keys. Both read the filter's paths from `cbor-tree.ts`, and copy the values at those paths into *slots*.
 *
 * Invariants: bytes past the payload may be loaded but never affect the result. The depth limit bounds recursion. Each
 * function returns the end of what it read, or 0 at the first error.
 */
import { isPlainKey, pastChunks, pastOddKey, unescapeCbor } from './cbor-chunks';
import {
  ARRAY,
  BREAK,
  BYTES,
  contentAt,
  countAt,
  INDEFINITE,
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
import { isTag, isUuid, pastTaggedNumber, pastTags, putOddNumber } from './cbor-tags';
import {
  childByKey,
  clearSubtree,
  depthMax,
  firstIndexOf,
  hashOf,
  hashOfText,
  hasCelRules,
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
import { MEANS_BYTES, MEANS_UUID, putBytes, putItem, putType } from './cbor-values';
import { CBOR_SLOTS_AT, JSON_TEXT_AT, READ_BUFFER_AT } from '../layout';
import { openRow, putKind, putRange, SLOT_ARRAY, SLOT_OBJECT, SLOT_STRING_ESCAPED } from '../slots';
import { isText } from '../texts';

// Reasons: `src/core/record/verdict.ts`.
const NO_REASON: i32 = 0;
const MALFORMED: i32 = 6;
const TOO_LARGE: i32 = 7;
const TOO_DEEP: i32 = 8;

const ZERO: u32 = 0x30;

/** The count of a container that ends with a break. */
const UNTIL_BREAK: i32 = -1;

/** Why the walk failed, if it did. */
let failure: i32 = MALFORMED;

/** Like `walkCbor`. */
export function walkLenientCbor(start: i32, end: i32): i32 {
  if (<usize>(end - start) > payloadBytesMax()) return TOO_LARGE;
  openRow(CBOR_SLOTS_AT, 1, slotCount(), 0);
  failure = MALFORMED;
  const past = READ_BUFFER_AT + <usize>end;
  return readItem(READ_BUFFER_AT + <usize>start, past, ROOT, <i32>depthMax()) == past ? NO_REASON : failure;
}

/** `room` is the number of levels that may still open. */
function readItem(p: usize, end: usize, node: usize, room: i32): usize {
  const head = <u32>load<u8>(p);
  const past = p + plainSize(head);
  if (past == p || past > end || inline.always(isDoubtful(p, head))) return readOther(p, end, node, room);
  if (node != NO_NODE) putItem(node, p, past);
  return past;
}

/**
 * Reads an item that the fast path in `readItem` can't: a container, a long string, a tag or a possibly invalid value.
 */
function readOther(p: usize, end: usize, node: usize, room: i32): usize {
  if (p >= end) return 0;
  const head = <u32>load<u8>(p);
  if (head - ARRAY < 0x40) return readContainer(p, end, node, room);
  if (head - BYTES < 0x40) return readString(p, end, node);
  let past = p + plainSize(head);
  if (isTag(p)) {
    const item = pastTags(p, end);
    if (item != p) return item == 0 ? 0 : readTagged(p, item, end, node, room);
    past = pastTaggedNumber(p, end);
  }
  if (past <= p || past > end) return 0;
  if (node != NO_NODE && slotOf(node) >= 0) putOddNumber(slotOf(node), p);
  return past;
}

/** Reads the item that follows some tags. */
function readTagged(tags: usize, item: usize, end: usize, node: usize, room: i32): usize {
  const past = readItem(item, end, node, room);
  if (past == 0 || node == NO_NODE || slotOf(node) < 0 || !isUuid(tags, item)) return past;
  // Include the tag in the slot's range, because `cbor-tape.ts` later decodes the value from there.
  putSpan(node, SLOT_ARRAY, tags, past);
  putType(slotOf(node), MEANS_UUID);
  return past;
}

function readString(p: usize, end: usize, node: usize): usize {
  const head = <u32>load<u8>(p);
  const isChunked = (head & 31) == INDEFINITE;
  const past = isChunked ? pastChunks(p, end) : pastOdd(p, end);
  if (past == 0 || node == NO_NODE) return past;
  if (!isChunked) putItem(node, p, past);
  else {
    putSpan(node, head < TEXT ? SLOT_ARRAY : SLOT_STRING_ESCAPED, p, past);
    if (head < TEXT && slotOf(node) >= 0) putType(slotOf(node), MEANS_BYTES);
    if (head < TEXT && firstIndexOf(node) != NO_NODE) putBytes(node, JSON_TEXT_AT, unescapeCbor(p - READ_BUFFER_AT));
  }
  return past;
}

function readContainer(p: usize, end: usize, node: usize, room: i32): usize {
  const info = <u32>load<u8>(p) & 31;
  const isMap = <u32>load<u8>(p) >= MAP;
  let count = UNTIL_BREAK;
  let first = p + 1;
  if (info != INDEFINITE) {
    count = info < INLINE_ARGUMENTS ? <i32>info : countAt(p, end);
    if (count < 0) return 0;
    if (info >= INLINE_ARGUMENTS) first = contentAt(p);
    if (<usize>count > (end - first) >> usize(isMap)) return 0;
  }
  const past = isMap ? readMembers(first, end, count, node, room) : readElements(first, end, count, node, room);
  if (past != 0 && node != NO_NODE) putSpan(node, isMap ? SLOT_OBJECT : SLOT_ARRAY, p, past);
  return past;
}

function readElements(first: usize, end: usize, count: i32, node: usize, room: i32): usize {
  let p = first;
  let wanted = node == NO_NODE ? NO_NODE : firstIndexOf(node);
  for (let index = 0; index != count; index++) {
    if (p >= end) return 0;
    if (count == UNTIL_BREAK && load<u8>(p) == BREAK) return p + 1;
    if (room == 0) return tooDeep();
    let child = NO_NODE;
    if (wanted != NO_NODE && indexOf(wanted) == <u32>index) {
      child = wanted;
      wanted = nextIndexOf(child);
    }
    p = inline.always(readItem(p, end, child, room - 1));
    if (p == 0) return 0;
  }
  return p;
}

function readMembers(first: usize, end: usize, count: i32, node: usize, room: i32): usize {
  let p = first;
  const marks = node == NO_NODE ? 0 : keyMarksOf(node);
  const hasIndexes = node != NO_NODE && firstIndexOf(node) != NO_NODE && hasCelRules();
  for (let index = 0; index != count; index++) {
    if (p >= end) return 0;
    const key = p;
    const length = <u32>load<u8>(key) - TEXT;
    let mayBeWanted = marks != 0;
    if (length <= SHORT_TEXT_BYTES) {
      const content = shortText(key + 1, length);
      p = key + 1 + <usize>length;
      if (p > end || (i8x16.bitmask(content) != 0 && !isText(key + 1, length))) return 0;
      mayBeWanted = mayBeWanted && isMarked(marks, hashOf(content, length));
    } else {
      if (count == UNTIL_BREAK && load<u8>(p) == BREAK) return p + 1;
      p = isPlainKey(key) ? pastText(key, end) : pastOddKey(key, end);
      if (p == 0) return 0;
    }
    if (room == 0) return tooDeep();
    if (hasIndexes && !readByIndex(node, key, p, end, room)) return 0;
    const child = mayBeWanted ? childAt(node, key, p) : NO_NODE;
    // The key may be a repeated one, whose last value counts.
    if (child != NO_NODE) clearSubtree(child);
    p = inline.always(readItem(p, end, child, room - 1));
    if (p == 0) return 0;
  }
  return p;
}

/**
 * Reads a member for a path that has its key as an index, such as `registers[7]`. A later key "7" replaces the key 7,
 * but no index finds it. Returns false at an error.
 */
function readByIndex(node: usize, key: usize, past: usize, end: usize, room: i32): bool {
  const text = isPlainKey(key) ? contentAt(key) : JSON_TEXT_AT;
  const length = isPlainKey(key) ? <u32>(past - text) : unescapeCbor(key - READ_BUFFER_AT);
  if (length - 1 > 9 || (length > 1 && load<u8>(text) == ZERO)) return true;
  let index: u64 = 0;
  for (let at: usize = 0; at < <usize>length; at++) {
    const digit = <u32>load<u8>(text + at) - ZERO;
    if (digit > 9) return true;
    index = index * 10 + <u64>digit;
  }
  let child = firstIndexOf(node);
  while (child != NO_NODE && <u64>indexOf(child) < index) child = nextIndexOf(child);
  if (child == NO_NODE || <u64>indexOf(child) != index) return true;
  clearSubtree(child);
  if (slotOf(child) >= 0) putKind(slotOf(child), 0);
  return <u32>load<u8>(key) >= BYTES || readItem(past, end, child, room - 1) != 0;
}

/** Returns the child of `node` for the valid key at `key`…`past`, or NO_NODE. */
function childAt(node: usize, key: usize, past: usize): usize {
  const text = isPlainKey(key) ? contentAt(key) : JSON_TEXT_AT;
  const length = isPlainKey(key) ? <u32>(past - text) : unescapeCbor(key - READ_BUFFER_AT);
  return childByKey(node, hashOfText(text, length), text, length);
}

function putSpan(node: usize, kind: u8, from: usize, past: usize): void {
  const slot = slotOf(node);
  if (slot < 0) return;
  putKind(slot, kind);
  putRange(slot, from - READ_BUFFER_AT, past - READ_BUFFER_AT);
}

function tooDeep(): usize {
  failure = TOO_DEEP;
  return 0;
}
