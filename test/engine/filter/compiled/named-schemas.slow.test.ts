/** Which schema reads a payload or a key under `cel` (docs/contract/schema-payloads.md). */
import { describe, expect, it } from 'vitest';
import { fingerprintOf } from '../../../../src/engine/codec/avro/fingerprint.js';
import { compileAvro } from '../../../../src/engine/codec/avro/schema.js';
import { findFaultCause } from '../../../../src/engine/filter/reference/fault-cause.js';
import type { FilterOptions } from '../../../../src/engine/filter/dialect/compiled-filter.js';
import { loweredIn } from '../../../support/filter/languages.js';
import {
  agreedIn,
  avroRecord,
  guidOf,
  hexGuid,
  hexId,
  PARTITION,
  readingIn,
  SHOP,
  type TopicRecord,
  type World,
} from '../../../support/filter/mixed-topic.js';
import { avroSource } from '../../../support/filter/schema-verdicts.js';

type Options = Partial<FilterOptions>;
type Given = TopicRecord | string;

const REGISTRY: World = { registry: SHOP };
const FOLDER: World = { folder: SHOP };
const ORDER = '0e 02 61';
const JSON_ORDER = '`{"qty":7}`';
const FINGERPRINT = Buffer.from(
  fingerprintOf(compileAvro(JSON.stringify(avroRecord('Order', { qty: 'int', tag: 'string' })))),
).toString('hex');

const recordOf = (given: Given): TopicRecord => (typeof given === 'string' ? { payload: given } : given);
const prefixed = (id: number, rest: string): string => `00 ${hexId(id)} ${rest}`;
const headed = (payload: string, ...headers: [string, string | number][]): TopicRecord => ({ payload, headers });
const confluent = (value: string): [string, string] => ['__value_schema_id', value];

function verdict(world: World, given: Given, options: Options = {}, text = 'qty == 7'): string {
  return agreedIn(world, [loweredIn('cel', text, options)], [recordOf(given)]).verdicts[0]![0]!;
}

