/**
 * Writes documents in every codec. With `isOdd`, a writer takes every freedom that its codec leaves: escapes, white
 * space, padded lengths, chunks, tags and integer keys.
 */
import type { SchemaSource } from '../../../src/engine/codec/schema-source.js';
import { randomlyCompressed } from '../compressors.js';
import { spellString } from '../random/random-json.js';
import type { Seeded } from '../random/seeded.js';
import { type Item, Members, Spelled, TIME_TEXT, UUID_ITEM } from './documents.js';

const SYMBOLS = ['zq', 'safe', 'lock', 'kiss', 'K', 'PAID'];
const TIME_SECONDS = Date.parse(TIME_TEXT) / 1000;

const record = (name: string, fields: Record<string, unknown>, ...more: object[]): object => ({
  type: 'record',
  name,
  fields: [...Object.entries(fields).map(([field, type]) => ({ name: field, type })), ...more],
});
const symbols = (name: string): object => ({ type: 'enum', name, symbols: SYMBOLS });

function avroOrder(a: unknown, status: object, ...more: object[]): SchemaSource {
  const fields = {
    n: 'long',
    pad: 'string',
    a,
    x: 'double',
    status,
    tags: { type: 'array', items: 'string' },
    sizes: { type: 'array', items: 'long' },
    attrs: { type: 'map', values: 'string' },
    stock: { type: 'map', values: 'string' },
    inner: record('Inner', { a: 'string', n: 'long' }),
    items: { type: 'array', items: record('Line', { sku: 'string', qty: 'long' }) },
    at: { type: 'long', logicalType: 'timestamp-millis' },
    blob: 'bytes',
    b: 'string',
    id: { type: 'fixed', name: 'Id', size: 16, logicalType: 'uuid' },
  };
  return { kind: 'avro', schema: JSON.stringify(record('Order', fields, ...more)) };
}

export const AVRO_ORDER = avroOrder(['null', 'string'], symbols('Status'));
/** Has `a` as an enum. */
export const AVRO_CODED_ORDER = avroOrder(symbols('Code'), symbols('Status'));
/** Reads both. It adds `c`, and takes most statuses as `OTHER`. */
export const AVRO_READER = avroOrder(
  ['null', 'string', symbols('Code')],
  { type: 'enum', name: 'Status', symbols: ['zq', 'safe', 'OTHER'], default: 'OTHER' },
  { name: 'c', type: 'string', default: 'north' },
);

const protoOrder = (name: string, a: string, inner: string): string => `message ${name} {
  int64 n = 1; string pad = 2; ${a} a = 3; double x = 4; Status status = 5; repeated string tags = 6;
  repeated int64 sizes = 7; map<string, string> attrs = 8; map<int32, string> stock = 9; ${inner} inner = 10;
  repeated Line items = 11; google.protobuf.Timestamp at = 12; bytes blob = 13; google.protobuf.StringValue b = 14;
  bytes id = 15; }`;

/** Its second message has `a` as an enum, and `inner` in an `Any`. */
export const PROTO_ORDERS: SchemaSource = {
  kind: 'proto_text',
  messageType: '',
  text: `syntax = "proto3"; import "google/protobuf/timestamp.proto"; import "google/protobuf/wrappers.proto";
    import "google/protobuf/any.proto";
    ${protoOrder('Order', 'optional string', 'Inner')} ${protoOrder('CodedOrder', 'Status', 'google.protobuf.Any')}
    message Inner { string a = 1; int64 n = 2; } message Line { string sku = 1; int64 qty = 2; }
    enum Status { ${SYMBOLS.map((symbol, index) => `${symbol} = ${index};`).join(' ')} }`,
};

const join = (...parts: readonly (Uint8Array | readonly number[])[]): Buffer =>
  Buffer.concat(parts.map((part) => Uint8Array.from(part)));

function bigEndian(value: number | bigint, bytes: number): number[] {
  return Array.from({ length: bytes }, (_, at) => Number((BigInt(value) >> BigInt(8 * (bytes - 1 - at))) & 255n));
}

