/** Refusals, limits, canonical texts and spans of expressions. */
import { createHash } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { CEL_LIMITS } from '../../../../../src/core/limits/expression-limits.js';
import { optionDefaults } from '../../../../../src/engine/filter/dialect/filter-options.js';
import { CEL_OPTIONS, compileCel } from '../../../../../src/engine/filter/dialect/cel/compile.js';
import { regexesOf } from '../../../../../src/engine/filter/text/pattern-bound.js';
import { problemFrom } from '../../../../support/refused.js';
import { cachedRegexEngine } from '../../../../support/filter/regex-engine.js';
import { compiled } from './judge.js';

describe('a refusal', () => {
  // `▸` marks the position.
  it.each([
    ['▸', 'the expression ends here'],
    ['a == "é😀" && (b > ▸)', 'Expected a field or a value'],
    ['(a == 1▸', '`)`'],
    ['a ▸= 1', '`==`'],
    ['a ▸AND b', '`&&`'],
    ['not ▸a', '`!(…)`'],
    ['a == ▸"x', 'not closed'],
    ['a▸.0 == 1', '`items[0]`'],
    ['▸@timestamp > 1', 'payload["@timestamp"]'],
    ['▸namespace == "a"', 'payload["namespace"]'],
    ['a ? b ▸? c : d : e', '`:`'],
    ['a == Order▸{b: 1}', 'message'],
    ['a == {"b"▸}', '`:`'],
    ['a == {"b": 1▸: 2}', '`}`'],
    ['a == {▸1.5: 1}', 'The key of a map'],
    ['{"a": 1} ▸== [1]', 'a map and a list'],
    ['headers ▸!= null', '`size(…) > 0`'],
    ['a.filter(i, i) ▸== 1', 'a list and an integer'],
    ['{"a": 1} ▸+ {"b": 1} == a', 'does not take'],
    ['type(a) == ▸number', 'int, uint, double'],
    ['record.time.getHours(▸"Berlin") == 8', '"Europe/Berlin"'],
    ['record.time.getHours(▸"BST") == 8', '"Europe/Berlin"'],
    ['bool(▸"yes")', 'true, True'],
    ['a == "▸\\ud800"', 'not a Unicode character'],
    ['a == ▸18446744073709551616', '64 bits'],
    ['a.▸startswith("x")', 'Did you mean `startsWith`?'],
    ['▸constructor(a)', 'no function'],
    ['▸contains(a, "x")', 'name.contains'],
    ['a.exists(▸i.b, true)', 'name for the element'],
    ['▸a + 1', 'needs a condition'],
    ['size(a) ▸> "3"', 'an integer and a string'],
    ['headers.at ▸!= timestamp(0)', 'Convert with `timestamp(…)`'],
    ['record.time > timestamp(▸"2026-01-31")', 'a zone'],
    ['duration(a) > duration(▸"1d")', 'h, m, s'],
    ['record.▸id == 1', '`payload.record`'],
    ['headers[▸0] == 1', 'Name one header'],
    ['a.matches(▸1)', 'needs a string'],
    ['a.matches("▸\\d")', 'raw string'],
    ['a.matches("\\\\d😀▸(?=x)")', 'lookaround'],
    ['a.matches(▸r"\\p{Nothing}")', 'property not found'],
    ['a.matches(▸r"\\pL{900}")', 'compiled program'],
  ])('of %s says %s', (marked, words) => {
    const position = Buffer.from(marked).indexOf('▸');
    const problem = problemFrom(() => compiled(marked.replace('▸', '')));
    expect(problem).toMatchObject({ code: 'invalid_request', position, detail: expect.stringContaining(words) });
  });

  it('points at a payload field if the codec reads only headers', () => {
    const filterOptions = { ...optionDefaults(CEL_OPTIONS), codec: 'headers_only' } as const;
    const options = { strict: true, regex: cachedRegexEngine, filterOptions };
    expect(problemFrom(() => compileCel('headers.a && b', options)).position).toBe(13);
  });
});

describe('the limit', () => {
  it.each<[keyof typeof CEL_LIMITS, (count: number) => string]>([
    ['source_bytes_max', (count) => 'a'.padEnd(count)],
    ['canonical_bytes_max', (count) => `a=="\\n${'x'.repeat(count - 9)}"`],
    ['depth_max', (count) => `${'('.repeat(count)}a${')'.repeat(count)}`],
    ['depth_max', (count) => `${'a?b:'.repeat(count - 1)}c`],
    ['depth_max', (count) => `a${'.a'.repeat(count - 1)}`],
    ['nodes_max', (count) => `a${'||a'.repeat(count - 2)}`],
    ['in_items_max', (count) => `a in [${'1,'.repeat(count)}]`],
    ['loops_max', (count) => `${'a.all(i, i) && '.repeat(count)}b`],
  ])('%s is exact', (name, textOf) => {
    const limit = CEL_LIMITS[name];
    const { canonical, digest } = compiled(textOf(limit));
    expect(compiled(canonical).digest).toBe(digest);
    expect(problemFrom(() => compiled(textOf(limit + 1)))).toMatchObject({ limit, given: limit + 1 });
  });

  it.each(['(', 'a?b:', 'a+', 'a.', 'a||', 'a[0]<'])('holds for a text full of %s', (piece) => {
    const text = `${piece.repeat(16_000 / piece.length)}a`;
    expect(problemFrom(() => compiled(text)).limit).toBeGreaterThan(0);
  });
});

it('lists the patterns of a filter, also those inside loops', () => {
  const { root } = compiled('a.matches("(?i)x") && b.exists(i, i.matches("y"))').lowered;
  expect(regexesOf(root)).toMatchObject([{ pattern: 'x', caseInsensitive: true }, { pattern: 'y' }]);
});

describe('the canonical text', () => {
  it.each([
    ["(payload['mode'])=='\\x73afe' // why", 'mode == "safe"'],
    ['a&&(b&&(c||d))', 'a && b && (c || d)'],
    ['a.size( )>0x10&&matches(b,r"\\d")', 'size(a) > 16 && b.matches("\\\\d")'],
    ['(a-(b-1e0))-(-(2U))<-.5', 'a - (b - 1.0) - -(2u) < -0.5'],
    ['a-1u- -2U<-0xfu', 'a - 1u - -(2u) < -(15u)'],
    ['a.all(i,payload["i"]==i["b-c"].if)', 'a.all(i, payload.i == i["b-c"]["if"])'],
  ])('of %s is %s', (text, canonical) => {
    const digest = createHash('sha256').update(`winnow.cel-filter.v1\0${canonical}`).digest('hex');
    expect(compiled(text)).toMatchObject({ canonical, digest });
  });
});

it('keeps the bytes in which each condition is written', () => {
  const text = ' a=="é" && !( (b + 1)*2 > -3 || c.all(i, i[0]) ) // why';
  const spans = [...compiled(text).lowered.spans!.values()];
  expect(spans.map(({ start, end }) => Buffer.from(text).toString('utf8', start, end))).toEqual([
    'a=="é"',
    '(b + 1)*2 > -3',
    'c.all(i, i[0])',
    '(b + 1)*2 > -3 || c.all(i, i[0])',
    '!( (b + 1)*2 > -3 || c.all(i, i[0]) )',
    text.slice(1, -7),
  ]);
});
