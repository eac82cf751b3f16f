/** The console's reader of JSON, and the value of a record at a path. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { celField, type SearchRecord } from '../../src/client/client.js';
import { otherThan } from '../../src/console/cel/paths.js';
import { escaped } from '../../src/console/records/hidden.js';
import { childrenOf, indented, type Json, jsonOf, typeOf } from '../../src/core/json/json-levels.js';
import { keyPath, pathOf, plainText, valueAt } from '../../src/console/records/values.js';

function shown(members: Partial<SearchRecord>, path: string): string {
  const value = valueAt({ partition: 0, offset: 7, timestamp: 1, payload_bytes: 1, ...members }, pathOf(path));
  return 'isCut' in value ? `${plainText(value)}${value.isCut ? '…' : ''}` : `(${value.kind})`;
}

function rebuilt(json: Json): unknown {
  const children = Array.from(childrenOf(json), ([step, child]) => [step, rebuilt(child)] as const);
  if (typeOf(json) === 'object') return Object.fromEntries(children);
  return typeOf(json) === 'list' ? children.map(([, child]) => child) : JSON.parse(json.text);
}

test('a windowed text is tested as the key itself, and a text in Avro as the decoded key', () => {
  const owners = ['u-2', '\0\0\0\0\x01\x06u-2'].map((stored) => {
    const key = btoa(`${stored}\0\0\x01\x9b\x76\xda\xa8\0`);
    return keyPath({ partition: 0, offset: 7, timestamp: 1, key, key_json: '"u-2"' }).owner;
  });
  expect(owners).toEqual(['record.key', 'decoded(record.key)']);
});

test('any JSON is read and indented as JSON.parse and JSON.stringify do it', async () => {
  const values = fc.jsonValue({ maxDepth: 5 });
  await fc.assert(
    fc.property(values, fc.nat(2), (value, spaces) => {
      const text = JSON.stringify(value, null, spaces);
      expect(JSON.stringify(rebuilt(jsonOf(text)), null, spaces)).toBe(text);
      expect(indented(text)).toBe(JSON.stringify(value, null, 2));
    }),
  );
});

test('members keep their order, their repeats and their digits', () => {
  const members = childrenOf(jsonOf('{"b":1.50,"10":2252587866922698251,"2":{},"__proto__":null,"b":"\\\\"}'));
  expect(Array.from(members, ([name, { text }]) => `${name} ${text}`)).toEqual([
    'b 1.50',
    '10 2252587866922698251',
    '2 {}',
    '__proto__ null',
    'b "\\\\"',
  ]);
});

test('depth costs no stack', () => {
  const deep = '['.repeat(100_000) + ']'.repeat(100_000);
  expect(shown({ payload_json: `{"deep":${deep},"after":1}` }, 'after')).toBe('1');
});

test('wherever a text is cut, no start of a value passes for the value', () => {
  const text = '{"a":12345,"b\\"":"x\\\\","c":[true,{"d":null}], "e" : -1e5}';
  const whole = new Map(childrenOf(jsonOf(text)));
  for (let length = 0; length < text.length; length += 1)
    for (const [name, child] of childrenOf(jsonOf(text.slice(0, length), true)))
      expect(child.isCut ? whole.get(name)!.text.slice(0, child.text.length) : whole.get(name)!.text).toBe(child.text);
});

test('a path is read as the client writes it', async () => {
  const names = fc.oneof(
    fc.string({ unit: 'binary' }),
    fc.constantFrom('in', 'as', 'headers', 'record', 'payload', 'key'),
  );
  const owners = fc.constantFrom('payload', 'headers', 'record.key');
  await fc.assert(
    fc.property(owners, fc.array(fc.oneof(names, fc.nat())), (owner, steps) => {
      expect(pathOf(String(celField(steps, owner)))).toEqual({ owner, steps });
    }),
  );
  expect(String(celField(['items', 0, 'log.level']))).toBe('items[0]["log.level"]');
  expect(String(celField(['ce-type'], 'headers'))).toBe('headers["ce-type"]');
});

const header = (key: string, value: string | null) => ({
  key,
  key_kind: 2,
  value: value === null ? null : { kind: 'raw' as const, value: btoa(value) },
});
const HEADERS = { headers: [header('a', 'first'), header('a', 'last'), header('b', '\xff\0'), header('c', null)] };

test.each<[Partial<SearchRecord>, string, string]>([
  [{ payload_json: '{"a":1,"a":2}' }, 'a', '2'],
  [{ payload_json: '{"a":null}' }, 'a', 'null'],
  [{ payload_json: '{"a":null}' }, 'a.b', '(absent)'],
  [{ payload_json: '{}' }, 'constructor', '(absent)'],
  [{ payload_json: '{"0":1}' }, 'payload[0]', '(absent)'],
  [{ payload_json: '{"headers_x":[{"sku":"\\u00e9"}]}' }, 'headers_x[0].sku', 'é'],
  [{ payload_json: '{"headers":{"host":"h"}}' }, 'payload.headers.host', 'h'],
  [{ payload_json: 'null' }, 'payload', 'null'],
  [{ payload_json: 'null', payload_bytes: undefined as never }, 'a', '(tombstone)'],
  [{ cut: { payload: '{"a":1,"b":23' } }, 'a', '1'],
  [{ cut: { payload: '{"a":1,"b":23' } }, 'b', '23…'],
  [{ cut: { payload: '{"a":1,"b":23' } }, 'c', '(cut off)'],
  [{ payload_base64: btoa('disk full') }, 'payload', 'disk full'],
  [{ payload_base64: btoa('\xff\x01') }, 'payload', '0xff01'],
  [{ payload_base64: btoa('\xff\x01') }, 'a', '(not decoded)'],
  [{ cut: { payload_base64: `"${btoa('disk full').slice(0, 9)}` } }, 'payload', 'disk f…'],
  [HEADERS, 'headers.a', 'last'],
  [HEADERS, 'headers["b"]', '0xff00'],
  [HEADERS, 'headers.c', 'null'],
  [HEADERS, 'headers.d', '(absent)'],
  [{ cut: { headers: '[{"key"' } }, 'headers.a', '(cut off)'],
  [{ key: null }, 'record.key', 'null'],
  [{ key_text: 'A1' }, 'record.key', 'A1'],
  [{ key_text: '{"id":7}', key_json: '{"id":7}' }, 'record.key.id', '7'],
  [{ key: btoa('\0\0\0\0\x01\x04\xff'), key_json: '"A1"' }, 'decoded(record.key)', 'A1'],
  [{ key: btoa('\0\0\x04\xd2') }, 'bigEndian(record.key)', '1234'],
  [{ key_text: '\0\0\0\x07' }, 'bigEndian(record.key)', '7'],
  [{ schema: 'shop.Order' }, 'record.schema', 'shop.Order'],
  [{ payload_json: '{}' }, 'a + 1', '(not a path)'],
])('%j at %s is %s', (members, path, expected) => {
  expect(shown(members, path)).toBe(expected);
});

test('hidden characters become escapes, and emoji stay whole', () => {
  expect(escaped('a\u202eb\u200b\u00a0\0\u{e0041} é')).toBe('a\\u202eb\\u200b\\u00a0\\u0000\\U000e0041 é');
  expect(escaped('👩🏽‍💻 ❤️ a\u200db')).toBe('👩🏽‍💻 ❤️ a\\u200db');
});

test.each([
  ['qty', 'payload == null || !("qty" in payload) || qty != 0'],
  ['payload["in"]', 'payload == null || !("in" in payload) || payload["in"] != 0'],
  ['line.qty', '!has(line) || line == null || !("qty" in line) || line.qty != 0'],
])('"is not" leaves out the zero of the Protobuf field %s, for which `has` is false', (path, filter) => {
  expect(otherThan(path, { value: '0', filter: `${path} == 0` }, true)).toBe(filter);
});
