/** What bytes, floats, UUIDs and Debezium's types mean to `cel` (docs/contract/typed-values.md), in every evaluator. */
import { describe, expect, it } from 'vitest';
import { compileSchema, decodersOfSchema, plainDecoder } from '../../../src/engine/codec/codecs.js';
import type { SchemaSource } from '../../../src/engine/codec/schema-source.js';
import type { Value } from '../../../src/engine/codec/value.js';
import type { LoweredFilter } from '../../../src/engine/filter/ir.js';
import { shortestOf } from '../../../src/engine/filter/term-floats.js';
import { readableJson } from '../../../src/engine/filter/typed-values.js';
import { withPaddedTimes } from '../../../src/engine/scan/describe/padded-times.js';
import { loweredIn } from '../../support/filter/languages.js';
import { DEFAULT_LIMITS } from '../../support/filter/program.js';
import { agreedVerdicts, avroSource } from '../../support/filter/schema-verdicts.js';
import { fuzzScale, fuzzSeed } from '../../support/fuzz-mode.js';
import { field, join, long, recordType, sized, TYPED_PROTOBUF, units } from '../../support/random/random-typed.js';
import {
  debeziumType,
  floatBE,
  floatField,
  floatLE,
  text,
  UUID,
  UUID_BYTES,
  UUID_TYPE,
  VARIABLE_DECIMAL,
  WRITTEN,
  WRITTEN_AVRO,
} from '../../support/random/random-written.js';
import { Seeded } from '../../support/random/seeded.js';

type Codec = keyof typeof WRITTEN;

const BODY = text('{"status":"PAID"}');
const NEW_YEAR = 'timestamp("2026-01-01T00:00:00Z")';

const AVRO_REST = join(
  join(long(2), sized(units(1250n))),
  long(1_767_225_600_680_000n),
  long(20_454),
  sized(text('2026-01-01T01:00:00+01:00')),
  long(30_605_250_000n),
  long(1_500_000),
  0,
);

/** A payload with this `body`, the `price` 19.99 and an `id` of 16 bytes. */
const PAYLOADS: Record<Codec, (body: Buffer) => Buffer> = {
  avro: (body) => join(sized(body), floatLE(19.99), UUID_BYTES, AVRO_REST),
  protobuf: (body) => join(field(1, body), floatField(2, 19.99), field(3, UUID_BYTES)),
  cbor: (body) =>
    join(
      join(0xa3, 0x64, text('body'), 0x40 + body.length, body),
      join(0x65, text('price'), 0xfa, floatBE(19.99)),
      join(0x62, text('id'), 0xd8, 0x25, 0x50, UUID_BYTES),
    ),
  msgpack: (body) =>
    join(
      join(0x83, 0xa4, text('body'), 0xc4, body.length, body),
      join(0xa5, text('price'), 0xca, floatBE(19.99)),
      join(0xa2, text('id'), 0xc4, 16, UUID_BYTES),
    ),
};

const optionsOf = (codec: Codec) => ({ codec, ...(WRITTEN[codec].source && { schemaRefs: [0] }) });

function verdicts(filters: readonly LoweredFilter[], payload: Buffer, ...sources: (SchemaSource | undefined)[]) {
  const known = sources.filter((source) => source !== undefined);
  return agreedVerdicts(filters, new Map(known.entries()), [[payload.toString('hex'), known[0] && 0]]);
}

/** Returns the conditions, one on each line, that don't select the payload. */
function notHolding(conditions: string, options: object, payload: Buffer, ...sources: (SchemaSource | undefined)[]) {
  const texts = conditions.trim().split(/\s*\n\s*/);
  const filters = texts.map((one) => loweredIn('cel', one, options));
  const found = verdicts(filters, payload, ...sources);
  return texts.filter((_, at) => found[at] !== 'selected');
}

const notHoldingIn = (codec: Codec, conditions: string, body = BODY): string[] =>
  notHolding(conditions, optionsOf(codec), PAYLOADS[codec](body), WRITTEN[codec].source);

