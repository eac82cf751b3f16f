/** Paths against the JSON Schemas of input and output: what is refused, what is only warned of, and where it points. */
import { describe, expect, it } from 'vitest';
import type { Problem } from '../../../../../src/core/error-codes.js';
import type { FilterWarning } from '../../../../../src/engine/filter/dialect/compiled-filter.js';
import { compileIii } from '../../../../../src/engine/filter/dialect/iii/compile.js';
import { iiiFilterOptions } from '../../../../support/filter/iii-options.js';
import { problemFrom } from '../../../../support/refused.js';
import { cachedRegexEngine } from '../../../../support/filter/regex-engine.js';

function warnings(filter: unknown, inputSchema: unknown, outputSchema?: unknown): readonly FilterWarning[] {
  const filterOptions = iiiFilterOptions({
    inputSchema: typeof inputSchema === 'string' ? inputSchema : JSON.stringify(inputSchema),
    ...(outputSchema === undefined ? {} : { outputSchema: JSON.stringify(outputSchema) }),
  });
  const options = { strict: true, regex: cachedRegexEngine, seeksMistakes: true, filterOptions };
  return compileIii(JSON.stringify(filter), options).warnings;
}

function refused(filter: unknown, inputSchema: unknown, outputSchema?: unknown): Problem {
  return problemFrom(() => warnings(filter, inputSchema, outputSchema));
}

const at = (path: string): object => ({ [path]: { $exists: true } });

const ORDER = {
  type: 'object',
  properties: {
    id: { type: 'string' },
    total: { type: ['number', 'null'] },
    buyer: { anyOf: [{ $ref: '#/$defs/person' }, { type: 'null' }] },
    lines: { type: 'array', items: { $ref: '#/$defs/line' } },
    pair: { type: 'array', prefixItems: [{ $ref: '#/$defs/line' }], items: false },
    gone: false,
    anything: {},
    labels: { type: 'object', additionalProperties: { $ref: '#/$defs/line' } },
    'a.b': { type: 'object', properties: { c: true }, additionalProperties: false },
  },
  additionalProperties: false,
  $defs: {
    person: { type: 'object', properties: { name: {}, boss: { $ref: '#/$defs/person' } }, additionalProperties: false },
    line: { type: 'object', properties: { sku: {}, qty: {} }, additionalProperties: false },
  },
};

describe('a path that a closed schema declares', () => {
  it.each([
    'input',
    'input.id',
    'input.buyer.boss.boss.name',
    'input.lines.0',
    'input.lines.12.sku',
    'input.pair.0.qty',
    'input.labels.any.sku',
    'input.a\\.b.c',
    'caller.whatever',
    'output.whatever',
  ])('%s is accepted without a word', (path) => {
    expect(warnings(at(path), ORDER)).toEqual([]);
  });
});

describe('a path that a schema rules out', () => {
  it.each<[string, number, RegExp]>([
    ['input.totl', 6, /`input` has no `totl`; did you mean `total`\?$/m],
    ['input.xyz', 6, /it has `id`, `total`, `buyer`, .* and 1 more\.$/m],
    ['input.buyer.boss.nme', 17, /`input\.buyer\.boss` has no `nme`; did you mean `name`/],
    ['input.lines.0.price', 14, /has no `price`; it has `sku`, `qty`\./],
    ['input.pair.1', 11, /allows no value at `input\.pair\.1`/],
    ['input.gone', 6, /allows no value at `input\.gone`/],
    ['input.gone.deeper', 6, /allows no value at `input\.gone`/],
    ['input.labels.any.x', 17, /has no `x`/],
    ['input.a\\.b.d', 11, /`input\.a\\\.b` has no `d`; did you mean `c`/],
  ])('%s is refused at the segment that goes wrong', (path, index, detail) => {
    const problem = refused({ $not: at(path) }, ORDER);
    expect(problem).toMatchObject({
      code: 'invalid_request',
      filter_code: 'INVALID_FILTER_PATH',
      field: `/$not/${path}`,
      position: '{"$not":{"'.length + JSON.stringify(path.slice(0, index)).length - 2,
    });
    expect(problem.detail).toMatch(detail);
  });

  it('is refused inside `$any`, by what the schema says of the elements', () => {
    const lines = (where: unknown): object => ({ 'input.lines': { $any: where } });
    expect(warnings(lines({ $or: [at('@.sku'), at('@')] }), ORDER)).toEqual([]);
    expect(refused(lines({ $not: at('@.skv') }), ORDER)).toMatchObject({
      filter_code: 'INVALID_FILTER_PATH',
      field: '/input.lines/$any/$not/@.skv',
    });
    const nested = { type: 'array', items: { type: 'array', items: { additionalProperties: false } } };
    expect(refused({ input: { $any: { $any: at('@.x') } } }, nested).field).toBe('/input/$any/$any/@.x');
    expect(refused({ input: { $any: {} } }, { items: false })).toMatchObject({
      filter_code: 'INVALID_FILTER_PATH',
      field: '/input/$any',
    });
  });

  it('is refused by the schema of its own root', () => {
    expect(refused(at('output.x'), true, ORDER).field).toBe('/output.x');
    expect(warnings(at('output.id'), false, ORDER)).toEqual([]);
    expect(refused(at('input'), false)).toMatchObject({ filter_code: 'INVALID_FILTER_PATH', field: '/input' });
    expect(refused(at('input.x'), { $ref: '#/$defs/never', $defs: { never: false } }).field).toBe('/input.x');
  });

  it('is refused by what a schema says itself, whatever stands beside', () => {
    const schema = { properties: { a: {} }, additionalProperties: false, anyOf: [{ required: ['a'] }, {}] };
    expect(refused(at('input.b'), schema).filter_code).toBe('INVALID_FILTER_PATH');
  });
});

