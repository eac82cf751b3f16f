/**
 * Payloads that aren't quite valid, but that ordinary consumers read (docs/contract/codecs.md "Repairs"), and the other
 * framings that `cel` reads. Every verdict comes from the reference evaluator and from each engine.
 */
import { deflateSync } from 'node:zlib';
import { compressSync } from 'lz4-napi';
import { pack } from 'msgpackr';
import { describe, expect, it } from 'vitest';
import type { SchemaSource } from '../../../src/engine/codec/schema-source.js';
import type { FilterOptions } from '../../../src/engine/filter/dialect/compiled-filter.js';
import { findFaultCause } from '../../../src/engine/filter/reference/fault-cause.js';
import { loweredIn } from '../../support/filter/languages.js';
import { agreedIn, avroRecord, bytesOf, hexId, readingIn } from '../../support/filter/mixed-topic.js';
import type { TopicRecord, World } from '../../support/filter/mixed-topic.js';
import { avroSource } from '../../support/filter/schema-verdicts.js';
import { Seeded } from '../../support/random/seeded.js';

const proto = (text: string, messageType = ''): SchemaSource => ({ kind: 'proto_text', text, messageType });
const TRIP = `syntax = "proto2"; package fleet; import "google/protobuf/any.proto";
  message Trip {
    optional string route = 1; optional int32 seats = 2; repeated Stop stops = 3; map<string, Stop> named = 4;
    optional google.protobuf.Any extra = 5; extensions 100 to 199;
  }
  message Stop { optional string name = 1; }
  extend Trip { optional string van = 100; }`;
const EVENTS = 'syntax = "proto3"; message Created { string id = 1; } message Deleted { string id = 1; }';
const COUNTERS = Object.fromEntries([...'abcdef'].map((name) => [name, 'int']));

const SCHEMAS = new Map([
  [1, avroSource(avroRecord('Chat', { qty: 'int', note: 'string', tags: { type: 'map', values: 'int' } }))],
  [2, proto(TRIP)],
  [3, proto(EVENTS)],
  [4, proto(EVENTS, 'Deleted')],
  [5, avroSource(avroRecord('Counters', COUNTERS))],
  [6, avroSource(avroRecord('Note', { parent: ['null', 'int'], note: 'string' }))],
  [7, avroSource('string')],
  [8, proto('syntax = "proto2"; message Card { required string id = 1; }')],
]);
const REGISTRY: World = { registry: SCHEMAS };
const FOLDER: World = { folder: SCHEMAS };

type Given = TopicRecord | string;
type Options = Partial<FilterOptions>;
const [YES, NO, MALFORMED] = ['selected', 'rejected', 'fault malformed'];
/** The first half of an emoji, as the libraries for Node write it. `TextDecoder` makes three U+FFFD of it. */
const HALF = 'ed a0 bd';
const REPLACED = '\uFFFD'.repeat(3);

const recordOf = (given: Given): TopicRecord => (typeof given === 'string' ? { payload: given } : given);
const prefixed = (id: number, rest: string): string => `00 ${hexId(id)} ${rest}`;
const sized = (content: string): string => `${hexId(bytesOf(content).length, 1)} ${content}`;

function verdict(text: string, given: Given, options: Options = {}, world = REGISTRY): string {
  return agreedIn(world, [loweredIn('cel', text, options)], [recordOf(given)]).verdicts[0]![0]!;
}

function detail(given: Given, options: Options = {}): string | undefined {
  return findFaultCause(readingIn(REGISTRY, loweredIn('cel', 'has(payload.x)', options), recordOf(given))).detail;
}