describe('a filter that follows the registry', () => {
  it.each<[string, Given]>([
    ['JSON', JSON_ORDER],
    ['JSON with NaN', '`{"x":NaN,"qty":7}`'],
    ['Avro behind an id', prefixed(1, ORDER)],
    ['Avro behind a GUID', `01 ${hexGuid(1)} ${ORDER}`],
    ['Protobuf behind an id', prefixed(3, '00 0807')],
    ['the second message behind a GUID', `01 ${hexGuid(3)} 0202 1007`],
    ["a message behind Apicurio's name", prefixed(3, '08 0a06 `Refund` 1007')],
    ['JSON behind an id', prefixed(4, JSON_ORDER)],
    ['an id in the header', headed(ORDER, confluent(prefixed(1, '')))],
    ['a GUID and indexes in the header', headed('1007', confluent(`01 ${hexGuid(3)} 0202`))],
    ['the last of two headers', headed(ORDER, confluent(prefixed(2, '')), confluent(prefixed(1, '')))],
    ["Apicurio's global id", headed(ORDER, ['apicurio.value.globalId', hexId(1, 8)])],
    [
      "Apicurio's content id and message",
      headed('1007', ['apicurio.value.contentId', hexId(3, 8)], ['apicurio.protobuf.type', '`Refund`']),
    ],
    ['agdx.sid', headed(ORDER, ['agdx.sid', 1])],
  ])('reads %s', (_what, given) => {
    expect(verdict(REGISTRY, given)).toBe('selected');
  });

  it("asks for each schema only once, and for that of a JSON object only if Confluent's header names it", () => {
    const objects = [
      headed(JSON_ORDER, ['apicurio.value.globalId', hexId(2, 8)]),
      headed(JSON_ORDER, confluent(prefixed(4, ''))),
    ];
    const records = [...objects, prefixed(1, ORDER), prefixed(1, ORDER)];
    const { asked } = agreedIn(REGISTRY, [loweredIn('cel', 'qty == 7')], records.map(recordOf));
    expect(asked).toEqual(asked.map(() => [4, 1]));
  });

  it.each<[string, Given, Options, string]>([
    ['an unknown id', prefixed(99, ORDER), {}, 'fault unknown_schema'],
    ["a schema that doesn't compile", prefixed(7, ORDER), {}, 'fault unknown_schema'],
    ['a header that holds no name', headed(ORDER, confluent('02')), {}, 'fault malformed'],
    ['Avro that says so', headed(prefixed(1, ORDER), ['agdx.ct', 5]), {}, 'selected'],
    ['another content type', headed(prefixed(1, ORDER), ['agdx.ct', 5]), { codec: 'json' }, 'rejected foreign_codec'],
    ['Protobuf under avro', prefixed(3, '00 0807'), { codec: 'avro' }, 'rejected schema_mismatch'],
    ['a JSON Schema under avro', prefixed(4, JSON_ORDER), { codec: 'avro' }, 'rejected schema_mismatch'],
    ['no name under avro', ORDER, { codec: 'avro' }, 'fault missing_schema'],
    ['no name under auto', ORDER, {}, 'fault malformed'],
    ['a writer that the reader can read', prefixed(1, ORDER), { readerSchema: 8 }, 'selected'],
    ["a writer that the reader can't read", prefixed(2, ORDER), { readerSchema: 8 }, 'fault unknown_schema'],
  ])('judges %s', (_what, given, options, wanted) => {
    expect(verdict(REGISTRY, given, options)).toBe(wanted);
  });

  it('reads the schema "bytes" without a length', () => {
    expect(verdict(REGISTRY, prefixed(6, '02ff'), {}, 'hex(payload) == "02ff"')).toBe('selected');
  });

  it('reads ids of 8 bytes if it is told to', () => {
    expect(verdict({ ...REGISTRY, idBytes: 8 }, `00 ${hexId(1, 8)} ${ORDER}`)).toBe('selected');
  });

  it('keeps 200 schemas apart that take turns', () => {
    const ids = Array.from({ length: 200 }, (_, at) => at + 1);
    const fieldsOf = (id: number) =>
      id % 2 === 0 ? { qty: 'int', [`f${id}`]: 'int' } : { [`f${id}`]: 'int', qty: 'int' };
    const registry = new Map(ids.map((id) => [id, avroSource(avroRecord('Order', fieldsOf(id)))]));
    const records = [...ids, ...ids].map((id) => recordOf(prefixed(id, '0e 00')));
    const { verdicts, asked } = agreedIn({ registry }, [loweredIn('cel', 'qty == 7')], records);
    expect(verdicts.flat()).toEqual([...ids, ...ids].map((id) => (id % 2 === 0 ? 'selected' : 'rejected')));
    expect(asked).toEqual(asked.map(() => ids));
  });
});

