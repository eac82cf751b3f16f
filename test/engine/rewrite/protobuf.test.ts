/** What `keep`, `hide` and `hash` do with Protobuf, byte for byte (docs/contract/hidden-fields.md). */
import { describe, expect, it } from 'vitest';
import { compileProtoText } from '../../../src/engine/codec/protobuf/proto-text.js';
import type { ProtobufSchema } from '../../../src/engine/codec/protobuf/schema.js';
import { ProtobufBytes } from '../../support/random/random-protobuf-bytes.js';
import { binaryRewriting, detailOf, dotted, type DottedLists, hex } from '../../support/rewrite/binary-rewriting.js';
import { hashOfBytes, hashOfText } from '../../support/rewrite/obvious-rewriter.js';

type Part = Uint8Array | string;

const wire = new ProtobufBytes();
const all = (...parts: Part[]): Buffer => Buffer.concat(parts.map((part) => Buffer.from(part)));
const sized = (number: number, ...parts: Part[]): Buffer => all(wire.tag(number, 2), wire.sized(all(...parts)));
const int = (number: number, value: number): Buffer =>
  all(wire.tag(number, 0), wire.varint(BigInt.asUintN(64, BigInt(value))));
const group = (number: number, ...parts: Part[]): Buffer => all(wire.tag(number, 3), ...parts, wire.tag(number, 4));

const PROTO2 = 'syntax = "proto2";';
const PROTO3 = `syntax = "proto3"; import "confluent/type/decimal.proto";
  ${['any', 'struct', 'timestamp', 'wrappers'].map((name) => `import "google/protobuf/${name}.proto";`).join(' ')}`;

const message = (fields: string, head = PROTO3): ProtobufSchema =>
  compileProtoText(`${head} message M { ${fields} }`, 'M');
const rewritten = (schema: ProtobufSchema, lists: DottedLists, ...stored: Part[]): Buffer | string =>
  binaryRewriting(schema, dotted(lists))(all(...stored));

const USER = message('int32 id = 1; string email = 2; M boss = 3; repeated M staff = 4; repeated int32 pins = 5;');

describe('a hidden Protobuf field', () => {
  it('is removed each time it occurs, packed or not', () => {
    const stored = [sized(2, 'a'), int(5, 1), int(1, 7), sized(5, hex('0203')), sized(2, 'b')];
    expect(rewritten(USER, { hide: 'email,pins' }, ...stored)).toEqual(int(1, 7));
  });

  it('is removed from each part of a message and each element of a list', () => {
    const user = all(int(1, 7), sized(2, 'a'.repeat(200)));
    const stored = [3, 4, 3, 4].map((number) => sized(number, user));
    expect(rewritten(USER, { hide: 'boss.email,staff.email' }, user, ...stored)).toEqual(
      all(user, ...[3, 4, 3, 4].map((number) => sized(number, int(1, 7)))),
    );
  });

  it('is found under a padded tag, and kept fields keep their padding', () => {
    expect(rewritten(USER, { hide: 'email' }, hex('928000 8100 61  8800 878000'))).toEqual(hex('8800 878000'));
  });

  it('is matched in any letter case by hide, but exactly by keep', () => {
    expect(rewritten(USER, { hide: 'EMAIL' }, sized(2, 'a'))).toEqual(all());
    expect(rewritten(USER, { keep: 'EMAIL' }, sized(2, 'a'))).toEqual(all());
  });

  it.each([
    ['zero', 'required sint64 f = 1 [default = 5];', int(1, 9), int(1, 0)],
    ['a zero of 32 bits', 'required float f = 1;', hex('0d 01020304'), hex('0d 00000000')],
    ['a zero of 64 bits', 'required double f = 1;', hex('09 0102030405060708'), hex('09 0000000000000000')],
    ['one empty text', 'required string f = 1;', all(sized(1, 'a'), sized(1, 'b')), sized(1)],
    ["the enum's first value", 'enum E { A = -300; B = 0; } required E f = 1;', int(1, 0), int(1, -300)],
    [
      'a message of its required fields',
      'message In { required bool a = 1; optional bool b = 2; } required In f = 1;',
      sized(1, int(1, 1), int(2, 1)),
      sized(1, int(1, 0)),
    ],
  ])('gets %s if it is required', (_, fields, stored, expected) => {
    expect(rewritten(message(fields, PROTO2), { hide: 'f' }, stored)).toEqual(expected);
  });

  it('is required by a feature of editions too', () => {
    const schema = message('string f = 1 [features.field_presence = LEGACY_REQUIRED];', 'edition = "2023";');
    expect(rewritten(schema, { hide: 'f' }, sized(1, 'a'))).toEqual(sized(1));
  });
});

