/**
 * The reference Protobuf decoder: simple and slow. It turns a whole message into a `Value`, or returns why it can't
 * (docs/contract/codecs.md).
 *
 * It is meant to be read next to the contract. Tests compare the fast decoders with it, so it shares only the schema
 * with them. It first reads the whole payload, merging messages that occur more than once. Only then does it check
 * required fields and floats, and fill in defaults.
 *
 * Invariants: the depth limit bounds recursion. Faults are returned, never thrown.
 */
import type { Meaning } from '../../../core/record/meaning.js';
import { Fault, MALFORMED, TOO_DEEP, TOO_LARGE } from '../../../core/record/verdict.js';
import { HeapBudget } from '../heap-budget.js';
import { markAllKeysTyped } from '../map-keys.js';
import { PayloadTexts } from '../payload-texts.js';
import { type Decoded, type PayloadDecoder, type PlainValue, Typed, type Value } from '../value.js';
import type { CelRules, DecoderLimits } from '../walker.js';
import { zeroOf } from './defaults.js';
import { meaningOfField, meaningOfMessage } from './meanings.js';
import type { ProtobufField, ProtobufMessage, ProtobufSchema } from './message.js';
import { withMaps } from './written-maps.js';

/**
 * Returns a decoder for the schema's root message. It reports `too_large`, or else the first fault in reading order.
 */
export function protobufDecoder(schema: ProtobufSchema): PayloadDecoder {
  return (payload, limits) =>
    decodePayload((limits.isTyped === true ? withMaps(schema, limits.entryLists) : schema).root, payload, limits);
}

function decodePayload(root: ProtobufMessage, payload: Uint8Array, limits: DecoderLimits): Decoded {
  if (payload.length > limits.maxPayloadBytes) return { ok: false, reason: TOO_LARGE };
  const heap = new HeapBudget();
  const message = new Message(root, heap);
  const reader = new Reader(payload, limits, heap);
  try {
    reader.readMessage(message, payload.length, 0);
    const value = new Finisher(heap, limits).message(message);
    return reader.texts.isRepaired ? { ok: true, value, isRepaired: true } : { ok: true, value };
  } catch (thrown) {
    if (!(thrown instanceof Fault)) throw thrown;
    return thrown.reason === MALFORMED ? reader.explain(thrown.message) : { ok: false, reason: thrown.reason };
  }
}

/** A field's value while messages may still merge. */
type Part = Exclude<PlainValue, Value[] | Map<string, Value>> | Message | Part[] | Map<string, Part>;

/** A message that later bytes may still add to. */
class Message {
  readonly type: ProtobufMessage;
  /** The values set so far, by field number. */
  readonly parts = new Map<number, Part>();
  /** The member that is set, by oneof index. */
  private chosen: Map<number, ProtobufField> | undefined;

  constructor(type: ProtobufMessage, heap: HeapBudget) {
    heap.addContainers(2);
    this.type = type;
  }

  /** Setting a member of a oneof clears the member that was set before. */
  choose(member: ProtobufField): void {
    this.chosen ??= new Map();
    const before = this.chosen.get(member.oneof);
    if (before !== undefined && before !== member) this.parts.delete(before.number);
    this.chosen.set(member.oneof, member);
  }
}

const WIRE_VARINT = 0;
const WIRE_64 = 1;
const WIRE_BYTES = 2;
const WIRE_32 = 5;

const WIRE_TYPES: Readonly<Record<ProtobufField['type'], number>> = {
  double: WIRE_64,
  float: WIRE_32,
  int64: WIRE_VARINT,
  uint64: WIRE_VARINT,
  int32: WIRE_VARINT,
  fixed64: WIRE_64,
  fixed32: WIRE_32,
  bool: WIRE_VARINT,
  string: WIRE_BYTES,
  message: WIRE_BYTES,
  bytes: WIRE_BYTES,
  uint32: WIRE_VARINT,
  enum: WIRE_VARINT,
  sfixed32: WIRE_32,
  sfixed64: WIRE_64,
  sint32: WIRE_VARINT,
  sint64: WIRE_VARINT,
};

const CUT_OFF = 'the message ends inside this value';

/** Throws `Fault`. */
class Reader {
  private readonly bytes: Uint8Array;
  private readonly view: DataView;
  readonly texts: PayloadTexts;
  private readonly maxDepth: number;
  private readonly heap: HeapBudget;
  private at = 0;
  /** For error messages: the field that is being read, and where its tag is. After the last field, the last byte. */
  private field: ProtobufField | undefined;
  private tagAt = 0;

  constructor(bytes: Uint8Array, { maxDepth, isTyped }: DecoderLimits, heap: HeapBudget) {
    this.heap = heap;
    this.bytes = bytes;
    this.view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    this.texts = new PayloadTexts(bytes, isTyped === true);
    this.maxDepth = maxDepth;
  }

