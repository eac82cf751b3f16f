/**
 * Hash tables that find a slot's value in constant time among the literals that many filters use for one path or
 * header.
 *
 * A search allocates nothing. The hash only picks a chain; texts are then compared as bytes, and integers exactly. The
 * hash is seeded at random, so that nobody can write a filter whose literals all land in one chain.
 */
import { randomBytes } from 'node:crypto';
import type { PayloadWalker } from '../../codec/walker.js';
import { meaningAt, type MeaningSource } from '../../../core/record/meaning.js';
import {
  SLOT_DOUBLE,
  SLOT_FALSE,
  SLOT_FLOAT,
  SLOT_INTEGER,
  SLOT_INTEGER_WIDE,
  SLOT_NEGATIVE_WIDE,
  SLOT_NULL,
  SLOT_PLAIN,
  Slots,
  SLOT_STRING,
  SLOT_STRING_ESCAPED,
  SLOT_TRUE,
  SLOT_TYPED,
} from '../../../core/record/slots.js';
import { CompareLiteral, FORM_SAFE } from '../compare.js';
import type { Scalar } from '../ir.js';
import { shortenFloat } from '../term-floats.js';

type LiteralKind = Scalar['kind'];

/** The part of a walker that decodes escaped text, and knows the meanings of typed values. */
export type Unescaper = Pick<PayloadWalker, 'unescape' | 'unescaped' | 'memberOrder' | 'presenceOf'> & MeaningSource;

/** The value has the literals' kind but equals none of them. Every equality in the table gives no match. */
export const ABSENT = -1;
/** The value is missing, null or of another kind. Every equality in the table is undecided, and none matches. */
export const UNDECIDED = -2;
/** The table can't tell whether the value equals a literal. */
export const UNKNOWN_VALUE = -3;

const TYPED_INTEGER = SLOT_TYPED + SLOT_INTEGER;

const UTF8 = new TextEncoder();

/** Holds the shortest decimal of a float. */
const SHORTEST = new Slots(1);

/** The answer for a value of another kind than the literals. A typed value may mean one of any kind. */
function ofOtherKind(kind: number | undefined): number {
  return kind! < SLOT_TYPED ? UNDECIDED : UNKNOWN_VALUE;
}

export interface LiteralTable {
  /** Returns the index of the literal that equals `slots[index]`, or ABSENT, UNDECIDED or UNKNOWN_VALUE. */
  find(bytes: Uint8Array, slots: Slots, index: number, walker: Unescaper): number;
}

/** A literal in the form that a table compares. */
export type TableKey = Uint8Array | number | boolean;

/** Making the keys takes most of a table's time. So it is a separate step, which the caller can spread over slices. */
export function createTableKey(kind: LiteralKind, literal: Scalar): TableKey {
  // PERF: a list has thousands of texts or small integers, and a `CompareLiteral` is slow to make.
  if (literal.kind === 'string') return UTF8.encode(literal.value);
  if (literal.kind === 'integer' && Number.isSafeInteger(Number(literal.value))) return Number(literal.value);
  const { boolean, number, numberForm } = new CompareLiteral(literal, 'exact');
  if (kind === 'boolean') return boolean;
  return kind === 'integer' && numberForm !== FORM_SAFE ? NaN : number;
}

/** Builds a table of distinct literals. `keys` must be made for the same `kind`. Its results are indices into `keys`. */
export function literalTable(kind: LiteralKind, keys: readonly TableKey[]): LiteralTable {
  switch (kind) {
    case 'string':
      return new TextTable(keys as Uint8Array[]);
    case 'integer':
      return new IntegerTable(keys as number[]);
    case 'double':
      return new DoubleTable(keys as number[]);
    case 'boolean':
      return new BooleanTable(keys as boolean[]);
    case 'null':
      return {
        find: (_bytes, slots, index) => (slots.kinds[index] === SLOT_NULL ? 0 : ofOtherKind(slots.kinds[index])),
      };
  }
}

/** Hash chains of literal indices. The caller compares the values. */
class Chains {
  readonly first: Int32Array;
  readonly next: Int32Array;
  readonly mask: number;

  constructor(count: number) {
    let size = 1;
    while (size < count * 2) size *= 2;
    this.first = new Int32Array(size).fill(ABSENT);
    this.next = new Int32Array(count).fill(ABSENT);
    this.mask = size - 1;
  }

  add(hash: number, literalIndex: number): void {
    this.next[literalIndex] = this.first[hash & this.mask]!;
    this.first[hash & this.mask] = literalIndex;
  }
}

