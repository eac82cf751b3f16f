/**
 * Searches and character indexes in UTF-8, for CEL's string functions. They charge their work with `addSurcharge`. The
 * reference bodies and the fast bodies both use them, and so are charged alike.
 *
 * Both the string and the substring may come from the record, and JavaScript's own searches don't take linear time in
 * the worst case. So searches use `LiteralSearch`.
 */
import { isAscii as isLongAscii } from 'node:buffer';
import { LiteralSearch, SAME_BYTES } from '../text/text-search.js';
import { addSurcharge } from './surcharge.js';

/** The UTF-8 at `start`…`end` of `bytes`. Positions count from the start of `bytes`. */
export interface Utf8Text {
  readonly bytes: Uint8Array;
  readonly start: number;
  readonly end: number;
}

/** Up to this length a loop is faster than a native call, and a substring's search is cached. */
const SHORT_BYTES_MAX = 64;

/** Searches for short substrings, by a hash. Most are literals, which are sought in every record. */
const searches = Array.from({ length: 256 }, () => createSearch(new Uint8Array(0)));

/** Returns the position after the first `part` from the position `from` on, or −1. */
export function endOfFirst(text: Utf8Text, part: Utf8Text, from: number): number {
  return findEnd(searchFor(part), text, from);
}

/**
 * Visits up to `count` non-overlapping occurrences of `part`, from the left, and returns how many there were. A negative
 * count means all. The empty text occurs before each character, and at the end.
 */
export function forEachOccurrence(
  text: Utf8Text,
  part: Utf8Text,
  count: number,
  visit?: (start: number, end: number) => void,
): number {
  const search = searchFor(part);
  const length = part.end - part.start;
  let found = 0;
  for (let at = text.start; found !== count && at <= text.end; found++) {
    const end = findEnd(search, text, at);
    if (end < 0) break;
    visit?.(end - length, end);
    at = length > 0 ? end : pastCharacter(text, end);
  }
  return found;
}

/** Converts a character index to a position, or to −1. The index after the last character gives `text.end`. */
export function positionOf(text: Utf8Text, index: number): number {
  const { start, end } = text;
  if (index < 0 || index > end - start) return -1;
  if (isAscii(text)) return start + (index | 0);
  let at = start;
  for (let left = index | 0; left > 0 && at <= end; left--) at = pastCharacter(text, at);
  addSurcharge(at - start);
  return at <= end ? at : -1;
}

/** Converts a position to a character index. */
export function indexAt(text: Utf8Text, position: number): number {
  if (isAscii(text)) return position - text.start;
  addSurcharge(position - text.start);
  let index = 0;
  for (let at = text.start; at < position; at = pastCharacter(text, at)) index += 1;
  return index;
}

function searchFor({ bytes, start, end }: Utf8Text): LiteralSearch {
  const length = end - start;
  addSurcharge(2 * length);
  if (length > SHORT_BYTES_MAX) return createSearch(bytes.subarray(start, end)).search;
  let hash = 0;
  for (let at = start; at < end; at++) hash = (31 * hash + bytes[at]!) % searches.length;
  const { literal, search } = searches[hash]!;
  let same = 0;
  while (same < length && literal[same] === bytes[start + same]) same += 1;
  if (same === length && literal.length === length) return search;
  return (searches[hash] = createSearch(new Uint8Array(bytes.subarray(start, end)))).search;
}

function createSearch(literal: Uint8Array): { literal: Uint8Array; search: LiteralSearch } {
  return { literal, search: new LiteralSearch(literal, SAME_BYTES) };
}

function findEnd(search: LiteralSearch, text: Utf8Text, from: number): number {
  const end = search.endOfFirst(text.bytes, from, text.end);
  addSurcharge((3 * search.work) >> 1);
  return end;
}

function isAscii({ bytes, start, end }: Utf8Text): boolean {
  if (end - start > SHORT_BYTES_MAX) return isLongAscii(bytes.subarray(start, end));
  let bits = 0;
  for (let at = start; at < end; at++) bits |= bytes[at]!;
  return bits < 0x80;
}

function pastCharacter({ bytes, end }: Utf8Text, start: number): number {
  let at = start + 1;
  while (at < end && (bytes[at]! & 0xc0) === 0x80) at += 1;
  return at;
}