describe('a Protobuf message that a path enters', () => {
  it('loses unknown fields and fields of a wrong wire type, which a kept message keeps', () => {
    const odd = all(sized(9, 'x'), sized(1, 'x'), int(2, 1), group(3, group(9, int(1, 1))));
    expect(rewritten(USER, { hide: 'boss.other' }, odd, sized(3, odd), sized(4, odd))).toEqual(
      all(sized(3), sized(4, odd)),
    );
  });

  it('loses its extensions, also if keep names one', () => {
    const schema = message('optional int32 id = 1; extensions 9 to 20; extend M { optional string more = 9; }', PROTO2);
    expect(rewritten(schema, { keep: 'id,more' }, int(1, 7), sized(9, 'x'))).toEqual(int(1, 7));
  });

  it.each([0, 123, 124, 125, 126, 16_380, 16_381])('gets a new length around a text of %i bytes', (length) => {
    const email = sized(2, 'a'.repeat(length));
    expect(rewritten(USER, { hide: 'boss.boss.id' }, sized(3, sized(3, int(1, 7), email)))).toEqual(
      sized(3, sized(3, email)),
    );
  });

  it('has the JSON in a text rewritten, and an empty text stays', () => {
    expect(rewritten(USER, { hide: 'email.x' }, sized(2), sized(2, '{"x":1,"y":2}'))).toEqual(
      all(sized(2), sized(2, '{"y":2}')),
    );
  });

  it.each([
    ['int32', int(1, 1)],
    ['repeated int32', sized(1, hex('01'))],
    ['bytes', sized(1, '{}')],
    ['string', sized(1, '{} x')],
    ['google.protobuf.Any', sized(1)],
    ['google.protobuf.Struct', sized(1)],
    ['google.protobuf.Timestamp', sized(1)],
    ['google.protobuf.StringValue', sized(1, sized(1, '{}'))],
    ['confluent.type.Decimal', sized(1)],
  ])('is not rewritable if it has the %s that a path goes on below', (type, stored) => {
    expect(rewritten(message(`${type} f = 1;`), { hide: 'f.value' }, stored)).toBe('not_rewritable');
    expect(rewritten(message(`${type} f = 1;`), { hide: 'f.value' })).toEqual(all());
  });
});

describe('a hidden member of a oneof', () => {
  const schema = message('oneof pay { string card = 1; string coupon = 2; } M one = 3; repeated M many = 4;');
  const lists = { hide: 'card,one.card,many.card' };
  const [card, coupon] = [sized(1, 'card'), sized(2, 'coupon')];

  it("doesn't uncover the member that it has overwritten", () => {
    expect(rewritten(schema, lists, coupon, card)).toEqual(all());
    expect(rewritten(schema, lists, sized(3, coupon), sized(3, card))).toEqual(all(sized(3), sized(3)));
  });

  it('leaves a later member, and that of another element or level', () => {
    expect(rewritten(schema, lists, sized(2, 'old'), card, coupon)).toEqual(coupon);
    expect(rewritten(schema, lists, coupon, sized(3, card))).toEqual(all(coupon, sized(3)));
    expect(rewritten(schema, lists, sized(4, coupon), sized(4, card))).toEqual(all(sized(4, coupon), sized(4)));
  });
});

describe.each([
  ['a Protobuf map', 'map<string, string> tags = 1;'],
  [
    'a map as a registry spells it',
    'repeated TagsEntry tags = 1; message TagsEntry { string key = 1; string value = 2; }',
  ],
])('an entry of %s', (_, fields) => {
  const schema = message(fields);
  const [ssn, region, value] = [sized(1, 'ssn'), sized(1, 'region'), sized(2, 'eu')];

  it('is removed by its last key, which may follow the value', () => {
    expect(rewritten(schema, { hide: 'tags.SSN' }, sized(1, region, value, ssn), sized(1, value, region))).toEqual(
      sized(1, value, region),
    );
  });

  it('loses unknown fields, and the keys and values that later ones overwrite', () => {
    const stored = sized(1, ssn, sized(2, '123'), sized(3, 'x'), region, value, int(1, 5), int(2, 5));
    expect(rewritten(schema, { hide: 'tags.ssn' }, stored)).toEqual(sized(1, region, value));
  });

  it('has the empty key if it has none', () => {
    expect(rewritten(schema, { keep: 'tags.region' }, sized(1, value))).toEqual(all());
    expect(rewritten(schema, { keep: 'tags.' }, sized(1, value))).toEqual(sized(1, value));
  });

  it('has its value hashed', () => {
    expect(rewritten(schema, { hash: 'tags.ssn' }, sized(1, ssn, value))).toEqual(
      sized(1, ssn, sized(2, hashOfText('eu'))),
    );
  });
});

it.each([{ hide: 'tags.value' }, { hash: 'tags.key' }, { keep: 'tags', hide: 'tags.value.email' }])(
  'a list of map entries is not delivered with %j, which may mean a field of each',
  (lists) => {
    const schema = message('repeated TagsEntry tags = 1; message TagsEntry { string key = 1; string value = 2; }');
    const stored = sized(1, sized(1, 'ann'), sized(2, 'secret'));
    expect(rewritten(schema, lists, stored)).toBe('not_rewritable');
    expect(rewritten(message('map<string, string> tags = 1;'), lists, stored)).toEqual(stored);
  },
);

