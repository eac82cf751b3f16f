/**
 * Tables that find all the keys (`covers.ts`) that a value has: the texts that it equals, starts with, ends with or
 * contains, and the ranges of numbers or addresses that it is in. A search takes time for the length of the value and for
 * the keys that it finds, and hardly any for the others. It allocates nothing.
 *
 * Invariants:
 * - A table never misses a key.
 * - If a table reports a key as certain, and the value has no logical type, then the value really has that key.
 */
import { randomBytes } from 'node:crypto';
import { mapInSteps, sortInSteps, type Steps } from '../../../core/steps.js';
import { IpNetwork, parseIpNetwork } from '../functions/ip-network.js';
import type { Scalar } from '../ir.js';
import type { WorkBudget } from '../work-budget.js';
import type { KeyKind, KeyValue, NumberRange } from './covers.js';
import {
  areAlike,
  DECIMAL,
  INTEGER,
  IS_ABSENT,
  IS_TOO_LARGE,
  isLongDecimal,
  NO,
  Operand,
  operandError,
  TENS,
  TEXT,
} from './expression/operand.js';
import { byName, comparedAs } from './expression/typed-operands.js';
import { TextTable, UNKNOWN_VALUE } from './literal-table.js';
import { OperandTable } from './operand-table.js';

/** Takes the index of each key that a table finds. A key may come more than once. */
export interface KeySink {
  /** `isCertain` is false for a number on a bound of a range. For example, the range of `level < 800` includes 800. */
  found(key: number, isCertain: boolean): void;
}

export interface KeyTable {
  /**
   * Gives the keys of a value that is no error to the sink. Returns NO if comparing the value with any other key is
   * false, IS_ABSENT or IS_MISMATCH if it may be unknown, and IS_TOO_LARGE if the table can't tell.
   */
  find(value: Operand, sink: KeySink): Operand;
}

const UTF8 = new TextEncoder();

/** Builds a table of distinct values, of which an equality has at least one. Long searches count as work of `budget`. */
export function* buildKeyTable(kind: KeyKind, values: readonly KeyValue[], budget: WorkBudget): Steps<KeyTable> {
  if (kind === 'range') return yield* RangeTable.build(values as readonly NumberRange[]);
  if (isEquality(kind)) return new EqualityTable(kind, yield* OperandTable.build(values as readonly Scalar[]));
  const encode = (text: string): Uint8Array =>
    kind === 'network' ? encodeNetwork(parseIpNetwork('range', text)!) : UTF8.encode(text);
  const texts = yield* mapInSteps(values as readonly { value: string }[], ({ value }) => encode(value));
  const table = yield* PartTable.build(kind === 'network' ? 'prefix' : kind, texts, budget);
  return kind === 'network' ? new NetworkTable(table) : table;
}

/** True if a value must equal a key of this kind. */
export function isEquality(kind: KeyKind): kind is Scalar['kind'] {
  return kind !== 'range' && kind !== 'prefix' && kind !== 'suffix' && kind !== 'contains' && kind !== 'network';
}

class EqualityTable implements KeyTable {
  private readonly isOfTexts: boolean;
  private readonly table: OperandTable;

  constructor(kind: Scalar['kind'], table: OperandTable) {
    this.isOfTexts = kind === 'string';
    this.table = table;
  }

  find(value: Operand, sink: KeySink): Operand {
    if (this.isOfTexts && byName(value).kind !== TEXT) return operandError(value);
    const key = this.table.find(value);
    if (key >= 0) sink.found(key, true);
    return key === UNKNOWN_VALUE ? IS_TOO_LARGE : NO;
  }
}

type PartKind = 'prefix' | 'suffix' | 'contains';

/** Random, so that nobody can write texts whose marks collide. */
const [HASH_START, HASH_FACTOR] = [randomBytes(4).readInt32LE(), randomBytes(4).readInt32LE() | 1];

const GOES_ON = 1;
const ENDS = 2;

/** With this many marks for each byte of the keys, a search goes on by chance at most every fourth time. */
const MARKS_PER_BYTE = 4;

/** A search for a prefix or a suffix checks whether any key goes on after this many bytes, and wherever a key ends. */
const MARK_PERIOD = 16;

/** `contains` gives up after so many steps for each byte of the text and of the longest key, as on "aaa…". */
const STEPS_PER_BYTE_MAX = 16;

function extendHash(hash: number, byte: number): number {
  const product = Math.imul(hash ^ byte, HASH_FACTOR);
  return product ^ (product >>> 15);
}

