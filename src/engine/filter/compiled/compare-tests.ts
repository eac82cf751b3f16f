/**
 * Compiles comparison leaves into tests on slots and tape cells
 * (docs/contract/laser-filter.md §3 "Comparison of a payload field", docs/contract/net-filter.md §4,
 * docs/contract/iii-filter.md §3).
 *
 * The rules come from the table in `compare.ts`. Values are compared without copying: text as bytes of the record,
 * 64-bit integers as two words, and arrays and objects on the tape (their parsed form, a flat array of cells).
 */
import { meaningAt } from '../../../core/record/meaning.js';
import {
  SLOT_ARRAY,
  SLOT_DOUBLE,
  SLOT_FALSE,
  SLOT_INTEGER,
  SLOT_MISSING,
  SLOT_NULL,
  SLOT_OBJECT,
  SLOT_PLAIN,
  SLOT_STRING,
  SLOT_STRING_ESCAPED,
  SLOT_TRUE,
  SLOT_TYPED,
  SLOT_UNSET,
  Slots,
} from '../../../core/record/slots.js';
import { MATCH, NO_MATCH, type Truth, UNKNOWN } from '../../../core/record/truth.js';
import type { ValueTape } from '../../../core/record/value-tape.js';
import {
  CLASS_ARRAY,
  CLASS_NULL,
  CompareLiteral,
  EQUAL,
  OP_CONTAINS,
  OP_EQ,
  OP_IN,
  OP_NE,
  opCode,
  type OpCode,
  PAIR_COMPARED,
  PAIR_ELEMENTS,
  PAIR_EQUAL,
  PAIR_MISMATCH,
  PAIR_NULL_VALUE,
  PAIR_UNDECIDABLE,
  PAIR_UNEQUAL,
  PAIR_WHOLE,
  pairing,
  truthOfOrder,
  UNORDERED,
} from '../compare.js';
import type { CompareLeaf, Literal, Undecided } from '../ir.js';
import { literalMatcher, TEXT_YES, type TextMatcher } from '../text/text.js';
import { areAlike, NULL, Operand, orderOf } from './expression/operand.js';
import { comparedAs, isNamed } from './expression/typed-operands.js';
import { incomparable, type Test, type TypedReader } from './leaf-tests.js';
import { NumberTable, TextTable } from './literal-table.js';
import { FAULTED, type SlotSource, type Texts } from './record.js';
import { type CellTest, classOf, equalsTest, hasElement, orderAt } from './values.js';

/** A comparison that accepts any value except a missing one. */
export interface ValueComparison {
  /** Returns the leaf's truth for `slots[index]`, which must not be missing. */
  at(slots: Slots, index: number): Truth;
}

/**
 * Compiles a leaf's comparison for values whose text is in `texts`. `tape` is only needed if the leaf has array or
 * object literals. Such a comparison must be called with cells of that tape.
 */
export function comparisonOf(leaf: CompareLeaf, texts: Texts, tape: ValueTape | null): ValueComparison {
  const { numbers, literals, op } = leaf;
  const prepared = literals.map((literal) => new CompareLiteral(literal, numbers));
  const containerTests = literals.map((literal) => {
    if (literal.kind !== 'array' && literal.kind !== 'object') return null;
    if (tape === null) throw new Error('whole values are compared on the tape only');
    return equalsTest(literal, numbers, tape, texts);
  });
  if (op === 'in' && numbers === 'doubles') {
    return new HashedList(
      texts,
      literals,
      containerTests.filter((whole) => whole !== null),
    );
  }
  if (op === 'in') return new Membership(texts, prepared, containerTests, leaf.undecided);
  return new Comparison(texts, opCode(op), prepared[0]!, containerTests[0]!, leaf);
}