function doubleBytes(value: number): Buffer {
  return Buffer.from(Float64Array.of(value).buffer);
}

// A schema has one type for each place, so any other item becomes an empty value there.
const textOf = (item?: Item): string => (typeof item === 'string' ? item : '');
const numberOf = (item?: Item): number => (item instanceof Spelled ? Number(item.text) : 0);
const integerOf = (item?: Item): bigint => BigInt.asIntN(64, BigInt(Math.trunc(numberOf(item))));
const listOf = (item?: Item): Item[] => (Array.isArray(item) ? item : []);
const membersOf = (item?: Item): Members => (item instanceof Members ? item : new Members({}));
const symbolOf = (item?: Item): number => Math.max(SYMBOLS.indexOf(textOf(item)), 0);
const bytesOf = (item?: Item): Uint8Array => (item instanceof Uint8Array ? item : new Uint8Array(0));
const isInteger = (text: string): boolean => /^(?:0|-?[1-9]\d{0,14})$/.test(text);

export class PayloadWriter {
  private readonly random: Seeded;
  private readonly isOdd: boolean;

  constructor(random: Seeded, isOdd: boolean) {
    this.random = random;
    this.isOdd = isOdd;
  }

  json(item: Item): string {
    const space = (): string => (this.takes(0.03) ? this.random.pick([' ', '\t', '\r ', '\n', ' '.repeat(70)]) : '');
    if (item instanceof Spelled) return item.text;
    if (item instanceof Uint8Array) return `[${item.join()}]`;
    if (Array.isArray(item)) return `[${item.map((one) => space() + this.json(one)).join()}]`;
    if (typeof item === 'string' && item.includes('\uFFFD') && this.takes(0.5))
      return JSON.stringify(item).replaceAll('\uFFFD', this.random.pick(['\\ud83d', '\\uDC4D']));
    if (typeof item === 'string' && this.takes(0.3)) return spellString(this.random, item);
    if (!(item instanceof Members)) return JSON.stringify(item);
    const members = item.entries.map(([key, value]) => `${this.json(key)}${space()}:${space()}${this.json(value)}`);
    return `${space()}{${members.join()}}`;
  }

  /** Only `auto` reads a byte order mark. */
  jsonPayload(item: Item): Buffer {
    return Buffer.from((this.takes(0.05) ? '\uFEFF' : '') + this.json(item));
  }

  /** Bytes that aren't UTF-8 stand for U+FFFD. */
  text(text: string): Buffer {
    const parts = text.split('\uFFFD').map((part) => Buffer.from(part));
    return join(...parts.flatMap((part) => [this.takes(0.7) ? [0xff] : [0xef, 0xbf, 0xbd], part]).slice(1));
  }