/**
 * Finds the keys that are a part of a text. It works like a trie of the keys, of which only the hashes of the nodes are
 * kept, as marks. A search ends at the first byte with which no key goes on. Suffixes are hashed from their end.
 */
class PartTable implements KeyTable {
  private readonly kind: PartKind;
  private readonly texts: TextTable;
  private readonly marks: Uint8Array;
  /** Takes the highest bits of a hash. */
  private readonly shift: number;
  private readonly lengthMax: number;
  /** For each length: 1 if a search looks at its mark. PERF: each mark is a likely cache miss, so most are passed over. */
  private readonly isMarked: Uint8Array;
  private readonly budget: WorkBudget;

  static *build(kind: PartKind, texts: readonly Uint8Array[], budget: WorkBudget): Steps<PartTable> {
    const table = new PartTable(kind, texts, budget);
    yield* mapInSteps(texts, (text) => table.mark(text));
    return table;
  }

  private constructor(kind: PartKind, texts: readonly Uint8Array[], budget: WorkBudget) {
    const bytes = texts.reduce((sum, { length }) => sum + length, 0);
    this.kind = kind;
    this.texts = new TextTable(texts);
    this.shift = Math.clz32(Math.max(255, MARKS_PER_BYTE * bytes));
    this.marks = new Uint8Array(2 ** (32 - this.shift));
    this.lengthMax = texts.reduce((longest, { length }) => Math.max(longest, length), 0);
    this.budget = budget;
    // A search for `contains` starts at every byte, so most of them must end early.
    this.isMarked = new Uint8Array(this.lengthMax + 1).fill(Number(kind === 'contains'));
    for (let length = MARK_PERIOD; length < this.lengthMax; length += MARK_PERIOD) this.isMarked[length] = 1;
    for (const { length } of texts) this.isMarked[length] = 1;
  }

  private mark(text: Uint8Array): void {
    let hash = HASH_START;
    for (let at = 0; at < text.length; at++) {
      hash = extendHash(hash, text[this.kind === 'suffix' ? text.length - 1 - at : at]!);
      this.marks[hash >>> this.shift]! |= at === text.length - 1 ? ENDS : GOES_ON;
    }
  }

  find(value: Operand, sink: KeySink): Operand {
    const { kind, bytes, start, end } = byName(value);
    if (kind !== TEXT) return operandError(value);
    if (this.kind === 'contains') return this.findAnywhere(bytes, start, end, sink);
    const isPrefix = this.kind === 'prefix';
    this.budget.countWork(
      isPrefix ? this.walk(bytes, start, end, 1, sink) : this.walk(bytes, end - 1, start - 1, -1, sink),
    );
    return NO;
  }

  private findAnywhere(bytes: Uint8Array, start: number, end: number, sink: KeySink): Operand {
    const { marks, shift } = this;
    const stepsMax = STEPS_PER_BYTE_MAX * (end - start + this.lengthMax);
    let steps = 0;
    for (let at = start; at < end && steps <= stepsMax; at++)
      if (marks[extendHash(HASH_START, bytes[at]!) >>> shift] !== 0) steps += this.walk(bytes, at, end, 1, sink);
    this.budget.countWork(steps + ((end - start) >> 2));
    return steps <= stepsMax ? NO : IS_TOO_LARGE;
  }

  /** Finds the keys that begin at `first`, in the direction `by`, and end before `past`. Returns the bytes it has read. */
  private walk(bytes: Uint8Array, first: number, past: number, by: number, sink: KeySink): number {
    const { marks, shift, isMarked } = this;
    const lengthMax = Math.min(this.lengthMax, Math.abs(past - first));
    let steps = 0;
    let hash = HASH_START;
    for (
      let length = 1, at = first, mark = GOES_ON;
      length <= lengthMax && (mark & GOES_ON) !== 0;
      length++, at += by
    ) {
      hash = extendHash(hash, bytes[at]!);
      steps += 1;
      if (isMarked[length] === 0) continue;
      mark = marks[hash >>> shift]!;
      if ((mark & ENDS) === 0) continue;
      const key = this.texts.findIndex(bytes, Math.min(first, at), Math.max(first, at) + 1);
      if (key >= 0) sink.found(key, true);
      steps += Math.abs(at - first) >> 2;
    }
    return steps;
  }
}