/** Compiles a comparison of the extracted value in `slot`. Without `readTyped`, logical types are ignored. */
export function compareTest(source: SlotSource, slot: number, leaf: CompareLeaf, readTyped?: TypedReader): Test {
  const comparison = comparisonOf(leaf, source.texts, null);
  const typed = new TypedComparison(source.texts, leaf, comparison, readTyped);
  const { undecided, literals } = leaf;
  if (leaf.op === 'eq' && literals[0]?.kind === 'string' && comparison instanceof Comparison) {
    return textEqualityTest(source, slot, comparison.literal.bytes, comparison, typed, undecided);
  }
  const { slots } = source;
  const { kinds } = slots;
  return () => {
    if (!source.isReady && !source.load()) return FAULTED;
    const index = slots.base + slot;
    const kind = kinds[index]!;
    if (kind >= SLOT_TYPED) return typed.at(slots, index);
    return kind === SLOT_MISSING ? undecided.missing : comparison.at(slots, index);
  };
}

/** Compiles `contains` on a payload value. `cellOf` writes the value to the tape, and is called only for an array. */
export function containsTest(
  source: SlotSource,
  slot: number,
  leaf: CompareLeaf,
  tape: ValueTape,
  cellOf: () => number,
): Test {
  const otherwise = compareTest(source, slot, leaf);
  const literal = new CompareLiteral(leaf.literals[0]!, leaf.numbers);
  if (pairing(CLASS_ARRAY, literal.valueClass, OP_CONTAINS) !== PAIR_ELEMENTS) return otherwise;
  const { slots } = source;
  const { kinds } = slots;
  return () => {
    if (!source.isReady && !source.load()) return FAULTED;
    if (kinds[slots.base + slot] !== SLOT_ARRAY) return otherwise();
    return hasElement(tape, source.texts, cellOf(), literal) ? MATCH : NO_MATCH;
  };
}

/** Fast path for the most common leaf: `eq` between a text literal and text without escapes. */
function textEqualityTest(
  source: SlotSource,
  slot: number,
  wanted: Uint8Array,
  otherwise: ValueComparison,
  typed: ValueComparison,
  undecided: Undecided,
): Test {
  const { record, slots } = source;
  const { kinds, starts, ends } = slots;
  const length = wanted.length;
  return () => {
    if (!source.isReady && !source.load()) return FAULTED;
    const index = slots.base + slot;
    const kind = kinds[index]!;
    if (kind !== SLOT_STRING) {
      if (kind >= SLOT_TYPED) return typed.at(slots, index);
      return kind === SLOT_MISSING ? undecided.missing : otherwise.at(slots, index);
    }
    const start = starts[index]!;
    if (ends[index]! - start !== length) return NO_MATCH;
    const bytes = record.bytes;
    for (let at = 0; at < length; at++) if (bytes[start + at] !== wanted[at]) return NO_MATCH;
    return MATCH;
  };
}

/** Scratch slot for a typed value without its logical type, such as an enum as a plain number. */
const PLAIN = new Slots(1);

/** Compares a typed value (docs/contract/typed-values.md). Only `cel` sees such values, so these are its rules. */
class TypedComparison implements ValueComparison {
  private readonly texts: Texts;
  private readonly leaf: CompareLeaf;
  private readonly op: OpCode;
  private readonly hasText: boolean;
  private readonly plain: ValueComparison;
  private readonly read: TypedReader | undefined;
  private literals: readonly Operand[] | undefined;
  /** The floats that the literals round to. */
  private floats: NumberTable | undefined;
  /** If the only literal is a number, the float that it rounds to, which saves the table. Otherwise NaN. */
  private readonly onlyFloat: number;

  constructor(texts: Texts, leaf: CompareLeaf, plain: ValueComparison, read: TypedReader | undefined) {
    this.texts = texts;
    this.leaf = leaf;
    this.op = opCode(leaf.op);
    this.hasText = leaf.literals.some(({ kind }) => kind === 'string');
    this.onlyFloat = leaf.literals.length === 1 ? floatOf(leaf.literals[0]!) : NaN;
    this.plain = plain;
    this.read = read;
  }

