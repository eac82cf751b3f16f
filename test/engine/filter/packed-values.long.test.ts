/** Compressed values, `google.protobuf.Any` and windowed keys (docs/contract/typed-values.md), in every engine. */
import { describe, expect, it } from 'vitest';
import type { SchemaSource } from '../../../src/engine/codec/schema-source.js';
import type { FilterOptions } from '../../../src/engine/filter/dialect/compiled-filter.js';
import { findFaultCause } from '../../../src/engine/filter/reference/fault-cause.js';
import { readableJson } from '../../../src/engine/filter/typed-values.js';
import { PACKED as PACKED_REASON } from '../../../src/core/record/verdict.js';
import { policyFor } from '../../../src/engine/scan/fault-policy.js';
import { COMPRESSORS, XZ } from '../../support/compressors.js';
import { loweredIn } from '../../support/filter/languages.js';
import { agreedIn, avroRecord, bytesOf, hexId, readingIn, SHOP } from '../../support/filter/mixed-topic.js';
import type { TopicRecord, World } from '../../support/filter/mixed-topic.js';
import { avroSource } from '../../support/filter/schema-verdicts.js';

const EVENTS = `syntax = "proto3"; package shop;
  import "google/protobuf/any.proto"; import "google/protobuf/wrappers.proto";
  message Envelope {
    string id = 1; google.protobuf.Any event = 2; repeated google.protobuf.Any events = 3;
    map<string, google.protobuf.Any> named = 4;
  }
  enum Way { WEB = 0; PHONE = 1; }
  message Login { string user = 1; int32 tries = 2; Way way = 3; }
  message Price { int32 value = 1; google.protobuf.StringValue unit = 2; }`;

const WORLD: World = {
  registry: new Map<number, SchemaSource | null>([
    ...SHOP,
    [10, { kind: 'proto_text', text: EVENTS, messageType: '' }],
    [11, avroSource(avroRecord('Capture', { body: 'bytes' }))],
    [12, avroSource({ type: 'string' })],
  ]),
};

type Given = TopicRecord | string;
const [YES, NO, PACKED] = ['selected', 'rejected', 'fault packed'];

const recordOf = (given: Given): TopicRecord => (typeof given === 'string' ? { payload: given } : given);
const prefixed = (id: number, rest: string): string => `00 ${hexId(id)} ${rest}`;

function verdict(text: string, given: Given, options: Partial<FilterOptions> = {}): string {
  return agreedIn(WORLD, [loweredIn('cel', text, options)], [recordOf(given)]).verdicts[0]![0]!;
}

function detail(text: string, given: Given): string | undefined {
  return findFaultCause(readingIn(WORLD, loweredIn('cel', text), recordOf(given))).detail;
}

function varint(value: number): string {
  return value < 128 ? hexId(value, 1) : hexId(128 + (value % 128), 1) + varint(value >> 7);
}

const FORMATS = Object.keys(COMPRESSORS) as (keyof typeof COMPRESSORS)[];
const packed = (written: string, format: (typeof FORMATS)[number] = 'gzip'): string =>
  COMPRESSORS[format](bytesOf(written)).toString('hex');