describe('invalid UTF-8', () => {
  it.each<[string, string, Options, string, string]>([
    ['Avro', prefixed(1, `0e 08 \`a\` ${HALF} 02 02 ff 02 00`), {}, 'note', 'tags'],
    ['Protobuf', prefixed(2, `00 0a 04 \`a\` ${HALF} 22 03 0a 01 ff`), {}, 'route', 'named'],
    ['CBOR', `a2 61 \`n\` 64 \`a\` ${HALF} 61 \`m\` a1 61 ff 01`, { codec: 'cbor' }, 'n', 'm'],
    ['MessagePack', `82 a1 \`n\` a4 \`a\` ${HALF} a1 \`m\` 81 a1 ff 01`, { codec: 'msgpack' }, 'n', 'm'],
  ])('in a string or a map key of %s is U+FFFD', (_codec, payload, options, text, map) => {
    const filters = [`${text} == "a${REPLACED}"`, `"\uFFFD" in ${map}`, `search("a\uFFFD")`, `${text} == "a"`];
    expect(filters.map((filter) => verdict(filter, payload, options))).toEqual([YES, YES, YES, NO]);
  });

  it('in a key is U+FFFD', () => {
    expect(verdict('record.key.note == "\uFFFD"', { payload: '`{}`', key: prefixed(6, '00 02 ff') })).toBe(YES);
  });

  it.each<[string, TopicRecord, Options]>([
    ['Avro', { payload: '0e 02 ff 00', headers: [['agdx.sid', 1]] }, { codec: 'avro', schemaRefs: [1] }],
    ['padded Avro', { payload: '0e 00 00 00', headers: [['agdx.sid', 1]] }, { codec: 'avro', schemaRefs: [1] }],
    ['Protobuf', { payload: '0a 01 ff', headers: [['agdx.sid', 2]] }, { codec: 'protobuf', schemaRefs: [2] }],
    ['CBOR', { payload: 'a1 61 `n` 61 ff' }, { codec: 'cbor' }],
  ])('stays malformed in %s for the other languages, also beside a cel filter', (_what, record, options) => {
    const cel = loweredIn('cel', '!has(payload.x)', options);
    const iii = { ...cel, findsSchemas: false };
    const { verdicts } = agreedIn(REGISTRY, [cel, iii, { ...iii, isLenient: false }], [record]);
    expect(verdicts).toEqual([[YES, MALFORMED, MALFORMED]]);
  });
});

describe('zero bytes after an Avro datum', () => {
  it('are ignored, and any other byte is not', () => {
    const filter = 'payload == {"qty": 7, "note": "a", "tags": {}}';
    const tails = ['00', '00'.repeat(100), '00 01', '01 00'];
    expect(tails.map((tail) => verdict(filter, prefixed(1, `0e 02 61 00 ${tail}`)))).toEqual([
      YES,
      YES,
      MALFORMED,
      MALFORMED,
    ]);
  });
});

describe('a repair', () => {
  /** From its first byte, this payload is also the counters 0, 0, 0, 0, −3 and 7, followed by zero bytes. */
  const counters = prefixed(5, '0e 00 00 00 00 00');

  it("doesn't take a prefix for data if a header names the schema too", () => {
    expect(verdict('a == 7', { payload: counters, headers: [['agdx.sid', 5]] })).toBe(YES);
  });

  it("doesn't take the prefix of an unlisted schema for data", () => {
    const other = prefixed(9, '0e 00 00 00 00 00');
    expect(verdict('a == 0', other, { schemaRefs: [5] }, FOLDER)).toBe('fault unknown_schema');
  });

  it("doesn't take a prefix with a GUID for data", () => {
    const other = `01 1e ${'ff '.repeat(15)} 00`;
    expect(verdict('qty == -1', other, { schemaRefs: [1] }, FOLDER)).toMatch(/^fault/);
  });

  it("doesn't apply to a key under cel_version 1", () => {
    const record = { payload: '`{}`', key: prefixed(6, '00 02 ff') };
    expect(verdict('has(record.key.note)', record, { celVersion: 1 })).toBe(NO);
  });

  it('reads a payload without a prefix that begins with a null', () => {
    expect(verdict('size(note) == 4', `00 08 \`a\` ${HALF} 00 00`, { schemaRefs: [6] }, FOLDER)).toBe(YES);
  });

  it("doesn't take zlib for one long CBOR string", () => {
    const random = new Seeded(1);
    const noise = Buffer.from(Array.from({ length: 139 }, () => random.below(256)));
    const payload = deflateSync(Buffer.concat([bytesOf('a2 61 `n` 07 61 `b` 58 8b'), noise]));
    expect([payload.length, payload.readUInt16BE()]).toEqual([2 + 0x9c, 0x789c]);
    expect(verdict('n == 7', payload.toString('hex'), { codec: 'cbor' })).toBe(YES);
  });

  it("doesn't take zlib for one long Avro string", () => {
    const payload = deflateSync(bytesOf(`62 \`${'x'.repeat(49)}\``), { level: 0 });
    expect([payload.length, payload[0]]).toEqual([1 + 60, 2 * 60]);
    expect(verdict('size(payload) == 49', prefixed(7, payload.toString('hex')))).toBe(YES);
  });
});

