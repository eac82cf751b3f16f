/** One Avro and one Protobuf schema with every typed value, random payloads of them, and random CEL about them. */
import type { SchemaSource } from '../../../src/engine/codec/schema-source.js';
import { avroSource } from '../filter/schema-verdicts.js';
import { randomSearch } from './random-expressions.js';
import type { Seeded } from './seeded.js';

export const join = (...parts: (Uint8Array | number)[]): Buffer =>
  Buffer.concat(parts.map((part) => (typeof part === 'number' ? Buffer.of(part) : part)));

function varint(value: bigint | number): Buffer {
  const bytes: number[] = [];
  let left = BigInt.asUintN(64, BigInt(value));
  for (; left > 127n; left >>= 7n) bytes.push(Number(left & 127n) | 128);
  return Buffer.from([...bytes, Number(left)]);
}

export const long = (value: bigint | number): Buffer => varint((BigInt(value) << 1n) ^ (BigInt(value) >> 63n));
export const sized = (bytes: Uint8Array): Buffer => join(long(bytes.length), bytes);
export const double = (value: number): Buffer => Buffer.from(Float64Array.of(value).buffer);

/** The big-endian two's complement of a decimal's units. */
export function units(value: bigint, length = Math.floor(value.toString(2).length / 8) + 1): Buffer {
  const digits = BigInt.asUintN(8 * length, value).toString(16);
  return Buffer.from(digits.padStart(2 * length, '0'), 'hex');
}

/** A Protobuf field: a varint for a bigint, a double for a number, and otherwise the parts with their length. */
export function field(number: number, ...parts: [bigint] | [number] | (string | Uint8Array)[]): Buffer {
  const [first] = parts;
  if (typeof first === 'bigint') return join(varint(number << 3), varint(first));
  if (typeof first === 'number') return join(varint((number << 3) | 1), double(first));
  const bytes = Buffer.concat((parts as (string | Uint8Array)[]).map((part) => Buffer.from(part)));
  return join(varint((number << 3) | 2), varint(bytes.length), bytes);
}

/** The contents of a `google.protobuf.Value`. */
export function jsonValue(value: unknown): Buffer {
  if (value === null) return field(1, 0n);
  if (typeof value === 'number') return field(2, value);
  if (typeof value === 'string') return field(3, value);
  if (typeof value === 'boolean') return field(4, BigInt(value));
  return Array.isArray(value) ? field(6, jsonList(value)) : field(5, jsonStruct(value as object));
}

export const jsonList = (items: unknown[]): Buffer => join(...items.map((item) => field(1, jsonValue(item))));
export const jsonStruct = (members: object): Buffer =>
  join(...Object.entries(members).map(([key, value]) => field(1, field(1, key), field(2, jsonValue(value)))));

export const decimalType = (scale: number) => ({ type: 'bytes', logicalType: 'decimal', precision: 38, scale });
export const timeType = (logicalType: string) => ({ type: logicalType === 'date' ? 'int' : 'long', logicalType });
export const recordType = (name: string, fields: object) => ({
  type: 'record',
  name,
  fields: Object.entries(fields).map(([key, type]: [string, unknown]) => ({ name: key, type })),
});

export const TYPED_AVRO = avroSource(
  recordType('Order', {
    amount: decimalType(2),
    wide: { type: 'fixed', name: 'Wide', size: 16, logicalType: 'decimal', precision: 38, scale: 18 },
    at: timeType('timestamp-millis'),
    sent: timeType('local-timestamp-millis'),
    fine: timeType('timestamp-nanos'),
    day: timeType('date'),
    ratio: 'double',
    either: ['null', timeType('date'), timeType('timestamp-micros'), decimalType(1), 'string'],
    amounts: { type: 'array', items: decimalType(2) },
    times: { type: 'map', values: timeType('timestamp-micros') },
    items: { type: 'array', items: [recordType('A', { amount: decimalType(4) }), recordType('B', { amount: 'long' })] },
  }),
);