describe('a compressed payload', () => {
  const ORDER = `\`{"qty":7,"tag":"cust-42","note":"${'again '.repeat(30)}"}\``;
  const UNREADABLE = XZ.toString('hex');

  it.each(FORMATS)('in %s is judged on what it holds', (format) => {
    const texts = ['qty == 7', 'search("cust-42")', 'qty == 8', '!search("cust-42")'];
    expect(texts.map((text) => verdict(text, packed(ORDER, format)))).toEqual([YES, YES, NO, NO]);
  });

  it.each(FORMATS.slice(0, -1))('in %s that is cut off never gives "no"', (format) => {
    const whole = packed(ORDER, format);
    const cuts = Array.from({ length: whole.length / 2 - 17 }, (_, at) => ({ payload: whole.slice(0, 34 + 2 * at) }));
    const { verdicts } = agreedIn(WORLD, [loweredIn('cel', 'search("absent")')], cuts);
    expect(new Set(verdicts.flat())).toEqual(new Set([PACKED]));
  });

  it.each<[string, string, Partial<FilterOptions>]>([
    ['Avro with its prefix', packed(prefixed(1, '0e 02 61')), {}],
    ['Avro behind a prefix', prefixed(1, packed('0e 02 61')), {}],
    ['Protobuf behind a prefix and an index', prefixed(3, `00 ${packed('0807')}`), {}],
    ['MessagePack', packed('81 a3 `qty` 07'), { codec: 'msgpack' }],
    ['CBOR', packed('a1 63 `qty` 07'), { codec: 'cbor' }],
    ['JSON that Snappy leaves printable', packed('`{"qty":7,"tag":"abcdefghijk"}`', 'bare snappy'), {}],
  ])('may hold %s', (_what, payload, options) => {
    expect(verdict('qty == 7', payload, options)).toBe(YES);
  });

  it('may hold a text, and a text that only begins like one stays a text', () => {
    expect(verdict('payload == "up"', packed('`up`'), { codec: 'text' })).toBe(YES);
    expect(verdict('search("up")', packed('`up`'))).toBe(YES);
    expect(verdict('payload == "x^2 BZh"', '`x^2 BZh`', { codec: 'text' })).toBe(YES);
  });

  it('has the size with which it is stored', () => {
    const payload = packed(ORDER);
    expect(verdict(`record.size + qty == ${payload.length / 2 + 7}`, payload)).toBe(YES);
  });

  it('keeps its key, headers and partition', () => {
    const record = { payload: packed(ORDER), key: '`{"id":1}`', headers: [['unit', '`a`']] as const };
    expect(verdict('qty == 7 && record.topic == "aufträge"', record)).toBe(YES);
    expect(verdict('qty == 7 && record.key.id == 1 && headers.unit == "a" && record.partition == 3', record)).toBe(YES);
  });

  it.each([
    ['is in xz', UNREADABLE, "the payload is compressed with xz, which Winnow can't decompress"],
    ['needs a dictionary', '28b52ffd 21 07 02 110000 7b7d', 'is compressed with zstd and a dictionary'],
    ['unpacks to too much', packed('20'.repeat(5000)), 'decompresses to over 4096 bytes'],
    ['is damaged', `${packed(ORDER).slice(0, -16)}${'00'.repeat(8)}`, 'begins like gzip, but is damaged'],
    ['is compressed twice', packed(packed(ORDER), 'zstd'), 'is compressed with gzip inside another compression'],
  ])('that %s is packed for a search, and malformed for a field', (_what, payload, words) => {
    expect([verdict('search("x1")', payload), verdict('!search("x1")', payload)]).toEqual([PACKED, PACKED]);
    expect(detail('search("x1")', payload)).toContain(words);
    expect(verdict('qty == 7', payload)).toBe('fault malformed');
  });

  it('that stays packed is no fault if the rest of the record decides', () => {
    expect(verdict('search("x1") && qty == 7', UNREADABLE)).toBe(PACKED);
    expect(verdict('search("x1") || record.partition == 3', UNREADABLE)).toBe(YES);
    expect(verdict('search("x1")', { payload: UNREADABLE, key: '`x1`' })).toBe(YES);
    expect(verdict('search("x1")', packed(prefixed(99, '00')))).toBe(PACKED);
  });

  it('that stays packed follows the fault policy, and no other', () => {
    const fateUnder = (options) => policyFor(loweredIn('cel', 'search("x1")', options), PACKED_REASON);
    const policies = [{}, { foreignPolicy: 'pass', mismatchPolicy: 'pass' }, { faultPolicy: 'drop' }];
    expect(policies.map(fateUnder)).toEqual(['stop', 'stop', 'drop']);
  });

  it('is malformed for the other languages, also beside a filter that unpacks it', () => {
    const filters = [loweredIn('cel', 'qty == 7'), loweredIn('iii', '{"input.qty":{"$eq":7}}', { document: 'input' })];
    expect(agreedIn(WORLD, filters, [{ payload: packed(ORDER) }]).verdicts).toEqual([[YES, 'fault malformed']]);
  });
});

describe('a compressed field of bytes', () => {
  const BODY = `\`cust-42 ${'again '.repeat(30)}\``;
  const capture = (hex: string): string => prefixed(11, varint(hex.length) + hex);

  it.each(['gzip', 'zlib', 'zstd', 'lz4', 'snappy'] as const)('in %s is searched', (format) => {
    const payload = capture(packed(BODY, format));
    expect([verdict('search("again again again")', payload), verdict('search("absent")', payload)]).toEqual([YES, NO]);
  });

  it("is a fault, and named if it can't be unpacked", () => {
    const payload = capture(packed(BODY).slice(0, -8));
    expect([verdict('search("absent")', payload), verdict('!search("absent")', payload)]).toEqual([PACKED, PACKED]);
    expect(verdict('search("absent") || size(body) > 0', payload)).toBe(YES);
    expect(detail('search("absent")', payload)).toContain('a field of bytes has gzip');
  });

  it.each([
    ['xz', XZ.toString('hex')],
    ['bzip2', '`BZh91AY&SY`'],
    ['zip', '504b0304'],
    ['the stream format of Snappy', 'ff060000 `sNaPpY`'],
    ['zlib', packed('20'.repeat(5000), 'zlib')],
  ])('in %s that stays packed is a fault, and named', (name, start) => {
    const payload = capture(bytesOf(`${start} ${'00'.repeat(16)}`).toString('hex'));
    expect(verdict('search("absent")', payload)).toBe(PACKED);
    expect(detail('search("absent")', payload)).toContain(`a field of bytes has ${name}`);
  });

  it.each(['789c ff00', '`BZh` 00', '0305 00', '`x^2`', '`LZ4Block`'])(
    'is not seen in a hash or a text that begins with %s',
    (start) => {
      const payload = capture(bytesOf(`${start} ${'61'.repeat(28)}`).toString('hex'));
      expect(verdict('search("absent")', payload)).toBe(NO);
    },
  );

  it('shares the limit with the others', () => {
    const field = packed('20'.repeat(3000));
    const list = (count: number) => `8${count} ${`58 ${hexId(field.length / 2, 1)} ${field}`.repeat(count)}`;
    expect([1, 2].map((count) => verdict('search("absent")', list(count), { codec: 'cbor' }))).toEqual([NO, PACKED]);
  });
});