describe('Protobuf without message indexes', () => {
  it.each([
    ['a string', '0a 02 `r7` 10 03', 'route == "r7" && seats == 3'],
    ['a number', '10 03', 'seats == 3'],
    ['an extension', 'a2 06 01 `v` 10 03', 'seats == 3'],
    ['no field at all', '', 'record.schema == "fleet.Trip"'],
  ])('is read if it begins with %s', (_what, message, filter) => {
    expect(verdict(filter, prefixed(2, message))).toBe(YES);
  });

  it('is the message that the schema was given with', () => {
    expect(verdict('record.schema == "Deleted"', prefixed(4, '0a 05 `abcde`'))).toBe(YES);
  });

  it("is a fault if the registry's file has several messages that it could be", () => {
    const payload = prefixed(3, '0a 06 `bdfhjl`');
    expect(verdict('id != ""', payload)).toBe('fault unknown_schema');
    expect(detail(payload)).toBe(
      "schema 3 has no readable message at the record's indexes; if the producer writes no indexes, name its message: add the schema to the schema folder as ID.PACKAGE.MESSAGE.proto",
    );
  });

  it.each([
    ['indexes', '02 12 10 03'],
    ["Apicurio's name", '0a 0a 08 `Customer` 10 03'],
  ])('is not assumed if %s select a message that the schema lacks', (_what, rest) => {
    expect(verdict('seats == 3', prefixed(2, rest))).toMatch(/^fault /);
  });

  it('is not read by iii', () => {
    const iii = { ...loweredIn('cel', 'seats == 3', { codec: 'protobuf', schemaRefs: [2] }), findsSchemas: false };
    expect(agreedIn(REGISTRY, [iii], [{ payload: prefixed(2, '10 03') }]).verdicts).toEqual([[MALFORMED]]);
  });
});

describe('search in Protobuf', () => {
  const unknown = `7a ${sized('`van-1`')}`;
  const any = `0a ${sized('`x/fleet.Stop`')} 12 ${sized(unknown)}`;

  it.each([
    ['an extension', `a2 06 ${sized('`van-1`')}`],
    ['an unknown message', `7a ${sized(`0a ${sized('`van-1`')}`)}`],
    ['an element of a list', `1a 00 1a ${sized(unknown)}`],
    ['the value of a map', `22 ${sized(`0a 01 61 12 ${sized(unknown)}`)}`],
    ['the message in an Any', `2a ${sized(any)}`],
    ['a record that is repaired', `0a 01 ff ${unknown}`],
  ])('finds a text that the schema does not describe, in %s', (_where, message) => {
    const payload = prefixed(2, `00 10 03 ${message}`);
    const filters = ['search("van-1")', 'search("VAN-1", "i")', 'search("van-2")', '!search("van-1")'];
    expect(filters.map((filter) => verdict(filter, payload))).toEqual([YES, YES, NO, NO]);
    expect(verdict('search("van-1")', { payload: '`{}`', key: payload })).toBe(YES);
  });

  it('still skips the keys of maps, and the bytes between fields', () => {
    const payload = prefixed(2, `00 22 ${sized(`0a ${sized('`van-1`')}`)} 7a 01 \`a\` 7a 01 \`b\``);
    expect([verdict('search("van-1")', payload), verdict('search("az")', payload)]).toEqual([NO, NO]);
  });
});

