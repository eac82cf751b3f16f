/** A converted filter selects what the original selects, or the conversion is refused. */
import { describe, expect, it } from 'vitest';
import { Refusal } from '../../../../../src/core/error-codes.js';
import { NO_REASON, reasonOf, SELECTED, TYPE_MISMATCH, verdictOf } from '../../../../../src/core/record/verdict.js';
import { optionDefaults } from '../../../../../src/engine/filter/dialect/filter-options.js';
import type { FilterOptions, ConvertedFilter } from '../../../../../src/engine/filter/dialect/compiled-filter.js';
import { conversionBetween } from '../../../../../src/engine/filter/dialect/convert.js';
import { dialectNamed } from '../../../../../src/engine/filter/dialect/dialects.js';
import { Evaluator } from '../../../../../src/engine/filter/reference/evaluate.js';
import type { EvaluatedRecord } from '../../../../../src/engine/filter/reference/record-values.js';
import { fuzzScale, fuzzSeed } from '../../../../support/fuzz-mode.js';
import { givenRecord } from '../../../../support/filter/oracle.js';
import { problemFrom } from '../../../../support/refused.js';
import { cachedRegexEngine as regex } from '../../../../support/filter/regex-engine.js';
import { decodersOf, NO_SOURCES } from '../../../../support/filter/schemas.js';
import { Seeded } from '../../../../support/random/seeded.js';

const document: FilterOptions['document'] = 'input';

function converted(from: string, to: string, text: string): ConvertedFilter {
  return conversionBetween(from, to)(text, { netCompat: false, document, regex });
}

/** Whether the filter selects each record. All records here can be read. */
function selection(dialect: string, text: string): boolean[] {
  const { compile, filterOptions: rules } = dialectNamed(dialect);
  const { lowered } = compile(text, {
    strict: true,
    regex,
    ...(rules && { filterOptions: { ...optionDefaults(rules), document } }),
  });
  const evaluator = new Evaluator(lowered, decodersOf(lowered, NO_SOURCES), regex);
  return RECORDS.map(({ record }) => {
    const outcome = evaluator.evaluate(record, { maxPayloadBytes: 1024 });
    if (reasonOf(outcome) !== NO_REASON && reasonOf(outcome) !== TYPE_MISMATCH) throw new Error(`a fault in ${text}`);
    return verdictOf(outcome) === SELECTED;
  });
}

// Few words, so that each test meets every kind of value at its own path.
const TEXTS = ['""', '"b"', '"bi"', '"B"', '"k"', '"5"', '"b\\n."'];
const NUMBERS = ['0', '5', '5.0', '2.5', '-0.0', '9007199254740992', '9007199254740993', '-9007199254740993'];
const ORDERED = [...TEXTS, ...NUMBERS];
const SCALARS = [...ORDERED, 'true', 'false', 'null'];
const VALUES = [...SCALARS, '"\\u212a"', '"bİ"', '[]', '{}', '["b",5]', '["b",5.0]', '{"b":5}', '[{"b":5},{}]'];
const PATTERNS = ['"^b"', '"[a-k]$"', '"b.+"', '"\\\\w$"'];
const HEADERS = [
  { kind: 'string', value: 'b' },
  { kind: 'int', value: 5n },
  { kind: 'int', value: 9007199254740993n },
  { kind: 'float', value: 2.5 },
  { kind: 'float', value: NaN },
  { kind: 'bool', value: true },
  { kind: 'raw', value: Uint8Array.of(5, 255) },
  undefined,
] as const;
const SHAPES = ['#', '{"a":#,"in":#}', '{"a":{"b":#,"0":#}}', '{"a":[#]}', '{"a":[{"b":#}],"0":#}'];
const RECORDS = [...VALUES.flatMap((value) => SHAPES.map((shape) => shape.replaceAll('#', value))), null].map(
  (payload, index): { readonly payload: string | null; readonly record: EvaluatedRecord } => {
    const value = HEADERS[index % HEADERS.length];
    const record = givenRecord(value === undefined ? [] : [{ key: 'h', value }], Buffer.from(payload ?? ''));
    return { payload, record: payload === null ? { ...record, payload } : record };
  },
);

