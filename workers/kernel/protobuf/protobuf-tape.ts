/**
 * Writes a value of the Protobuf payload that was parsed last to a *tape*: a flat array with one cell per value, which
 * the host (the calling TypeScript code) reads (see `src/core/record/value-tape.ts`). It names the fields, merges split
 * messages, collects repeated fields and adds defaults. `protobuf-chains.ts` explains groups and chains.
 *
 * The work that is left is a stack of groups, so writing can stop when the cells run out and go on in another part.
 * Defaults are written once per message type and shared.
 */
import { READ_BUFFER_AT } from '../layout';
import { BYTES, capture, elementEnd, MESSAGE, putSmall, STRING } from './protobuf-capture';
import { gather, Group, GROUP_BYTES, nextOf, NO_GROUPS, PACKED, pushGroup } from './protobuf-chains';
import { header, ImageField, MAP, ImagePathNode, SINGULAR } from './protobuf-image';
import { entryKey, readEntry, valueFirst, valueLast } from './protobuf-maps';
import { afterVarint, lengthAt } from './protobuf-wire';
import { putKind, putMeaning, putRange, SLOT_ARRAY, SLOT_OBJECT, SLOT_STRING, SLOT_STRING_ESCAPED } from '../slots';
import { endCell, endContainer, onTape, openPart, openTape, putMemberKey, TYPED_KEY } from '../tape-cells';

// What is left to do for a group. In the first three, `first`…`last` is a chain.
const MEMBER: u32 = 0;
const ELEMENTS: u32 = 1;
const ENTRIES: u32 = 2;
// Here it is a range of addresses.
const PACKED_ELEMENTS: u32 = 3;
const RAW_BYTES: u32 = 4;
const DEFAULTS: u32 = 5;
// Here `first` is the cell of an open container.
const CLOSE: u32 = 6;

/** The kind, and the key kind, of the cell that links an object to its defaults. */
const LINK: u8 = 0;

/** The end of the stack. */
let top: usize = NO_GROUPS;
let turn: f64 = 0;

/** The next cell to write. */
let cell: i32 = 0;
/** No value is begun from this cell on, because a message begins with two cells. */
let full: i32 = 0;

/**
 * Writes the value of the path node at `place` to the tape, from cell `first`. Returns the next free cell, or its
 * complement if `writeProtobufTapePart` must write the rest. `tapeTurn` is the tape's generation: it must be a new
 * positive number whenever earlier cells were discarded.
 */
export function writeProtobufTape(place: usize, tapeTurn: f64, first: i32): i32 {
  beginProtobufValue(place, tapeTurn);
  writeCells(first, openTape());
  return top == NO_GROUPS ? cell : ~cell;
}

/** Like `writeProtobufTape`, but leaves all of the value to `writeProtobufTapePart`. */
export function beginProtobufValue(place: usize, tapeTurn: f64): void {
  const value = changetype<ImagePathNode>(place);
  turn = tapeTurn;
  top = pushGroup(NO_GROUPS, value, value.first, value.last, MEMBER);
}

/** Writes the value's next part, which goes to cell `base` of a tape. Returns its cells, or 0 after the last. */
export function writeProtobufTapePart(base: i32): i32 {
  writeCells(0, openPart(base));
  return cell;
}

function writeCells(first: i32, cells: i32): void {
  cell = first;
  full = cells - 1;
  while (top != NO_GROUPS && hasRoom()) {
    top -= GROUP_BYTES;
    const group = changetype<Group>(top);
    takeStep(group.step, group.field, group.first, group.last);
  }
}

function takeStep(step: u32, field: ImageField, first: usize, last: usize): void {
  switch (step) {
    case MEMBER:
      return writeMember(field, first, last);
    case ELEMENTS:
      return writeElement(field, first, last);
    case ENTRIES:
      return writeEntry(field, first, last);
    case PACKED_ELEMENTS:
      return writePacked(field, first, last);
    case RAW_BYTES:
      return writeBytesCell(field, first, last);
    case DEFAULTS:
      if (first + 4 < last) push(DEFAULTS, field, first + 4, last);
      return writeMember(load<ImageField>(first), 0, 0);
    default:
      endContainer(<i32>first, cell);
  }
}