/** A hash table of UTF-8 texts. */
export class TextTable implements LiteralTable {
  /** PERF: the texts lie back to back, because an array for each would cost two more cache misses in each search. */
  private readonly texts: Uint8Array;
  /** Where each text starts, and where the last one ends. */
  private readonly starts: Int32Array;
  private readonly chains: Chains;
  /** The length of the longest text. A longer value can't be in the table, so it is not hashed. */
  private readonly lengthMax: number;

  constructor(texts: readonly Uint8Array[]) {
    const starts = (this.starts = new Int32Array(texts.length + 1));
    this.texts = new Uint8Array(texts.reduce((sum, { length }) => sum + length, 0));
    this.chains = new Chains(texts.length);
    this.lengthMax = texts.reduce((longest, { length }) => Math.max(longest, length), 0);
    for (const [literalIndex, text] of texts.entries()) {
      this.texts.set(text, starts[literalIndex]);
      starts[literalIndex + 1] = starts[literalIndex]! + text.length;
      this.chains.add(hashOf(text, 0, text.length), literalIndex);
    }
  }

  find(bytes: Uint8Array, slots: Slots, index: number, walker: Unescaper): number {
    const kind = slots.kinds[index]!;
    // A typed text is compared with a text as it is written.
    if ((kind & SLOT_PLAIN) === SLOT_STRING) return this.findIndex(bytes, slots.starts[index]!, slots.ends[index]!);
    if (kind === TYPED_INTEGER) {
      const { utf8 } = meaningAt(walker, slots, index);
      if (utf8.length === 1) return this.findIndex(utf8[0]!, 0, utf8[0]!.length);
    }
    if (kind !== SLOT_STRING_ESCAPED) return ofOtherKind(kind);
    const length = walker.unescape(bytes, slots.starts[index]!, slots.ends[index]!);
    return this.findIndex(walker.unescaped, 0, length);
  }

  /** Returns the index of the text that equals `bytes[start, end)`, or ABSENT. */
  findIndex(bytes: Uint8Array, start: number, end: number): number {
    const length = end - start;
    // PERF: with a single text, comparing is cheaper than hashing.
    if (this.starts.length === 2) return this.isText(0, bytes, start, length) ? 0 : ABSENT;
    if (length > this.lengthMax) return ABSENT;
    const { first, next, mask } = this.chains;
    let literalIndex = first[hashOf(bytes, start, end) & mask]!;
    while (literalIndex !== ABSENT) {
      if (this.isText(literalIndex, bytes, start, length)) return literalIndex;
      literalIndex = next[literalIndex]!;
    }
    return ABSENT;
  }

  /** True if `bytes` hold that text in the `length` bytes from `start`. */
  private isText(literalIndex: number, bytes: Uint8Array, start: number, length: number): boolean {
    const { texts, starts } = this;
    const first = starts[literalIndex]!;
    if (starts[literalIndex + 1]! - first !== length) return false;
    let at = 0;
    while (at < length && texts[first + at] === bytes[start + at]) at++;
    return at === length;
  }
}

const HASH_START = randomBytes(4).readInt32LE();
const HASH_FACTOR = randomBytes(4).readInt32LE() | 1;

/** Hashes byte by byte like FNV-1a, but with random constants. */
export function hashOf(bytes: Uint8Array, start: number, end: number): number {
  let hash = HASH_START;
  for (let at = start; at < end; at++) hash = Math.imul(hash ^ bytes[at]!, HASH_FACTOR);
  return spread(hash);
}

/** Mixes all bits into the low ones, which pick the chain. This makes up for a poor random factor. */
function spread(hash: number): number {
  const mixed = Math.imul(hash ^ (hash >>> 15), 0x85ebca6b);
  return mixed ^ (mixed >>> 13);
}

/** A hash table of doubles. A NaN entry is a placeholder for a literal that a double can't represent. */
export class NumberTable {
  readonly hasWideLiterals: boolean;
  private readonly numbers: Float64Array;
  private readonly chains: Chains;

  constructor(numbers: readonly number[]) {
    this.numbers = Float64Array.from(numbers);
    this.chains = new Chains(numbers.length);
    this.hasWideLiterals = numbers.some(Number.isNaN);
    for (let literalIndex = 0; literalIndex < numbers.length; literalIndex++) {
      const number = numbers[literalIndex]!;
      if (!Number.isNaN(number)) this.chains.add(hashOfNumber(number), literalIndex);
    }
  }

