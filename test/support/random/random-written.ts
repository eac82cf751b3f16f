/** Bytes, 32-bit floats, UUIDs and Debezium's types in every codec that has them: schemas, and random payloads. */
import type { SchemaSource } from '../../../src/engine/codec/schema-source.js';
import { avroSource } from '../filter/schema-verdicts.js';
import { field, join, long, recordType, sized, units, type Vocabulary } from './random-typed.js';
import type { Seeded } from './seeded.js';

export const UUID = '0f8fad5b-d9cb-469f-a165-70867728950e';
export const UUID_BYTES = Buffer.from(UUID.replaceAll('-', ''), 'hex');

export const floatLE = (value: number): Buffer => Buffer.from(Float32Array.of(value).buffer);
export const floatBE = (value: number): Buffer => floatLE(value).reverse();
export const floatField = (number: number, value: number): Buffer => join((number << 3) | 5, floatLE(value));
export const text = (value: string): Buffer => Buffer.from(value);

export const UUID_TYPE = { type: 'fixed', name: 'Id', size: 16, logicalType: 'uuid' };
export const debeziumType = (type: string, name: string) => ({ type, 'connect.name': `io.debezium.time.${name}` });
export const VARIABLE_DECIMAL = {
  ...recordType('io.debezium.data.VariableScaleDecimal', { scale: 'int', value: 'bytes' }),
  'connect.name': 'io.debezium.data.VariableScaleDecimal',
};

export const WRITTEN_AVRO = avroSource(
  recordType('Row', {
    body: 'bytes',
    price: 'float',
    id: UUID_TYPE,
    amount: VARIABLE_DECIMAL,
    at: debeziumType('long', 'MicroTimestamp'),
    day: debeziumType('int', 'Date'),
    zoned: debeziumType('string', 'ZonedTimestamp'),
    clock: debeziumType('long', 'MicroTime'),
    took: debeziumType('long', 'MicroDuration'),
    list: { type: 'array', items: ['bytes', 'float', 'Id', debeziumType('string', 'ZonedTimestamp')] },
  }),
);

export const WRITTEN_PROTOBUF: SchemaSource = {
  kind: 'proto_text',
  messageType: 'Row',
  text: `syntax = "proto3"; import "google/protobuf/wrappers.proto";
    message Row { bytes body = 1; float price = 2; bytes id = 3; repeated bytes list = 4; repeated float prices = 5;
      google.protobuf.FloatValue amount = 6; map<string, bytes> parts = 7; google.protobuf.BytesValue blob = 8; }`,
};

const BODIES = ['', 'PAID', '19.99', '{"a":"PAID","b":[2]}', '{"a":', 'é', UUID].map(text);
const BYTES = [...BODIES, Buffer.of(0xff, 0x50, 2), Buffer.of(0xc3), UUID_BYTES];
const FLOATS = [0, -0, 2, 19.99, -19.99, 0.1, 1e11, 123_456_792, 3e-39, 3.4e38, NaN, Infinity];
const IDS = [UUID_BYTES, Buffer.alloc(16), text('sixteen letters.')];
const TIMES = ['2026-01-01T00:00:00Z', '2026-01-01T01:00:00.000+01:00', '2026-01-01T00:00:00.5Z', 'infinity', ''];
const MICROS = [0n, 2n, -1n, 3_600_000_000n, 45_296_789_000n, 1_767_225_600_000_000n, 2n ** 63n - 1n];

const some = (random: Seeded, make: () => Buffer): Buffer[] => Array.from({ length: random.below(4) }, make);

function randomAvro(random: Seeded): Buffer {
  const makers = [
    () => sized(random.pick(BYTES)),
    () => floatLE(random.pick(FLOATS)),
    () => random.pick(IDS),
    () => sized(text(random.pick(TIMES))),
  ] as const;
  const [bytes, float, id, zoned] = makers;
  const items = some(random, () => {
    const branch = random.below(makers.length);
    return join(long(1), long(branch), makers[branch]!());
  });
  const amount = join(long(random.pick([0, 2, 2, -1, 999])), sized(units(random.pick([0n, 2n, 1999n, -1999n]))));
  const micros = () => long(random.pick(MICROS));
  const day = long(random.pick([0, 2, 20_454]));
  return join(bytes(), float(), id(), amount, micros(), day, zoned(), micros(), micros(), ...items, 0);
}

