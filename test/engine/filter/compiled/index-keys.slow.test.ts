/** The kinds of key that the index looks up: each spares evaluations in every language that has it, and changes no result. */
import { describe, expect, it } from 'vitest';
import { SELECTED, verdictOf } from '../../../../src/core/record/verdict.js';
import { coversOf } from '../../../../src/engine/filter/compiled/filter-covers.js';
import { compileProgram, compileProgramInSteps } from '../../../../src/engine/filter/compiled/program.js';
import type { FilterOptions } from '../../../../src/engine/filter/dialect/compiled-filter.js';
import { encodeHeaders } from '../../../../src/engine/segment/header-encode.js';
import { bareRecords, beginStaged, stageBatch } from '../../../support/codec/staged-batch.js';
import { KERNEL_ENGINE } from '../../../support/codec/walker-engines.js';
import { INDEX_CASES } from '../../../support/filter/index-cases.js';
import { compareIndexCase, INDEX_TRIALS, runIndexDifferential } from '../../../support/filter/index-differential.js';
import { loweredIn } from '../../../support/filter/languages.js';
import { DEFAULT_LIMITS } from '../../../support/filter/program.js';
import { FUZZ_SUITE, fuzzScale, fuzzSeed } from '../../../support/fuzz-mode.js';

/** More than the kernel's rows take, which would hide a filter that isn't indexed. */
const FILTERS = 300;
const WANTED = 77;

/** Filter `n` of each kind selects only this record for `n`. */
const documentOf = (n: number) => ({
  kind: 'order',
  tenant: `t${n}`,
  level: 10 * n + 5,
  path: `/v1/${n}/file-${n}.png`,
  user: { name: `User${n}` },
  tags: ['new', `x${n}`],
  codes: [-1, n],
  labels: { [`l${n}`]: true },
  items: [{ sku: 'other', price: -1 }, { price: -1 }, { sku: `S-${n}`, price: 10 * n + 5, tags: [`x${n}`] }],
  ip: `10.${n >> 4}.${(n & 15) << 4}.9`,
  ip6: `2001:db8:${n}::1`,
  note: `code ${n % 4}x17 at <${n}>`,
});

const laser = (expr: object): string => JSON.stringify({ v: 1, evaluator_version: 1, codec: 'json', expr });
const pred = (field: string, op: string, value: string | number) => ({
  pred: { field, op, value: { kind: typeof value === 'string' ? 'string' : 'long', value } },
});
const match = (field: string, kind: string, pattern: string, more = {}): string =>
  laser({ text: { field, kind, pattern, ...more } });
const between = (n: number) => ({ $gte: 10 * n, $lt: 10 * n + 10 });
const range = (subject: string, n: number): string => `${subject} >= ${10 * n} && ${subject} < ${10 * n + 10}`;

