/**
 * Notes where the values that a filter reads are while a Protobuf payload is parsed, and copies them into *slots* once
 * that has succeeded. A `place` is a node in the tree of the filter's paths. An *occurrence* is a value's address.
 *
 * A later field may replace a whole message, through a oneof or a map key. Nothing is cleared then. Each node gets a
 * logical timestamp when its value begins, and counts as set only if it is younger than its parent. So a field costs
 * the same however many paths lead through it, and a new timestamp on the root forgets the last payload.
 */
import { BYTES, capture, elementEnd, isZero } from './protobuf-capture';
import { link, nextOf, PACKED } from './protobuf-chains';
import {
  EXPLICIT,
  HAS_DEFAULT,
  IMPLICIT,
  IS_NULLABLE,
  MAP,
  ImageMessage,
  ImagePathNode,
  REPEATED,
  SINGULAR,
} from './protobuf-image';
import { entryKey, placeOfKey, readEntry, valueFirst, valueLast } from './protobuf-maps';
import { afterVarint, lengthAt } from './protobuf-wire';
import { putKind, SLOT_ARRAY, SLOT_OBJECT, SLOT_UNSET } from '../slots';

/** The last logical timestamp. 64 bits last for centuries. */
let clock: u64 = 0;

/** Gives a node a new value, which replaces the old one and all that was in it. */
export function begin(place: ImagePathNode, occurrence: usize): void {
  place.born = ++clock;
  place.first = occurrence;
  place.last = occurrence;
}

/** Adds an occurrence to a message, repeated field or map. */
function extend(place: ImagePathNode, occurrence: usize): void {
  if (place.born > place.parent.born) {
    link(place.last, occurrence);
    place.last = occurrence;
  } else {
    begin(place, occurrence);
    place.count = 0;
    place.awaited = place.child;
  }
}

/** Sets a member of a oneof, which unsets the member before it. */
function choose(member: ImagePathNode): void {
  const before = load<ImagePathNode | null>(member.chosenAt);
  if (before != null && before != member) before.born = 0;
  store<ImagePathNode>(member.chosenAt, member);
}

/** Counts an element of a repeated field. Returns its node if the filter reads it. */
function noteElement(list: ImagePathNode, from: usize): ImagePathNode | null {
  const element = list.awaited;
  if (element == null || element.index != list.count++) return null;
  list.awaited = element.sibling;
  begin(element, from);
  return element;
}

export function noteScalar(place: ImagePathNode, from: usize): void {
  if (place.shape == SINGULAR) {
    if (place.chosenAt != 0) choose(place);
    begin(place, from);
  } else {
    extend(place, from);
    if (place.awaited != null) noteElement(place, from);
  }
}

/** Notes validated packed elements, which end at `past`. */
export function notePacked(list: ImagePathNode, from: usize, past: usize): void {
  extend(list, from | PACKED);
  for (let p = afterVarint(from); p < past && list.awaited != null; p = elementEnd(list.type, p)) noteElement(list, p);
}

/** Notes a message or map entry that the walk is about to enter. Returns the table to walk it with. */
export function noteMessage(place: ImagePathNode, from: usize): ImageMessage {
  if (place.chosenAt != 0) choose(place);
  extend(place, from);
  if (place.shape == REPEATED) {
    const element = noteElement(place, from);
    if (element != null) return element.message;
  } else if (place.keyCount != 0) noteEntry(place, from);
  return place.message;
}

function noteEntry(map: ImagePathNode, from: usize): void {
  readEntry(map.message, from);
  const value = placeOfKey(map, entryKey);
  map.message.value.message = value == null ? map.otherValues : value.message;
  if (value == null) return;
  begin(value, valueFirst);
  value.last = valueLast;
}

/** Fills the slots below a node that is set. */
export function fillBelow(parent: ImagePathNode): void {
  let place = parent.child;
  while (place != null) {
    if (place.born < parent.born && (place.whenUnset & HAS_DEFAULT) != 0) begin(place, 0);
    if (place.born > parent.born) fill(place);
    else if (place.whenUnset == IS_NULLABLE && place.slot >= 0) putKind(place.slot, SLOT_UNSET);
    place = place.sibling;
  }
}

function fill(place: ImagePathNode): void {
  if (place.slot >= 0) {
    if (place.shape == SINGULAR) capture(place, place.last, place.slot);
    else putKind(place.slot, place.shape == MAP ? SLOT_OBJECT : SLOT_ARRAY);
  }
  if (place.child == null) return;
  if (place.type == BYTES && place.shape == SINGULAR) noteBytes(place);
  fillBelow(place);
}

/** For a node whose slot has a value: returns 0 if the field is set, 1 if it is implicit and zero, 2 for a default. */
export function protobufPresence(address: usize): i32 {
  const place = changetype<ImagePathNode>(address);
  for (let node = place; changetype<usize>(node) != 0; node = node.parent) {
    if (node.whenUnset == EXPLICIT && node.last == 0) return 2;
  }
  if (place.whenUnset != IMPLICIT) return 0;
  if (place.shape == SINGULAR) return i32(place.last == 0 || isZero(place.type, place.last));
  for (let at = place.first; at != 0; at = nextOf(at, place.last)) {
    if ((at & PACKED) == 0 || lengthAt(at & ~PACKED) != 0) return 0;
  }
  return 1;
}

/** Notes the bytes that are wanted by index from a `bytes` value. */
function noteBytes(bytes: ImagePathNode): void {
  if (bytes.last == 0) return;
  const start = afterVarint(bytes.last);
  const length = lengthAt(bytes.last);
  let byte = bytes.child;
  while (byte != null && byte.index < length) {
    begin(byte, start + <usize>byte.index);
    byte = byte.sibling;
  }
}
