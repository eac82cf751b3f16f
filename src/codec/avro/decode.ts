/**
 * The obvious Avro decoder. It turns a datum into a `Value` using its writer schema, or returns why it can't
 * (docs/contract/codecs.md).
 *
 * It is meant to be read next to the contract and the Avro specification. Tests compare the walkers with it, so it
 * shares only the UTF-8 check with them. It checks the size first and then reports the first fault in reading order.
 *
 * Invariants: the depth check at the start of each value bounds recursion. The bytes read and the value budget bound
 * allocation. Faults are returned, never thrown to the caller.
 */
import { AVRO_FREE_VALUES_MAX } from '../../core/limits/limits.js';
import { isUtf8 } from '../../core/utf8.js';
import { Fault, MALFORMED, TOO_DEEP, TOO_LARGE } from '../../core/record/verdict.js';
import { HeapBudget } from '../heap-budget.js';
import { type PayloadDecoder, type PlainValue, Typed, type Value } from '../value.js';
import type { DecoderLimits } from '../walker.js';
import type { AvroSchema, AvroType } from './schema.js';
import { meaningOf } from './type-tree.js';

/** A decoder of data written with `schema`. Reasons: `too_large`, `too_deep`, `malformed`. */
export function avroDecoder(schema: AvroSchema): PayloadDecoder {
  return (payload, limits) => {
    if (payload.length > limits.maxPayloadBytes) return { ok: false, reason: TOO_LARGE };
    try {
      return { ok: true, value: new Datum(payload, limits).whole(schema.root) };
    } catch (thrown) {
      if (thrown instanceof Fault) return { ok: false, reason: thrown.reason };
      throw thrown;
    }
  };
}

const INT_MIN = -(2n ** 31n);
const INT_MAX = 2n ** 31n - 1n;
/** A varint of 64 bits has ten bytes of seven bits. */
const VARINT_BYTES_MAX = 10;

class Datum {
  readonly #bytes: Uint8Array;
  readonly #view: DataView;
  readonly #limits: DecoderLimits;
  readonly #heap = new HeapBudget();
  #at = 0;
  /** Values counted so far, against the budget. */
  #values = 0;

  constructor(bytes: Uint8Array, limits: DecoderLimits) {
    this.#bytes = bytes;
    this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    this.#limits = limits;
  }

  whole(type: AvroType): Value {
    const value = this.#value(type, 0, false);
    if (this.#at !== this.#bytes.length) throw new Fault(MALFORMED);
    return value;
  }

  /** `isCounted` is true for the items of a block, which were counted with the block. */
  #value(type: AvroType, depth: number, isCounted: boolean): Value {
    if (depth > this.#limits.maxDepth) throw new Fault(TOO_DEEP);
    if (type.kind === 'union') {
      const branch = type.branches[Number(this.#long())];
      if (branch === undefined) throw new Fault(MALFORMED);
      return this.#value(branch, depth + 1, isCounted);
    }
    if (type.kind === 'hidden') return this.#value(type.type, depth, isCounted);
    if (type.kind === 'promoted') {
      const value = Number(this.#value({ kind: type.from }, depth, isCounted));
      return type.to === 'float' ? Math.fround(value) : value;
    }
    if (!isCounted) this.#count(1n);
    this.#heap.addValues();
    if (type.kind === 'record' || type.kind === 'map' || 'items' in type) this.#heap.addContainers();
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
        const byte = this.#take(1n)[0]!;
        if (byte > 1) throw new Fault(MALFORMED);
        return byte === 1;
      }
      case 'int': {
        const value = this.#long();
        if (value < INT_MIN || value > INT_MAX) throw new Fault(MALFORMED);
        return value;
      }
      case 'long':
        return this.#long();
      case 'float':
        this.#take(4n);
        return this.#double(this.#view.getFloat32(this.#at - 4, true));
      case 'double':
        this.#take(8n);
        return this.#double(this.#view.getFloat64(this.#at - 8, true));
      case 'bytes':
        return this.#heap.integers(this.#take(this.#long()));
      case 'fixed':
        return this.#heap.integers(this.#take(BigInt(type.size)));
      case 'string':
        return this.#string();
      case 'enum': {
        const symbol = type.symbols[Number(this.#long())];
        if (symbol === undefined) throw new Fault(MALFORMED);
        return symbol;
      }
      case 'constant':
        return type.value;
      case 'tuple':
        return type.items.map((item) => this.#value(item, depth + 1, false));
      case 'record': {
        const members = new Map<string, Value>();
        for (const field of type.fields) {
          const value = this.#value(field.type, depth + 1, false);
          if (field.type.kind !== 'hidden') members.set(field.name, value);
        }
        return members;
      }
      case 'array': {
        const items: Value[] = [];
        this.#blocks(() => items.push(this.#value(type.items, depth + 1, true)));
        return items;
      }
      case 'map': {
        const entries = new Map<string, Value>();
        this.#blocks(() => entries.set(this.#string(), this.#value(type.values, depth + 1, true)));
        return entries;
      }
    }
  }

  /** Reads blocks of items until it reaches the empty block. */
  #blocks(readItem: () => void): void {
    for (;;) {
      const count = this.#long();
      if (count === 0n) return;
      const items = count < 0n ? -count : count;
      this.#count(items);
      let blockEnd;
      if (count < 0n) {
        const size = this.#long();
        if (size < 0n || size > this.#left()) throw new Fault(MALFORMED);
        blockEnd = this.#at + Number(size);
      }
      for (let item = 0n; item < items; item++) readItem();
      if (blockEnd !== undefined && this.#at !== blockEnd) throw new Fault(MALFORMED);
    }
  }

  #count(values: bigint): void {
    const budget = Math.min(this.#limits.maxPayloadBytes, this.#bytes.length + AVRO_FREE_VALUES_MAX);
    if (BigInt(this.#values) + values > BigInt(budget)) throw new Fault(TOO_LARGE);
    this.#values += Number(values);
  }

  /** A zigzag varint of 64 bits; it may be longer than it needs to be. */
  #long(): bigint {
    let word = 0n;
    for (let index = 0; index < VARINT_BYTES_MAX; index++) {
      const byte = BigInt(this.#take(1n)[0]!);
      word |= (byte & 0x7fn) << BigInt(7 * index);
      if (byte >= 0x80n) continue;
      if (word >= 2n ** 64n) throw new Fault(MALFORMED);
      return word % 2n === 0n ? word / 2n : -(word + 1n) / 2n;
    }
    throw new Fault(MALFORMED);
  }

  #string(): string {
    this.#heap.addValues();
    const bytes = this.#take(this.#long());
    if (!isUtf8(bytes, 0, bytes.length)) throw new Fault(MALFORMED);
    return new TextDecoder('utf-8', { ignoreBOM: true }).decode(bytes);
  }

  #double(value: number): number {
    if (!Number.isFinite(value) && this.#limits.isTyped !== true) throw new Fault(MALFORMED);
    return value;
  }

  #left(): bigint {
    return BigInt(this.#bytes.length - this.#at);
  }

  /** Consumes `length` bytes, or fails if fewer are left. */
  #take(length: bigint): Uint8Array {
    if (length < 0n || length > this.#left()) throw new Fault(MALFORMED);
    this.#at += Number(length);
    return this.#bytes.subarray(this.#at - Number(length), this.#at);
  }
}
