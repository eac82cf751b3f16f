/** What a condition is charged to its filter's budget: the same in both evaluators, and little for cheap work. */
import { describe, expect, it, vi } from 'vitest';
import { Refusal } from '../../../../src/core/error-codes.js';
import type { TermRun } from '../../../../src/engine/filter/compiled/expression/term-run.js';
import type { expressionJudge } from '../../../../src/engine/filter/reference/evaluate-term.js';
import { agreedVerdict } from '../../../support/filter/function-examples.js';
import { compareFilters } from '../../../support/filter/language-differential.js';
import { loweredIn } from '../../../support/filter/languages.js';
import { agreedVerdicts } from '../../../support/filter/schema-verdicts.js';
import { fuzzScale, fuzzSeed } from '../../../support/fuzz-mode.js';
import { edgeRecord, randomExpression } from '../../../support/random/random-expressions.js';
import { randomMadeValue } from '../../../support/random/random-made-values.js';
import {
  randomTypedAvro,
  randomTypedProtobuf,
  TYPED_AVRO,
  TYPED_FIELDS,
  TYPED_PROTOBUF,
} from '../../../support/random/random-typed.js';
import { Seeded } from '../../../support/random/seeded.js';

/** The charges of the evaluations that didn't fault. */
const charges = vi.hoisted(() => ({ fast: new Set<number>(), reference: new Set<number>() }));

vi.mock('../../../../src/engine/filter/reference/evaluate-term.js', async (original) => {
  const real = await original<{ expressionJudge: typeof expressionJudge }>();
  const watched: typeof expressionJudge = (leaf, engine) => {
    const judge = real.expressionJudge(leaf, engine);
    return (inputs, isSet, budget) => {
      const before = budget!.workLeft;
      const judgement = judge(inputs, isSet, budget);
      if (typeof judgement === 'object') charges.reference.add(before - budget!.workLeft);
      return judgement;
    };
  };
  return { ...real, expressionJudge: watched };
});

vi.mock('../../../../src/engine/filter/compiled/expression/term-run.js', async (original) => {
  const real = await original<{ TermRun: typeof TermRun }>();
  const { FAULT_TOO_LARGE } = await import('../../../../src/engine/filter/compiled/expression/operand.js');
  const evaluate = Reflect.get(real.TermRun.prototype, 'evaluate');
  real.TermRun.prototype.evaluate = function (term, texts, workMax, budget) {
    const before = budget.workLeft;
    const result = evaluate.call(this, term, texts, workMax, budget);
    if (result.kind < FAULT_TOO_LARGE) charges.fast.add(before - budget.workLeft);
    return result;
  };
  return real;
});

/** Runs both evaluators, and returns the charges on which they agree. A shortcut may spare the fast one some. */
function agreedCharges(filter: string, evaluate: () => unknown): number[] {
  for (const seen of Object.values(charges)) seen.clear();
  evaluate();
  expect([...charges.reference], filter).toEqual(expect.arrayContaining([...charges.fast]));
  return [...charges.fast];
}

const TEXT_BYTES = 10_000;
const PAYLOAD = JSON.stringify({
  s: 'a'.repeat(TEXT_BYTES),
  wide: 'é'.repeat(TEXT_BYTES / 2),
  absent: 'X',
  first: 'a',
  almost: 'aaba',
  long: 'CUSTOMER-0000001',
  o: { k: 1 },
});

it.each([
  ['s.startsWith(absent)', 0.3],
  ['s == absent', 0.3],
  ['s.contains(first)', 0.3],
  ['s.indexOf(first) > 0', 0.3],
  ['s.charAt(9000) == ""', 0.3],
  ['s.indexOf(long) > 0', 0.4],
  ['s in o', 0.8],
  ['wide.substring(4999) == ""', 1.3],
  ['s.contains(absent)', 1.5],
  ['s.indexOf(absent) > 0', 1.8],
  ['s.indexOf(almost) > 0', 3.3],
])('`%s` is charged %d for each byte of a long text', (filter, wanted) => {
  const [charge] = agreedCharges(filter, () => agreedVerdict(filter, { payload: PAYLOAD }));
  expect(Math.abs(charge! / TEXT_BYTES - wanted)).toBeLessThan(0.1);
});

it('four loops can each mention a long text as often as a condition may', () => {
  const payload = JSON.stringify({ body: 'x'.repeat(100_000), tags: Array(330).fill('y') });
  const filter = Array(4).fill('tags.exists(t, body.startsWith(t))').join(' || ');
  expect(agreedVerdict(filter, { payload })).toBe('rejected');
});

it('four loops can each read 39,000 IPv4 addresses, which a condition may', () => {
  const payload = JSON.stringify({ hosts: Array(39_000).fill('10.0.0.1') });
  const filter = Array(4).fill('hosts.exists(h, ip(h) == "10.0.0.2")').join(' || ');
  expect(agreedVerdict(filter, { payload })).toBe('rejected');
});

describe('both evaluators charge alike', () => {
  it.each([
    'big * big > 0',
    'big / 3 + n * n > 0',
    'double(digits) > double(short)',
    'math.bitAnd(big, n) > math.bitOr(n, 1)',
    'ip(v4) == ip(v6)',
    'timestamp(n).getHours("Europe/Berlin") > timestamp(n).getHours()',
    '"%e %s".format([0.1, mixed]) == string(mixed)',
    'short in mixed || n in mixed',
    'mixed.filter(x, true) + [mixed] == mixed',
    'v4.matches(short)',
  ])('in `%s`', (condition) => {
    const filter = `dyn(${condition}) == dyn(n)`;
    const payload = `{"big":9007199254740993,"n":7,"digits":"0.12345678901234567","short":"1.5","v4":"1.2.3.4",
      "v6":"::1","mixed":["",null,"é",1.5,true,{"k":[2]}]}`;
    expect(agreedCharges(filter, () => agreedVerdict(filter, { payload }))).toHaveLength(1);
  });

  it('in random expressions', () => {
    const random = new Seeded(fuzzSeed(7));
    for (let round = 0; round < fuzzScale(1000, 20_000); round++) {
      const text = randomExpression(random);
      const records = Array.from({ length: 4 }, () => edgeRecord(random));
      if (text.includes('search(')) continue;
      agreedCharges(text, () =>
        compareFilters([loweredIn('cel', text, { codec: 'json' })], records, { maxPayloadBytes: 4096 }, random, [text]),
      );
    }
  });

  it.each([
    ['avro', TYPED_AVRO, randomTypedAvro],
    ['protobuf', TYPED_PROTOBUF, randomTypedProtobuf],
  ] as const)('on the typed values of %s', (codec, source, randomPayload) => {
    const random = new Seeded(fuzzSeed(8));
    const name = (): string => random.pick(TYPED_FIELDS[codec]);
    const forms = [
      '@ == @',
      '@ in @',
      '@[@] == 1',
      '@ * @ == 1',
      'double(@) == 1',
      'string(@).contains(@)',
      '[@] == @',
    ];
    for (let round = 0; round < fuzzScale(1000, 20_000); round++) {
      const text = random
        .pick(forms)
        .replaceAll('@', () => (random.chance(0.3) ? randomMadeValue(random, name) : name()));
      const records = [[randomPayload(random).toString('hex'), 0] as const];
      try {
        const filter = loweredIn('cel', text, { codec, schemaRefs: [0] });
        agreedCharges(text, () => agreedVerdicts([filter], new Map([[0, source]]), records));
      } catch (thrown) {
        if (!(thrown instanceof Refusal)) throw thrown;
      }
    }
  });
});