const tagged = (value: string): string => {
  const kind = TEXTS.includes(value)
    ? 'string'
    : value.includes('.')
      ? 'double'
      : NUMBERS.includes(value)
        ? 'long'
        : 'boolean';
  return `{"kind":"${kind}","value":${value}}`;
};
const logic = (self: string): string[] => [
  `{"$not":<${self}>}`,
  `{"$not":<${self}>}`,
  `{"$and":[<${self}>,<${self}>]}`,
  `{"$or":[<${self}>,<${self}>]}`,
];
const often = (times: number, text: string): string[] => Array.from({ length: times }, () => text);

/** A grammar: each `<name>` is replaced by one of its choices. */
const RULES: Readonly<Record<string, readonly string[]>> = {
  text: TEXTS,
  ordered: ORDERED,
  scalar: SCALARS,
  value: VALUES,
  pattern: PATTERNS,
  order: ['lt', 'lte', 'gt', 'gte'],
  flag: ['true', 'false'],
  dotted: ['a', 'a', 'in', 'a.b', 'a.0', 'a.0.b', '0'],
  net: [
    ...logic('net'),
    ...often(5, '{"path":"<dotted>","value":<value>}'),
    '{"path":"","value":<value>}',
    '{"$or":[]}',
  ],
  iii: [
    ...logic('iii'),
    ...often(5, '{"input.<dotted>":<operator>}'),
    '{"metadata.headers.h":<operator>}',
    '{"input":<operator>}',
  ],
  operator: [
    '{"$eq":<value>}',
    '{"$ne":<value>}',
    '{"$<order>":<ordered>}',
    '{"$in":[<value>,<value>]}',
    '{"$nin":[<value>]}',
    '{"$exists":<flag>}',
    '{"$prefix":<text>}',
    '{"$any":{}}',
    '{"$any":{"$<order>":<ordered>}}',
    '{"$any":{"$ne":<value>}}',
    '{"$any":{"@.b":{"$ne":<value>}}}',
  ],
  laser: ['{"v":1,"evaluator_version":1,"codec":"json","expr":<node>}'],
  node: ['<signed>', '<signed>', '{"all":[<signed>,<signed>]}', '{"not":{"any":[<signed>,<signed>]}}'],
  signed: ['<leaf>', '{"not":<leaf>}'],
  leaf: [
    ...often(3, '{"pred":{"field":"<path>",<comparison>}}'),
    '{"header":{"key":"h",<comparison>}}',
    '{"present":"<path>"}',
    '{"pred":{"field":"<path>","op":"eq","value":{"kind":"null"}}}',
    ...often(2, '{"text":{"field":"<path>",<match>,"case_insensitive":<flag>}}'),
  ],
  path: ['a', 'in', 'a.b', 'a[0]', 'a.0', 'a[0].b', '[0]'],
  comparison: [
    ...['eq', 'ne', 'contains'].map((op) => `"op":"${op}","value":<tagged>`),
    '"op":"<order>","value":<taggedOrdered>',
    '"op":"in","value":{"kind":"list","value":[<tagged>,<tagged>]}',
  ],
  tagged: [...ORDERED, 'true'].map(tagged),
  taggedOrdered: ORDERED.map(tagged),
  match: [
    ...['equals', 'prefix', 'suffix', 'contains'].map((kind) => `"kind":"${kind}","pattern":<text>`),
    '"kind":"regex","pattern":<pattern>',
    '"kind":"glob","pattern":"<glob>"',
  ],
  glob: ['b*', 'b?', '*.', 'bi*'],
  cel: [
    '!(<cel>)',
    '!(<cel>)',
    '(<cel> && <cel>)',
    '(<cel> || <cel>)',
    '(<test> ? <test> : <flag>)',
    ...often(7, '<test>'),
  ],
  test: [
    ...often(3, '<field> == <scalar>'),
    '<field> in [<scalar>, <scalar>]',
    '<field><check>',
    '<field><check>',
    '<ordered> <sign> <field>',
    '<field>',
    'has(<named>)',
    '<scalar> in a',
    'a.<loop>(e, has(e.b))',
    'a.<loop>(e, <element><check>)',
  ],
  check: [
    ' != <scalar>',
    ' == <scalar>',
    ' <sign> <ordered>',
    '.startsWith(<text>)',
    '.contains(<text>)',
    '.matches(<pattern>)',
  ],
  named: ['a', 'a', 'a.b', 'payload["in"]', 'a["0"]', 'payload["0"]', 'a[0].b', 'headers.h'],
  field: [...often(6, '<named>'), 'a[0]', 'payload'],
  element: ['e', 'e.b'],
  loop: ['exists', 'all'],
  sign: ['<', '<=', '>', '>='],
};