describe('a path that a schema says too little of', () => {
  it.each<[string, unknown, string, RegExp]>([
    ['input.b', { properties: { a: {} } }, 'path_not_declared', /does not declare `b` in `input`/],
    ['input.a.b.c', { properties: { a: true } }, 'path_not_declared', /does not declare `b` in `input\.a`/],
    ['input.x', { additionalProperties: true }, 'path_not_declared', /does not declare/],
    ['input.0', { properties: { a: {} }, additionalProperties: false }, 'path_not_declared', /does not declare/],
    ['input.x', { $ref: 'https://example.test/order.json' }, 'schema_not_followed', /a `\$ref` that does not resolve/],
    ['input.x', { $ref: '#/$defs/none' }, 'schema_not_followed', /a `\$ref` that does not resolve/],
    [
      'input.x',
      { $ref: '#order', $defs: { o: { $anchor: 'order' } } },
      'schema_not_followed',
      /`\$ref` that does not resolve/,
    ],
    ['input.x', { $ref: '#' }, 'schema_not_followed', /leads in a circle/],
    ['input.x', { anyOf: [{}, { type: 'string' }] }, 'schema_not_followed', /`anyOf` of 2 schemas/],
    ['input.x', { $ref: '#/$defs/a', allOf: [{}], $defs: { a: {} } }, 'schema_not_followed', /apply together/],
    ['input.x', { patternProperties: { '^x': {} }, additionalProperties: false }, 'schema_not_followed', /`patternP/],
    ['input.x', { if: { required: ['x'] }, else: false }, 'schema_not_followed', /`if`/],
    ['input.a.x', { properties: { a: { $id: 'a', $ref: '#/$defs/b' } } }, 'schema_not_followed', /`\$id`/],
    [
      'input.lines.sku',
      ORDER,
      'path_not_in_schema',
      /of type array, which has no `sku`; use `\$any` to test its elements/,
    ],
    ['input.id.x', ORDER, 'path_not_in_schema', /of type string, which has no `x`\./],
  ])('%s under %j is a warning', (path, schema, reason, hint) => {
    const found = warnings({ $or: [at(path)] }, schema);
    expect(found).toEqual([{ pointer: `/$or/0/${path}`, reason, hint: expect.stringMatching(hint) }]);
  });

  it('is one warning, not one for each path behind it', () => {
    const filter = { 'input.x': { $any: { '@.a': { $any: { $eq: 1 } }, '@.b': { $eq: 1 } } } };
    expect(warnings(filter, {})).toMatchObject([{ pointer: '/input.x', reason: 'path_not_declared' }]);
    expect(warnings(filter, { properties: { x: {} } })).toMatchObject([{ pointer: '/input.x/$any' }]);
    expect(warnings(filter, { properties: { x: { prefixItems: [{}] } } })).toMatchObject([
      { pointer: '/input.x/$any', reason: 'schema_not_followed' },
    ]);
    expect(warnings(filter, { properties: { x: { type: 'string' } } })).toMatchObject([
      { pointer: '/input.x/$any', reason: 'path_not_in_schema' },
    ]);
  });
});

describe('references and wrappers', () => {
  it.each<[string, object]>([
    ['one schema and null', { oneOf: [{ const: null }, { $ref: '#/$defs/a~1b%20c' }] }],
    ['a wrapper of one', { description: 'x', allOf: [{ $ref: '#/$defs/a~1b%20c' }] }],
    ['a reference through a list', { $ref: '#/$defs/list/1' }],
    ['elements of older drafts', { items: [{}, { $ref: '#/$defs/a~1b%20c' }] }],
  ])('are followed: %s', (_, schema) => {
    const closed = { properties: { '1': { $ref: '#/$defs/a~1b%20c' }, ok: {} }, additionalProperties: false };
    const whole = { ...schema, $defs: { 'a/b c': closed, list: [{}, closed] } };
    expect(warnings(at('input.1.ok'), whole)).toEqual([]);
    expect(refused(at('input.1.no'), whole).filter_code).toBe('INVALID_FILTER_PATH');
  });
});

describe('a schema that is none', () => {
  it.each<[string, RegExp]>([
    ['{', /^`input_schema`: Invalid JSON\./],
    ['[]', /^`input_schema` must be an object or a boolean, not a list\.$/],
    ['"{}"', /not text/],
    ['['.repeat(300), /nests deeper/],
  ])('%.20s is refused by name', (schema, detail) => {
    const problem = refused({}, schema);
    expect(problem).toMatchObject({
      code: 'invalid_request',
      field: '../input_schema',
      detail: expect.stringMatching(detail),
    });
    expect(problem).not.toHaveProperty('filter_code');
    expect(problem).not.toHaveProperty('position');
  });

  it('has a bound', () => {
    const schema = `{"description":"${'x'.repeat(2 ** 20)}"}`;
    expect(refused({}, schema)).toMatchObject({ field: '../input_schema', limit: 2 ** 20, given: schema.length });
  });
});

it('a schema of hostile size adds no warning', () => {
  const names = Array.from({ length: 20_000 }, (_, index) => [`p${index}`, { $ref: '#' }]);
  const schema = { properties: Object.fromEntries(names), anyOf: names.map(() => ({})) };
  const filter = { $or: Array.from({ length: 100 }, (_, index) => at(`input${`.p${index}`.repeat(30)}`)) };
  // The filter exceeds the language's bytes, path segments and operators. The schema adds no warning.
  expect(warnings(filter, schema).map(({ reason }) => reason)).toEqual(Array(3).fill('beyond_language'));
});