export const TYPED_PROTOBUF: SchemaSource = {
  kind: 'proto_text',
  messageType: 'shop.Order',
  text: `syntax = "proto3"; package shop;
    import "confluent/type/decimal.proto"; import "google/protobuf/timestamp.proto";
    import "google/protobuf/duration.proto"; import "google/protobuf/wrappers.proto"; import "google/protobuf/struct.proto";
    enum Status { option allow_alias = true; UNSET = 0; OPEN = 1; PAID = 2; SETTLED = 2; }
    message Order {
      confluent.type.Decimal amount = 1; google.protobuf.Timestamp at = 2; google.protobuf.Duration took = 3;
      Status status = 4; google.protobuf.StringValue region = 5; google.protobuf.Int64Value count = 6;
      google.protobuf.BoolValue flag = 7; google.protobuf.Struct meta = 8; google.protobuf.Value any = 9;
      google.protobuf.ListValue list = 10; double ratio = 11; repeated Status history = 12;
      map<string, Status> states = 13; repeated Order items = 14; repeated google.protobuf.StringValue regions = 15;
      google.protobuf.BytesValue blob = 16; string note = 17;
    }`,
};

const NEW_YEAR = 1_767_225_600n;
const DOUBLES = [0, 2, 10, 40.58, NaN, Infinity, -Infinity];
const UNITS = [0n, 1n, -50n, 200n, 1000n, 4058n, -4058n, 2n ** 53n + 1n, 10n ** 30n, 2n ** 600n];
const WIDE_UNITS = [0n, 10n ** 19n, 10n ** 19n + 1n, 4058n * 10n ** 16n, 4058n * 10n ** 16n - 1n, -(10n ** 18n)];
const JSON_VALUES = [
  null,
  2,
  NaN,
  'north',
  true,
  [],
  ['north', 2, null],
  {},
  { a: 'north', fields: 2 },
  { a: { a: [2] } },
];

const some = (random: Seeded, make: () => Buffer): Buffer[] => Array.from({ length: random.below(3) }, make);

export function randomTypedAvro(random: Seeded): Buffer {
  const amount = () => sized(units(random.pick(UNITS)));
  const count = (perSecond: bigint) =>
    long(
      random.pick([
        0n,
        2n,
        -1n,
        NEW_YEAR * perSecond,
        NEW_YEAR * perSecond + 1n,
        2n ** 63n - 1n,
        2n ** 63n - 2n,
        -(2n ** 63n),
      ]),
    );
  const day = () => long(random.pick([0, 2, -1, 20_454, 3_000_000]));
  const block = (make: () => Buffer) => {
    const items = some(random, make);
    return items.length === 0 ? long(0) : join(long(items.length), ...items, 0);
  };
  const branch = (...makers: (() => Buffer)[]) => {
    const index = random.below(makers.length);
    return join(long(index), makers[index]!());
  };
  return join(
    amount(),
    units(random.pick(WIDE_UNITS), 16),
    count(1000n),
    count(1000n),
    count(10n ** 9n),
    day(),
    double(random.pick(DOUBLES)),
    branch(
      join,
      day,
      () => count(10n ** 6n),
      amount,
      () => sized(Buffer.from('north')),
    ),
    block(amount),
    block(() => join(sized(Buffer.from(random.pick(['a', 'b']))), count(10n ** 6n))),
    block(() => branch(amount, () => long(10))),
  );
}

export function randomTypedProtobuf(random: Seeded, depth = 0): Buffer {
  const maybe = (bytes: Buffer) => (random.below(4) === 0 ? join() : bytes);
  const nanos = () =>
    join(
      maybe(field(1, random.pick([NEW_YEAR, 3600n, -1n, 10n ** 12n, 2n ** 62n]))),
      maybe(field(2, random.pick([0n, 1n, -1n, 2n * 10n ** 9n]))),
    );
  const status = () => random.pick([0n, 1n, 2n, 7n, -1n]);
  const text = () => maybe(field(1, random.pick(['north', 'PAID', '2'])));
  return join(
    maybe(field(1, maybe(field(1, units(random.pick(UNITS)))), maybe(field(3, random.pick([2n, 2n, 30n, -1n, 999n]))))),
    maybe(field(2, nanos())),
    maybe(field(3, nanos())),
    maybe(field(4, status())),
    maybe(field(5, text())),
    maybe(field(6, maybe(field(1, random.pick([2n, 10n, 2n ** 60n]))))),
    maybe(field(7, maybe(field(1, 1n)))),
    maybe(field(8, maybe(jsonStruct({ a: random.pick(JSON_VALUES), b: random.pick(JSON_VALUES) })))),
    ...some(random, () => field(9, maybe(jsonValue(random.pick(JSON_VALUES))))),
    maybe(field(10, maybe(jsonList([random.pick(JSON_VALUES)])))),
    maybe(field(11, random.pick(DOUBLES))),
    ...some(random, () => field(12, status())),
    ...some(random, () => field(13, field(1, random.pick(['a', 'PAID'])), maybe(field(2, status())))),
    ...(depth > 0 ? [] : some(random, () => field(14, randomTypedProtobuf(random, 1)))),
    ...some(random, () => field(15, text())),
    maybe(field(16, maybe(field(1, Buffer.of(2, 10))))),
  );
}