function randomProtobuf(random: Seeded): Buffer {
  const maybe = (bytes: Buffer) => (random.chance(0.2) ? join() : bytes);
  const bytes = (number: number) => field(number, random.pick(BYTES));
  return join(
    maybe(bytes(1)),
    maybe(floatField(2, random.pick(FLOATS))),
    maybe(field(3, random.pick(IDS))),
    ...some(random, () => bytes(4)),
    field(5, join(...some(random, () => floatLE(random.pick(FLOATS))))),
    maybe(field(6, maybe(floatField(1, random.pick(FLOATS))))),
    ...some(random, () => field(7, field(1, random.pick(['a', UUID])), maybe(bytes(2)))),
    maybe(field(8, maybe(bytes(1)))),
  );
}

/** The members of a payload without a schema, as `write` encodes a value, a key and the head of a list or a map. */
function randomMap(random: Seeded, value: () => Buffer, heads: { key: number; list: number; map: number }): Buffer {
  const items = some(random, value);
  const members = { body: value(), price: value(), id: value(), list: join(heads.list + items.length, ...items) };
  const entries = Object.entries(members).map(([key, member]) => join(heads.key + key.length, text(key), member));
  return join(heads.map + entries.length, ...entries);
}

function randomCbor(random: Seeded): Buffer {
  const bytes = (content: Buffer) =>
    content.length < 24 ? join(0x40 + content.length, content) : join(0x58, content.length, content);
  const chunks = (content: Buffer) => join(0x5f, bytes(content.subarray(0, 1)), bytes(content.subarray(1)), 0xff);
  const tags = () => Buffer.from(random.pick(['d825', 'd825', 'd90025', 'd9d9f7d825', 'd825d818', 'd818']), 'hex');
  const value = () =>
    random.pick([
      () => bytes(random.pick(BYTES)),
      () => chunks(random.pick(BYTES)),
      () => join(0xfa, floatBE(random.pick(FLOATS))),
      () => join(tags(), random.pick([bytes, bytes, chunks])(random.pick([...IDS, text('PAID')]))),
      // The integer ends like the tag of a UUID.
      () => join(0x82, 0x19, 0xd8, 0x25, bytes(UUID_BYTES)),
    ])();
  return randomMap(random, value, { key: 0x60, list: 0x80, map: 0xa0 });
}

function randomMsgpack(random: Seeded): Buffer {
  const bytes = (content: Buffer) => join(0xc4, content.length, content);
  const value = () =>
    random.pick([
      () => bytes(random.pick(BYTES)),
      () => join(0xca, floatBE(random.pick(FLOATS))),
      () => join(0xd6, 0xff, units(random.pick([0n, 1_767_225_600n]), 4)),
      () => join(0xd8, 2, UUID_BYTES),
    ])();
  return randomMap(random, value, { key: 0xa0, list: 0x90, map: 0x80 });
}

const words = (all: string): string[] => all.split(/\s+/);
const FIELDS =
  words(`body body body[0] price price price id id id[0] list list[0] list[1] json(body) json(body).a string(body)
  bytes(body) base64.encode(id) dyn(id).upperAscii() [price,id,body] list.map(e,e) {"a":price}.a "%s".format([price])`);

export const WRITTEN = {
  avro: {
    source: WRITTEN_AVRO,
    randomPayload: randomAvro,
    fields: [...FIELDS, ...words('amount amount.value at day zoned clock took (zoned-at) (zoned-zoned) (clock-clock)')],
  },
  protobuf: {
    source: WRITTEN_PROTOBUF,
    randomPayload: randomProtobuf,
    fields: [...FIELDS, ...words('prices prices[0] amount amount.value parts parts.a blob blob.value')],
  },
  cbor: { source: undefined, randomPayload: randomCbor, fields: FIELDS },
  msgpack: { source: undefined, randomPayload: randomMsgpack, fields: [...FIELDS, 'id.data'] },
} as const;

export const WRITTEN_VOCABULARY: Vocabulary = {
  literals: words(`0 2 80 19.99 19.99 -19.99 19.989999771118164 19.9899999 0.1 1e11 100000000000 123456790 123456792
    "PAID" "" "${UUID}" "2026-01-01T00:00:00Z" b"PAID" true null`),
  sought: words(
    `PAID paid 19.99 9999 80 255 é ${UUID} ${UUID.toUpperCase()} d9cb- 12:34:56.789 1767225600 2026-01-01T`,
  ),
};
