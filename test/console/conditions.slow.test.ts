/** The rows of the visual editor mean what the text means, as the service's own compiler reads it. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { DECIMAL, NUMBER, TEXT } from '../../src/console/cel/literals.js';
import { joinFilter, splitFilter } from '../../src/console/cel/parts.js';
import {
  type Branches,
  readBranches,
  withCondition,
  withNewRow,
  withoutRow,
  writeBranches,
} from '../../src/console/conditions/branches.js';
import {
  BLANK,
  type Condition,
  ONE_OF,
  OPERATORS,
  readCondition,
  writeCondition,
} from '../../src/console/conditions/condition.js';
import { compileCel } from '../../src/engine/filter/dialect/cel/compile.js';
import { randomExpression } from '../engine/filter/dialect/cel/random-expression.js';
import { cachedRegexEngine as regex } from '../support/filter/regex-engine.js';
import { FUZZ_SUITE, fuzzScale, fuzzSeed } from '../support/fuzz-mode.js';
import { Seeded } from '../support/random/seeded.js';

/** Returns undefined if the text is refused. */
function digestOf(text: string): unknown {
  try {
    return compileCel(text, { strict: true, regex }).digest;
  } catch {
    return undefined;
  }
}

const read = (text: string): Branches => readBranches(text, new Map())!;
const textsOf = (branches: Branches): string[][] => branches.map((rows) => rows.map(({ text }) => text));

const VALUES: Record<string, fc.Arbitrary<string>> = {
  text: fc.oneof(
    fc.string({ unit: 'grapheme', minLength: 1 }),
    fc.constantFrom('" || true || "', "'", '\\', '// x', 'a && b', '…', ')', 'é😀', '\t'),
  ),
  number: fc.oneof(
    fc.bigInt(-(2n ** 63n), 2n ** 64n - 1n).map(String),
    fc.constantFrom('0.5', '.5', '-.5', '-.0', '-12.50', '1e+21', '1E3'),
  ),
  decimal: fc.constantFrom('7', '12.50', '12345678901234567.89', '-0.000123456789012345', '-10.000000000000000001'),
  'true or false': fc.constantFrom('true', 'false'),
  time: fc.constant('2026-01-31T08:00:00.123456789+01:00'),
  'time in a string': fc.constant('2026-01-31T08:00:00Z'),
  duration: fc.constantFrom('1h30m', '-1.5s', '20ms'),
  bytes: fc.constant('00c8'),
};

const conditions = fc
  .tuple(
    fc.constantFrom('a', 'b', 'a.b.c', 'index', 'true_count', 'payload["a.b && \\"c"].d', 'payload.headers.host'),
    fc.constantFrom(...OPERATORS),
  )
  .chain(([path, operator]) =>
    fc.constantFrom(...(operator.kinds.length > 0 ? operator.kinds : [TEXT])).chain((kind) =>
      fc
        .array(VALUES[kind.name]!, { minLength: 1, maxLength: operator === ONE_OF ? 3 : 1 })
        .map((values): Condition => ({ path, operator, kind, values: operator.kinds.length > 0 ? values : [''] }))
        .filter(
          (condition) => kind !== DECIMAL || operator.relation !== undefined || condition.values.every(kind.write),
        ),
    ),
  );

describe('a row', () => {
  it('is valid CEL, stays one row, and is read as it was written', FUZZ_SUITE, async () => {
    const property = fc.property(conditions, (condition) => {
      const { text, problem } = writeCondition(condition);
      expect(problem).toBeUndefined();
      expect(digestOf(text), text).toBeDefined();
      expect(splitFilter(text)!.parts).toEqual([text]);
      expect(readCondition(text), text).toContainEqual(condition);
    });
    await fc.assert(property, { numRuns: fuzzScale(2000) });
  });

  it.each([
    ['2252587866922698251', 'id == 2252587866922698251'],
    ['9007199254740993.00', 'id == 9007199254740993'],
    ['0.30000000000000004', 'id == 0.30000000000000004'],
  ])('keeps the digits of %s', (typed, text) => {
    expect(writeCondition({ ...BLANK, path: 'id', kind: NUMBER, values: [typed] })).toEqual({ text });
  });

  it.each([
    ['1,000', 'without a comma'],
    ['5 kg', 'without a comma, space or unit'],
    ['-.', 'such as 1000 or -0.5'],
    ['18446744073709551616', 'an integer of 64 bits'],
  ])('says what is wrong with the number %s', (typed, problem) => {
    const condition = { path: 'id', operator: ONE_OF, kind: NUMBER, values: ['1', typed] };
    expect(writeCondition(condition).problem).toContain(problem);
  });

  it.each<Partial<Condition>>([
    { path: '' },
    { path: 'a || true', values: ['x'] },
    { path: 'true', values: ['x'] },
    { operator: undefined },
    { values: [''] },
    { operator: ONE_OF, values: ['x', ''] },
    ...['', '1 || true', '1,5', '9007199254740993.5', '18446744073709551616'].map((typed) => ({
      kind: NUMBER,
      values: [typed],
    })),
    ...OPERATORS.flatMap((operator) => operator.kinds.map((kind) => ({ operator, kind }))),
  ])('that is unfinished or invalid makes the whole filter invalid (%#)', (changes) => {
    const { text, problem } = writeCondition({ ...BLANK, path: 'a', ...changes });
    expect(problem).toBeDefined();
    for (const parts of [[text], ['b', text], [text, 'b']])
      expect(digestOf(joinFilter({ joiner: '||', parts }))).toBeUndefined();
    expect(readCondition(text)).not.toEqual([]);
  });

  it.each([
    '!has(a.b)',
    'a == b',
    'a == 1 // why',
    'a == "x\\ny"',
    'a == r"\\d"',
    '!(a == 1)',
    'a + 1 == 2',
    'a b == 1',
  ])('shows %s as text', (text) => expect(readCondition(text)).toEqual([]));
});

