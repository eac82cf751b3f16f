/** Optional fields: what they select, what they are rewritten to, and what is refused. */
import { expect, it } from 'vitest';
import { refuseIn } from '../../../../../src/core/text-place.js';
import { parseCel } from '../../../../../src/engine/filter/dialect/cel/parse.js';
import { TENANCY } from '../../../../../src/engine/filter/dialect/cel/tenancy.js';
import { compileFilter } from '../../../../../src/engine/filter/dialect/dialects.js';
import { agreedVerdict } from '../../../../support/filter/function-examples.js';
import { cachedRegexEngine } from '../../../../support/filter/regex-engine.js';
import { FUZZ_SUITE, fuzzScale, fuzzSeed } from '../../../../support/fuzz-mode.js';
import { randomExpression } from '../../../../support/random/random-expressions.js';
import { Seeded } from '../../../../support/random/seeded.js';

const compiled = (text: string) =>
  compileFilter('cel', text, { strict: false, regex: cachedRegexEngine, seeksMistakes: true });

type Step = string | number;

function randomJson(random: Seeded, depth: number): unknown {
  const inner = (): unknown => randomJson(random, depth - 1);
  if (depth === 0 || random.chance(0.15)) return random.pick([null, 0, 'ab', false]);
  if (random.chance(0.4)) return Array.from({ length: random.below(3) }, inner);
  return Object.fromEntries(['a', 'b'].filter(() => random.chance(0.8)).map((name) => [name, inner()]));
}

/** The value at a path, or undefined. A number is an index of a list, and a string is a key of an object. */
function valueAt(json: unknown, path: readonly Step[]): unknown {
  return path.reduce((value, step) => {
    const fits = typeof value === 'object' && value !== null && Array.isArray(value) === (typeof step === 'number');
    return fits ? (value as Record<Step, unknown>)[step] : undefined;
  }, json);
}

it('gives the value at the path or else the default, on random records', FUZZ_SUITE, () => {
  const random = new Seeded(fuzzSeed(118));
  const rounds = fuzzScale(3000, 50_000);
  let found = 0;
  for (let round = 0; round < rounds; round++) {
    const json = { a: randomJson(random, 3), one: 1 };
    const [first, second] = [0, 1].map(() => {
      const steps = Array.from({ length: 1 + random.below(3) }, () => random.pick<Step>(['a', 'b', 0, 1]));
      const marked = random.below(steps.length);
      const written = steps.map((step, at) => {
        const mark = at === marked || random.chance(0.3) ? '?' : '';
        if (step === 1 && Array.isArray(valueAt(json.a, steps.slice(0, at)))) return `[${mark}one]`;
        return step === 'a' ? `.${mark}a` : `[${mark}${JSON.stringify(step)}]`;
      });
      const isReached =
        valueAt(
          json.a,
          steps.slice(
            0,
            written.findIndex((step) => step.includes('?')),
          ),
        ) !== undefined;
      return { text: `a${written.join('')}`, value: valueAt(json.a, steps), isReached };
    });
    const wanted = [first!.value, second!.value, 'none'].find((value) => value !== undefined);
    const filter =
      `${first!.text}.or(${second!.text}).orValue("none") == wanted && ` +
      `${first!.text}.hasValue() == ${first!.value !== undefined}`;
    const payload = JSON.stringify({ ...json, wanted });
    // The steps before the first `?` aren't optional.
    const isKnown = first!.isReached && (first!.value !== undefined || second!.isReached);
    for (const [text, verdict] of [
      [filter, isKnown ? 'selected' : 'rejected'],
      [`!(${filter})`, 'rejected'],
    ] as const)
      expect(agreedVerdict(text, { payload }), `${text} on ${payload}`).toBe(verdict);
    if (isKnown && wanted !== 'none') found += 1;
  }
  expect(found).toBeGreaterThan(rounds / 10);
});

it.each([
  ['user.?name.orValue("") != "bot"', '{}', 'rejected'],
  ['payload.?user.name.orValue("") != "bot"', '{}', 'selected'],
  ['a[0].?c.orValue(0) == 0', '{"a":[]}', 'rejected'],
  ['a[?k].orValue(0) == 0', '{"a":{},"k":null}', 'rejected'],
  ['user.?name.orValue("") != "bot"', '{"user":{"name":"bot"}}', 'rejected'],
  ['user.?name.orValue("") == null', '{"user":{"name":null}}', 'selected'],
  ['user.?name.value() != "bot"', '{"user":{}}', 'rejected'],
  ['!has(a.?b.c)', '{"a":{}}', 'selected'],
  ['a[?k].orValue(0) == 7', '{"a":{"x":7},"k":"x"}', 'selected'],
  ['a[?"y" + k].orValue(0) == 0', '{"a":{"x":7},"k":"x"}', 'selected'],
  ['a[?size(a) - 1].orValue(0) == 0', '{"a":[]}', 'selected'],
  ['items.exists(i, i.?qty.orValue(1) == 1)', '{"items":[{"qty":2},{}]}', 'selected'],
  ['items.exists(a, has(payload.a) && !a.?b.hasValue())', '{"a":1,"items":[{}]}', 'selected'],
  ['json(a).?b.orValue(0) == 0', '{}', 'rejected'],
  ['headers[?"h"].orValue("") == "x" && !headers[?k].hasValue()', '{"k":"other"}', 'selected'],
  ['record.key[?1].orValue(0) == 8 && !record.key.?id.hasValue()', '{}', 'selected'],
  ['value == 1 && or.orValue == 2', '{"value":1,"or":{"orValue":2}}', 'selected'],
])('`%s` gives %s the verdict %s', (filter, payload, verdict) => {
  expect(agreedVerdict(filter, { payload, key: '[7,8]', headers: { h: 'x' } })).toBe(verdict);
});