describe('a list of schemas', () => {
  it.each<[string, World, Given, Options, string]>([
    ['allows a listed GUID', REGISTRY, `01 ${hexGuid(1)} ${ORDER}`, { schemaRefs: [1, 2] }, 'selected'],
    ['allows a listed JSON Schema', REGISTRY, prefixed(4, JSON_ORDER), { schemaRefs: [1, 4] }, 'selected'],
    ['allows no other id', REGISTRY, prefixed(1, ORDER), { schemaRefs: [2] }, 'fault unknown_schema'],
    ['allows no other GUID', REGISTRY, `01 ${hexGuid(1)} ${ORDER}`, { schemaRefs: [2] }, 'fault unknown_schema'],
    [
      'keeps agdx.sid foreign',
      FOLDER,
      headed(ORDER, ['agdx.sid', 1]),
      { schemaRefs: [2] },
      'rejected schema_not_allowed',
    ],
    ['of one reads a bare datum', FOLDER, '0807', { codec: 'protobuf', schemaRefs: [3] }, 'selected'],
    ['of two reads none', FOLDER, ORDER, { codec: 'avro', schemaRefs: [1, 2] }, 'fault missing_schema'],
  ])('%s', (_what, world, given, options, wanted) => {
    expect(verdict(world, given, options)).toBe(wanted);
  });

  it('of one reads a datum that only seems to have a prefix, but only without a registry', () => {
    const judged = (world: World) => verdict(world, '00 06 `abc`', { codec: 'avro', schemaRefs: [1] }, 'tag == "abc"');
    expect([judged(FOLDER), judged(REGISTRY)]).toEqual(['selected', 'fault unknown_schema']);
  });

  it('lets two filters read one bare datum in their own ways', () => {
    const filters = [1, 2].flatMap((id) =>
      ['qty == 7', 'size == 7'].map((text) => loweredIn('cel', text, { schemaRefs: [id] })),
    );
    expect(agreedIn(FOLDER, filters, [recordOf(ORDER)]).verdicts).toEqual([
      ['selected', 'rejected', 'rejected', 'selected'],
    ]);
  });

  it('changes nothing for iii', () => {
    const filter = loweredIn('iii', '{"input.qty":{"$eq":7}}', { document: 'input', codec: 'avro', schemaRefs: [1] });
    const records = [recordOf(ORDER), headed(ORDER, confluent(prefixed(1, '')))];
    expect(agreedIn(FOLDER, [filter], records).verdicts.flat()).toEqual(Array(2).fill('rejected missing_schema'));
  });
});

describe('without a registry', () => {
  it('reads no JSON behind the id of a schema that the reader schema does not fit', () => {
    expect(verdict(FOLDER, prefixed(2, JSON_ORDER), { readerSchema: 8 })).toBe('fault unknown_schema');
  });

  it.each<[string, World, Given, Options, string]>([
    ['auto reads JSON behind a prefix', {}, prefixed(9, JSON_ORDER), {}, 'selected'],
    ['auto does so beside a folder', FOLDER, prefixed(9, JSON_ORDER), {}, 'selected'],
    ['json does so too', {}, prefixed(9, JSON_ORDER), { codec: 'json' }, 'selected'],
    ['Avro that reads like a number is no JSON', {}, prefixed(9, '`2`'), {}, 'fault malformed'],
    ['json takes no NaN', {}, '`{"x":NaN,"qty":7}`', { codec: 'json' }, 'fault malformed'],
    ['a fingerprint is found in the folder', FOLDER, `c301 ${FINGERPRINT} ${ORDER}`, {}, 'selected'],
  ])('%s', (_what, world, given, options, wanted) => {
    expect(verdict(world, given, options)).toBe(wanted);
  });
});