function decoded(source: SchemaSource | 'msgpack', payload: Buffer): Value {
  const decode = source === 'msgpack' ? plainDecoder(source) : decodersOfSchema(compileSchema(source)).decode;
  const result = decode(payload, { ...DEFAULT_LIMITS, isTyped: true });
  if (!result.ok) throw new Error('the payload does not decode');
  return result.value;
}

describe.each(['avro', 'protobuf', 'cbor', 'msgpack'] as const)('in %s', (codec) => {
  it('string, json and search read the text in bytes, which are still a list', () => {
    const conditions = `
      string(body).contains("PAID") && json(body).status == "PAID" && json(string(body)).status == "PAID"
      search("PAID") && search("paid", "i") && !search("123")
      body[0] == 123 && size(body) == 17 && 80 in body && hex(body).startsWith("7b22") && body != string(body)
      string(payload).contains('"body":[123,34,')`;
    expect(notHoldingIn(codec, conditions)).toEqual([]);
  });

  it('bytes that are not UTF-8 have no text, and are searched as stored and as printed', () => {
    const body = join(text('PAID'), 0xff);
    const texts = ['string(body).contains("PAID")', '!string(body).contains("PAID")', 'json(body) == 1'];
    const filters = texts.map((one) => loweredIn('cel', one, optionsOf(codec)));
    const found = verdicts(filters, PAYLOADS[codec](body), WRITTEN[codec].source);
    expect(found).toEqual(texts.map(() => 'rejected type_mismatch'));
    expect(notHoldingIn(codec, 'search("PAID") && search("255")', body)).toEqual([]);
  });

  it('a float is the number that was written, and still equals the value of its bits', () => {
    const conditions = `
      price == 19.99
      price in [5, 19.99]
      price >= 19.99 && price <= 19.99 && !(price < 19.99) && !(price != 19.99) && price > 19.9899999
      price != 19.990000001 && double(price) == 19.99 && -price == -19.99 && price * 2 == 39.98 && int(price) == 19
      string(price) == "19.99" && string(payload).contains('"price":19.99,') && search("19.99") && !search("9899")
      price == 19.989999771118164
      price + 0 == 19.99 && price == dyn(19.989999771118164) && !(price > 19.989999771118164)`;
    expect(notHoldingIn(codec, conditions)).toEqual([]);
  });

  it('lists, maps and the functions of the extensions see the same values', () => {
    const conditions = `
      [price] == [19.99] && {"a": price}.a == 19.99 && [price].map(x, x)[0] >= 19.99 && 19.99 in [price]
      "%s".format([price]) == "19.99" && type(price) == double
      body == b'${BODY}' && bytes(body) == body && base64.encode(body) == "${BODY.toString('base64')}"
      string([body][0]).contains("PAID") && "%s".format([body]).contains("PAID") && body.filter(x, x == 80) == [80]`;
    expect(notHoldingIn(codec, conditions)).toEqual([]);
  });

  it('search finds a whole UUID in 16 bytes, in either case', () => {
    expect(notHoldingIn(codec, `search("${UUID}") && search("${UUID.toUpperCase()}")`)).toEqual([]);
  });

  it('iii sees only the plain values, in one pass with cel', () => {
    const iii = (input: object) => loweredIn('iii', JSON.stringify(input), { ...optionsOf(codec), document: 'input' });
    const filters = [
      iii({ 'input.price': { $eq: 19.99 } }),
      loweredIn('cel', 'price == 19.99 && string(body) != ""', optionsOf(codec)),
      iii({ 'input.price': { $eq: 19.989999771118164 }, 'input.id': { $eq: [...UUID_BYTES] } }),
      loweredIn('cel', 'hex(id).startsWith("0f8f")', optionsOf(codec)),
    ];
    const found = verdicts(filters, PAYLOADS[codec](BODY), WRITTEN[codec].source);
    expect(found).toEqual(['rejected', 'selected', 'selected', 'selected']);
  });
});

