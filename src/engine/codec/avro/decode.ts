/**
 * The reference Avro decoder: simple and slow. It turns a datum into a `Value` using its writer schema, or returns why
 * it can't (docs/contract/codecs.md).
 *
 * It is meant to be read next to the contract and the Avro specification. Tests compare the fast decoders with it, so
 * it shares only the schema with them. It checks the size first and then reports the first fault in reading order.
 *
 * Invariants: the depth check at the start of each value bounds recursion. The bytes read and the value budget bound
 * allocation. Faults are returned, never thrown to the caller.
 */
import { AVRO_FREE_VALUES_MAX } from '../../../core/limits/limits.js';
import { Fault, MALFORMED, TOO_DEEP, TOO_LARGE } from '../../../core/record/verdict.js';
import { HeapBudget } from '../heap-budget.js';
import { PayloadTexts } from '../payload-texts.js';
import { type Decoded, type PayloadDecoder, type PlainValue, Typed, type Value } from '../value.js';
import type { DecoderLimits } from '../walker.js';
import type { AvroSchema, AvroType } from './schema.js';
import { meaningOf } from './type-tree.js';

/** A decoder of data written with `schema`. Reasons: `too_large`, `too_deep`, `malformed`. */
export function avroDecoder(schema: AvroSchema): PayloadDecoder {
  return (payload, limits) => {
    if (payload.length > limits.maxPayloadBytes) return { ok: false, reason: TOO_LARGE };
    const datum = new Datum(payload, limits);
    try {
      return datum.whole(schema.root);
    } catch (thrown) {
      if (!(thrown instanceof Fault)) throw thrown;
      const { reason, message } = thrown;
      if (reason !== MALFORMED) return { ok: false, reason };
      const detail = datum.field === undefined ? message : `${message}, in the field ${datum.field}`;
      return { ok: false, reason, position: datum.valueAt, detail };
    }
  };
}

const INT_MIN = -(2 ** 31);
const INT_MAX = 2 ** 31 - 1;
/** A varint of 64 bits has ten bytes of seven bits. */
const VARINT_BYTES_MAX = 10;
/** A `number` holds seven such bytes exactly. */
const SHORT_VARINT_END = 2 ** 49;

class Datum {
  /** For error messages: where the last value began, and the name of the innermost field that is being read. */
  valueAt = 0;
  field: string | undefined;
  readonly #bytes: Uint8Array;
  readonly #view: DataView;
  readonly #texts: PayloadTexts;
  readonly #limits: DecoderLimits;
  readonly #heap = new HeapBudget();
  #at = 0;
  /** What is left of the value budget. */
  #valuesLeft: number;

  constructor(bytes: Uint8Array, limits: DecoderLimits) {
    this.#bytes = bytes;
    this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    this.#texts = new PayloadTexts(bytes, limits.isTyped === true);
    this.#limits = limits;
    this.#valuesLeft = Math.min(limits.maxPayloadBytes, bytes.length + AVRO_FREE_VALUES_MAX);
  }