  /** Returns the index of the number in `slots[index]`, or ABSENT. A wide integer is first rounded to a double. */
  findIndex(slots: Slots, index: number): number {
    const { first, next, mask } = this.chains;
    const kind = slots.kinds[index];
    let value = slots.numbers[index]!;
    if (kind === SLOT_INTEGER_WIDE || kind === SLOT_NEGATIVE_WIDE) {
      const high = slots.high[index]!;
      value = (kind === SLOT_NEGATIVE_WIDE ? high - 0x1_0000_0000 : high) * 0x1_0000_0000 + slots.low[index]!;
    }
    let literalIndex = first[hashOfNumber(value) & mask]!;
    while (literalIndex !== ABSENT) {
      if (this.numbers[literalIndex] === value) return literalIndex;
      literalIndex = next[literalIndex]!;
    }
    return ABSENT;
  }

  /** Finds a 32-bit float by its exact value or its shortest decimal. UNKNOWN_VALUE if the table has both. */
  indexOfFloat(slots: Slots, index: number): number {
    SHORTEST.numbers[0] = slots.numbers[index]!;
    if (this.hasWideLiterals || !Number.isFinite(SHORTEST.numbers[0])) return UNKNOWN_VALUE;
    shortenFloat(SHORTEST.numbers);
    const exact = this.findIndex(slots, index);
    const shortest = this.findIndex(SHORTEST, 0);
    return exact === ABSENT || exact === shortest ? shortest : shortest === ABSENT ? exact : UNKNOWN_VALUE;
  }
}

/** A table of double literals. An integer value can equal one of them. */
class DoubleTable implements LiteralTable {
  private readonly table: NumberTable;

  constructor(doubles: readonly number[]) {
    this.table = new NumberTable(doubles);
  }

  find(_bytes: Uint8Array, slots: Slots, index: number): number {
    switch (slots.kinds[index]) {
      case SLOT_INTEGER:
      case TYPED_INTEGER:
        return this.table.findIndex(slots, index);
      case SLOT_FLOAT:
        return this.table.indexOfFloat(slots, index);
      case SLOT_DOUBLE:
        return Number.isFinite(slots.numbers[index]!) ? this.table.findIndex(slots, index) : UNKNOWN_VALUE;
      case SLOT_INTEGER_WIDE:
      case SLOT_NEGATIVE_WIDE:
        // Whether it equals a double depends on whether the language rounds integers.
        return UNKNOWN_VALUE;
      default:
        return ofOtherKind(slots.kinds[index]);
    }
  }
}

/** A table of integer literals. It can't find those beyond ±(2^53−1), and returns UNKNOWN_VALUE if one might match. */
class IntegerTable implements LiteralTable {
  private readonly table: NumberTable;

  constructor(integers: readonly number[]) {
    this.table = new NumberTable(integers);
  }

  find(_bytes: Uint8Array, slots: Slots, index: number): number {
    switch (slots.kinds[index]) {
      case SLOT_INTEGER:
      case TYPED_INTEGER:
        break;
      case SLOT_FLOAT:
        return this.table.indexOfFloat(slots, index);
      case SLOT_DOUBLE:
        // A double may equal a wide literal, and NaN can't be ordered at all.
        if (this.table.hasWideLiterals || !Number.isFinite(slots.numbers[index]!)) return UNKNOWN_VALUE;
        break;
      case SLOT_INTEGER_WIDE:
      case SLOT_NEGATIVE_WIDE:
        return this.table.hasWideLiterals ? UNKNOWN_VALUE : ABSENT;
      default:
        return ofOtherKind(slots.kinds[index]);
    }
    return this.table.findIndex(slots, index);
  }
}

const double = new Float64Array(1);
const words = new Int32Array(double.buffer);

/** Hashes all bits of a double. Equal numbers get equal hashes, including −0 and 0. */
function hashOfNumber(value: number): number {
  double[0] = value + 0;
  const hash = Math.imul(words[0]! ^ HASH_START, HASH_FACTOR);
  return spread(Math.imul(hash ^ (hash >>> 15) ^ words[1]!, HASH_FACTOR));
}

class BooleanTable implements LiteralTable {
  private readonly whenFalse: number;
  private readonly whenTrue: number;

  constructor(literals: readonly boolean[]) {
    this.whenFalse = literals.includes(false) ? literals.indexOf(false) : ABSENT;
    this.whenTrue = literals.includes(true) ? literals.indexOf(true) : ABSENT;
  }

  find(_bytes: Uint8Array, slots: Slots, index: number): number {
    const kind = slots.kinds[index];
    return kind === SLOT_TRUE ? this.whenTrue : kind === SLOT_FALSE ? this.whenFalse : ofOtherKind(kind);
  }
}