describe('a google.protobuf.Any', () => {
  const sized = (field: number, written: string): string =>
    hexId(8 * field + 2, 1) + varint(bytesOf(written).length) + bytesOf(written).toString('hex');
  const any = (type: string, held: string): string => sized(1, `\`type.googleapis.com/${type}\``) + sized(2, held);
  const envelope = (...fields: string[]): string => prefixed(10, `00 ${sized(1, '`e1`')} ${fields.join('')}`);
  const LOGIN = any('shop.Login', `${sized(1, '`u-2`')} 1004 1801`);
  const STRANGE = any('shop.Logout', `${sized(1, '`u-2`')} 1004`);

  it.each([
    'event.tries == 4 && event.user == "u-2" && event.way == "PHONE"',
    'has(event.tries) && !has(event.absent) && "user" in event',
    'search("PHONE") && search("shop.Login") && !search("absent")',
    'event.type_url.endsWith("/shop.Login") && event["@type"] == event.type_url',
    'size(event.value) == 9 && event.value[0] == 10',
    'events.exists(e, e.tries > 2) && events[0].user == "u-2" && events[0] == event',
    'named.first.way == 1 && named.exists(k, named[k].tries == 4)',
  ])('of a known type meets %s', (text) => {
    const payload = envelope(sized(2, LOGIN), sized(3, LOGIN), sized(4, sized(1, '`first`') + sized(2, LOGIN)));
    expect([verdict(text, payload), verdict(`!(${text})`, payload)]).toEqual([YES, NO]);
  });

  it.each([
    ['google.protobuf.StringValue', sized(1, '`north`'), 'event == "north"'],
    ['google.protobuf.Timestamp', '0801', 'event == timestamp("1970-01-01T00:00:01Z")'],
    ['google.protobuf.Any', LOGIN, 'event.tries == 4'],
    ['shop.Envelope', sized(2, LOGIN), 'event.event.tries == 4'],
    ['shop.Login', '', 'event.tries == 0'],
    ['shop.Price', '0805', 'event.value == 5'],
    ['shop.Price', '', 'event.unit == null && size(event) == 2'],
    ['google.protobuf.Struct', sized(1, sized(1, '`k`') + sized(2, '2001')), 'event.k && size(event) == 1'],
    ['shop.Price', '0805', 'hex(event.value) == "0805"'],
  ])('that holds a %s is read as that (%#)', (type, held, text) => {
    expect(verdict(text, envelope(sized(2, any(type, held))))).toBe(YES);
  });

  it('is unpacked in a key, and in a compressed payload', () => {
    const payload = envelope(sized(2, LOGIN));
    expect(verdict('record.key.event.tries == 4', { payload: '`{}`', key: payload })).toBe(YES);
    expect(verdict('event.tries == 4', packed(payload))).toBe(YES);
  });

  it('prints as the message, with its type', () => {
    const { decoded } = readingIn(WORLD, loweredIn('cel', 'id == ""'), recordOf(envelope(sized(2, LOGIN))));
    expect(decoded?.ok === true && JSON.parse(readableJson(decoded.value)).event).toEqual({
      '@type': 'type.googleapis.com/shop.Login',
      user: 'u-2',
      tries: 4,
      way: 'PHONE',
    });
  });

  it.each([
    ['event.tries > 2', PACKED],
    ['event.user != "u-2"', PACKED],
    ['has(event.tries)', PACKED],
    ['!has(event.tries)', PACKED],
    ['search("absent")', PACKED],
    ['events.all(e, !has(e.tries))', PACKED],
    ['events.exists(e, e.tries > 9)', PACKED],
    ['events.exists(e, e.tries == null)', PACKED],
    ['event.tries != null', PACKED],
    ['events.exists(e, e.tries == 4)', YES],
    ['search("u-2")', YES],
    ['event.tries > 2 || id == "e1"', YES],
    ['event.tries > 2 && id == "e2"', NO],
    ['event.type_url.endsWith("Login") && event.tries > 2', NO],
    ['has(event) && size(events) == 2 && size(event.value) == 7', YES],
    ['size(event.value) == 8', NO],
    ['events[1].tries == 5', NO],
  ])('of an unknown type makes %s %s', (text, wanted) => {
    expect(verdict(text, envelope(sized(2, STRANGE), sized(3, STRANGE), sized(3, LOGIN)))).toBe(wanted);
  });

  const nested = (depth: number): string => (depth === 0 ? LOGIN : any('google.protobuf.Any', nested(depth - 1)));

  it.each([
    [STRANGE, "holds shop.Logout, which is in none of the schema's files at hand"],
    [any('shop.Login', '0a05'), 'holds shop.Login, which is malformed'],
    [any('a\nb', '00'), 'holds a type without a valid name'],
    [nested(70), 'is nested too deeply'],
  ])('that stays packed is no fault, and is named (%#)', (held, words) => {
    expect(verdict('event.tries > 2', envelope(sized(2, held)))).toBe(PACKED);
    expect(detail('event.tries > 2', envelope(sized(2, held)))).toContain(words);
  });

  it('stays its two fields for the other languages', () => {
    const options = { document: 'input', codec: 'protobuf', schemaRefs: [10] } as const;
    const filter = loweredIn('iii', '{"input.event.value":{"$eq":[8,5]}}', options);
    const record = { payload: envelope(sized(2, any('shop.Price', '0805'))) };
    expect(agreedIn(WORLD, [filter], [record]).verdicts).toEqual([[YES]]);
  });
});

