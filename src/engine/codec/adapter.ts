/**
 * The adapter extracts the values that filters read from a payload, without the WebAssembly kernel (see `walker.ts`).
 * It decodes the whole payload with a codec's JavaScript decoder and copies the wanted values into slots, so it works
 * for any codec. It is many times slower than the kernel, and allocates for every record.
 *
 * A slot normally refers to a string by its byte range in the record, but decoded strings have no such range. So every
 * string is marked SLOT_STRING_ESCAPED, which makes the caller ask `unescape` for it, and its "range" is an index into
 * `texts`.
 */
import { releaseIfLarge } from '../../core/large-record.js';
import { MeaningTable, putMeaning } from '../../core/record/meaning.js';
import type { Path } from '../../core/record/path.js';
import {
  SLOT_ARRAY,
  SLOT_DOUBLE,
  SLOT_FALSE,
  SLOT_INTEGER,
  SLOT_INTEGER_WIDE,
  SLOT_MISSING,
  SLOT_NEGATIVE_WIDE,
  SLOT_NULL,
  SLOT_OBJECT,
  SLOT_STRING_ESCAPED,
  SLOT_TRUE,
  SLOT_TYPED,
  SLOT_UNSET,
  Slots,
} from '../../core/record/slots.js';
import type { ValueTape } from '../../core/record/value-tape.js';
import { NO_REASON, type Reason } from '../../core/record/verdict.js';
import { hasTypedKey } from './map-keys.js';
import type { PackedParts } from './schema-source.js';
import {
  childOf,
  type Decoded,
  type PayloadDecoder,
  plainOf,
  type PlainValue,
  presenceAt,
  Typed,
  UNSET,
  type Value,
} from './value.js';
import type { DecoderLimits, Presence, SchemaWalker } from './walker.js';

export class Adapter implements SchemaWalker {
  readonly slots: Slots;
  unescaped: Uint8Array = new Uint8Array(0);
  readonly meanings: MeaningTable['meanings'];
  packed: PackedParts | undefined;
  isRepaired = false;
  private readonly table: MeaningTable;
  private readonly paths: readonly Path[];
  private readonly limits: DecoderLimits;
  private readonly decoders: readonly PayloadDecoder[];
  private schema = 0;
  /** The value of each slot, and the texts that slots and cells refer to. Both belong to the last valid payload. */
  private values: (Value | undefined)[] = [];
  private texts: string[] = [];
  private root: Value | undefined;

  /**
   * `decoders` has one decoder for each schema, or just one. The adapter fills the current row of `slots`, and adds
   * each logical type that it finds, such as a decimal, to `table`.
   */
  constructor(
    paths: readonly Path[],
    limits: DecoderLimits,
    decoders: readonly PayloadDecoder[],
    slots: Slots = new Slots(paths.length),
    table: MeaningTable = new MeaningTable(),
  ) {
    this.table = table;
    this.meanings = table.meanings;
    this.paths = paths;
    this.limits = limits;
    this.decoders = decoders;
    this.slots = slots;
  }

  /** True if the decoders may repair a payload (`repairs.ts`). */
  get repairs(): boolean {
    return this.limits.isTyped === true;
  }

  chooseSchema(index: number): void {
    this.schema = index;
  }

  walk(bytes: Uint8Array, start: number, end: number): Reason {
    return this.take(this.decoders[this.schema]!(bytes.subarray(start, end), this.limits), end - start);
  }

  /** Like `walk`, for a payload of `bytes` bytes that the caller has decoded. */
  take(decoded: Decoded, bytes: number): Reason {
    if (!decoded.ok) return decoded.reason;
    releaseIfLarge(bytes, this.release);
    this.packed = decoded.packed;
    this.isRepaired = decoded.isRepaired === true;
    this.texts = [];
    this.root = decoded.value;
    this.values = this.paths.map((path) => path.reduce(childOf, decoded.value));
    this.values.forEach((value, slot) => this.put(this.slots, this.slots.base + slot, value));
    return NO_REASON;
  }

  private readonly release = (): void => {
    this.root = undefined;
    this.values = [];
    this.texts = [];
    this.unescaped = new Uint8Array(0);
  };

  unescape(_bytes: Uint8Array, start: number): number {
    this.unescaped = Buffer.from(this.texts[start]!);
    return this.unescaped.length;
  }

  presenceOf(slot: number): Presence {
    return presenceAt(this.root, this.paths[slot]!);
  }

  writeTape(tape: ValueTape, _bytes: Uint8Array, slot: number): void {
    this.writeTapeValue(tape, this.values[slot]!);
  }

  /** Appends a value to the tape and returns its cell. The decoder's depth limit bounds the recursion. */
  private writeTapeValue(tape: ValueTape, whole: Value): number {
    const cell = tape.add();
    this.put(tape.slots, cell, whole);
    const value = plainOf(whole);
    if (Array.isArray(value)) for (const element of value) this.writeTapeValue(tape, element);
    if (value instanceof Map) {
      for (const [key, member] of value) {
        const at = this.writeTapeValue(tape, member);
        tape.keyKinds[at] = SLOT_STRING_ESCAPED + (hasTypedKey(value, key) ? SLOT_TYPED : 0);
        tape.keyStarts[at] = tape.keyEnds[at] = this.texts.push(key) - 1;
      }
    }
    tape.past[cell] = tape.count;
    return cell;
  }

  private put(slots: Slots, index: number, value: Value | undefined): void {
    this.putPlain(slots, index, plainOf(value));
    if (value === UNSET) slots.kinds[index] = SLOT_UNSET;
    else if (value instanceof Typed) putMeaning(slots, index, this.table.numberOf(value.meaning));
  }

  private putPlain(slots: Slots, index: number, value: PlainValue | undefined): void {
    slots.kinds[index] = kindOf(value);
    if (typeof value === 'string') slots.starts[index] = slots.ends[index] = this.texts.push(value) - 1;
    if (typeof value === 'number' || typeof value === 'bigint') slots.numbers[index] = Number(value);
    if (typeof value === 'bigint' && slots.kinds[index] !== SLOT_INTEGER) {
      slots.high[index] = Number(BigInt.asUintN(32, value >> 32n));
      slots.low[index] = Number(BigInt.asUintN(32, value));
    }
  }
}

function kindOf(value: PlainValue | undefined): number {
  switch (typeof value) {
    case 'undefined':
      return SLOT_MISSING;
    case 'boolean':
      return value ? SLOT_TRUE : SLOT_FALSE;
    case 'number':
      return SLOT_DOUBLE;
    case 'string':
      return SLOT_STRING_ESCAPED;
    case 'bigint':
      if (Number.isSafeInteger(Number(value))) return SLOT_INTEGER;
      return value > 0n ? SLOT_INTEGER_WIDE : SLOT_NEGATIVE_WIDE;
    default:
      if (value === null) return SLOT_NULL;
      return Array.isArray(value) ? SLOT_ARRAY : SLOT_OBJECT;
  }
}