function grown(name: string, random: Seeded): string {
  return random.pick(RULES[name]!).replaceAll(/<(\w+)>/g, (_, inner: string) => grown(inner, random));
}

describe('a random filter', () => {
  const pairs = ['laser', 'net', 'iii'].flatMap((other) => [[other, 'cel'] as const, ['cel', other] as const]);

  it.each(pairs)('selects the same in %s and in %s', (from, to) => {
    const random = new Seeded(fuzzSeed(18));
    const rounds = fuzzScale(800, 20_000);
    let telling = 0;
    for (let round = 0; round < rounds; round += 1) {
      const text = grown(from, random);
      let result: string;
      try {
        result = converted(from, to, text).text;
      } catch (thrown) {
        if (!(thrown instanceof Refusal)) throw thrown;
        if (thrown.problem.limit === undefined) expect(thrown.problem.detail, text).toContain('has no exact form');
        continue;
      }
      const [before, after] = [selection(from, text), selection(to, result)];
      const differing = RECORDS.filter((_, index) => before[index] !== after[index]).map(({ payload }) => payload);
      expect(differing, `${text}\n${result}`).toEqual([]);
      if (before.includes(true) && before.includes(false)) telling += 1;
    }
    expect(telling).toBeGreaterThan(rounds / (to === 'net' ? 12 : 4));
  });
});

const laser = (expr: string, more = ''): string => `{"v":1,"evaluator_version":1,"codec":"cbor",${more}"expr":${expr}}`;

it.each([
  ['net', 'cel', '{"$not":{"path":"mode","value":"safe"}}', '!has(mode) || mode != "safe"'],
  ['iii', 'cel', '{"input.a-b.n":{"$gt":1,"$lte":3}}', 'payload["a-b"].n > 1 && payload["a-b"].n <= 3'],
  ['laser', 'cel', laser('{"text":{"field":"n","kind":"glob","pattern":"a.*"}}'), 'n.matches("(?s)^a\\\\..*$")'],
  ['cel', 'net', 'n == 5', '{"$or":[{"path":"n","value":5},{"path":"n","value":5.0}]}'],
  ['cel', 'iii', 'items.exists(i, 10 < i.qty)', '{"input.items":{"$any":{"@.qty":{"$gt":10}}}}'],
])('writes %s as %s: %s', (from, to, text, result) => {
  expect(converted(from, to, text).text).toBe(result);
});

it('points at the part of an expression that has no exact form', () => {
  const problem = problemFrom(() => converted('cel', 'net', 'a == "é" && n > 2'));
  expect(problem).toMatchObject({ position: 15, detail: expect.stringContaining('only tests payload fields') });
});

it('names the settings of the filter, and refuses the one that would deliver other records', () => {
  const { notes } = converted('laser', 'cel', laser('{"present":"a"}', '"fault_policy":"pass",'));
  expect(notes[0]).toContain('--codec cbor --fault-policy pass');
  const passing = laser('{"present":"a"}', '"mismatch_policy":"pass",');
  expect(problemFrom(() => converted('laser', 'cel', passing)).field).toBe('/mismatch_policy');
});

it('refuses a result beyond the limits of the other language', () => {
  const text = `n in [${Array.from({ length: 65 }, (_, n) => n).join(', ')}]`;
  expect(problemFrom(() => converted('cel', 'laser', text))).toMatchObject({ limit: 64, given: 65 });
});

it('refuses nested choices before their conditions have doubled too often', () => {
  const text = `${'('.repeat(40)}a${' ? b : c)'.repeat(40)}`;
  expect(problemFrom(() => converted('cel', 'iii', text)).detail).toContain('once it is converted');
});