  /** Only `cel` and `iii` read what `isLenient` adds. */
  cbor(item: Item, isLenient: boolean): Buffer {
    const head = (major: number, argument: number): number[] => {
      const fits = [0, 1, 2, 4, 8].filter((bytes) => argument < (bytes === 0 ? 24 : 256 ** bytes));
      const bytes = this.takes(0.2) ? this.random.pick(fits) : fits[0]!;
      return [(major << 5) | (bytes === 0 ? argument : 24 + Math.log2(bytes)), ...bigEndian(argument, bytes)];
    };
    const sized = (major: number, bytes: Uint8Array): Buffer => join(head(major, bytes.length), bytes);
    const text = (whole: string): Buffer => {
      if (!isLenient || !this.takes(whole.length > 1 && /^[zq]+$|^[a-z]{1,6}$/.test(whole) ? 0.02 : 0.3))
        return sized(3, Buffer.from(whole));
      const letters = Array.from(whole);
      const cut = this.random.below(letters.length + 1);
      const chunks = [letters.slice(0, cut), letters.slice(cut)].map((part) => sized(3, Buffer.from(part.join(''))));
      return join([0x7f], ...chunks, [0xff]);
    };
    const integer = (value: number): number[] => (value < 0 ? head(1, -1 - value) : head(0, value));
    const write = (one: Item): Buffer => {
      if (typeof one === 'string') return join(isLenient && this.takes(0.05) ? [0xc0] : [], text(one));
      if (one === UUID_ITEM && isLenient && this.random.chance(0.7)) return join(head(6, 37), [0x50], UUID_ITEM);
      if (one instanceof Uint8Array && isLenient && this.takes(0.3))
        return join([0x5f], sized(2, one.subarray(0, 2)), sized(2, one.subarray(2)), [0xff]);
      if (one instanceof Uint8Array) return sized(2, one);
      if (one instanceof Spelled)
        return isInteger(one.text) ? join(integer(+one.text)) : join([0xfb], doubleBytes(+one.text).reverse());
      if (Array.isArray(one)) return join(head(4, one.length), ...one.map(write));
      if (!(one instanceof Members)) return join([one === null ? 0xf6 : 0xf5]);
      const key = (name: string) => (isLenient && isInteger(name) && this.takes(0.7) ? integer(+name) : text(name));
      return join(head(5, one.entries.length), ...one.entries.flatMap(([name, value]) => [key(name), write(value)]));
    };
    return write(item);
  }

  msgpack(item: Item): Buffer {
    /** `first` is the type byte with a length of one byte. Those with two and four follow it. */
    const sized = (first: number, bytes: Uint8Array): Buffer => {
      const fits = [0, 1, 2, 4].filter((size) => bytes.length < (size > 0 ? 256 ** size : first === 0xd9 ? 32 : 0));
      const size = this.takes(0.2) ? this.random.pick(fits) : fits[0]!;
      return join([size === 0 ? 0xa0 + bytes.length : first + Math.log2(size)], bigEndian(bytes.length, size), bytes);
    };
    const integer = (text: string): Buffer => join([0xd3], bigEndian(BigInt(text), 8));
    if (item === TIME_TEXT && this.takes(0.7))
      return join(this.random.pick([[0xd6], [0xc7, 4], [0xc8, 0, 4]]), [0xff], bigEndian(TIME_SECONDS, 4));
    if (typeof item === 'string') return sized(0xd9, Buffer.from(item));
    if (item instanceof Uint8Array) return sized(0xc4, item);
    if (item instanceof Spelled)
      return isInteger(item.text) ? integer(item.text) : join([0xcb], doubleBytes(+item.text).reverse());
    if (Array.isArray(item)) return join([0x90 + item.length], ...item.map((one) => this.msgpack(one)));
    if (!(item instanceof Members)) return join([item === null ? 0xc0 : 0xc3]);
    // An extension reads as an object with the keys `type` and `data`.
    if (item.get('type') !== undefined || item.get('data') !== undefined) return join([0xd4, 9, 9]);
    const key = (name: string): Buffer =>
      isInteger(name) && this.takes(0.7) ? integer(name) : sized(this.takes(0.2) ? 0xc4 : 0xd9, Buffer.from(name));
    const members = item.entries.flatMap(([name, value]) => [key(name), this.msgpack(value)]);
    return join([0xde], bigEndian(item.entries.length, 2), ...members);
  }

