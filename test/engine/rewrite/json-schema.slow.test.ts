/** The empty values that fit a JSON Schema's references, constraints and Connect's columns (docs/contract/hidden-fields.md). */
import { describe, expect, test } from 'vitest';
import { PREFIX, recordRewriting } from '../../support/rewrite/record-rewriting.js';

/** Hides one path. Returns the new payload, or the reason of the fault. A reference that is a text stays as it is. */
function without(path: string, stored: object, schema: object, files: Record<string, object | string> = {}): unknown {
  const references = Object.entries(files).map(([name, file]) => ({
    name,
    text: typeof file === 'string' ? file : JSON.stringify(file),
  }));
  const rewrite = recordRewriting({ hide: [['payload', ...path.split('.')]] }, JSON.stringify(schema), references);
  const result = rewrite({
    payload: Buffer.concat([PREFIX, Buffer.from(JSON.stringify(stored))]),
    headers: [],
    key: null,
  });
  return typeof result === 'string' ? result : JSON.parse(String(result.payload.subarray(PREFIX.length)));
}

const requiring = (properties: object): object => ({ type: 'object', properties, required: Object.keys(properties) });
const TEXT = { type: 'string' };
const USER = requiring({ name: TEXT });
const STORED = { u: { name: 'Ann' } };

describe('a reference to another file', () => {
  test.each([
    ['its name', {}, 'user.json', { 'user.json': USER }],
    [
      'its name, beside an $id of the schema',
      { $id: 'https://example.org/order.json' },
      'user.json',
      { 'user.json': USER },
    ],
    ['a relative name', {}, './user.json', { 'user.json': USER }],
    ['its $id', {}, 'urn:user', { other: { $id: 'urn:user', ...USER } }],
    ['a pointer', {}, 'all.json#/$defs/user', { 'all.json': { $defs: { user: USER } } }],
    ['an anchor', {}, 'all.json#user', { 'all.json': { $id: 'urn:all', $defs: { a: { $anchor: 'user', ...USER } } } }],
    ['a file that refers to a third', {}, 'a.json', { 'a.json': { $ref: 'b.json' }, 'b.json': USER }],
    [
      'a pointer within that file, although both have one $id',
      { $id: 'urn:same', $defs: { user: {} } },
      'a.json',
      { 'a.json': { $id: 'urn:same', $ref: '#/$defs/user', $defs: { user: USER } } },
    ],
  ])('is followed by %s', (_, own, $ref, files) => {
    const schema = { ...own, ...requiring({ u: { $ref } }) };
    expect(without('u.name', STORED, schema, files)).toEqual({ u: { name: '' } });
    expect(without('u', STORED, schema, files)).toEqual({ u: { name: '' } });
  });

  const schema = requiring({ u: { $ref: 'a.json' } });

  test('gives a constant of that file', () => {
    expect(without('u', STORED, schema, { 'a.json': { enum: ['first', 'second'] } })).toEqual({ u: 'first' });
  });

  test('may lead back, unless the empty value then has no end', () => {
    const boss = { $ref: 'b.json' };
    const optional = { 'a.json': { ...USER, properties: { name: TEXT, boss } }, 'b.json': { $ref: 'a.json' } };
    expect(without('u.boss.name', { u: { boss: STORED.u } }, schema, optional)).toEqual({ u: { boss: { name: '' } } });
    expect(without('u', STORED, schema, { ...optional, 'a.json': requiring({ boss }) })).toBe('not_rewritable');
  });

  test.each([{}, { 'a.json': '{broken' }])('allows anything if the file is missing or broken: %j', (files) => {
    expect(without('u.name', STORED, schema, files)).toEqual({ u: {} });
  });
});

test.each([{ additionalProperties: USER }, { patternProperties: { '^u': USER } }])(
  "a map's values keep what they require: %j",
  (schema) => {
    expect(without('u.name', STORED, schema)).toEqual({ u: { name: '' } });
  },
);

test.each([
  [{ ...TEXT, minLength: 3 }, 'xxx'],
  [{ ...TEXT, minLength: 1e9 }, ''],
  [{ ...TEXT, format: 'date-time' }, '1970-01-01T00:00:00Z'],
  [{ ...TEXT, format: 'email' }, 'hidden@hidden.invalid'],
  [{ ...TEXT, format: 'unknown' }, ''],
  [{ type: 'integer', minimum: -5, maximum: 5 }, 0],
  [{ type: 'integer', minimum: 18 }, 18],
  [{ type: 'integer', minimum: 0.5 }, 1],
  [{ type: 'integer', exclusiveMinimum: 0 }, 1],
  [{ type: 'integer', minimum: 0, exclusiveMinimum: true }, 1],
  [{ type: 'integer', exclusiveMaximum: 0 }, -1],
  [{ type: 'number', maximum: -2.5 }, -2.5],
  [{ type: 'number', exclusiveMinimum: 0, exclusiveMaximum: 1 }, 0.5],
  [{ allOf: [{ type: 'number', minimum: 1 }, { minimum: 7 }] }, 7],
  [{ type: 'array', minItems: 2, items: USER }, [{ name: '' }, { name: '' }]],
  [{ type: 'array', minItems: 2, prefixItems: [TEXT, { type: 'boolean' }] }, ['', false]],
])('a required member of %j becomes %j', (a, empty) => {
  expect(without('a', { a: 'secret' }, requiring({ a }))).toEqual({ a: empty });
});

test('lists in lists that each need many elements are not rewritable', () => {
  const list = (items: object): object => ({ type: 'array', minItems: 200, items });
  expect(without('a', { a: [] }, requiring({ a: list(list(list({}))) }))).toBe('not_rewritable');
});

describe("a column that Connect's converter wrote", () => {
  const columns = (properties: Record<string, object>, title?: string): object => ({
    type: 'object',
    title,
    properties: Object.fromEntries(
      Object.entries(properties).map(([name, type], index) => [name, { ...type, 'connect.index': index }]),
    ),
  });
  const optional = (type: object): object => ({ oneOf: [{ type: 'null' }, type] });
  const [INT, BYTES, FLOAT] = [{ type: 'integer' }, { ...TEXT, 'connect.type': 'bytes' }, { type: 'number' }];

  test.each([
    [TEXT, ''],
    [{ ...TEXT, default: 'gold' }, ''],
    [optional(TEXT), undefined],
    [{ ...TEXT, title: 'io.debezium.time.ZonedTimestamp' }, '1970-01-01T00:00:00Z'],
    [{ ...TEXT, title: 'io.debezium.data.Enum', 'connect.parameters': { allowed: 'S,M' } }, 'S'],
    [{ ...BYTES, title: 'org.apache.kafka.connect.data.Decimal' }, 'AA=='],
    [columns({ scale: INT, value: BYTES }, 'io.debezium.data.VariableScaleDecimal'), { scale: 0, value: 'AA==' }],
    [
      columns({ x: FLOAT, y: FLOAT, wkb: optional(BYTES), srid: optional(INT) }, 'io.debezium.data.geometry.Point'),
      { x: 0, y: 0, wkb: 'AQEAAAAAAAAAAAAAAAAAAAAAAAAA' },
    ],
  ])('as %j becomes %j', (a, empty) => {
    expect(without('after.a', { after: { a: 'secret' } }, columns({ after: optional(columns({ a })) }))).toEqual({
      after: { a: empty },
    });
  });
});