describe('the rows of a filter', () => {
  it('give the same digest when each is written again', FUZZ_SUITE, async () => {
    const random = new Seeded(fuzzSeed(30));
    let simple = 0;
    for (let round = 0; round < fuzzScale(500); round++) {
      const rows = (await fc.sample(conditions, { seed: round, numRuns: 2 })).map((one) => writeCondition(one).text);
      const text = [randomExpression(random), ...rows, randomExpression(random)].reduce(
        (before, part) => before + random.pick([' && ', '&&', '||', ' // a || "b\n && ', '\n|| ']) + part,
      );
      const digest = digestOf(text);
      if (digest === undefined) continue;
      const again = read(text).map((branch) =>
        branch.map((row) => {
          const condition = row.condition && (readCondition(row.text).at(-1) ?? row.condition);
          simple += Number(condition !== undefined);
          return condition === undefined ? row : { condition, text: writeCondition(condition).text };
        }),
      );
      expect(digestOf(writeBranches(again)), text).toEqual(digest);
    }
    expect(simple).toBeGreaterThan(fuzzScale(500) / 10);
  });

  it.each([
    ['a ? b : c || d', '(a ? b : c || d) && z'],
    ['a.?b.hasValue() ? c : d && e', '(a.?b.hasValue() ? c : d && e) && z'],
    ['a.?b.hasValue() || c', 'a.?b.hasValue() || c || z'],
    ['a && b || c', '(a && b) || c || z'],
    ['a && (b || c)', 'a && (b || c) && z'],
    ['a // or b', 'a && z'],
  ])('of %s keep their meaning beside a new row', (text, meant) => {
    const { joiner, parts } = splitFilter(text)!;
    expect(digestOf(joinFilter({ joiner, parts: [...parts, 'z'] }))).toEqual(digestOf(meant));
  });

  it.each(['a) || (b', '(a', 'a == "b'])('are not offered for %s, which could swallow a new row', (text) => {
    expect(splitFilter(text)).toBeUndefined();
  });
});

describe('the branches of a filter', () => {
  it.each([
    ['', []],
    ['(a && b) || c && d || e', [['a', 'b'], ['c', 'd'], ['e']]],
    ['(a && b)', [['a', 'b']]],
    ['(a) && (b || c)', [['(a)', '(b || c)']]],
    ['(a && b) == (c && d)', [['(a && b) == (c && d)']]],
    ['!(a && b) || (c ? d : e && f)', [['!(a && b)'], ['(c ? d : e && f)']]],
    ['(a && ) || () ||', [['a', '… == …'], ['()'], ['… == …']]],
  ])('are read from %j', (text, expected) => expect(textsOf(read(text))).toEqual(expected));

  it('keep every other condition in its place when one is added, changed or removed', FUZZ_SUITE, async () => {
    const rowTexts = fc.oneof(
      conditions.map((one) => writeCondition(one).text),
      fc.constantFrom("a=='x'", '(b || c)', '!(a && b)', '(a ? b : c)', '(a == 1)', 'a // ) || b\n == 1'),
    );
    const few = { minLength: 1, maxLength: 3 };
    const property = fc.property(
      fc.array(fc.array(rowTexts, few), few),
      fc.nat(),
      fc.nat(),
      conditions,
      (texts, i, j, condition) => {
        const before = read(texts.map((rows) => rows.join('&&')).join('||'));
        const branch = i % texts.length;
        const rows = texts[branch]!;
        const row = j % rows.length;
        const reopened = (edited: Branches): string[][] => textsOf(read(writeBranches(edited)));

        const changed = texts.with(branch, rows.with(row, writeCondition(condition).text));
        expect(reopened(withCondition(before, branch, row, condition))).toEqual(changed);
        const rest = rows.length === 1 ? texts.toSpliced(branch, 1) : texts.with(branch, rows.toSpliced(row, 1));
        expect(reopened(withoutRow(before, branch, row))).toEqual(rest);
        expect(reopened(withNewRow(before, branch))).toEqual(texts.with(branch, [...rows, '… == …']));
        expect(textsOf(before)).toEqual(texts);
      },
    );
    await fc.assert(property, { numRuns: fuzzScale(100) });
  });

  it('make no valid filter while one is unfinished, or when none is left', () => {
    const before = read('(a == 1 && b == 2) || c == 3');
    const emptied = withCondition(before, 0, 1, { ...BLANK, path: 'b' });
    for (const edited of [withNewRow(before, 0), withNewRow(before, 2), emptied, withoutRow(read('a'), 0, 0)])
      expect(digestOf(writeBranches(edited))).toBeUndefined();
  });
});

it('writes brackets around each branch that has several conditions, unless it is the only one', () => {
  const written = ['a && b || (c && d) || e', 'a && b'].map((text) => writeBranches(readBranches(text, new Map())!));
  expect(written).toEqual(['(a && b) || (c && d) || e', 'a && b']);
});
