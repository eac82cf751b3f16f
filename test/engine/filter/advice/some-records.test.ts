/** Hints about a second type, a pattern or a wrapped value offer a filter that selects exactly the intended records. */
import { describe, expect, it } from 'vitest';
import { SELECTED, verdictOf } from '../../../../src/core/record/verdict.js';
import { Hints } from '../../../../src/engine/filter/advice/hints.js';
import { compileCel } from '../../../../src/engine/filter/dialect/cel/compile.js';
import { suspectsOf } from '../../../../src/engine/filter/dialect/cel/hints/suspects.js';
import { Evaluator } from '../../../../src/engine/filter/reference/evaluate.js';
import type { EvaluatedRecord } from '../../../../src/engine/filter/reference/record-values.js';
import { cachedRegexEngine as regex } from '../../../support/filter/regex-engine.js';
import { decodersOf, NO_SOURCES } from '../../../support/filter/schemas.js';

const LIMITS = { maxPayloadBytes: 2 ** 22 };

/** Each record has one of the values as its field `a`. */
function recordOf(a: unknown): EvaluatedRecord {
  return { payload: Buffer.from(JSON.stringify({ a })), key: null, offset: 0n, headers: () => new Map() };
}

function evaluatorOf(text: string): Evaluator {
  const { lowered } = compileCel(text, { strict: true, regex });
  return new Evaluator(lowered, decodersOf(lowered, NO_SOURCES), regex);
}

function matchesOf(text: string, values: readonly unknown[]): number[] {
  const evaluator = evaluatorOf(text);
  return values.flatMap((one, at) => (verdictOf(evaluator.evaluate(recordOf(one), LIMITS)) === SELECTED ? at : []));
}

function hintsOf(text: string, values: readonly unknown[], mayQuote = true): Hints {
  const evaluator = evaluatorOf(text);
  const hints = new Hints(suspectsOf(evaluator.filter, regex), regex, undefined, { mayQuote });
  for (const one of values) hints.add(evaluator.read(recordOf(one), LIMITS)!);
  return hints;
}

function expectOffer(typed: string, values: unknown[], intended: number[], isAdvisory: true | undefined): void {
  const matches = matchesOf(typed, values);
  expect(matches).not.toEqual(intended);
  const lines = hintsOf(typed, values).lines('all', matches.length > 0);
  expect(lines).toMatchObject([{ isAdvisory, fix: expect.any(String) }]);
  expect(matchesOf(lines[0]!.fix!, values), lines[0]!.text).toEqual(intended);
  expect(hintsOf(lines[0]!.fix!, values).sentences()).toEqual([]);
}

describe('the offered filter selects the intended records', () => {
  it.each<[string, unknown[], number[]]>([
    ['a == 500', [500, 200, '200', '500', null], [0, 3]],
    ['a != 200', [500, 200, '200', '500', null], [0, 3, 4]],
    ['a >= 500', ['n/a', {}, '500.5', 503, '200'], [2, 3]],
    ['a in [500, 503]', [500, '503', '200'], [0, 1]],
    ['a % 2 == 0', [2, '4', '5'], [0, 1]],
    ['a == "500"', ['500', 500, 200], [0, 1]],
    ['a != "200"', ['200', 200, 500, null], [2, 3]],
    ['a == true', [true, 'true', 'false'], [0, 1]],
    ['a.startsWith("10")', ['10115', 10115, 20095], [0, 1]],
    ['a.contains("urgent")', ['urgent!', ['low', 'urgent'], ['low']], [0, 1]],
    ['a != "urgent"', ['low', ['low', 'urgent'], ['low']], [0, 2]],
    ['"urgent" in a', [['urgent'], 'urgent', 'low'], [0, 1]],
    ['json(a).state == "paid"', ['{"state":"paid"}', { state: 'paid' }, { state: 'open' }], [0, 1]],
    ['a.exists(i, i.sku == "A")', [[{ sku: 'A' }], { sku: 'A' }, { sku: 'B' }], [0, 1]],
    ['a.exists(i, i.n == 1)', [[{ n: 1 }], [{ n: 2 }, { n: '1' }], [{ n: '2' }]], [0, 1]],
    ['7 in a', [['7'], ['8']], [0]],
    ['7 in a', [[7], [null, '7'], ['8']], [0, 1]],
    ['a == "order.*"', ['user.created', 'order.paid', 'orders'], [1]],
    ['a != "order.*"', ['user.created', 'order.paid'], [0]],
    ['a == "*.png"', ['a.png', 'apng'], [0]],
    ['a == "*time*"', ['a timeout', 'ok'], [0]],
    ['a == "eu.*.paid"', ['eu.order.paid', 'eu-order-paid'], [0]],
    ['a.matches("/error/i")', ['ok', 'An ERROR'], [1]],
    ['a.matches("/^err/")', ['an error', 'error'], [1]],
    ['a == "10.0.0.0/8"', ['192.0.2.1', '10.0.3.1'], [1]],
    ['a != "2001:db8::/32"', ['2001:db9::1', '2001:db8::1'], [0]],
  ])('for %s on %j, as a warning', (typed, values, intended) => expectOffer(typed, values, intended, true));

  it.each<[string, unknown[], number[]]>([
    ['a == "65f0"', [{ $oid: '65f1' }, { $oid: '65f0' }], [1]],
    ['a > 900', [{ $numberInt: '9000' }, { $numberInt: '95' }], [0]],
    ['a >= "2026-03-02"', [{ $date: '2026-03-01T23:00:00-05:00' }, { $date: '2026-03-01T10:00:00Z' }], [0]],
    ['a > timestamp("2026-01-01T00:00:00Z")', [{ $date: { $numberLong: '1769846400000' } }], [0]],
    ['a == "ann"', [{ name: 'bob' }, { name: 'ann' }], [1]],
    ['a != nil', ['E1', null, undefined], [0]],
    ['a == None', ['E1', null, undefined], [1, 2]],
    ['a == True', [false, true], [1]],
  ])('for %s on %j', (typed, values, intended) => expectOffer(typed, values, intended, undefined));
});

