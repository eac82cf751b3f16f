/**
 * Compiles presence tests, coerced comparisons and text matches into closures over slots
 * (docs/contract/laser-filter.md §3). Plain comparisons are in `compare-tests.ts`.
 *
 * A test returns a truth, or else FAULTED, which every parent node returns at once. As much as
 * possible is prepared at compile time, and a test allocates nothing.
 */
import {
  SLOT_DOUBLE,
  SLOT_INTEGER,
  SLOT_INTEGER_WIDE,
  SLOT_MISSING,
  SLOT_NEGATIVE_WIDE,
  SLOT_NULL,
  SLOT_PLAIN,
  SLOT_STRING,
  SLOT_STRING_ESCAPED,
  SLOT_TYPED,
} from '../../../core/record/slots.js';
import { MATCH, NO_MATCH, type Truth } from '../../../core/record/truth.js';
import { TOO_LARGE } from '../../../core/record/verdict.js';
import { Decimal, decimalOfDouble, decimalOfWideInteger, orderDecimals, parseDecimal } from '../coerce-decimal.js';
import { Instant, instantOfInteger, instantOfWideInteger, orderInstants, parseInstant } from '../coerce-instant.js';
import { decimalLiteral, instantLiteral } from '../coerce.js';
import { ABOVE, BELOW, opCode, type Order, truthOfOrder } from '../compare.js';
import type { CoerceLeaf, ConstantLeaf, PresenceLeaf, TextLeaf, TimestampFormat, Undecided } from '../ir.js';
import type { RegexEngine } from '../text/regex.js';
import { compileTextLeaf, TEXT_TOO_LARGE, TEXT_YES } from '../text/text.js';
import { NULL, type Operand, TEXT } from './expression/operand.js';
import { byName } from './expression/typed-operands.js';
import { FAULTED, isSet, type SlotSource, type Texts } from './record.js';

/** Match, no match or unknown, or FAULTED, which ends the evaluation of the filter. */
export type TestResult = Truth | typeof FAULTED;

/** Evaluates one node of a filter on the current record. */
export type Test = () => TestResult;

/** Reads the value in a leaf's slot with its logical type. A Protobuf wrapper such as `StringValue` is unwrapped. */
export type TypedReader = () => Operand;

/** Returns the leaf's truth for a value it can't compare, and flags the mismatch if the language does. */
export function incomparable(texts: Texts, undecided: Undecided): Truth {
  if (undecided.flagsMismatch) texts.record.mismatch = true;
  return undecided.incomparable;
}

/** Compiles a test when it is first run. */
export function lazyTest(compile: () => Test): Test {
  let test: Test | undefined;
  return () => (test ??= compile())();
}

export function presenceTest(source: SlotSource, slot: number, leaf: PresenceLeaf): Test {
  const { slots } = source;
  const { kinds } = slots;
  const whenThere = leaf.wanted ? MATCH : NO_MATCH;
  const whenMissing = leaf.wanted ? NO_MATCH : MATCH;
  return () => {
    if (!source.isReady && !source.load()) return FAULTED;
    if ((kinds[slots.base + slot]! & SLOT_PLAIN) === SLOT_MISSING) return whenMissing;
    return leaf.countsZero === true || isSet(source, slot) ? whenThere : whenMissing;
  };
}

/** Returns the same truth for every payload that can be read. */
export function constantTest(source: SlotSource, { truth }: ConstantLeaf): Test {
  return () => (source.isReady || source.load() ? truth : FAULTED);
}

export function textTest(
  source: SlotSource,
  slot: number,
  leaf: TextLeaf,
  regex: RegexEngine,
  readTyped?: TypedReader,
): Test {
  const matcher = compileTextLeaf(leaf, regex, true);
  const { record, slots, texts } = source;
  const { kinds } = slots;
  const { undecided } = leaf;
  const search = (bytes: Uint8Array, start: number, end: number): TestResult => {
    const answer = matcher.match(bytes, start, end, record);
    if (answer !== TEXT_TOO_LARGE) return answer === TEXT_YES ? MATCH : NO_MATCH;
    record.fault = TOO_LARGE;
    return FAULTED;
  };
  return () => {
    if (!source.isReady && !source.load()) return FAULTED;
    const index = slots.base + slot;
    const kind = kinds[index]!;
    if (kind === SLOT_STRING || kind === SLOT_STRING_ESCAPED)
      return search(texts.ofValue(slots, index), texts.start, texts.end);
    if (kind === SLOT_MISSING) return undecided.missing;
    if (kind === SLOT_NULL) return undecided.nullValue;
    if (kind < SLOT_TYPED || readTyped === undefined) return incomparable(texts, undecided);
    const value = byName(readTyped());
    if (value.kind === TEXT) return search(value.bytes, value.start, value.end);
    return value.kind === NULL ? undecided.nullValue : incomparable(texts, undecided);
  };
}

/** A value read under a coercion and ordered against the prepared literals. */
interface CoercedValue {
  /** Parses `slots[index]`, which is neither missing nor null. Returns false if it doesn't parse. */
  read(index: number): boolean;
  /** Orders the value that was read against literal `literalIndex`. */
  order(literalIndex: number): Order;
}