const KINDS: Record<string, Record<string, (n: number) => string | object>> = {
  cel: {
    'a range': (n) => range('level', n),
    'a range after an equality that all share': (n) => `kind == "order" && ${range('level', n)}`,
    'a range of a header': (n) => range('headers.level', n),
    'a range of a computed number': (n) => range('level + 1', n),
    'a prefix': (n) => `path.startsWith("/v1/${n}/")`,
    'a prefix of a header': (n) => `headers.path.startsWith("/v1/${n}/")`,
    'a suffix': (n) => `path.endsWith("-${n}.png")`,
    'a part': (n) => `note.contains("<${n}>")`,
    '||': (n) => `tenant == "t${n}" || user.name == "User${n}"`,
    '|| of conjunctions': (n) => `(kind == "order" && tenant == "t${n}") || (kind == "refund" && ${range('level', n)})`,
    'a text in a list': (n) => `"x${n}" in tags`,
    'one of two texts in a list': (n) => `"y${n}" in tags || "x${n}" in tags`,
    'a number in a list': (n) => `${n} in codes`,
    'a key of a map': (n) => `"l${n}" in labels`,
    exists: (n) => `items.exists(i, i.sku == "S-${n}")`,
    'exists with two conditions': (n) => `items.exists(i, i.price > ${n} && i.sku == "S-${n}")`,
    'exists with a range': (n) => `items.exists(i, ${range('i.price', n)})`,
    'exists with a list': (n) => `items.exists(i, "x${n}" in i.tags)`,
    'an equality after a loop': (n) => `items.exists(i, i.price > ${n}) && tenant == "t${n}"`,
    'an equality after `!=` on a computed text': (n) => `user.name.lowerAscii() != "x${n}" && tenant == "t${n}"`,
    'an equality after an order of computed texts': (n) => `path.lowerAscii() > "/${n}" && tenant == "t${n}"`,
    'an IPv4 range': (n) => `cidr("10.${n >> 4}.${(n & 15) << 4}.0/20").containsIP(ip)`,
    'an IPv6 range': (n) => `cidr("2001:db8:${n}::/48").containsIP(ip6)`,
    lowerAscii: (n) => `user.name.lowerAscii() == "user${n}"`,
    'an optional field': (n) => `user.?name.orValue("") == "User${n}"`,
    'an optional list': (n) => `"x${n}" in payload.?tags.orValue([])`,
    'a field after has': (n) => `has(user.name) && user.name == "User${n}"`,
    'a regex and a range': (n) => `note.matches("code ${n % 4}x[0-9]+") && ${range('level', n)}`,
    'a regex': (n) => `note.matches("[0-9]+ at <${n}>")`,
  },
  laser: {
    'a range': (n) => laser({ all: [pred('level', 'gte', 10 * n), pred('level', 'lt', 10 * n + 10)] }),
    'a prefix': (n) => laser(pred('path', 'prefix', `/v1/${n}/`)),
    'a suffix': (n) => match('path', 'suffix', `-${n}.png`),
    'a part': (n) => laser(pred('note', 'contains', `<${n}>`)),
    'a glob': (n) => match('path', 'glob', `/v1/${n}/*.png`),
    any: (n) => laser({ any: [pred('tenant', 'eq', `t${n}`), pred('user.name', 'eq', `User${n}`)] }),
    'a text in a list': (n) => laser(pred('tags', 'contains', `x${n}`)),
    'a number in a list': (n) => laser(pred('codes', 'contains', n)),
    'a text in any case': (n) => match('user.name', 'equals', `USER${n}`, { case_insensitive: true }),
    'a regex': (n) => match('note', 'regex', `[0-9]+ at <${n}>`),
  },
  net: {
    $or: (n) => ({ $or: ['tenant', 'user.name'].map((path) => ({ path, value: `t${n}` })) }),
    'an element by its index': (n) => ({ path: 'items.2.sku', value: `S-${n}` }),
  },
  iii: {
    'a range': (n) => ({ 'input.level': between(n) }),
    'a prefix': (n) => ({ 'input.path': { $prefix: `/v1/${n}/` } }),
    'a prefix of a header': (n) => ({ 'metadata.headers.path': { $prefix: `/v1/${n}/` } }),
    $or: (n) => ({ $or: [{ 'input.tenant': { $eq: `t${n}` } }, { 'input.level': between(n) }] }),
    'a text in a list': (n) => ({ 'input.tags': { $any: { $eq: `x${n}` } } }),
    'a member of an element': (n) => ({ 'input.items': { $any: { '@.sku': { $eq: `S-${n}` } } } }),
    'a range of an element': (n) => ({ 'input.items': { $any: { '@.price': between(n) } } }),
  },
};

function filtersOf(dialect: string, filterOf: (n: number) => string | object, count: number) {
  const options: Partial<FilterOptions> = dialect === 'iii' ? { document: 'input' } : {};
  return Array.from({ length: count }, (_, n) => {
    const filter = filterOf(n);
    return loweredIn(dialect, typeof filter === 'string' ? filter : JSON.stringify(filter), options);
  });
}