it.each([
  ['int32', '-7', int(1, -7)],
  ['int32', '5', int(1, 2 ** 32 + 5)],
  ['sint64', '-7', int(1, 13)],
  ['uint64', '18446744073709551615', int(1, -1)],
  ['sfixed32', '-2', hex('0d feffffff')],
  ['fixed64', '0', all()],
  ['bool', 'true', int(1, 2)],
])("a map's %s key is the step %s", (type, step, key) => {
  const schema = message(`map<${type}, string> tags = 1;`);
  const stored = sized(1, key, sized(2, 'x'));
  expect(rewritten(schema, { hide: `tags.${step}` }, stored)).toEqual(all());
  expect(rewritten(schema, { keep: `tags.${step}` }, stored)).toEqual(stored);
});

describe('a hash in Protobuf', () => {
  const [text, bytes] = [sized(1, hashOfText('ann')), sized(1, hashOfBytes(all('ann')))];
  const ann = sized(1, 'ann');

  it.each([
    ['string', ann, text],
    ['bytes', ann, bytes],
    ['repeated string', all(ann, ann), all(text, text)],
    ['google.protobuf.StringValue', sized(1, ann, sized(2, 'unknown')), sized(1, text)],
    ['google.protobuf.BytesValue', sized(1, ann), sized(1, bytes)],
  ])('takes a %s, and leaves an empty one', (type, stored, expected) => {
    expect(rewritten(message(`${type} f = 1;`), { hash: 'f' }, sized(1), stored)).toEqual(all(sized(1), expected));
  });

  it.each([
    ['int64', int(1, 1)],
    ['repeated int32', ann],
    ['M', sized(1)],
    ['map<string, string>', sized(1, ann)],
    ['google.protobuf.Int32Value', sized(1, int(1, 1))],
  ])("doesn't take %s", (type, stored) => {
    expect(rewritten(message(`${type} f = 1;`), { hash: 'f' }, stored)).toBe('not_rewritable');
  });

  it('takes a whole key only if that is a wrapper', () => {
    expect(rewritten(compileProtoText(PROTO3, 'google.protobuf.StringValue'), { hash: '' }, ann)).toEqual(text);
    expect(rewritten(message('string value = 1;'), { hash: '' }, ann)).toBe('not_rewritable');
  });

  it('names the path in its fault, and no value', () => {
    expect(detailOf(USER, dotted({ hash: 'boss.id' }), sized(3, int(1, 42)))).toBe(
      "`boss.id` is a number, which can't be hashed",
    );
  });
});

describe('rewriting Protobuf fails closed', () => {
  it.each([
    ['a tag without a value', '08'],
    ['a length beyond the end', '12 02 61'],
    ['a length of 2^32', '12 8080808010'],
    ['the field number 0', '00 00'],
    ['a tag of more than 32 bits', '9280808010 00'],
    ['a varint of more than 64 bits', '08 ffffffffffffffffff02'],
    ['the wire type 6', '0e'],
    ['a group without its end', '4b 0801'],
    ['the end of another group', '4b 54'],
  ])('at %s in a message that is entered', (_, broken) => {
    expect(rewritten(USER, { hide: 'email' }, hex(broken))).toBe('malformed');
    expect(rewritten(USER, { hide: 'boss.email' }, sized(3, hex(broken)), int(1, 7))).toBe('malformed');
    expect(rewritten(USER, { hide: 'boss' }, sized(3, hex(broken)), int(1, 7))).toEqual(int(1, 7));
  });

  it('at groups or entered messages that are nested too deeply', () => {
    const nested = (levels: number): Buffer => (levels === 0 ? all() : sized(3, nested(levels - 1)));
    const lists = { hide: `${'boss.'.repeat(70)}id` };
    expect(rewritten(USER, lists, nested(64))).toEqual(nested(64));
    expect(rewritten(USER, lists, nested(65))).toBe('too_deep');
    expect(rewritten(USER, lists, Buffer.alloc(100_000, 0x4b))).toBe('too_deep');
  });

  it('at a message that requires itself', () => {
    expect(rewritten(message('required M f = 1;', PROTO2), { hide: 'f' }, sized(1))).toBe('too_deep');
  });

  it('at required messages that double at each level', () => {
    const levels = Array.from(
      { length: 50 },
      (_, at) => `message D${at} { required D${at + 1} a = 1; required D${at + 1} b = 2; }`,
    );
    const schema = message(`${levels.join(' ')} message D50 {} required D0 f = 1;`, PROTO2);
    expect(rewritten(schema, { hide: 'f' }, sized(1))).toBe('too_large');
  });
});