describe('a key with a window', () => {
  /** Its bytes have a quote, which must not be taken for a part of JSON. */
  const START = '0000019b76da2200';
  const WINDOWS = {
    'a time window': START,
    'a session': `0000019b76db0000${START}`,
    'a changelog': `${START}00000001`,
  };

  describe.each(Object.entries(WINDOWS))('of %s', (_form, window) => {
    const keyed = (key: string): TopicRecord => ({ payload: '`{}`', key: `${key} ${window}` });

    it.each([
      ['Avro', prefixed(1, '0e 06 `u-2`')],
      ['Protobuf', prefixed(3, '00 0807 1203 `u-2`')],
      ['JSON', '`{"qty":7,"tag":"u\\u002d2"}`'],
    ])('is decoded from %s', (_codec, key) => {
      const texts = ['record.key.tag == "u-2"', 'search("u-2")', 'record.key.qty == 8', 'search("qty")'];
      expect(texts.map((text) => verdict(text, keyed(key)))).toEqual([YES, YES, NO, NO]);
    });

    it.each([
      'record.key == "u-2" && record.key in ["a", "u-2"] && record.key.endsWith("2") && string(record.key) == "u-2"',
      `hex(record.key) == "752d32${window}" && size(record.key) == ${3 + window.length / 2}`,
      'record.key != b"u-2" && !(record.key in [b"u-2"]) && record.key == headers.copy',
      'search("u-2") && has(record.key)',
    ])('is its text, but its stored bytes where bytes are wanted (%#)', (text) => {
      const record = { ...keyed('`u-2`'), headers: [['copy', `\`u-2\` ${window}`]] as const };
      expect([verdict(text, record), verdict(`!(${text})`, record)]).toEqual([YES, NO]);
    });

    it.each([
      ['0000002a', 42],
      ['000000000000012c', 300],
      ['0000000100000000', 2 ** 32],
      ['fffffffe', -2],
    ])('is the number %s for bigEndian', (key, number) => {
      const texts = [`bigEndian(record.key) == ${number}`, 'bigEndian(record.key) == 7'];
      expect(texts.map((text) => verdict(text, keyed(key)))).toEqual([YES, NO]);
    });

    it.each(['0000002a', '0000000100000000', '008fad5bd9cb469fa16570867728950e'])(
      'names no schema for a search if it is the id %s',
      (key) => expect(verdict('search("absent")', keyed(key))).toBe(NO),
    );

    it('is decoded from a text in Avro', () => {
      expect(verdict('decoded(record.key) == "u-2"', keyed(prefixed(12, '06 `u-2`')))).toBe(YES);
    });
  });

  it('is not taken for one if a text is followed by a number that is no likely time', () => {
    expect(verdict('record.key == "u-2"', { payload: '`{}`', key: '`u-2` 0000000000000007' })).toBe(NO);
    const number = { payload: '`{}`', key: '0000002a 0000000000000007' };
    expect(verdict('bigEndian(record.key) == 42', number)).toBe('rejected type_mismatch');
  });

  it('is counted if other bytes follow its datum', () => {
    const record = { payload: '`{}`', key: prefixed(1, '0e 02 61 0102030405060708') };
    expect(verdict('record.key.qty == 7', record)).toBe('rejected type_mismatch');
  });
});