/** Writes the family and then each bit of the prefix as one byte, so that a range is a prefix of its addresses. */
function writeBits({ family, groups, prefixLength }: IpNetwork, bits: Uint8Array): void {
  bits[0] = family;
  for (let bit = 0; bit < prefixLength; bit++) bits[1 + bit] = (groups[bit >> 4]! >> (15 - (bit & 15))) & 1;
}

function encodeNetwork(network: IpNetwork): Uint8Array {
  const bits = new Uint8Array(1 + network.prefixLength);
  writeBits(network, bits);
  return bits;
}

const ADDRESS = new IpNetwork();
const ADDRESS_BITS = new Operand().setBytes(TEXT, new Uint8Array(1 + 128), 0, 0);

class NetworkTable implements KeyTable {
  private readonly prefixes: PartTable;

  constructor(prefixes: PartTable) {
    this.prefixes = prefixes;
  }

  find(value: Operand, sink: KeySink): Operand {
    const { kind, bytes, start, end } = byName(value);
    if (kind !== TEXT || !ADDRESS.parse('address', bytes, start, end)) return operandError(value);
    writeBits(ADDRESS, ADDRESS_BITS.bytes);
    ADDRESS_BITS.end = 1 + ADDRESS.prefixLength;
    return this.prefixes.find(ADDRESS_BITS, sink);
  }
}

const A_NUMBER = new Operand(INTEGER);

/** The number that is being sought. PERF: V8 may box a double that is passed as an argument. */
const SOUGHT = new Float64Array(1);

/**
 * An interval tree in arrays. The ranges are sorted by their lower bound, and the middle of each part of the arrays is the
 * root of that part.
 */
class RangeTable implements KeyTable {
  private readonly keys: Int32Array;
  private readonly lows: Float64Array;
  private readonly highs: Float64Array;
  /** For each root: the highest bound in its part. */
  private readonly highest: Float64Array;

  static *build(ranges: readonly NumberRange[]): Steps<RangeTable> {
    const lows = yield* mapInSteps(ranges, ({ low }) => low);
    const byLow = (one: number, other: number): number =>
      lows[one]! < lows[other]! ? -1 : Number(lows[one]! > lows[other]!);
    return new RangeTable(ranges, yield* sortInSteps([...ranges.keys()], byLow));
  }

  private constructor(ranges: readonly NumberRange[], sorted: readonly number[]) {
    this.keys = Int32Array.from(sorted);
    this.lows = new Float64Array(sorted.length);
    this.highs = new Float64Array(sorted.length);
    this.highest = new Float64Array(sorted.length);
    for (const [at, key] of sorted.entries()) ({ low: this.lows[at], high: this.highs[at] } = ranges[key]!);
    this.findHighest(0, sorted.length);
  }

  private findHighest(start: number, end: number): number {
    if (start === end) return -Infinity;
    const root = (start + end) >> 1;
    const below = Math.max(this.findHighest(start, root), this.findHighest(root + 1, end));
    return (this.highest[root] = Math.max(below, this.highs[root]!));
  }

  find(value: Operand, sink: KeySink): Operand {
    const reading = comparedAs(value, A_NUMBER);
    if (!areAlike(reading, A_NUMBER)) return operandError(value);
    // A value with a logical type has up to two readings as a number. Which one counts may depend on the literal.
    const meant = value.typing?.meant ?? value;
    if (isLongDecimal(meant)) return IS_TOO_LARGE;
    this.findReading(value, sink);
    if (meant !== value) this.findReading(meant, sink);
    // In some languages, NaN and the integers that no double represents have no order.
    return Number.isNaN(reading.number) || (reading.kind === INTEGER && reading.rest !== 0) ? IS_ABSENT : NO;
  }

  private findReading(reading: Operand, sink: KeySink): void {
    if (!areAlike(reading, A_NUMBER)) return;
    SOUGHT[0] = reading.kind === DECIMAL ? reading.number / TENS[reading.rest]! : reading.number;
    this.findIn(0, this.keys.length, sink);
  }

  private findIn(first: number, end: number, sink: KeySink): void {
    const sought = SOUGHT[0]!;
    for (let start = first; start < end;) {
      const root = (start + end) >> 1;
      if (!(sought <= this.highest[root]!)) return;
      this.findIn(start, root, sink);
      if (sought < this.lows[root]!) return;
      const high = this.highs[root]!;
      if (sought <= high) sink.found(this.keys[root]!, sought < high && sought > this.lows[root]!);
      start = root + 1;
    }
  }
}