function writeMember(field: ImageField, first: usize, last: usize): void {
  putMemberKey(cell, SLOT_STRING_ESCAPED, field.nameStart, field.nameEnd);
  if (field.shape == SINGULAR) return writeTapeValue(field, first, last);
  open(field.shape == MAP ? SLOT_OBJECT : SLOT_ARRAY, field);
  if (first != 0) push(field.shape == MAP ? ENTRIES : ELEMENTS, field, first, last);
}

function writeElement(list: ImageField, first: usize, last: usize): void {
  if (first != last) push(ELEMENTS, list, nextOf(first, last), last);
  if ((first & PACKED) == 0) writeTapeValue(list, first, first);
  else pushContents(PACKED_ELEMENTS, list, first & ~PACKED);
}

function writeEntry(map: ImageField, first: usize, last: usize): void {
  if (first != last) push(ENTRIES, map, nextOf(first, last), last);
  readEntry(map.message, first);
  const type = map.message.key.type;
  // A key that is no string becomes text only if the host asks for it, through `printProtobufKey`.
  const printed = header().hasTypedKeys == 0 ? SLOT_STRING_ESCAPED : TYPED_KEY;
  if (type != STRING) putMemberKey(cell, printed, ~entryKey, type);
  else if (entryKey == 0) putMemberKey(cell, SLOT_STRING, 0, 0);
  else {
    const start = afterVarint(entryKey) - READ_BUFFER_AT;
    putMemberKey(cell, SLOT_STRING, start, start + <usize>lengthAt(entryKey));
  }
  writeTapeValue(map.message.value, valueFirst, valueLast);
}

function writePacked(list: ImageField, start: usize, end: usize): void {
  const type = list.type;
  let p = start;
  for (; p < end && hasRoom(); p = inline.always(elementEnd(type, p))) inline.always(capture(list, p, addCell()));
  if (p < end) push(PACKED_ELEMENTS, list, p, end);
}

function writeBytesCell(field: ImageField, start: usize, end: usize): void {
  let p = start;
  for (; p < end && hasRoom(); p++) inline.always(putSmall(addCell(), <f64>load<u8>(p)));
  if (p < end) push(RAW_BYTES, field, p, end);
}

/** Writes a single value of the field's type, or begins to. */
function writeTapeValue(field: ImageField, first: usize, last: usize): void {
  if (field.type == MESSAGE) {
    open(SLOT_OBJECT, field);
    if (field.meaning != 0) putMeaning(cell - 1, field.meaning);
    top = gather(field.message, first, last, top);
    linkDefaults(field);
  } else if (field.type == BYTES) {
    open(SLOT_ARRAY, field);
    if (field.meaning != 0) putMeaning(cell - 1, field.meaning);
    if (last != 0) pushContents(RAW_BYTES, field, last);
  } else capture(field, last, addCell());
}

/** Links the message that has just begun to the defaults of its type. The first such link contains them. */
function linkDefaults(field: ImageField): void {
  const defaults = field.message.defaults;
  if (defaults.start == defaults.end) return;
  inline.always(putMemberKey(cell, LINK, 0, 0));
  if (defaults.turn == turn) putKind(addCell(), LINK);
  else {
    defaults.turn = turn;
    defaults.cell = onTape(cell);
    open(LINK, field);
    push(DEFAULTS, field, defaults.start, defaults.end);
  }
  putRange(cell - 1, <usize>defaults.cell, 0);
}

/** Opens a container, which closes when all that is pushed after it has been written. */
function open(kind: u8, field: ImageField): void {
  inline.always(push(CLOSE, field, <usize>onTape(cell), 0));
  putKind(cell++, kind);
}

function hasRoom(): bool {
  return cell < full;
}

function addCell(): i32 {
  endCell(cell);
  return cell++;
}

function push(step: u32, field: ImageField, first: usize, last: usize): void {
  top = inline.always(pushGroup(top, field, first, last, step));
}

/** Pushes the range of the bytes whose length is at `from`. */
function pushContents(step: u32, field: ImageField, from: usize): void {
  const start = afterVarint(from);
  push(step, field, start, start + <usize>lengthAt(from));
}