const words = (text: string): string[] => text.split(/\s+/);

export const TYPED_FIELDS = {
  avro: words(`amount wide at sent fine day ratio either amounts amounts[0] amount[0] times times.a items items[0].amount
    (at-sent) (at-fine)`),
  protobuf: words(`amount amount.scale at at.seconds took status region region.value count flag meta meta.a meta.fields
    meta.fields.a meta.a.a meta.a.fields meta.a[0] meta.a.string_value any any.a any.null_value list list[0] list.values
    ratio history history[0] states states.a items items[0] items[0].region regions regions[0] blob blob[0]`),
};

const LITERALS = words(
  '0 2 10 40.58 -0.5 1e30 1767225600000 9007199254740993 "north" "PAID" "SETTLED" "a" "value" true null',
);
const TIMES = ['timestamp("2026-01-01T00:00:00Z")', 'duration("1h")', 'duration("1ms")'];
const SOUGHT = words('north PAID paid SETTLED value 0 2 -1 40.58 .50 2026-01-01T 1767225600 0Z 1s NaN e+');
const CALLS = [
  ...words('string(@) int(@) uint(@) double(@) timestamp(@) duration(@) size(@) hex(@) (-@) dyn(@).lowerAscii()'),
  'timestamp(@, "s")',
];

/** The literals of random conditions, and the texts that they search for. */
export interface Vocabulary {
  readonly literals: readonly string[];
  readonly sought: readonly string[];
}

/** Returns a condition about `fields`. CEL may refuse it for its types. */
export function randomTypedCondition(
  random: Seeded,
  fields: readonly string[],
  vocabulary: Vocabulary = { literals: LITERALS, sought: SOUGHT },
  depth = 0,
): string {
  const { literals, sought } = vocabulary;
  const name = () => random.pick(fields);
  const value = (): string =>
    random.pick([
      name,
      name,
      name,
      () => random.pick(CALLS).replace('@', value()),
      () => `(${name()} ${random.pick(words('+ - * / %'))} ${other()})`,
      () => `dyn(${name()})[${other()}]`,
      () => `(${random.pick(['true', 'false'])} ? ${name()} : ${name()})${random.pick(['', '.value'])}`,
    ])();
  const other = (): string => random.pick([name, () => random.pick(literals), () => random.pick(TIMES)])();
  const relation = () => random.pick(words('== == != < <= > >='));
  const inner = (names: readonly string[]) => randomTypedCondition(random, names, vocabulary, depth + 1);
  const simple = [
    () => `${name()} ${relation()} ${random.pick(literals)}`,
    () => `${name()} ${relation()} ${random.pick(literals)}`,
    () => `${name()} in [${random.pick(literals)}, ${random.pick(literals)}]`,
    () => `${value()} ${relation()} ${other()}`,
    () => `${value()} ${relation()} ${value()}`,
    () => `${other()} in ${name()}`,
    () => `${value()}.${random.pick(['startsWith("P")', 'contains("or")', 'matches("^[Pn4]")'])}`,
    () => `has(${name()}${random.pick(['', '.value', '.a'])})`,
    () => randomSearch(random, sought),
    () => `size(string(${random.pick(['payload', name()])})) % 2 == 0`,
    name,
  ];
  const nested = [
    () => `!(${inner(fields)})`,
    () => `(${inner(fields)}) ${random.pick(['&&', '||'])} (${inner(fields)})`,
    () =>
      `${name()}.${random.pick(['exists', 'all'])}(i, ${inner(['i', 'i', 'i.amount', 'i.region', 'i.meta.a', name()])})`,
  ];
  return random.pick(depth > 0 ? simple : [...simple, ...nested, ...nested])();
}
