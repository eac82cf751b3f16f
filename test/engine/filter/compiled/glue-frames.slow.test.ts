/** How `cel` reads AWS Glue's frames (docs/contract/schema-payloads.md §1). Every engine must agree with the oracle. */
import { describe, expect, it } from 'vitest';
import type { SchemaSource } from '../../../../src/engine/codec/schema-source.js';
import { causeOf } from '../../../../src/core/record/fault-advice.js';
import type { FilterOptions } from '../../../../src/engine/filter/dialect/compiled-filter.js';
import { findFaultCause } from '../../../../src/engine/filter/reference/fault-cause.js';
import { loweredIn } from '../../../support/filter/languages.js';
import {
  agreedIn,
  bytesOf,
  guidOf,
  hexGuid,
  hexId,
  readingIn,
  SHOP,
  type TopicRecord,
  type World,
} from '../../../support/filter/mixed-topic.js';
import { glueFrame } from '../../../support/glue-frames.js';

type Options = Partial<FilterOptions>;
type Given = TopicRecord | string;

const GLUE: World = { registry: SHOP, isGlue: true };
const CONFLUENT: World = { registry: SHOP };
const ORDER = '0e 02 61';
const JSON_ORDER = '`{"qty":7,"tag":"a"}`';
const WINDOW = '0000019b76daa800';

/** Without Glue, only a random UUID shows that bytes are a frame. */
const RANDOM = 'ad5dc227-49be-4dbe-acc8-eadc2fffae26';

const uuidOf = (id: number | string): string => (typeof id === 'string' ? id : guidOf(id));
const plain = (id: number | string, body: string): string => glueFrame(uuidOf(id), bytesOf(body)).toString('hex');
const zlib = (id: number | string, body: string): string => glueFrame(uuidOf(id), bytesOf(body), true).toString('hex');
const keyed = (key: string): TopicRecord => ({ payload: '`{}`', key });
const recordOf = (given: Given): TopicRecord => (typeof given === 'string' ? { payload: given } : given);

function verdict(world: World, given: Given, text = 'qty == 7', options: Options = {}): string {
  return agreedIn(world, [loweredIn('cel', text, options)], [recordOf(given)]).verdicts[0]![0]!;
}

function worldOf(source: SchemaSource): World {
  return { registry: new Map([[1, source]]), isGlue: true };
}

describe.each([
  ['a plain frame', plain],
  ['a frame with zlib', zlib],
])('%s', (_name, frame) => {
  it.each([
    ['Avro', frame(1, ORDER)],
    ['JSON', frame(4, JSON_ORDER)],
    ['Protobuf', frame(3, '00 0807 120161')],
  ])('has %s, as a payload and as a key', (_what, bytes) => {
    expect(verdict(GLUE, bytes, 'qty == 7 && tag == "a" && search("7")')).toBe('selected');
    expect(verdict(GLUE, bytes, 'qty == 8 || has(record.schema_id)')).toBe('rejected');
    expect(verdict(GLUE, keyed(bytes), 'record.key.qty == 7 && record.key.tag == "a"')).toBe('selected');
    expect(verdict(GLUE, keyed(bytes), 'search("7") && !search("8")')).toBe('selected');
    expect(verdict(GLUE, keyed(bytes), `hex(record.key) == "${bytes}" && record.key.qty == 7`)).toBe('selected');
  });

  it('may be a key with a window', () => {
    expect(verdict(GLUE, keyed(frame(1, ORDER) + WINDOW), 'record.key.qty == 7')).toBe('selected');
  });

  it('has the Avro schema "bytes" with its length', () => {
    expect(verdict(GLUE, frame(6, '02ff'), 'hex(payload) == "ff"')).toBe('selected');
  });

  it('is a fault if Glue lacks the schema, and foreign if it has another codec', () => {
    expect(verdict(GLUE, frame(99, ORDER))).toBe('fault unknown_schema');
    expect(verdict(GLUE, keyed(frame(99, ORDER)), 'record.key.qty == 7')).toBe('fault unknown_schema');
    expect(verdict(GLUE, frame(1, ORDER), 'qty == 7', { codec: 'avro' })).toBe('selected');
    expect(verdict(GLUE, frame(1, ORDER), 'qty == 7', { codec: 'protobuf' })).toBe('rejected schema_mismatch');
  });

  it.each([{}, { folder: SHOP }, CONFLUENT])('needs Glue only for Avro and Protobuf (%#)', (world) => {
    const records = [recordOf(frame(4, JSON_ORDER)), keyed(frame(4, JSON_ORDER))];
    const { verdicts, asked } = agreedIn(world, [loweredIn('cel', 'qty == 7 || record.key.qty == 7')], records);
    expect([verdicts.flat(), asked.flat()]).toEqual([['selected', 'selected'], []]);
    expect(verdict(world, frame(1, ORDER))).toMatch(/^fault (malformed|packed)$/);
    // The number is in the record, but not as text.
    expect(verdict(world, frame(RANDOM, ORDER), 'search("7")')).toMatch(/^fault (malformed|packed)$/);
    expect(verdict(world, keyed(frame(RANDOM, '`{"city":"K\\u00f6ln"}`')), 'search("Köln")')).toBe('selected');
    const { detail, cause } = findFaultCause(readingIn(world, loweredIn('cel', 'qty == 7'), recordOf(frame(1, ORDER))));
    expect(detail).toContain('give glue://REGION');
    expect(causeOf({ reason: 'malformed', cause })).toBe('glue');
  });
});