  whole(type: AvroType): Decoded {
    const value = this.#value(type, 0, false);
    this.valueAt = this.#at;
    const hasMore = this.#left() > 0;
    if (hasMore && (this.#limits.isTyped !== true || this.#bytes.subarray(this.#at).some((byte) => byte !== 0)))
      throw new Fault(MALFORMED, 'bytes after the datum, as if it had been written with another schema');
    return hasMore || this.#texts.isRepaired ? { ok: true, value, isRepaired: true } : { ok: true, value };
  }

  /** `isCounted` is true for the items of a block, which were counted with the block. */
  #value(type: AvroType, depth: number, isCounted: boolean): Value {
    if (depth > this.#limits.maxDepth) throw new Fault(TOO_DEEP);
    this.valueAt = this.#at;
    if (type.kind === 'union') {
      const branch = type.branches[this.#number()];
      if (branch === undefined) throw new Fault(MALFORMED, 'a branch that the union lacks');
      return this.#value(branch, depth + 1, isCounted);
    }
    if (type.kind === 'hidden') return this.#value(type.type, depth, isCounted);
    if (type.kind === 'promoted') {
      const value = Number(this.#value({ kind: type.from }, depth, isCounted));
      return type.to === 'float' ? Math.fround(value) : value;
    }
    if (!isCounted) this.#count(1);
    this.#heap.addValues();
    const plain = this.#plain(type, depth);
    const meaning = this.#limits.isTyped === true ? meaningOf(type) : undefined;
    if (meaning === undefined) return plain;
    this.#heap.addValues();
    return new Typed(plain, meaning);
  }

  #plain(type: Exclude<AvroType, { kind: 'union' | 'hidden' | 'promoted' }>, depth: number): PlainValue {
    switch (type.kind) {
      case 'null':
        return null;
      case 'boolean': {
        const byte = this.#byte();
        if (byte > 1) throw new Fault(MALFORMED, 'a boolean that is neither 0 nor 1');
        return byte === 1;
      }
      case 'int': {
        const value = this.#number();
        if (value < INT_MIN || value > INT_MAX) throw new Fault(MALFORMED, 'an int of more than 32 bits');
        return BigInt(value);
      }
      case 'long':
        return BigInt(this.#long());
      case 'float':
        return this.#double(this.#view.getFloat32(this.#take(4), true));
      case 'double':
        return this.#double(this.#view.getFloat64(this.#take(8), true));
      case 'bytes':
        return this.#integers(this.#number());
      case 'fixed':
        return this.#integers(type.size);
      case 'string':
        return this.#string();
      case 'enum': {
        const symbol = type.symbols[this.#number()];
        if (symbol === undefined) throw new Fault(MALFORMED, 'a symbol that the enum lacks');
        return symbol;
      }
      case 'constant':
        return type.value;
      case 'tuple':
        this.#heap.addContainers();
        return type.items.map((item) => this.#value(item, depth + 1, false));
      case 'record': {
        this.#heap.addContainers();
        const members = new Map<string, Value>();
        const outer = this.field;
        for (const field of type.fields) {
          this.field = field.name;
          const value = this.#value(field.type, depth + 1, false);
          if (field.type.kind !== 'hidden') members.set(field.name, value);
        }
        this.field = outer;
        return members;
      }
      case 'array': {
        this.#heap.addContainers();
        const items: Value[] = [];
        this.#blocks(() => items.push(this.#value(type.items, depth + 1, true)));
        return items;
      }
      case 'map': {
        this.#heap.addContainers();
        const entries = new Map<string, Value>();
        this.#blocks(() => entries.set(this.#string(), this.#value(type.values, depth + 1, true)));
        return entries;
      }
    }
  }

  /** Reads blocks of items until it reaches the empty block. */
  #blocks(readItem: () => void): void {
    for (;;) {
      this.valueAt = this.#at;
      const count = this.#number();
      if (count === 0) return;
      const items = Math.abs(count);
      this.#count(items);
      let blockEnd;
      if (count < 0) {
        const size = this.#number();
        if (size < 0 || size > this.#left()) throw new Fault(MALFORMED, 'a block whose byte size is wrong');
        blockEnd = this.#at + size;
      }
      for (let item = 0; item < items; item++) readItem();
      if (blockEnd !== undefined && this.#at !== blockEnd)
        throw new Fault(MALFORMED, 'a block whose byte size is wrong');
    }
  }

  #count(values: number): void {
    if (values > this.#valuesLeft) throw new Fault(TOO_LARGE);
    this.#valuesLeft -= values;
  }

  /** A long that is rounded beyond 2^53, where no length, count or index is valid. */
  #number(): number {
    return Number(this.#long());
  }

  /** A zigzag varint of 64 bits; it may be longer than it needs to be. PERF: most are short, and need no `bigint`. */
  #long(): number | bigint {
    const start = this.#at;
    let word = 0;
    for (let weight = 1; weight < SHORT_VARINT_END; weight *= 0x80) {
      const byte = this.#byte();
      word += (byte & 0x7f) * weight;
      if (byte < 0x80) return (word & 1) === 0 ? word / 2 : -(word + 1) / 2;
    }
    this.#at = start;
    return this.#wideLong();
  }

  #wideLong(): bigint {
    let word = 0n;
    for (let index = 0; index < VARINT_BYTES_MAX; index++) {
      const byte = BigInt(this.#byte());
      word |= (byte & 0x7fn) << BigInt(7 * index);
      if (byte >= 0x80n) continue;
      if (word >= 2n ** 64n) break;
      return word % 2n === 0n ? word / 2n : -(word + 1n) / 2n;
    }
    throw new Fault(MALFORMED, 'a number of more than 64 bits');
  }

  #string(): string {
    this.#heap.addValues();
    this.valueAt = this.#at;
    const start = this.#take(this.#number());
    return this.#texts.between(start, this.#at);
  }

  #integers(length: number): bigint[] {
    const start = this.#take(length);
    return this.#heap.integers(this.#bytes.subarray(start, this.#at));
  }

  #double(value: number): number {
    if (!Number.isFinite(value) && this.#limits.isTyped !== true)
      throw new Fault(MALFORMED, 'a float that is not finite');
    return value;
  }

  #byte(): number {
    return this.#bytes[this.#take(1)]!;
  }

  #left(): number {
    return this.#bytes.length - this.#at;
  }

  /** Consumes `length` bytes and returns where they start, or fails if fewer are left. */
  #take(length: number): number {
    if (length < 0) throw new Fault(MALFORMED, 'a negative length');
    if (length > this.#left()) throw new Fault(MALFORMED, 'the payload ends inside this value');
    this.#at += length;
    return this.#at - length;
  }
}