  /** Reads the fields up to `end` into `message`, which is `depth` levels below the root. */
  readMessage(message: Message, end: number, depth: number): void {
    if (depth > this.maxDepth) throw new Fault(TOO_DEEP);
    const { type, parts } = message;
    while (this.at < end) {
      this.tagAt = this.at;
      this.field = undefined;
      const { number, wireType } = this.tag(end);
      const field = (this.field = type.byNumber.get(number));
      if (field === undefined) {
        this.skip(wireType, end);
        continue;
      }
      if (field.oneof >= 0) message.choose(field);
      const before = parts.get(number);
      if (before === undefined && (field.shape === 'map' || field.shape === 'repeated')) this.heap.addContainers();
      if (field.shape === 'map') {
        const map = (before ?? new Map()) as Map<string, Part>;
        parts.set(number, map);
        this.expect(wireType, WIRE_BYTES);
        this.readEntry(map, field.message!, this.lengthEnd(end), depth + 1);
      } else if (field.shape === 'repeated') {
        const list = (before ?? []) as Part[];
        parts.set(number, list);
        this.readElements(list, field, wireType, end, depth);
      } else if (field.type === 'message') {
        this.expect(wireType, WIRE_BYTES);
        const nested = (before ?? new Message(field.message!, this.heap)) as Message;
        parts.set(number, nested);
        this.readMessage(nested, this.lengthEnd(end), depth + 1);
      } else {
        this.expect(wireType, WIRE_TYPES[field.type]);
        parts.set(number, this.scalar(field, end));
      }
    }
    if (depth > 0) return;
    this.field = undefined;
    this.tagAt = Math.max(end - 1, 0);
  }

  /** Returns the fault `malformed`, with the place where reading stopped and the likely cause. */
  explain(mistake: string): Decoded {
    const { bytes, field, tagAt: position } = this;
    const detail = field === undefined ? mistake : `${mistake}, in the field ${field.name}`;
    const fault = { ok: false, reason: MALFORMED, position, detail } as const;
    const lengthBytes = bytes.subarray(0, 4).findIndex((byte) => byte < 0x80) + 1;
    const length = bytes.subarray(0, lengthBytes).reduceRight((sum, byte) => sum * 128 + (byte & 0x7f), 0);
    if (length === 0 || lengthBytes + length !== bytes.length) return fault;
    const cause = 'the message seems to follow its own length, as writeDelimitedTo and encodeDelimited write it';
    return { ...fault, detail: `${detail}; ${cause}; have the producer write the message alone` };
  }

  /** Reads a map entry. Its last key and last scalar value win, and message values merge. */
  private readEntry(map: Map<string, Part>, entry: ProtobufMessage, end: number, depth: number): void {
    if (depth > this.maxDepth) throw new Fault(TOO_DEEP);
    const keyField = entry.byNumber.get(1)!;
    const valueField = entry.byNumber.get(2)!;
    let key = zeroOf(keyField) as Part;
    let value = valueField.message === null ? (zeroOf(valueField) as Part) : new Message(valueField.message, this.heap);
    while (this.at < end) {
      const { number, wireType } = this.tag(end);
      if (number === 1) {
        this.expect(wireType, WIRE_TYPES[keyField.type]);
        key = this.scalar(keyField, end);
      } else if (number === 2) {
        this.expect(wireType, WIRE_TYPES[valueField.type]);
        if (value instanceof Message) this.readMessage(value, this.lengthEnd(end), depth + 1);
        else value = this.scalar(valueField, end);
      } else {
        this.skip(wireType, end);
      }
    }
    this.heap.addValues();
    map.set(String(key), value);
  }

  /** Reads one element, or several packed ones. */
  private readElements(list: Part[], field: ProtobufField, wireType: number, end: number, depth: number): void {
    const own = WIRE_TYPES[field.type];
    if (wireType === WIRE_BYTES && own !== WIRE_BYTES) {
      const packedEnd = this.lengthEnd(end);
      while (this.at < packedEnd) list.push(this.scalar(field, packedEnd));
      return;
    }
    this.expect(wireType, own);
    list.push(this.element(field, end, depth));
  }

  private element(field: ProtobufField, end: number, depth: number): Part {
    if (field.message === null) return this.scalar(field, end);
    const message = new Message(field.message, this.heap);
    this.readMessage(message, this.lengthEnd(end), depth + 1);
    return message;
  }

  private expect(wireType: number, wanted: number): void {
    if (wireType !== wanted)
      throw new Fault(MALFORMED, 'another wire type than the schema has, as if this were another message');
  }

  private tag(end: number): { number: number; wireType: number } {
    const tag = this.count(end);
    const number = Math.floor(tag / 8);
    if (number < 1 || number > 2 ** 29 - 1) throw new Fault(MALFORMED, 'a field number that is out of range');
    return { number, wireType: tag % 8 };
  }

  /** A varint that is exact up to 2^53. PERF: most have one byte, and need no `bigint`. */
  private count(end: number): number {
    return this.at < end && this.bytes[this.at]! < 0x80 ? this.bytes[this.at++]! : Number(this.varint(end));
  }

