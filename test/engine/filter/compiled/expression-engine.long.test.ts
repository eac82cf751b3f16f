/** The fast engine gives expressions the same values and verdicts as the oracle. */
import { describe, expect, it } from 'vitest';
import { PAYLOAD_BYTES_MAX } from '../../../../src/core/limits/limits.js';
import { planColumns } from '../../../../src/engine/scan/columns/plan.js';
import { coversOf } from '../../../../src/engine/filter/compiled/filter-covers.js';
import { IS_MISMATCH, Operand } from '../../../../src/engine/filter/compiled/expression/operand.js';
import { arithmetic } from '../../../../src/engine/filter/compiled/expression/term-operations.js';
import { TextArena } from '../../../../src/engine/filter/compiled/expression/term-texts.js';
import { parseDuration, parseTime } from '../../../../src/engine/filter/term-times.js';
import { calculate, type Constant } from '../../../../src/engine/filter/term-values.js';
import { compareExpressions } from '../../../support/filter/expression-differential.js';
import { fuzzScale, fuzzSeed } from '../../../support/fuzz-mode.js';
import { compareFilters, valueOf } from '../../../support/filter/language-differential.js';
import { loweredIn } from '../../../support/filter/languages.js';
import { shown } from '../../../support/filter/program.js';
import { EDGE_DURATIONS, EDGE_NUMBERS, EDGE_TIMES, edgeJson } from '../../../support/random/random-expressions.js';
import { breakJson } from '../../../support/random/random-json.js';
import { Seeded } from '../../../support/random/seeded.js';
import { bareRecords } from '../../../support/codec/staged-batch.js';

const SEED = fuzzSeed(18);
const LIMITS = { maxPayloadBytes: PAYLOAD_BYTES_MAX };

/** Returns the reason, or else the verdict, on which the oracle and all engines agree for each payload. */
function judged(text: string, ...payloads: string[]): string[] {
  const records = bareRecords(payloads.map((payload) => Buffer.from(payload)));
  const outcomes = compareFilters([loweredIn('cel', text)], records, LIMITS, new Seeded(SEED), [text]);
  return outcomes.flat().map((outcome) => shown(outcome).reason ?? shown(outcome).verdict);
}

it('agrees on random expressions and hostile records', () => {
  const shares = compareExpressions(SEED, fuzzScale(20_000, 400_000));
  for (const name of ['selected', 'rejected', 'type_mismatch', 'malformed'])
    expect(shares[name], name).toBeGreaterThan(0.02);
});

const operandOf = (value: Constant) => new Operand().setConstant(value);
const resultOf = (operand: Operand) => (operand === IS_MISMATCH ? undefined : operand.toConstant());

describe('operands', () => {
  const values = [
    ...EDGE_NUMBERS.map((text) => valueOf(Buffer.from(text)) as number | bigint),
    ...EDGE_TIMES.map(parseTime),
    ...EDGE_DURATIONS.map(parseDuration),
    NaN,
    Infinity,
    true,
    'a',
    'é',
  ].filter((value) => value !== undefined);

  it.each(['add', 'subtract', 'multiply', 'divide', 'remainder'] as const)('%s by the rules, in every pair', (op) => {
    const pairs = values.flatMap((a) => values.map((b) => [a, b] as const));
    const fast = (a: Constant, b: Constant) =>
      arithmetic(op, operandOf(a), operandOf(b), new Operand(), new TextArena());
    expect(pairs.map(([a, b]) => [a, b, resultOf(fast(a, b))])).toEqual(
      pairs.map(([a, b]) => [a, b, calculate(op, a, b)]),
    );
  });
});

describe('JSON in a text', () => {
  it('has the value that it has as a payload, and is refused alike', () => {
    const random = new Seeded(SEED);
    for (let round = 0; round < fuzzScale(2, 60); round++) {
      const texts = Array.from({ length: 200 }, () => edgeJson(random, 3));
      const beside = (spell: (text: string) => string) =>
        texts.map((text) => `{"a":${JSON.stringify(spell(text))},"b":${text}}`);
      expect(new Set(judged('json(a) == b', ...beside(String)))).toEqual(new Set(['selected']));
      const broken = beside((text) => Buffer.from(breakJson(random, Buffer.from(text))).toString());
      expect(judged('json(a) == b', ...broken)).toContain('type_mismatch');
    }
  });

  it('may nest 64 levels', () => {
    const payloads = [64, 65].map((depth) => `{"a":"${'['.repeat(depth)}${']'.repeat(depth)}"}`);
    expect(judged('size(json(a)) == 1', ...payloads)).toEqual(['selected', 'too_deep']);
  });
});

it('compares wide objects whatever the order of their keys, and counts a repeated key once', () => {
  const members = Array.from({ length: 1000 }, (_, at) => `"k${at}":[${at}]`);
  const payload = (last: number) => `{"a":{${members.join()}},"b":{${members.toReversed().join()},"k7":[${last}]}}`;
  expect(judged('size(b) == 1000 && a == b && a.all(k, a[k] == b[k])', payload(7), payload(8))).toEqual([
    'selected',
    'rejected',
  ]);
});

it('makes too much work a fault, even before an equality that is false', () => {
  const payloads = [100, 400].map((length) =>
    JSON.stringify({ a: Array(length).fill(0), b: 'x'.repeat(100_000), c: 1 }),
  );
  expect(judged('a.all(e, b != e) && c == 2', ...payloads)).toEqual(['rejected', 'too_large']);
});

it('counts the keys of objects that it compares as work', () => {
  const payload = JSON.stringify({ a: Array(200).fill(0), b: { ['k'.repeat(200_000)]: 1 }, c: {} });
  expect(judged('a.all(e, b != c)', payload)).toEqual(['too_large']);
});

describe('shortcuts', () => {
  it.each([
    ['mode == "safe" && a != b', 1],
    ['record.offset > 5 && mode == "safe"', 1],
    ['json(a).b == 1 && mode == "safe"', 0],
  ])('the index has for %s %i equalities that it uses even for one filter', (text, count) => {
    expect(coversOf(loweredIn('cel', text)).covers.filter(({ isPlain }) => isPlain)).toHaveLength(count);
  });

  it.each([
    ['double(battery) < 20.0', 'condition'],
    ['int(headers.n) > 2', 'condition'],
    ['a != b', undefined],
    ['record.offset > 5', undefined],
  ])('for columns, %s is: %s', (text, node) => {
    expect(planColumns([loweredIn('cel', text)], LIMITS, String)?.trees[0]!.node).toBe(node);
  });
});