describe("the record's own data", () => {
  const keyed = (key: string, ...headers: [string, string][]): TopicRecord => ({ payload: '`{}`', key, headers });

  it.each<[string, Given, string]>([
    ['record.schema == "shop.Order" && record.schema_id == 1', `01 ${hexGuid(1)} ${ORDER}`, 'selected'],
    ['record.schema == "shop.Refund"', prefixed(3, '0202 1007'), 'selected'],
    ['record.schema == "shop.Cancelled"', prefixed(5, '02 0e'), 'selected'],
    ['has(record.schema)', prefixed(5, '04 00'), 'rejected'],
    ['has(record.schema) || has(record.schema_id)', JSON_ORDER, 'rejected'],
    ['record.schema_id == 4', headed(JSON_ORDER, confluent(`01 ${hexGuid(4)}`)), 'selected'],
    ['record.topic == "aufträge" && size(record.topic) == 8 && has(record.topic)', JSON_ORDER, 'selected'],
    ['record.topic.matches("^auf") && record.topic.upperAscii() in ["AUFTRäGE", "b"]', JSON_ORDER, 'selected'],
    ['record.topic != "aufträge" || record.topic.startsWith("b")', JSON_ORDER, 'rejected'],
    [`record.partition == ${PARTITION}`, JSON_ORDER, 'selected'],
    ['record.key.qty == 7', keyed(JSON_ORDER), 'selected'],
    ['record.key.tag == "a"', keyed(prefixed(1, ORDER)), 'selected'],
    ['record.key.qty == 7', keyed('0807', ['__key_schema_id', prefixed(3, '00')]), 'selected'],
    ['record.key.qty == 7', keyed(ORDER, ['apicurio.key.globalId', hexId(1, 8)]), 'selected'],
    ['record.key.qty == 7', { payload: null, key: JSON_ORDER }, 'selected'],
    ['record.key.l.exists(x, x.a == "é")', keyed('`{"l":[{"a":"b"},{"a":"\\u00e9"}]}`'), 'selected'],
    ['record.key.qty == qty', { payload: prefixed(1, ORDER), key: prefixed(8, '0e') }, 'selected'],
    ['record.key.qty == 7', keyed('`A1`'), 'rejected type_mismatch'],
    ['record.key.qty == 7', keyed(hexId(1234, 8)), 'rejected type_mismatch'],
    ['record.key.qty == 7', JSON_ORDER, 'rejected'],
    ['record.key.qty == 7', keyed(prefixed(99, ORDER)), 'fault unknown_schema'],
  ])('%s on %j', (text, given, wanted) => {
    expect(verdict(REGISTRY, given, {}, text)).toBe(wanted);
  });

  it.each([
    ['"string"', '04 `A1`', 'decoded(record.key) == "A1" && record.key != "A1"'],
    ['"long"', '0e', 'decoded(record.key) in [7, 8]'],
  ])('reads a key whose whole schema is %s', (schema, datum, text) => {
    const world: World = { registry: new Map([[1, { kind: 'avro', schema }]]) };
    expect(verdict(world, keyed(prefixed(1, datum)), {}, text)).toBe('selected');
  });

  it("reads a key whatever the payload's codec and list", () => {
    const options: Options = { codec: 'protobuf', schemaRefs: [3] };
    expect(verdict(REGISTRY, keyed(prefixed(1, ORDER)), options, 'record.key.qty == 7')).toBe('selected');
  });
});

describe("a fault's detail", () => {
  it.each<[string, World, Given, Options, (number | string)?]>([
    ['use the codec msgpack', {}, '81 a1 `a` 01', {}],
    ['use the codec cbor', {}, 'a1 61 `a` 01', {}],
    ['use the codec text', {}, '`GET /cart 200`', {}],
    ['is JSON: use the codec auto', REGISTRY, JSON_ORDER, { codec: 'avro' }],
    ['give glue://REGION', REGISTRY, `03 00 ${hexGuid(1)} ${ORDER}`, {}],
    ['give a schema registry', {}, prefixed(1, ORDER), {}, 1],
    ['use the codec auto', REGISTRY, prefixed(1, ORDER), { codec: 'json' }, 1],
    ['set schemas.id_bytes to 8', REGISTRY, `00 ${hexId(1, 8)} ${ORDER}`, {}, 0],
    ["the schema registry doesn't have", REGISTRY, `01 ${hexGuid(99)} ${ORDER}`, {}, guidOf(99)],
    ['is not in schema_refs', REGISTRY, prefixed(2, ORDER), { schemaRefs: [1, 3] }, 2],
    ['or the schema folder', FOLDER, prefixed(99, ORDER), {}, 99],
    ["Schema 7 can't be used", REGISTRY, prefixed(7, ORDER), {}, 7],
    ["Reader schema 8 can't read", REGISTRY, prefixed(2, ORDER), { readerSchema: 8 }, 2],
  ])('says: %s', (words, world, given, options, schema = undefined) => {
    const reading = readingIn(world, loweredIn('cel', 'qty == 7', options), recordOf(given));
    const cause = findFaultCause(reading);
    expect(cause.detail).toContain(words);
    expect(cause.schema).toBe(schema);
  });
});