it.each(['avro', 'cbor'] as const)('a value that %s calls a UUID is its text, and still its bytes', (codec) => {
  const conditions = `
    id == "${UUID}"
    id in ["x", "${UUID}"] && id.startsWith("0f8fad5b-") && id.matches("e$") && id > "0" && string(id) == "${UUID}"
    search("d9cb-469f") && id in json('{"${UUID}": 1}') && string(payload).contains('"id":"${UUID}"')
    size(id) == 16 && id[0] == 15 && hex(id) == "${UUID_BYTES.toString('hex')}"`;
  expect(notHoldingIn(codec, conditions)).toEqual([]);
});

it.each([2 ** 30, -1_234_567.25, 999_999.75])('a double that CBOR stores in 32 bits is still %d', (double) => {
  const conditions = `payload + 0 == ${double} && search("${double}")`;
  expect(notHolding(conditions, optionsOf('cbor'), join(0xfa, floatBE(double)))).toEqual([]);
});

describe("Debezium's types", () => {
  it('compare and are found as what they mean, and as they are stored', () => {
    const conditions = `
      amount > 10 && amount == 12.5 && string(amount) == "12.50" && search("12.50") && amount.scale == 2
      at > ${NEW_YEAR} && day == ${NEW_YEAR} && at - day == duration("680ms") && search("2026-01-01T00:00:00.68Z")
      at == 1767225600680000 && day == 20454 && string(day) == "20454" && search("1767225600680000") && search("20454")
      zoned == ${NEW_YEAR} && zoned == day && at - zoned == duration("680ms") && zoned + duration("1s") > at
      zoned == "2026-01-01T01:00:00+01:00"
      zoned.endsWith("+01:00") && string(zoned) + "" == zoned + "" && size(zoned) == 25 && search("01:00:00+")
      clock > duration("8h30m") && clock == 30605250000 && search("08:30:05.25") && clock - clock == duration("0s")
      at.getFullYear() == 2026 && zoned.getHours() == 0 && clock.getHours() == 8
      took == duration("1.5s") && took == 1500000 && search("1.5s")`;
    expect(notHoldingIn('avro', conditions)).toEqual([]);
  });

  it('print as people write them', () => {
    expect(readableJson(decoded(WRITTEN_AVRO, PAYLOADS.avro(text('a'))))).toBe(
      `{"body":[97],"price":19.99,"id":"${UUID}","amount":12.50,"at":"2026-01-01T00:00:00.68Z",` +
        '"day":"2026-01-01T00:00:00Z","zoned":"2026-01-01T01:00:00+01:00","clock":"08:30:05.25","took":"1.5s","list":[]}',
    );
  });

  it.each([
    [debeziumType('long', 'Timestamp'), long(1), '"1970-01-01T00:00:00.001Z"'],
    [debeziumType('long', 'NanoTimestamp'), long(1), '"1970-01-01T00:00:00.000000001Z"'],
    [debeziumType('int', 'Time'), long(1), '"00:00:00.001"'],
    [debeziumType('long', 'NanoTime'), long(1), '"00:00:00.000000001"'],
    [debeziumType('long', 'MicroTime'), long(-3_020_399_000_000n), '"-838:59:59"'],
    [debeziumType('long', 'NanoDuration'), long(1), '"0.000000001s"'],
    [debeziumType('int', 'Year'), long(2026), '2026'],
    [debeziumType('int', 'MicroTimestamp'), long(1), '1'],
    [
      { type: 'bytes', 'connect.name': 'org.apache.kafka.connect.data.Decimal', 'connect.parameters': { scale: '2' } },
      sized(units(5n)),
      '0.05',
    ],
    [{ ...VARIABLE_DECIMAL, fields: [{ name: 'scale', type: 'int' }] }, long(1), '{"scale":1}'],
    [{ ...UUID_TYPE, size: 1 }, join(1), '[1]'],
  ])('%j', (type, payload, json) => {
    expect(readableJson(decoded(avroSource(type), payload))).toBe(json);
  });
});

