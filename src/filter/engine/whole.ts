/**
 * Tests deep equality between a value on the tape and an array or object literal (docs/contract/net-filter.md §4,
 * docs/contract/iii-filter.md §4). Order matters in arrays, but not in objects.
 *
 * The literal is prepared once as a tree. A comparison descends both trees together and allocates nothing. Finding a
 * member takes constant time, however many keys the literal has.
 */
import { SLOT_ARRAY, SLOT_NULL, SLOT_OBJECT, SLOT_STRING } from '../../core/slots.js';
import type { ValueTape } from '../../core/value-tape.js';
import { CompareLiteral, EQUAL } from '../compare.js';
import type { Literal, NumberRule } from '../ir.js';
import { ABSENT, TextTable } from './literal-table.js';
import { classOf, orderAt, type Texts } from './cell.js';
import { lastMembers, WIDE_MEMBERS } from './values.js';

/** A literal that cells of a tape are compared with. */
export interface WholeValue {
  /** True if the value that begins at `cell` equals the literal. */
  equals(cell: number): boolean;
}

/** Prepares a literal for comparison with values on `tape`, whose text is in `texts`. */
export function wholeValue(literal: Literal, numbers: NumberRule, tape: ValueTape, texts: Texts): WholeValue {
  switch (literal.kind) {
    case 'array':
      return new WholeArray(
        literal.items.map((item) => wholeValue(item, numbers, tape, texts)),
        tape,
      );
    case 'object':
      return new WholeObject(
        [...literal.members.keys()],
        [...literal.members.values()].map((member) => wholeValue(member, numbers, tape, texts)),
        tape,
        texts,
      );
    case 'null':
      return { equals: (cell) => tape.slots.kinds[cell] === SLOT_NULL };
    default:
      return new WholeScalar(new CompareLiteral(literal, numbers), tape, texts);
  }
}

class WholeScalar implements WholeValue {
  private readonly literal: CompareLiteral;
  private readonly tape: ValueTape;
  private readonly texts: Texts;

  constructor(literal: CompareLiteral, tape: ValueTape, texts: Texts) {
    this.literal = literal;
    this.tape = tape;
    this.texts = texts;
  }

  equals(cell: number): boolean {
    const { literal, texts } = this;
    const { slots } = this.tape;
    return classOf(slots.kinds[cell]!) === literal.valueClass && orderAt(texts, slots, cell, literal) === EQUAL;
  }
}

class WholeArray implements WholeValue {
  private readonly items: readonly WholeValue[];
  private readonly tape: ValueTape;

  constructor(items: readonly WholeValue[], tape: ValueTape) {
    this.items = items;
    this.tape = tape;
  }

  equals(cell: number): boolean {
    const { items, tape } = this;
    const { past } = tape;
    if (tape.slots.kinds[cell] !== SLOT_ARRAY) return false;
    const end = past[cell]!;
    let element = cell + 1;
    for (let at = 0; at < items.length; at++) {
      if (element === end || !items[at]!.equals(element)) return false;
      element = past[element]!;
    }
    return element === end;
  }
}

class WholeObject implements WholeValue {
  private readonly keys: TextTable;
  private readonly members: readonly WholeValue[];
  private readonly tape: ValueTape;
  private readonly texts: Texts;
  /** For each member of the literal: the last cell with its key, or 0 if there is none. No member is ever at cell 0. */
  private readonly found: Int32Array;

  constructor(keys: readonly string[], members: readonly WholeValue[], tape: ValueTape, texts: Texts) {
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
    for (let place = 0; place < members.length; place++) {
      if (found[place] === 0 || !members[place]!.equals(found[place]!)) return false;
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
      const place = this.placeOf(member);
      if (place === ABSENT) return false;
      found[place] = member;
    }
    return true;
  }

  /** Like `find`, but visits only the last member of each key, using a map that all literals share. */
  private findLast(first: number, end: number): boolean {
    for (const member of lastMembers(this.tape, this.texts, first, end).values()) {
      const place = this.placeOf(member);
      if (place === ABSENT) return false;
      this.found[place] = member;
    }
    return true;
  }

  private placeOf(member: number): number {
    const { tape, texts, keys } = this;
    const start = tape.keyStarts[member]!;
    const end = tape.keyEnds[member]!;
    const { bytes } = texts.record;
    if (tape.keyKinds[member] === SLOT_STRING) return keys.placeOf(bytes, start, end);
    const length = texts.walker!.unescape(bytes, start, end);
    return keys.placeOf(texts.walker!.unescaped, 0, length);
  }
}
