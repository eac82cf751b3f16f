/** The keys of a map that are integers or booleans (docs/contract/expressions.md "Keys of maps"). */
import { describe, expect, it } from 'vitest';
import type { SchemaSource } from '../../../../../src/engine/codec/schema-source.js';
import { loweredIn } from '../../../../support/filter/languages.js';
import { agreedVerdicts } from '../../../../support/filter/schema-verdicts.js';

const proto = (text: string): SchemaSource => ({
  kind: 'proto_text',
  text: `syntax = "proto3"; ${text}`,
  messageType: 'M',
});
const MAPS = proto(
  'message M { map<sint32, int32> n = 1; map<bool, int32> b = 2; map<string, int32> s = 3; int32 w = 4; }',
);
/** As a schema registry serves the same maps. */
const LISTS = proto(`message M {
  repeated NEntry n = 1; repeated BEntry b = 2; repeated SEntry s = 3; int32 w = 4;
  message NEntry { option map_entry = true; sint32 key = 1; int32 value = 2; }
  message BEntry { option map_entry = true; bool key = 1; int32 value = 2; }
  message SEntry { option map_entry = true; string key = 1; int32 value = 2; } }`);

/** Each is {n: {7: 3, -2: 4}, b: {true: 5}, s: {"7": 6, "true": 1}, w: 7}. */
const IN_PROTOBUF = '0a04080e1003 0a0408031004 120408011005 1a050a01371006 1a080a04747275651001 2007';
const PAYLOADS = [
  ['protobuf', 'protobuf', IN_PROTOBUF, MAPS],
  ['protobuf from a registry', 'protobuf', IN_PROTOBUF, LISTS],
  ['cbor', 'cbor', 'a4 616e a2 0703 2104 6162 a1 f505 6173 a2 613706 647472756501 6177 07', undefined],
  ['msgpack', 'msgpack', '84 a16e 82 0703 fe04 a162 81 c305 a173 82 a13706 a47472756501 a177 07', undefined],
] as const;

function truthOf(
  where: string,
  codec: (typeof PAYLOADS)[number][1],
  hex: string,
  source?: SchemaSource,
  celVersion = 2,
) {
  const options = { codec, schemaRefs: source ? [1] : [], celVersion };
  const filters = [where, `!(${where})`].map((one) => loweredIn('cel', one, options));
  const [holds, fails] = agreedVerdicts(filters, new Map(source ? [[1, source]] : []), [[hex, source && 1]]);
  return holds === 'selected' ? true : fails === 'selected' ? false : 'unknown';
}

describe.each(PAYLOADS)('in %s', (_name, codec, hex, source) => {
  it.each([
    ['7 in n && -2 in n && w in n && 7u in n && 7.0 in n', true],
    ['8 in n || 7.5 in n || true in n', false],
    ['n[7] == 3', true],
    ['n[7] == 3 && n["7"] == 3 && n[7] == n["7"]', true],
    ['n[-2] == 4 && n[w] == 3 && n[7] + 1 == 4', true],
    ['n[8] == 3', 'unknown'],
    ['n[?7].orValue(0) == 3 && n[?8].orValue(0) == 0 && n[?-2].hasValue()', true],
    [
      'n.exists(k, k == 7) && n.all(k, k < 8 && type(k) == int && n[k] > 2) && n.map(k, k + 1).exists(k, k == -1)',
      true,
    ],
    ['n == {7: 3, -2: 4} && {7: 3, -2: 4} == n && n != {7: 3, 2: 4}', true],
    ['true in b && !(false in b) && b[true] == 5 && b.all(k, k) && b == {true: 5}', true],
    ['"7" in n && n["7"] == 3 && n.exists(k, k == "7" && k.startsWith("7")) && "true" in b && b["true"] == 5', true],
    ['7 in s || true in s || s.exists(k, k == 7)', false],
    ['s[w] == 6', 'unknown'],
  ])('%s is %s', (where, wanted) => {
    expect(truthOf(where, codec, hex, source)).toBe(wanted);
  });

  it('has only strings as keys with cel_version 1', () => {
    const wheres = ['7 in n', 'n[7] == 3', 'n.exists(k, k == 7)', '"7" in n'];
    // Outside Protobuf, a boolean key would be a fault.
    const found = wheres.map((where) => truthOf(where, codec, hex.replace(/ (f5|c3)05/, ' 0105'), source, 1));
    expect(found).toEqual([false, 'unknown', false, true]);
  });
});

it.each([
  ['cbor', 'a2 0701 613702', 'a2 613702 0701'],
  ['msgpack', '82 0701 a13702', '82 a13702 0701'],
] as const)('takes the last of the keys 7 and "7" in %s', (codec, textLast, integerLast) => {
  expect([textLast, integerLast].map((hex) => truthOf('payload[7] == 1', codec, hex))).toEqual(['unknown', true]);
  expect([textLast, integerLast].map((hex) => truthOf('7 in payload', codec, hex))).toEqual([false, true]);
});

it('reads a list of SenML records by their integer labels', () => {
  expect(truthOf('payload[0][-2] == "a" && payload[0][2] == 23', 'cbor', '81 a2 216161 0217')).toBe(true);
});

it('still reads the entries of a map from a registry as a list if the filter does', () => {
  expect(truthOf('n[0].key == 7 && n[1].value == 4 && s[0].key == "7"', 'protobuf', IN_PROTOBUF, LISTS)).toBe(true);
});
