/**
 * Compares and searches values without copying them, in slots or on the tape, a flat array with one cell per value
 * (docs/contract/laser-filter.md §3, docs/contract/net-filter.md §4, docs/contract/iii-filter.md §4). Text is compared
 * as bytes, and 64-bit integers as two words.
 *
 * Members and elements are searched one by one, which is fastest for typical values. But a filter may ask for hundreds
 * of members of a value that has hundreds of thousands. So a wide object gets a map of its keys after a few searches,
 * and a wide array gets a sparse index. The time per record then grows with the sum of payload and filter size, not
 * their product.
 *
 * If a key is repeated, the last member wins. Only wide values allocate, and their indexes are dropped with their
 * cells.
 */
import {
  SLOT_ARRAY,
  SLOT_DOUBLE,
  SLOT_FALSE,
  SLOT_INTEGER,
  SLOT_INTEGER_WIDE,
  SLOT_NEGATIVE_WIDE,
  SLOT_NULL,
  SLOT_OBJECT,
  SLOT_STRING,
  SLOT_STRING_ESCAPED,
  SLOT_TRUE,
  type Slots,
} from '../../../core/record/slots.js';
import type { ValueTape } from '../../../core/record/value-tape.js';
import { bufferOf } from '../../../core/record/buffer-of.js';
import { isAt } from '../../../core/record/is-at.js';
import {
  CLASS_ARRAY,
  CLASS_BOOLEAN,
  CLASS_COMPOSITE,
  CLASS_NULL,
  CLASS_NUMBER,
  CLASS_STRING,
  CompareLiteral,
  EQUAL,
  type Order,
  orderBoolean,
  orderNumberAt,
  orderText,
  UNEQUAL,
  type ValueClass,
} from '../compare.js';
import type { Literal, NumberRule } from '../ir.js';
import { ABSENT, TextTable } from './literal-table.js';
import type { Texts } from './record.js';

/** The value class of each slot kind. SLOT_MISSING has none, so callers check for it first. */
const CLASS_OF_KIND = new Uint8Array(SLOT_OBJECT + 1);
CLASS_OF_KIND[SLOT_NULL] = CLASS_NULL;
CLASS_OF_KIND[SLOT_FALSE] = CLASS_BOOLEAN;
CLASS_OF_KIND[SLOT_TRUE] = CLASS_BOOLEAN;
CLASS_OF_KIND[SLOT_INTEGER] = CLASS_NUMBER;
CLASS_OF_KIND[SLOT_INTEGER_WIDE] = CLASS_NUMBER;
CLASS_OF_KIND[SLOT_NEGATIVE_WIDE] = CLASS_NUMBER;
CLASS_OF_KIND[SLOT_DOUBLE] = CLASS_NUMBER;
CLASS_OF_KIND[SLOT_STRING] = CLASS_STRING;
CLASS_OF_KIND[SLOT_STRING_ESCAPED] = CLASS_STRING;
CLASS_OF_KIND[SLOT_ARRAY] = CLASS_ARRAY;
CLASS_OF_KIND[SLOT_OBJECT] = CLASS_COMPOSITE;

/** The class of a value by its slot kind. */
export function classOf(kind: number): ValueClass {
  return CLASS_OF_KIND[kind] as ValueClass;
}

/**
 * Orders the scalar in `slots[index]` against a literal of the same class. Under the `spelled` rule, an integer against
 * a double (`1` and `1.0`) gives UNEQUAL. Such languages only test for equality.
 */
export function orderAt(texts: Texts, slots: Slots, index: number, literal: CompareLiteral): Order {
  const kind = slots.kinds[index]!;
  switch (kind) {
    case SLOT_STRING:
    case SLOT_STRING_ESCAPED:
      return orderText(texts.ofValue(slots, index), texts.start, texts.end, literal);
    case SLOT_FALSE:
      return orderBoolean(false, literal);
    case SLOT_TRUE:
      return orderBoolean(true, literal);
    default:
      return literal.isSpelledUnlike(kind) ? UNEQUAL : orderNumberAt(slots, index, literal);
  }
}

/** True if `slots[index]` equals a scalar literal that is not null. */
function equalsAt(texts: Texts, slots: Slots, index: number, literal: CompareLiteral): boolean {
  return classOf(slots.kinds[index]!) === literal.valueClass && orderAt(texts, slots, index, literal) === EQUAL;
}

/** True if some element of the array at cell `array` equals the literal; elements of other types never do. */
export function hasElement(tape: ValueTape, texts: Texts, array: number, literal: CompareLiteral): boolean {
  const { slots, past } = tape;
  const { kinds, starts, ends } = slots;
  const { length } = literal.bytes;
  const end = past[array]!;
  for (let element = array + 1; element < end; element = past[element]!) {
    // PERF: most elements are texts that can be ruled out by their length.
    if (kinds[element] === SLOT_STRING && ends[element]! - starts[element]! !== length) continue;
    if (equalsAt(texts, slots, element, literal)) return true;
  }
  return false;
}

/** No cell: the value is missing. */
export const NOWHERE = -1;

/** A value with at least this many members or elements is wide. Searching fewer takes a few microseconds. */
const WIDE_MEMBERS = 256;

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
export function findLastMember(tape: ValueTape, texts: Texts, first: number, end: number, key: MemberKey): number {
  const { past, wideObjects } = tape;
  const wide = wideObjects.size === 0 ? undefined : wideObjects.get(first);
  if (wide !== undefined && ++wide.searches > SEARCHES_MAX) {
    return lastMembers(tape, texts, first, end).get(key.bytesText) ?? NOWHERE;
  }
  const { utf8 } = key;
  let found = NOWHERE;
  let members = 0;
  for (let member = first; member < end; member = past[member]!) {
    members += 1;
    const bytes = texts.ofKey(tape, member);
    if (texts.end - texts.start === utf8.length && isAt(utf8, bytes, texts.start)) found = member;
  }
  if (wide === undefined && members >= WIDE_MEMBERS) wideObjects.set(first, { searches: 1, members: null });
  return found;
}