it('counts the records of the second type', () => {
  const hints = hintsOf('a == 500', [500, '500', '200', null]);
  expect(hints.sentences()).toEqual([
    '`a` is text in 2 of 4 examined records, but is compared with a number. For both types, write `double(a) == 500`.',
  ]);
  expect(hints.advisory()).toEqual([0]);
});

it('tells of JSON that is cut off', () => {
  expect(hintsOf('json(a).n == 1', ['{"n":1}', '{"n":1,"b":"cut']).lines('all', true)).toMatchObject([
    { text: '`a` has JSON that is invalid or cut off in 1 of 2 sampled records, so `json` fails there' },
  ]);
});

it.each<[string, unknown[]]>([
  ['a == 500', [200, null, undefined, 'n/a']],
  ['a == "on"', ['off', 21.5, ['x'], {}]],
  ['a == 500 || a == "500"', [200, '200']],
  ['a in [500, "500"]', [200, '200']],
  ['type(a) == int && a == 500', [200, '200']],
  ['7 in a || "7" in a', [[8], ['8']]],
  ['a == "x" || "x" in a', ['x', ['x']]],
  ['json(a).n == 1 || a.n == 1', ['{"n":2}', { n: 2 }]],
  ['json(a).n == 1', ['{"n":2}', '[INFO] started']],
  ['a.exists(k, k == "x")', [['x'], { y: 1 }]],
  ['a == "order.*"', ['user.created']],
  ['a == "s3:*"', ['s3:GetObject', 'ec2:*']],
  ['a == "*/*"', ['text/html']],
  ['a == "10.0.0.0/8"', ['192.0.2.1']],
  ['a.matches("/api/")', ['/apis']],
])('%s gets no hint on %j', (typed, values) => {
  expect(hintsOf(typed, values).sentences()).toEqual([]);
});

it('stops watching the types of a correct filter after 100 records', () => {
  const isClearedAfter = (length: number): boolean => hintsOf('a == 500', Array(length).fill(200)).isCleared;
  expect([99, 100].map(isClearedAfter)).toEqual([false, true]);
});

it("names no key of a record's object if it may not quote", () => {
  expect(
    hintsOf('a == "x"', [{ secret: 'x' }], false)
      .sentences()
      .join(),
  ).not.toContain('secret');
});

it.each<[string, string, unknown]>([
  ['a.?nmae', '.orValue("") == "x"', { name: 'x' }],
  ['a.?usre', '.name.orValue("") == "x"', { user: { name: 'x' } }],
  ['a[?"e-mial"]', '.orValue("") == "x"', { 'e-mail': 'x' }],
  ['payload.?A', '.orValue("") == "x"', 'x'],
  ['a.?nmae', '.hasValue()', { name: 'x' }],
])('the misspelt optional field in %s%s is corrected', (field, rest, value) => {
  const [line] = hintsOf(field + rest, [value, value]).lines('all', false);
  expect(line!.text).toContain(`did you mean \`${line!.fix}\`?`);
  expect(matchesOf(line!.fix + rest, [value, {}])).toEqual([0]);
});

it.each<[(field: string) => string, number[]]>([
  [(field) => `cidr("10.0.0.0/8").containsIP(${field})`, [0, 2]],
  [(field) => `!cidr("10.0.0.0/8").containsIP(${field})`, [1, 3]],
  [(field) => `ip(${field}) == ip("10.0.0.1")`, [0, 2]],
])('an IPv4-mapped address gets a warning with a field that works: %#', (filterOn, intended) => {
  const values = ['10.0.0.1', '8.8.8.8', '::ffff:10.0.0.1', '::ffff:8.8.8.8'];
  const lines = hintsOf(filterOn('a'), values).lines('all', true);
  expect(lines).toMatchObject([{ isAdvisory: true, text: expect.stringContaining('IPv4-mapped') }]);
  expect(matchesOf(filterOn(lines[0]!.fix!), values)).toEqual(intended);
  expect(hintsOf(filterOn(lines[0]!.fix!), values).sentences()).toEqual([]);
});

it('an address with a port gets a warning with a field that works, and leaves IPv6 addresses whole', () => {
  const filterOn = (field) => `!cidr("10.0.0.0/8").containsIP(${field})`;
  const values = ['10.0.0.1:443', '8.8.8.8:53', '10.0.0.2', '2001:db8::1'];
  const lines = hintsOf(filterOn('a'), values).lines('all', true);
  expect(lines).toMatchObject([{ isAdvisory: true, text: expect.stringContaining('with a port') }]);
  expect(matchesOf(filterOn(lines[0]!.fix!), values)).toEqual([1, 3]);
});