  at(slots: Slots, index: number): Truth {
    const { texts, leaf, op } = this;
    if (slots.kinds[index] === SLOT_UNSET) return leaf.undecided.nullValue;
    const kind = slots.kinds[index]! & SLOT_PLAIN;
    if (this.read === undefined || this.isPlainEnough(kind, slots, index)) {
      if (kind === SLOT_DOUBLE || kind === SLOT_INTEGER) PLAIN.numbers[0] = slots.numbers[index]!;
      else PLAIN.take(0, slots, index);
      PLAIN.kinds[0] = kind;
      return this.plain.at(PLAIN, 0);
    }
    const value = this.read();
    if (value.kind === NULL) return leaf.undecided.nullValue;
    const literals = (this.literals ??= leaf.literals.map(operandOf));
    const isEquality = op === OP_EQ || op === OP_NE || op === OP_IN;
    for (let itemIndex = 0; itemIndex < literals.length; itemIndex++) {
      const literal = literals[itemIndex]!;
      const reading = comparedAs(value, literal);
      if (!areAlike(reading, literal)) continue;
      const order = isEquality && isNamed(value, literal) ? EQUAL : orderOf(reading, literal);
      if (op === OP_IN && order !== EQUAL) continue;
      return order === UNORDERED ? leaf.undecided.notANumber! : truthOfOrder(op, order);
    }
    return incomparable(texts, leaf.undecided);
  }

  /** True if ignoring the value's logical type, which is quicker, gives the same result. */
  private isPlainEnough(kind: number, slots: Slots, index: number): boolean {
    switch (kind) {
      case SLOT_STRING:
      case SLOT_STRING_ESCAPED:
        return true;
      case SLOT_ARRAY:
      case SLOT_OBJECT:
        return !meaningAt(this.texts.walker, slots, index).isComparableToLiterals;
      case SLOT_DOUBLE:
        // A 32-bit float needs the typed comparison only if a literal rounds to exactly that float.
        if (!Number.isNaN(this.onlyFloat)) return slots.numbers[index] !== this.onlyFloat;
        return (this.floats ??= new NumberTable(this.leaf.literals.map(floatOf))).findIndex(slots, index) < 0;
      default:
        return !this.hasText;
    }
  }
}

function floatOf(literal: Literal): number {
  return literal.kind === 'integer' || literal.kind === 'double' ? Math.fround(Number(literal.value)) : NaN;
}

function operandOf(literal: Literal): Operand {
  return new Operand().setConstant('value' in literal ? literal.value : null);
}

/** One operator and one literal. */
class Comparison implements ValueComparison {
  private readonly texts: Texts;
  private readonly op: OpCode;
  readonly literal: CompareLiteral;
  private readonly whole: CellTest | null;
  private readonly undecided: Undecided;
  /** For `contains` and `prefix` on text. */
  private readonly matcher: TextMatcher | null;

  constructor(texts: Texts, op: OpCode, literal: CompareLiteral, whole: CellTest | null, leaf: CompareLeaf) {
    this.texts = texts;
    this.op = op;
    this.literal = literal;
    this.whole = whole;
    this.undecided = leaf.undecided;
    const scalar = leaf.literals[0]!;
    this.matcher =
      scalar.kind === 'string' && (leaf.op === 'contains' || leaf.op === 'prefix')
        ? literalMatcher(leaf.op, scalar.value)
        : null;
  }

  at(slots: Slots, index: number): Truth {
    const { texts, op, literal, undecided } = this;
    switch (pairing(classOf(slots.kinds[index]!), literal.valueClass, op)) {
      case PAIR_COMPARED: {
        if (this.matcher !== null) return this.textTruth(this.matcher, slots, index);
        const order = orderAt(texts, slots, index, literal);
        return order === UNORDERED ? (undecided.notANumber ?? UNKNOWN) : truthOfOrder(op, order);
      }
      case PAIR_EQUAL:
        return op === OP_NE ? NO_MATCH : MATCH;
      case PAIR_UNEQUAL:
        return op === OP_NE ? MATCH : NO_MATCH;
      case PAIR_NULL_VALUE:
        return undecided.nullValue;
      case PAIR_UNDECIDABLE:
        return undecided.incomparable;
      case PAIR_ELEMENTS:
        throw new Error('arrays are searched on the tape only');
      case PAIR_WHOLE:
        return this.whole!(index) === (op !== OP_NE) ? MATCH : NO_MATCH;
      case PAIR_MISMATCH:
        return incomparable(texts, undecided);
    }
  }

  private textTruth(matcher: TextMatcher, slots: Slots, index: number): Truth {
    const { texts } = this;
    return matcher.match(texts.ofValue(slots, index), texts.start, texts.end) === TEXT_YES ? MATCH : NO_MATCH;
  }
}