/** Maps the `bytesText` of each key in the cells `[first, end)` to the last member with that key. */
function lastMembers(tape: ValueTape, texts: Texts, first: number, end: number): ReadonlyMap<string, number> {
  const { past, wideObjects } = tape;
  const kept = wideObjects.get(first)?.members;
  if (kept) return kept;
  const members = new Map<string, number>();
  const { record } = texts;
  const written = bufferOf(record.bytes);
  for (let member = first; member < end; member = past[member]!) {
    const bytes = texts.ofKey(tape, member);
    members.set(
      (bytes === record.bytes ? written : bufferOf(bytes)).toString('latin1', texts.start, texts.end),
      member,
    );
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
    element = sparseIndexOf(tape, array)[Math.floor(index / WIDE_MEMBERS)];
    if (element === undefined) return NOWHERE;
    left = index % WIDE_MEMBERS;
  }
  for (; left > 0 && element < end; left--) element = past[element]!;
  return element < end ? element : NOWHERE;
}

/** The cells of every WIDE_MEMBERS-th element of an array, from the first on. */
function sparseIndexOf(tape: ValueTape, array: number): readonly number[] {
  const { past, wideArrays } = tape;
  const kept = wideArrays.get(array);
  if (kept !== undefined) return kept;
  const sparseIndex: number[] = [];
  const end = past[array]!;
  let index = 0;
  for (let element = array + 1; element < end; element = past[element]!) {
    if (index++ % WIDE_MEMBERS === 0) sparseIndex.push(element);
  }
  wideArrays.set(array, sparseIndex);
  return sparseIndex;
}

/** Tests the value that begins at a cell of the tape. */
export type CellTest = (cell: number) => boolean;

/** Compiles deep equality with a literal. Order matters in arrays, but not in objects. */
export function equalsTest(literal: Literal, numbers: NumberRule, tape: ValueTape, texts: Texts): CellTest {
  const compile = (part: Literal): CellTest => equalsTest(part, numbers, tape, texts);
  switch (literal.kind) {
    case 'array':
      return arrayTest(literal.items.map(compile), tape);
    case 'object': {
      const { members } = literal;
      const object = new WholeObject([...members.keys()], [...members.values()].map(compile), tape, texts);
      return (cell) => object.equals(cell);
    }
    case 'null':
      return (cell) => tape.slots.kinds[cell] === SLOT_NULL;
    default: {
      const scalar = new CompareLiteral(literal, numbers);
      return (cell) => equalsAt(texts, tape.slots, cell, scalar);
    }
  }
}

function arrayTest(items: readonly CellTest[], tape: ValueTape): CellTest {
  return (cell) => {
    const { past } = tape;
    if (tape.slots.kinds[cell] !== SLOT_ARRAY) return false;
    const end = past[cell]!;
    let element = cell + 1;
    for (let at = 0; at < items.length; at++) {
      if (element === end || !items[at]!(element)) return false;
      element = past[element]!;
    }
    return element === end;
  };
}

/** An object literal. Finding one of its members takes constant time, however many it has. */
class WholeObject {
  private readonly keys: TextTable;
  private readonly members: readonly CellTest[];
  private readonly tape: ValueTape;
  private readonly texts: Texts;
  /** For each member of the literal: the last cell with its key, or 0 if there is none. No member is ever at cell 0. */
  private readonly found: Int32Array;

  constructor(keys: readonly string[], members: readonly CellTest[], tape: ValueTape, texts: Texts) {
    const encoder = new TextEncoder();
    this.keys = new TextTable(keys.map((key) => encoder.encode(key)));
    this.members = members;
    this.tape = tape;
    this.texts = texts;
    this.found = new Int32Array(members.length);
  }

  equals(cell: number): boolean {
    const { members, tape, found } = this;
    const { past } = tape;
    if (tape.slots.kinds[cell] !== SLOT_OBJECT) return false;
    found.fill(0);
    const shared = tape.sharedOf(cell);
    if (shared >= 0 && !this.find(shared + 1, past[shared]!)) return false;
    if (!this.find(tape.firstMember(cell), past[cell]!)) return false;
    for (let memberIndex = 0; memberIndex < members.length; memberIndex++) {
      if (found[memberIndex] === 0 || !members[memberIndex]!(found[memberIndex]!)) return false;
    }
    return true;
  }

  /** Records the members in `[first, end)` in `found`; later ones win. Returns false if a key is not in the literal. */
  private find(first: number, end: number): boolean {
    const { found, tape } = this;
    // An object that gets past this many members must be repeating its keys.
    let left = found.length + WIDE_MEMBERS;
    for (let member = first; member < end; member = tape.past[member]!) {
      if (left-- === 0) return this.findLast(first, end);
      const memberIndex = this.memberIndexOf(member);
      if (memberIndex === ABSENT) return false;
      found[memberIndex] = member;
    }
    return true;
  }

  /** Like `find`, but visits only the last member of each key, using a map that all literals share. */
  private findLast(first: number, end: number): boolean {
    for (const member of lastMembers(this.tape, this.texts, first, end).values()) {
      const memberIndex = this.memberIndexOf(member);
      if (memberIndex === ABSENT) return false;
      this.found[memberIndex] = member;
    }
    return true;
  }

  private memberIndexOf(member: number): number {
    const { tape, texts, keys } = this;
    return keys.findIndex(texts.ofKey(tape, member), texts.start, texts.end);
  }
}