it.each([
  ['a.?b.orValue(0) > 1', '(has(a.b) ? a.b : 0) > 1'],
  ['payload.?a.?b.orValue(0) > 1', '(has(a) && has(a.b) ? a.b : 0) > 1'],
  ['payload.?a.orValue("") != "x"', '(has(a) ? a : "") != "x"'],
  [
    '!payload.?a[0].b.hasValue()',
    '!(has(a) && (type(a) == list ? size(a) > 0 : type(a) == map && 0 in a) && has(a[0].b) ? true : false)',
  ],
  ['a.?b.value() == 1', '(has(a.b) ? a.b : {}.none) == 1'],
  ['a.?b.hasValue() && has(a.?c)', '(has(a.b) ? true : false) && (has(a.c) ? true : false)'],
  ['payload.?a.or(payload.?b).orValue(false)', 'has(a) || has(b) ? (has(a) ? a : b) : false'],
])('`%s` is short for `%s`, and gets no warning', (text, canonical) => {
  expect(compiled(text)).toMatchObject({ canonical, digest: compiled(canonical).digest, warnings: [] });
});

it(
  'has a canonical text that compiles to itself, and conditions that parse alone, on random expressions',
  FUZZ_SUITE,
  () => {
    const random = new Seeded(fuzzSeed(119));
    const texts = Array.from({ length: fuzzScale(4000, 50_000) }, () => randomExpression(random));
    const optionals = texts.filter((text) => /[.[]\?/.test(text));
    for (const { canonical, lowered } of optionals.map(compiled)) {
      expect(compiled(canonical).canonical).toBe(canonical);
      // Hints parse the written text of each condition again.
      for (const { text } of lowered.spans!.values()) expect(() => parseCel(text, refuseIn(text))).not.toThrow();
    }
    expect(optionals.length).toBeGreaterThan(texts.length / 20);
  },
);

it("stays behind a tenant's condition", () => {
  const filter = TENANCY.filtersOf('org', 'payload.?org.orValue("b") == "b" || !a.?b.hasValue()')('a');
  expect(TENANCY.tenantIn(filter)).toMatchObject({ field: 'org', value: 'a' });
  const verdicts = ['{"org":"a","a":{}}', '{"org":"b","a":{}}', '{"a":{}}'].map((payload) =>
    agreedVerdict(filter, { payload }),
  );
  expect(verdicts).toEqual(['selected', 'rejected', 'rejected']);
});

it('is no condition on a tenant if it has a default', () => {
  expect(TENANCY.tenantIn('payload.?org.orValue("a") == "a"')).toBeUndefined();
  expect(() => TENANCY.filtersOf('payload.?org.orValue("a")', undefined)).toThrow('must name one field');
});

it.each([
  ['a.?b == 1', 'Add `.orValue(…)`'],
  ['a.?b', 'Add `.orValue(…)`'],
  ['a.?b.startsWith("x")', 'Add `.orValue(…)`'],
  ['a.?b.orValue(a.?c) == 1', 'Add `.orValue(…)`'],
  ['a.b.orValue(1) == 1', '`orValue` needs an optional field'],
  ['a.?b.or(1).hasValue()', '`or` needs an optional field'],
  ['a.?b.orValue() == 1', 'Call `orValue` as in'],
  ['orValue(a, 1) == 1', 'Call `orValue` as in'],
  ['a.?b.orvalue(1) == 1', 'Did you mean `orValue`?'],
  ['a.?b.optMap(x, x).hasValue()', 'no function `optMap`'],
  ['a.?size() == 1', 'takes a field, not a method'],
  ['a.??b.hasValue()', 'Expected the name of a field'],
  ['a[?].hasValue()', 'Expected a field or a value'],
  ['1 in [?a.?b]', 'no optional entries'],
  ['{"a": 1, ?"k": a.?b} == a', 'no optional entries'],
  ['optional.of(a).hasValue()', 'Only `.?` and `[?…]` make an optional'],
  [`a${'.?b.orValue(a)'.repeat(14)} == 1`, 'written out with `has`'],
  [`a.?b${'.or(a.?c).b'.repeat(14)}.hasValue()`, 'written out with `has`'],
  [`${'a[?'.repeat(14)}0${'].orValue(0)'.repeat(14)} == 1`, 'written out with `has`'],
])('`%s` is refused', (text, message) => {
  expect(() => compiled(text)).toThrow(message);
});

it.each(['a?.b == 1', 'a[0]?.b?.c == "x"'])("corrects JavaScript's `?.` in %s", (text) => {
  expect(() => compiled(text)).toThrow('with the dot first');
});