  avro(item: Item, isCoded: boolean): Buffer {
    const order = membersOf(item);
    const long = (value: number | bigint): number[] => this.varint((BigInt(value) << 1n) ^ (BigInt(value) >> 63n));
    const bytes = (content: Uint8Array): Buffer => join(long(content.length), content);
    const text = (one?: Item): Buffer => bytes(Buffer.from(textOf(one)));
    const blocks = (items: readonly Uint8Array[]): Buffer => join(...items.flatMap((one) => [long(1), one]), [0]);
    const list = (name: string, write: (one: Item) => Uint8Array): Buffer => blocks(listOf(order.get(name)).map(write));
    const map = (name: string): Buffer =>
      blocks(membersOf(order.get(name)).entries.map(([key, value]) => join(text(key), text(value))));
    const pair = (one: Item | undefined, first: string, second: string): Buffer =>
      join(text(membersOf(one).get(first)), long(integerOf(membersOf(one).get(second))));
    const a = order.get('a');
    return join(
      long(integerOf(order.get('n'))),
      text(order.get('pad')),
      isCoded ? long(symbolOf(a)) : a === null ? [0] : join([2], text(a)),
      doubleBytes(numberOf(order.get('x'))),
      long(symbolOf(order.get('status'))),
      list('tags', text),
      list('sizes', (size) => join(long(integerOf(size)))),
      map('attrs'),
      map('stock'),
      pair(order.get('inner'), 'a', 'n'),
      list('items', (line) => pair(line, 'sku', 'qty')),
      long(order.get('at') === undefined ? 0 : 1000 * TIME_SECONDS),
      bytes(this.blob(order.get('blob'))),
      text(order.get('b')),
      order.get('id') === UUID_ITEM ? UUID_ITEM : Buffer.alloc(16),
    );
  }

  /** A member that the document repeats is written twice. */
  protobuf(item: Item, isCoded: boolean): Buffer {
    const integer = (field: number, value: number | bigint): Buffer => join([field << 3], this.varint(BigInt(value)));
    const sized = (field: number, ...parts: readonly Uint8Array[]): Buffer =>
      join([(field << 3) | 2], this.varint(BigInt(join(...parts).length)), ...parts);
    const text = (field: number, one?: Item): Buffer =>
      textOf(one) === '' && field < 3 ? join() : sized(field, Buffer.from(textOf(one)));
    const pair = (field: number, one: Item, first: string, second: string): Buffer =>
      sized(field, text(1, membersOf(one).get(first)), integer(2, integerOf(membersOf(one).get(second))));
    const writers: Record<string, (one: Item) => Buffer[]> = {
      n: (one) => [integer(1, integerOf(one))],
      pad: (one) => [text(2, one)],
      a: (one) => (one === null ? [] : [isCoded ? integer(3, symbolOf(one)) : text(3, one)]),
      x: (one) => [join([(4 << 3) | 1], doubleBytes(numberOf(one)))],
      status: (one) => (symbolOf(one) === 0 ? [] : [integer(5, symbolOf(one))]),
      tags: (one) => listOf(one).map((tag) => text(6, tag)),
      sizes: (one) => listOf(one).map((size) => integer(7, integerOf(size))),
      attrs: (one) => membersOf(one).entries.map(([key, value]) => sized(8, text(1, key), text(2, value))),
      stock: (one) => membersOf(one).entries.map(([key]) => sized(9, integer(1, isInteger(key) ? +key : 0))),
      inner: (one) => [
        isCoded
          ? sized(10, text(1, this.takes(0.3) ? '/Other' : '/Inner'), pair(2, one, 'a', 'n'))
          : pair(10, one, 'a', 'n'),
      ],
      items: (one) => listOf(one).map((line) => pair(11, line, 'sku', 'qty')),
      at: () => [sized(12, integer(1, TIME_SECONDS))],
      blob: (one) => [sized(13, this.blob(one))],
      b: (one) => [sized(14, text(1, one))],
      id: (one) => [sized(15, bytesOf(one))],
    };
    return join(...membersOf(item).entries.flatMap(([name, value]) => writers[name]?.(value) ?? []));
  }

  private blob(item?: Item): Uint8Array {
    return this.takes(0.3) ? randomlyCompressed(this.random, bytesOf(item)) : bytesOf(item);
  }

  private varint(value: bigint): number[] {
    const groups: number[] = [];
    for (let left = BigInt.asUintN(64, value); left > 0n || groups.length === 0; left >>= 7n)
      groups.push(Number(left & 127n));
    while (groups.length < 10 && this.takes(0.2)) groups.push(0);
    return groups.map((group, at) => (at < groups.length - 1 ? group | 128 : group));
  }

  private takes(chance: number): boolean {
    return this.isOdd && this.random.chance(chance);
  }
}