/** `in`: match if any item equals; a mismatch only if no item's type can be compared with the value's. */
class Membership implements ValueComparison {
  private readonly texts: Texts;
  private readonly items: readonly CompareLiteral[];
  private readonly containerTests: readonly (CellTest | null)[];
  private readonly undecided: Undecided;
  private readonly whenNull: Truth;

  constructor(
    texts: Texts,
    items: readonly CompareLiteral[],
    containerTests: readonly (CellTest | null)[],
    undecided: Undecided,
  ) {
    this.texts = texts;
    this.items = items;
    this.containerTests = containerTests;
    this.undecided = undecided;
    this.whenNull = items.some(({ valueClass }) => valueClass === CLASS_NULL) ? MATCH : undecided.nullValue;
  }

  at(slots: Slots, index: number): Truth {
    const { texts, items, containerTests, undecided } = this;
    const kind = slots.kinds[index]!;
    if (kind === SLOT_NULL) return this.whenNull;
    const valueClass = classOf(kind);
    let isUndecided = false;
    let isComparable = false;
    for (let itemIndex = 0; itemIndex < items.length; itemIndex++) {
      const item = items[itemIndex]!;
      const pair = pairing(valueClass, item.valueClass, OP_IN);
      if (pair === PAIR_COMPARED) {
        isComparable = true;
        const order = orderAt(texts, slots, index, item);
        if (order === EQUAL) return MATCH;
        isUndecided ||= order === UNORDERED && undecided.notANumber === undefined;
      } else if (pair === PAIR_WHOLE) {
        isComparable = true;
        if (containerTests[itemIndex]!(index)) return MATCH;
      } else isUndecided ||= undecided.incomparable === UNKNOWN;
    }
    if (!isComparable) return incomparable(texts, undecided);
    return isUndecided ? UNKNOWN : NO_MATCH;
  }
}

/**
 * `in` for a two-valued language whose numbers are doubles. The items are kept in hash tables, so a long list costs no
 * more than a short one on each element of a large array. Only arrays and objects are compared one by one.
 */
class HashedList implements ValueComparison {
  private readonly texts: Texts;
  private readonly strings: TextTable;
  private readonly numbers: NumberTable;
  private readonly containerTests: readonly CellTest[];
  /** Whether the list contains null, true and false, indexed by slot kind. */
  private readonly holds: Uint8Array;

  /** `containerTests` are the containers among `items`. */
  constructor(texts: Texts, items: readonly Literal[], containerTests: readonly CellTest[]) {
    const encoder = new TextEncoder();
    this.texts = texts;
    this.strings = new TextTable(items.flatMap((item) => (item.kind === 'string' ? [encoder.encode(item.value)] : [])));
    this.numbers = new NumberTable(
      items.flatMap((item) => (item.kind === 'integer' || item.kind === 'double' ? [Number(item.value)] : [])),
    );
    this.containerTests = containerTests;
    this.holds = new Uint8Array(SLOT_OBJECT + 1);
    for (const item of items) {
      if (item.kind === 'null') this.holds[SLOT_NULL] = 1;
      if (item.kind === 'boolean') this.holds[item.value ? SLOT_TRUE : SLOT_FALSE] = 1;
    }
  }

  at(slots: Slots, index: number): Truth {
    return this.has(slots, index) ? MATCH : NO_MATCH;
  }

  private has(slots: Slots, index: number): boolean {
    const { texts, containerTests } = this;
    const kind = slots.kinds[index]!;
    switch (kind) {
      case SLOT_NULL:
      case SLOT_TRUE:
      case SLOT_FALSE:
        return this.holds[kind] === 1;
      case SLOT_STRING:
      case SLOT_STRING_ESCAPED:
        return this.strings.find(texts.record.bytes, slots, index, texts.walker) >= 0;
      case SLOT_ARRAY:
      case SLOT_OBJECT:
        for (let itemIndex = 0; itemIndex < containerTests.length; itemIndex++)
          if (containerTests[itemIndex]!(index)) return true;
        return false;
      default:
        return this.numbers.findIndex(slots, index) >= 0;
    }
  }
}