it('values keep their meanings under a reader schema, and its defaults have them too', () => {
  const writer = recordType('R', { price: 'float', amount: VARIABLE_DECIMAL, note: 'string' });
  const reader = recordType('R', { price: 'double', amount: VARIABLE_DECIMAL, note: 'bytes' });
  const defaults = [
    { name: 'fee', type: 'float', default: 0.1 },
    { name: 'body', type: 'bytes', default: 'PAID' },
    { name: 'id', type: UUID_TYPE, default: UUID_BYTES.toString('latin1') },
    { name: 'tax', type: VARIABLE_DECIMAL.name, default: { scale: 1, value: '\u0005' } },
    { name: 'zoned', type: debeziumType('string', 'ZonedTimestamp'), default: '2026-01-01T00:00:00Z' },
  ];
  const conditions = `price == 19.99 && amount == 12.5 && string(note) == "a"
    fee == 0.1 && string(body) == "PAID" && id == "${UUID}" && tax == 0.5 && zoned == ${NEW_YEAR}`;
  const payload = join(floatLE(19.99), long(2), sized(units(1250n)), sized(text('a')));
  const sources = [writer, { ...reader, fields: [...reader.fields, ...defaults] }].map(avroSource);
  expect(notHolding(conditions, { ...optionsOf('avro'), readerSchema: 1 }, payload, ...sources)).toEqual([]);
});

it("MessagePack's timestamp is a time, and still its text", () => {
  const payload = join(0x81, 0xa2, text('at'), 0xd6, 0xff, units(1_767_225_660n, 4));
  const conditions = `
    at > ${NEW_YEAR} && ${NEW_YEAR} < at && at != ${NEW_YEAR}
    at - ${NEW_YEAR} == duration("1m") && at - duration("1m") == ${NEW_YEAR} && at.getMinutes() == 1
    at.startsWith("2026-") && at + "!" == "2026-01-01T00:01:00Z!" && size(at + at) == 40`;
  expect(notHolding(conditions, { codec: 'msgpack' }, payload)).toEqual([]);
});

it('padded times have the digits of their type', () => {
  const padded = (source: SchemaSource | 'msgpack', payload: Buffer): unknown =>
    JSON.parse(readableJson(withPaddedTimes(decoded(source, payload))));
  expect(padded(WRITTEN_AVRO, PAYLOADS.avro(BODY))).toMatchObject({
    at: '2026-01-01T00:00:00.680000Z',
    day: '2026-01-01T00:00:00Z',
    zoned: '2026-01-01T01:00:00+01:00',
    clock: '08:30:05.250000',
    took: '1.5s',
    price: 19.99,
    id: UUID,
  });
  expect(padded(TYPED_PROTOBUF, field(2, field(1, 1n)))).toMatchObject({ at: '1970-01-01T00:00:01.000000000Z' });
  expect(padded('msgpack', join(0x91, 0xd6, 0xff, units(1n, 4)))).toEqual(['1970-01-01T00:00:01.000000000Z']);
});

describe('the shortest decimal of a float', () => {
  it('is any decimal of up to six digits that was written', () => {
    const random = new Seeded(fuzzSeed(44));
    const written = Array.from({ length: fuzzScale(20_000) }, () =>
      Number(`${random.below(2_000_000) - 999_999}e${random.below(70) - 37}`),
    );
    expect(written.filter((number) => shortestOf(Math.fround(number)) !== number)).toEqual([]);
  });

  it('gives the float back, with no more digits than it needs', () => {
    const random = new Seeded(fuzzSeed(45));
    const bits = Uint32Array.from({ length: fuzzScale(20_000) }, () => random.below(0x7f80_0000));
    const edges = [2 ** -149, 2 ** -126, 2 ** 24 + 2, 3.4028234663852886e38];
    const wrong = [...new Float32Array(bits.buffer), ...edges].filter((float) => {
      const digits = [1, 2, 3, 4, 5, 6, 7, 8, 9].find((count) => Math.fround(+float.toPrecision(count)) === float);
      const shortest = shortestOf(float);
      return Math.fround(shortest) !== float || +shortest.toPrecision(digits) !== shortest;
    });
    expect(wrong).toEqual([]);
  });
});