describe("Protobuf's index", () => {
  const text = `syntax = "proto3"; package shop; import "additionalTypes/decimal.proto"; import "metadata/metadata.proto";
    message Refund { additionalTypes.Decimal fee = 1 [(metadata.metadata_key) = "unit"]; }
    message Order { map<string, string> tags = 1; message Line {} }
    message audit {} message Cart {}`;
  const world = worldOf({ kind: 'proto_text', text, messageType: '' });

  it.each([
    ['00', 'shop.Cart'],
    ['01', 'shop.Order'],
    ['02', 'shop.Order.Line'],
    ['04', 'shop.Refund'],
    ['05', 'shop.audit'],
  ])('%s is %s', (index, name) => {
    expect(verdict(world, plain(1, index), `record.schema == "${name}"`)).toBe('selected');
  });

  it.each([
    ['of a map entry', '03', 'fault unknown_schema'],
    ['past the last message', '06', 'fault unknown_schema'],
    ['that is missing', '', 'fault malformed'],
    ['that is cut off', '81', 'fault malformed'],
  ])('%s names no message', (_what, index, wanted) => {
    expect(verdict(world, plain(1, index))).toBe(wanted);
  });

  it('may take two bytes', () => {
    const messages = Array.from({ length: 200 }, (_, at) => `message M${1199 - at} {}`).join(' ');
    const many = worldOf({ kind: 'proto_text', text: `syntax = "proto3"; ${messages}`, messageType: '' });
    expect(verdict(many, plain(1, '8201'), 'record.schema == "M1130"')).toBe('selected');
  });

  it("finds the decimal that Glue's serializer has built in", () => {
    expect(verdict(world, plain(1, '04 0a02 0807'), 'fee.units == 7')).toBe('selected');
  });
});

describe('zlib that does not unpack', () => {
  const cut = zlib(4, JSON_ORDER).slice(0, -10);
  const large = zlib(4, `\`{"tag":"${'a'.repeat(5000)}"}\``);

  it.each([GLUE, {}])('is never "no match" (%#)', (world) => {
    for (const payload of [cut, large]) expect(verdict(world, payload, 'search("absent")')).toBe('fault packed');
    for (const text of ['search("absent")', 'record.key.qty == 7']) {
      expect(verdict(world, keyed(cut), text)).toBe('fault malformed');
      expect(verdict(world, keyed(large), text)).toBe('fault too_large');
    }
  });
});

describe('beside other records', () => {
  it('asks Glue only for its own schemas, and for each once', () => {
    const others = [`00 ${hexId(8)} 0e`, `00 ${hexId(9)} ${JSON_ORDER}`, `01 ${hexGuid(9)} ${JSON_ORDER}`, JSON_ORDER];
    const records = [plain(1, ORDER), ...others, zlib(1, ORDER), plain(2, ORDER)].map(recordOf);
    const { verdicts, asked } = agreedIn({ ...GLUE, folder: SHOP }, [loweredIn('cel', 'qty == 7')], records);
    expect(verdicts.flat()).toEqual([...Array(6).fill('selected'), 'rejected']);
    expect(asked).toEqual(asked.map(() => [`glue:${guidOf(1)}`, `glue:${guidOf(2)}`]));
  });

  it('keeps schemas apart whose UUIDs end alike', () => {
    const registry = new Map([0x101, 0x201].map((id, at) => [id, SHOP.get(1 + at)!]));
    const records = [0x101, 0x201, 0x101].map((id) => recordOf(plain(id, ORDER)));
    const { verdicts } = agreedIn({ registry, isGlue: true }, [loweredIn('cel', 'qty == 7')], records);
    expect(verdicts.flat()).toEqual(['selected', 'rejected', 'selected']);
  });

  it.each([{}, GLUE, CONFLUENT])('reads what only begins like a frame as it is (%#)', (world) => {
    const fields = ['int', 'int', 'string'].map((type, at) => ({ name: `f${at}`, type }));
    const schema = JSON.stringify({ type: 'record', name: 'Bare', fields });
    const bare: World = { ...world, folder: new Map([[20, { kind: 'avro', schema }]]) };
    for (const second of ['00', '05']) {
      const payload = `03 ${second} 28 \`${'{'.repeat(20)}\``;
      for (const codec of ['auto', 'avro'] as const)
        expect(verdict(bare, payload, 'f0 == -2', { codec, schemaRefs: [20] })).toBe('selected');
      expect(verdict(world, payload, 'payload.contains("{{")', { codec: 'text' })).toBe('selected');
    }
  });

  it.each([{}, CONFLUENT])('searches a payload that begins with a little-endian 3 as bytes (%#)', (world) => {
    const payload = '03000000 0700000000000000 `hello world`';
    expect(verdict(world, payload, 'search("hello")')).toBe('selected');
    expect(verdict(world, payload, 'search("absent")')).not.toMatch(/^(selected|fault malformed)/);
  });

  it('takes a binary key for bytes without Glue', () => {
    for (const key of [`03 00 ${hexGuid(1)} 7b01`, `03 05 ${hexGuid(1)} 0102`])
      expect(verdict(CONFLUENT, keyed(key), 'search("absent") || has(record.key.id)')).toMatch(/^rejected/);
  });
});