export function coerceTest(source: SlotSource, slot: number, leaf: CoerceLeaf): Test {
  const { coercion, undecided } = leaf;
  const value =
    coercion.kind === 'number' ? new CoercedDecimal(source, leaf) : new CoercedInstant(source, leaf, coercion.format);
  const { slots } = source;
  const { kinds } = slots;
  const op = opCode(leaf.op);
  const count = leaf.literals.length;
  return () => {
    if (!source.isReady && !source.load()) return FAULTED;
    const index = slots.base + slot;
    const kind = kinds[index];
    if (kind === SLOT_MISSING) return undecided.missing;
    if (kind === SLOT_NULL) return undecided.nullValue;
    if (!value.read(index)) return incomparable(source.texts, undecided);
    // Coerced values are always ordered, so an `in` without an equal item gives no match, never unknown.
    for (let literalIndex = 0; literalIndex < count; literalIndex++) {
      const truth = truthOfOrder(op, value.order(literalIndex));
      if (count === 1 || truth === MATCH) return truth;
    }
    return NO_MATCH;
  };
}

class CoercedDecimal implements CoercedValue {
  private readonly source: SlotSource;
  private readonly literals: readonly Decimal[];
  /**
   * For each literal: its nearest double, and the order of that double's shortest decimal against the literal.
   *
   * With these, a double is compared without converting it to a decimal. This works because shortest decimals order
   * like their doubles, and a literal lies in the rounding interval of its nearest double. Integers within ±(2^53−1)
   * take the same path, because each is the shortest decimal of its double.
   */
  private readonly nearest: Float64Array;
  private readonly nearestOrder: Int8Array;
  private readonly value = new Decimal();
  private isDouble = false;
  private double = 0;

  constructor(source: SlotSource, leaf: CoerceLeaf) {
    this.source = source;
    const literals = leaf.literals.map((literal) => decimalLiteral(literal)!);
    this.literals = literals;
    this.nearest = new Float64Array(literals.length);
    this.nearestOrder = new Int8Array(literals.length);
    for (const [index, literal] of literals.entries()) {
      const nearest = nearestDouble(literal);
      this.nearest[index] = nearest;
      if (!Number.isFinite(nearest)) continue;
      decimalOfDouble(nearest, this.value);
      this.nearestOrder[index] = orderDecimals(this.value, literal);
    }
  }

  read(index: number): boolean {
    const { slots, texts } = this.source;
    this.isDouble = false;
    switch (slots.kinds[index]) {
      case SLOT_STRING:
      case SLOT_STRING_ESCAPED:
        return parseDecimal(texts.ofValue(slots, index), texts.start, texts.end, this.value);
      case SLOT_INTEGER_WIDE:
        decimalOfWideInteger(false, slots.high[index]! | 0, slots.low[index]! | 0, this.value);
        return true;
      case SLOT_NEGATIVE_WIDE:
        decimalOfWideInteger(true, slots.high[index]! | 0, slots.low[index]! | 0, this.value);
        return true;
      case SLOT_INTEGER:
      case SLOT_DOUBLE:
        this.isDouble = true;
        this.double = slots.numbers[index]!;
        return Number.isFinite(this.double);
      default:
        return false;
    }
  }

  order(literalIndex: number): Order {
    if (!this.isDouble) return orderDecimals(this.value, this.literals[literalIndex]!);
    const nearest = this.nearest[literalIndex]!;
    if (this.double === nearest) return this.nearestOrder[literalIndex] as Order;
    return this.double < nearest ? BELOW : ABOVE;
  }
}

function nearestDouble(decimal: Decimal): number {
  const digits = decimal.digits.subarray(0, decimal.length).join('');
  const magnitude = digits === '' ? 0 : Number(`0.${digits}e${decimal.exponent}`);
  return decimal.negative ? -magnitude : magnitude;
}

class CoercedInstant implements CoercedValue {
  private readonly source: SlotSource;
  private readonly format: TimestampFormat;
  private readonly literals: readonly Instant[];
  private readonly value = new Instant();

  constructor(source: SlotSource, leaf: CoerceLeaf, format: TimestampFormat) {
    this.source = source;
    this.format = format;
    this.literals = leaf.literals.map((literal) => instantLiteral(literal, format)!);
  }

  read(index: number): boolean {
    const { slots, texts } = this.source;
    const { format, value } = this;
    switch (slots.kinds[index]) {
      case SLOT_STRING:
      case SLOT_STRING_ESCAPED:
        return parseInstant(texts.ofValue(slots, index), texts.start, texts.end, format, value);
      case SLOT_INTEGER:
        return instantOfInteger(slots.numbers, index, format, value);
      case SLOT_INTEGER_WIDE:
        return instantOfWideInteger(false, slots.high[index]! | 0, slots.low[index]! | 0, format, value);
      case SLOT_NEGATIVE_WIDE:
        return instantOfWideInteger(true, slots.high[index]! | 0, slots.low[index]! | 0, format, value);
      default:
        return false;
    }
  }

  order(literalIndex: number): Order {
    return orderInstants(this.value, this.literals[literalIndex]!);
  }
}