  /** At most ten bytes, 64 bits. */
  private varint(end: number): bigint {
    if (this.at < end && this.bytes[this.at]! < 0x80) return BigInt(this.bytes[this.at++]!);
    let value = 0n;
    for (let shift = 0n; shift < 70n; shift += 7n) {
      if (this.at >= end) throw new Fault(MALFORMED, CUT_OFF);
      const byte = this.bytes[this.at++]!;
      value |= BigInt(byte & 0x7f) << shift;
      if (byte < 0x80) {
        if (value > 0xffff_ffff_ffff_ffffn) break;
        return value;
      }
    }
    throw new Fault(MALFORMED, 'a number of more than 64 bits');
  }

  /** Reads a length prefix and returns where the value ends. */
  private lengthEnd(end: number): number {
    const length = this.count(end);
    if (length > end - this.at) throw new Fault(MALFORMED, CUT_OFF);
    return this.at + length;
  }

  /** Skips `size` bytes and returns where they start. */
  private take(size: number, end: number): number {
    if (size > end - this.at) throw new Fault(MALFORMED, CUT_OFF);
    this.at += size;
    return this.at - size;
  }

  private skip(wireType: number, end: number): void {
    switch (wireType) {
      case WIRE_VARINT:
        this.varint(end);
        return;
      case WIRE_64:
        this.take(8, end);
        return;
      case WIRE_BYTES:
        this.at = this.lengthEnd(end);
        return;
      case WIRE_32:
        this.take(4, end);
        return;
      default:
        throw new Fault(MALFORMED, 'a group, or a wire type that does not exist');
    }
  }

  private scalar(field: ProtobufField, end: number): Part {
    const { view } = this;
    this.heap.addValues();
    switch (field.type) {
      case 'double':
        return view.getFloat64(this.take(8, end), true);
      case 'float':
        return view.getFloat32(this.take(4, end), true);
      case 'int64':
        return BigInt.asIntN(64, this.varint(end));
      case 'uint64':
        return this.varint(end);
      case 'int32':
      case 'enum':
        return BigInt.asIntN(32, this.varint(end));
      case 'uint32':
        return BigInt.asUintN(32, this.varint(end));
      case 'sint32':
        return unzigzag(BigInt.asUintN(32, this.varint(end)));
      case 'sint64':
        return unzigzag(this.varint(end));
      case 'bool':
        return this.varint(end) !== 0n;
      case 'fixed32':
        return BigInt(view.getUint32(this.take(4, end), true));
      case 'sfixed32':
        return BigInt(view.getInt32(this.take(4, end), true));
      case 'fixed64':
        return view.getBigUint64(this.take(8, end), true);
      case 'sfixed64':
        return view.getBigInt64(this.take(8, end), true);
      case 'string':
        return this.texts.between(this.takeSized(end), this.at);
      case 'bytes':
        return this.heap.integers(this.bytes.subarray(this.takeSized(end), this.at));
      case 'message':
        throw new Error('a message is no scalar');
    }
  }

  /** Skips a length prefix and its value, and returns where the value starts. */
  private takeSized(end: number): number {
    return this.take(this.count(end), end);
  }
}

function unzigzag(value: bigint): bigint {
  return (value >> 1n) ^ -(value & 1n);
}

/** Converts fully read messages to values. Fails if a required field is not set, or a float is not allowed. */
class Finisher {
  private readonly heap: HeapBudget;
  private readonly isTyped: boolean;
  private readonly rules: CelRules | undefined;

  constructor(heap: HeapBudget, { isTyped = false, celRules }: DecoderLimits) {
    this.heap = heap;
    this.rules = celRules;
    this.isTyped = isTyped;
  }

  message({ type, parts }: Message): Value {
    const fields = new Map<string, Value>();
    for (const field of type.fields) {
      const part = parts.get(field.number);
      if (part !== undefined) fields.set(field.name, this.part(part, field));
      else if (field.presence === 'required') throw new Fault(MALFORMED, `the required field ${field.name} is missing`);
      else if (field.presence === 'implicit') fields.set(field.name, this.part(zeroOf(field) as Part, field));
    }
    return this.typed(fields, meaningOfMessage(type, this.rules));
  }

  /** `isList` is true for all elements of a repeated field. A single `bytes` is an array too. */
  private part(part: Part, field: ProtobufField, isList: boolean = field.shape === 'repeated'): Value {
    this.heap.addValues();
    if (typeof part === 'string') return part;
    if (part instanceof Message || part instanceof Map) this.heap.addContainers();
    if (part instanceof Message) return this.message(part);
    if (isList) return (part as Part[]).map((item) => this.part(item, field, false));
    if (part instanceof Map) {
      const valueField = field.message!.byNumber.get(2)!;
      const map = new Map(Array.from(part, ([key, value]) => [key, this.part(value, valueField)]));
      if (this.rules !== undefined && field.message!.byNumber.get(1)!.type !== 'string') markAllKeysTyped(map);
      return map;
    }
    if (typeof part === 'number' && !Number.isFinite(part) && !this.isTyped)
      throw new Fault(MALFORMED, `a float that is not finite, in the field ${field.name}`);
    return this.typed(part as PlainValue, meaningOfField(field));
  }

  private typed(plain: PlainValue, meaning: Meaning | undefined): Value {
    return this.isTyped && meaning !== undefined ? new Typed(plain, meaning) : plain;
  }
}
