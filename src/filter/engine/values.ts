/**
 * Finds object members by key, and array elements by index, on a tape.
 *
 * The search is linear, which is fastest for typical values. But a filter may ask for hundreds of members of a value
 * that has hundreds of thousands. So a wide object gets a map of its keys after a few searches, and a wide array gets a
 * sparse index. The time per record then grows with the sum of payload and filter size, not their product.
 *
 * If a key is repeated, the last member wins. Only wide values allocate, and their indexes are dropped with their
 * cells.
 */
import { SLOT_STRING } from '../../core/slots.js';
import type { ValueTape } from '../../core/value-tape.js';
import type { Texts } from './cell.js';

/** No cell: the value is missing. */
export const NOWHERE = -1;

/** A value with at least this many members or elements is wide. Searching fewer takes a few microseconds. */
export const WIDE_MEMBERS = 256;

/** How often a wide object is searched before its keys are put in a map. Building the map costs a few more searches. */
const SEARCHES_MAX = 8;

/** A key prepared for searching: its UTF-8, and the same bytes as a Latin-1 string for use in a map. */
export interface MemberKey {
  readonly utf8: Uint8Array;
  readonly bytesText: string;
}

export function memberKey(key: string): MemberKey {
  const utf8 = Buffer.from(key);
  return { utf8, bytesText: utf8.toString('latin1') };
}

/** Returns the cell of the last member with this key in the cells `[first, end)`, or NOWHERE. */
export function lastUnder(tape: ValueTape, texts: Texts, first: number, end: number, key: MemberKey): number {
  const { past, keyKinds, keyStarts, keyEnds, wideObjects } = tape;
  const wide = wideObjects.size === 0 ? undefined : wideObjects.get(first);
  if (wide !== undefined && ++wide.searches > SEARCHES_MAX) {
    return lastMembers(tape, texts, first, end).get(key.bytesText) ?? NOWHERE;
  }
  const { utf8 } = key;
  let found = NOWHERE;
  let members = 0;
  for (let member = first; member < end; member = past[member]!) {
    members += 1;
    const start = keyStarts[member]!;
    let length = keyEnds[member]! - start;
    if (keyKinds[member] === SLOT_STRING) {
      if (length === utf8.length && isKey(utf8, texts.record.bytes, start)) found = member;
      continue;
    }
    const walker = texts.walker!;
    length = walker.unescape(texts.record.bytes, start, start + length);
    if (length === utf8.length && isKey(utf8, walker.unescaped, 0)) found = member;
  }
  if (wide === undefined && members >= WIDE_MEMBERS) wideObjects.set(first, { searches: 1, members: null });
  return found;
}

/** Maps the `bytesText` of each key in the cells `[first, end)` to the last member with that key. */
export function lastMembers(tape: ValueTape, texts: Texts, first: number, end: number): ReadonlyMap<string, number> {
  const { past, keyKinds, keyStarts, keyEnds, wideObjects } = tape;
  const kept = wideObjects.get(first)?.members;
  if (kept) return kept;
  const members = new Map<string, number>();
  const { record, walker } = texts;
  const written = viewOf(record.bytes);
  for (let member = first; member < end; member = past[member]!) {
    const start = keyStarts[member]!;
    const keyEnd = keyEnds[member]!;
    if (keyKinds[member] === SLOT_STRING) {
      members.set(written.toString('latin1', start, keyEnd), member);
    } else {
      const length = walker!.unescape(record.bytes, start, keyEnd);
      members.set(viewOf(walker!.unescaped).toString('latin1', 0, length), member);
    }
  }
  wideObjects.set(first, { searches: SEARCHES_MAX, members });
  return members;
}

/** Returns the cell of element `index` of the array at cell `array`, or NOWHERE. Index −1 always gives NOWHERE. */
export function elementAt(tape: ValueTape, array: number, index: number): number {
  if (index < 0) return NOWHERE;
  const { past } = tape;
  const end = past[array]!;
  let element: number | undefined = array + 1;
  let left = index;
  if (index >= WIDE_MEMBERS && end - array > WIDE_MEMBERS) {
    element = waymarksOf(tape, array)[Math.floor(index / WIDE_MEMBERS)];
    if (element === undefined) return NOWHERE;
    left = index % WIDE_MEMBERS;
  }
  for (; left > 0 && element < end; left--) element = past[element]!;
  return element < end ? element : NOWHERE;
}

/** The cells of every WIDE_MEMBERS-th element of an array, from the first on. */
function waymarksOf(tape: ValueTape, array: number): readonly number[] {
  const { past, wideArrays } = tape;
  const kept = wideArrays.get(array);
  if (kept !== undefined) return kept;
  const waymarks: number[] = [];
  const end = past[array]!;
  let index = 0;
  for (let element = array + 1; element < end; element = past[element]!) {
    if (index++ % WIDE_MEMBERS === 0) waymarks.push(element);
  }
  wideArrays.set(array, waymarks);
  return waymarks;
}

function viewOf(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
}

function isKey(key: Uint8Array, bytes: Uint8Array, start: number): boolean {
  for (let at = 0; at < key.length; at++) if (key[at] !== bytes[start + at]) return false;
  return true;
}