describe("MessagePack in .NET's LZ4 extensions", () => {
  const ORDER = pack({ qty: 7, note: `for cust-42 ${'again '.repeat(30)}` });
  const MSGPACK: Options = { codec: 'msgpack' };
  /** The library puts the size in front of the block. */
  const block = (bytes: Buffer): string => compressSync(bytes).subarray(4).toString('hex');
  const single = (size: number, lz4: string): string =>
    `c7 ${hexId(5 + lz4.length / 2, 1)} 63 d2 ${hexId(size)} ${lz4}`;
  const [head, tail] = [ORDER.subarray(0, 100), ORDER.subarray(100)];
  const blocks = `c4 ${sized(block(head))} c4 ${sized(block(tail))}`;

  it.each([
    ['one block', single(ORDER.length, block(ORDER))],
    ['a list of blocks', `93 c7 0a 62 d2 ${hexId(100)} d2 ${hexId(tail.length)} ${blocks}`],
    ['a list with short sizes', `93 d5 62 64 ${hexId(tail.length, 1)} ${blocks}`],
  ])('is read from %s', (_form, payload) => {
    const filters = ['qty == 7', 'search("cust-42")', '!has(payload.qty)'];
    expect(filters.map((filter) => verdict(filter, payload, MSGPACK))).toEqual([YES, YES, NO]);
    expect(verdict('qty == 7', { payload, headers: [['agdx.ct', 2]] })).toBe(YES);
    expect(verdict('search("again again")', payload, { codec: 'text' })).toBe(YES);
  });

  it.each([
    ['states too small a size', single(ORDER.length - 1, block(ORDER)), 'damaged or cut off'],
    ['states too large a size', single(ORDER.length + 1, block(ORDER)), 'damaged or cut off'],
    ['lacks a block', `93 d5 62 64 64 c4 ${sized(block(head))}`, 'damaged or cut off'],
    ['exceeds the payload limit', single(2 ** 31 - 1, block(ORDER)), 'decompresses to over 4096 bytes'],
  ])('is a fault if it %s', (_what, payload, words) => {
    expect(verdict('!has(payload.qty)', payload, MSGPACK)).toBe(MALFORMED);
    expect(detail(payload, MSGPACK)).toContain(words);
  });

  it('leaves the same extensions inside a value as they are', () => {
    expect(verdict('e.type == 99', '81 a1 `e` d4 63 01', MSGPACK)).toBe(YES);
  });
});

describe('a float in CBOR that is not finite', () => {
  it.each(['f9 7c00', 'fa 7f800000', 'fb 7ff0000000000000'])('is an infinity in %s', (float) => {
    const payload = `a2 61 \`t\` ${float} 61 \`l\` 81 ${float}`;
    expect(verdict('t > 1e308 && l.all(x, x > 1e308)', payload, { codec: 'cbor' })).toBe(YES);
  });

  it('keeps its sign, and NaN is not null', () => {
    const payload = 'a2 61 `t` f9 fc00 61 `n` f9 7e00';
    expect(verdict('t < -1e308 && string(n) == "NaN"', payload, { codec: 'cbor' })).toBe(YES);
  });
});

describe('the detail of a malformed payload', () => {
  it.each([
    [prefixed(1, '0e 20 `secret`'), 'byte 7: the payload ends inside this value, in the field note'],
    [prefixed(6, '04'), 'byte 6: a branch that the union lacks, in the field parent'],
    [prefixed(1, '0e 00 00 `secret`'), 'byte 9: bytes after the datum, as if it had been written with another schema'],
    [prefixed(2, '00 10 03 1a 03 0a 05 `s`'), 'byte 11: the message ends inside this value, in the field name'],
    [
      prefixed(2, '00 12 01 `s`'),
      'byte 7: another wire type than the schema has, as if this were another message, in the field seats',
    ],
    [prefixed(8, '00 10 03'), 'byte 8: the required field id is missing'],
  ])('%s names the byte and the field, and quotes no value', (payload, wanted) => {
    expect(detail(payload)).toBe(wanted);
  });

  it('names Protobuf behind its length', () => {
    const message = sized('0a 02 `r7` 10 03');
    for (const found of [detail(message, { schemaRefs: [2] }), detail(prefixed(2, `00 ${message}`))])
      expect(found).toMatch(/^byte \d: .*the message seems to follow its own length/);
  });

  it.each<Options>([{}, { schemaRefs: [1] }])('names an Avro container, with the options %j', (options) => {
    expect(detail('`Obj` 01 02 16 `avro.schema` 0a `"int"` 00', options)).toContain('a whole Avro container file');
  });
});