describe.each(Object.entries(KINDS))(`among ${FILTERS} filters in %s`, (dialect, kinds) => {
  it.each(Object.entries(kinds))('a record is evaluated only by the one that wants it, for %s', (_, filterOf) => {
    const inputs = KERNEL_ENGINE.programInputs(DEFAULT_LIMITS);
    const program = compileProgram(filtersOf(dialect, filterOf, FILTERS), inputs, { isCounting: true });
    for (let filter = 0; filter < FILTERS; filter++) program.setActive(filter, true);
    const recordOf = (document: { level?: number; path?: string }) => ({
      payload: Buffer.from(JSON.stringify(document)),
      headerBlock: encodeHeaders([
        { key: 'level', value: { kind: 'i32', value: document.level ?? -1 } },
        { key: 'path', value: { kind: 'string', value: document.path ?? '/' } },
      ]),
    });
    const records = [documentOf(WANTED), documentOf(FILTERS + WANTED), {}].map(recordOf);
    const staged = stageBatch(
      KERNEL_ENGINE,
      records,
      records.map(() => new Uint8Array(0)),
    );
    const found = records.map((_record, at) => {
      beginStaged(program, KERNEL_ENGINE, staged, at);
      return [...program.candidates.subarray(0, program.select())].map((filter) => ({
        filter,
        isSelected: verdictOf(program.evaluate(filter)) === SELECTED,
      }));
    });
    expect(found).toEqual([[{ filter: WANTED, isSelected: true }], [], []]);
  });
});

it.each([
  ['a text in a list', false],
  ['exists with a range', false],
  ['an IPv4 range', false],
  ['exists with two conditions', true],
])('evaluates a filter whose key a record has only if a match needs more than that: %s', (kind, isEvaluated) => {
  const filters = filtersOf('cel', KINDS.cel![kind]!, FILTERS);
  const program = compileProgram(filters, KERNEL_ENGINE.programInputs(DEFAULT_LIMITS));
  for (const filter of filters.keys()) program.setActive(filter, true);
  const records = bareRecords([Buffer.from(JSON.stringify(documentOf(WANTED)))]);
  beginStaged(program, KERNEL_ENGINE, stageBatch(KERNEL_ENGINE, records, [new Uint8Array(0)]), 0);
  expect(program.select()).toBe(1);
  expect(verdictOf(program.evaluate(WANTED))).toBe(SELECTED);
  expect(program.work > 0).toBe(isEvaluated);
});

it('builds the index in a number of steps that grows like the number of filters', () => {
  const filters = filtersOf('cel', KINDS.cel!['a regex and a range']!, 2000);
  const [few, many] = [500, 2000].map(
    (count) => [...compileProgramInSteps(filters.slice(0, count), KERNEL_ENGINE.programInputs(DEFAULT_LIMITS))].length,
  );
  expect(few).toBeGreaterThan(500);
  expect(many! / few!).toBeCloseTo(4, 0);
});

describe('a loop with 200 alternatives', () => {
  const coversOfLoop = (list: string, alternativeOf: (n: number) => string) => {
    const alternatives = Array.from({ length: 200 }, (_, n) => alternativeOf(n));
    return coversOf(loweredIn('cel', `${list}.exists(i, ${alternatives.join(' || ')})`));
  };

  it.each([
    ['its inputs', 'items', (n: number) => `i == field${n}`],
    ['its list', `items.filter(x, x != "${'x'.repeat(10_000)}")`, (n: number) => `i.field${n} == 1`],
  ])("doesn't keep a copy of %s for each", (_, list, alternativeOf) => {
    const { checks } = coversOfLoop(list, alternativeOf);
    expect(checks.reduce((sum, { name }) => sum + name.length, 0)).toBeLessThan(100_000);
  });

  it('is indexed if they all test one value', () => {
    expect(coversOfLoop('items', (n) => `i.sku.startsWith("S-${n}")`).covers).toHaveLength(1);
  });
});

it.each(INDEX_CASES)('skips no filter on $name', (one) => {
  expect(compareIndexCase(one)).toHaveProperty(one.result);
});

describe('on random families of filters', FUZZ_SUITE, () => {
  it.each(INDEX_TRIALS)('the index changes no verdict, reason or count: %s', (trial) => {
    const rounds = fuzzScale(600, 6000);
    const spread = runIndexDifferential(trial, fuzzSeed(131), rounds);
    expect(spread.skipped).toBeGreaterThan(25 * rounds);
    expect(spread.selected).toBeGreaterThan(10 * rounds);
  });
});
