/** Every declared function does what its declaration says. A new one is tested here without a change to this file. */
import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { CONSOLE_FUNCTIONS_FILE, consoleFunctions, functionTable } from '../../../../src/build/function-reference.js';
import { OFFERED_FUNCTIONS } from '../../../../src/console/cel/functions.js';
import { ValueTape } from '../../../../src/core/record/value-tape.js';
import { FAST_BODIES } from '../../../../src/engine/filter/compiled/expression/fast-bodies.js';
import { referenceBody } from '../../../../src/engine/filter/compiled/expression/obvious-body.js';
import { ABSENT, LIST, Operand } from '../../../../src/engine/filter/compiled/expression/operand.js';
import { TermRun } from '../../../../src/engine/filter/compiled/expression/term-run.js';
import { type Call, createCall, applyCall } from '../../../../src/engine/filter/functions/call.js';
import { NEGATE, STRING_OF_ATOM } from '../../../../src/engine/filter/functions/conversions.js';
import { BYTE_AT } from '../../../../src/engine/filter/functions/encodings.js';
import type { Callee, Result } from '../../../../src/engine/filter/functions/declaration.js';
import { calleeNamed, FUNCTIONS } from '../../../../src/engine/filter/functions/table.js';
import { isScaled } from '../../../../src/engine/filter/term-decimals.js';
import { parseDuration, parseTime } from '../../../../src/engine/filter/term-times.js';
import { type Atom, isNanos } from '../../../../src/engine/filter/term-values.js';
import { WorkBudget } from '../../../../src/engine/filter/work-budget.js';
import { exampleVerdicts } from '../../../support/filter/function-examples.js';
import { valueOf } from '../../../support/filter/language-differential.js';
import { loweredIn } from '../../../support/filter/languages.js';
import { fuzzScale, fuzzSeed } from '../../../support/fuzz-mode.js';
import { EDGE_DURATIONS, EDGE_NUMBERS, EDGE_TEXTS, EDGE_TIMES } from '../../../support/random/random-expressions.js';
import { Seeded } from '../../../support/random/seeded.js';

const CALLEES = [NEGATE, STRING_OF_ATOM, BYTE_AT, ...[...FUNCTIONS.keys()].flatMap((name) => calleeNamed(name) ?? [])];

const TEXTS = [...EDGE_NUMBERS, ...EDGE_TIMES, ...EDGE_DURATIONS, ...EDGE_TEXTS];
const VALUES: readonly (Atom | null)[] = [
  ...EDGE_NUMBERS.map((text) => valueOf(Buffer.from(text)) as number | bigint),
  ...[...EDGE_TIMES.map(parseTime), ...EDGE_DURATIONS.map(parseDuration)].filter((nanos) => nanos !== undefined),
  ...[0n, -5n, 4058n, 10n ** 20n + 1n, -(10n ** 30n)].map((units) => ({ units, scale: 2 })),
  ...['', 'ff', '00c8', '8000000000000001', '00'.repeat(9)].map((hex) => Uint8Array.from(Buffer.from(hex, 'hex'))),
  ...TEXTS,
  NaN,
  Infinity,
  true,
  null,
];

function misspelled(random: Seeded): string {
  const letters = Array.from(random.pick(TEXTS));
  letters.splice(random.below(letters.length + 1), random.below(3), random.pick(['', ...'01369+-.:eEZ smh']));
  return letters.join('');
}

/** Calls with each overload's number of arguments and each of its words, on values at the edges of the rules. */
function* trialsOf(callee: Callee): Generator<[Call, (Atom | null)[]]> {
  const random = new Seeded(fuzzSeed(18));
  const any = (): Atom | null => (random.chance(0.5) ? misspelled(random) : random.pick(VALUES));
  for (const { takes } of callee.overloads) {
    const count = takes.filter(({ words }) => words === undefined).length;
    for (const first of [...VALUES, ...Array.from({ length: fuzzScale(2000, 40_000) }, any)]) {
      const words = takes.slice(count).map((parameter) => random.pick(parameter.words!));
      yield [createCall(callee, count, words), Array.from({ length: count }, (_, at) => (at === 0 ? first : any()))];
    }
  }
}

/** What the checker would call a result. */
function typeOf(result: Result): string {
  if (result === null) return 'null';
  if (isNanos(result)) return `a ${result.kind}`;
  if (isScaled(result) || typeof result === 'number') return 'a double';
  if (typeof result === 'string') return 'a string';
  if (result instanceof Uint8Array) return 'bytes';
  if (typeof result === 'object') return 'a list or an object';
  return typeof result === 'bigint' ? 'an integer' : 'a condition';
}

it.each([...FUNCTIONS.values()])(
  'the example of $name holds in the oracle and in every engine',
  ({ name, example }) => {
    expect(example.call).toContain(`${name}(`);
    expect(exampleVerdicts(example)).toEqual({ equal: 'selected', unequal: 'rejected' });
  },
);

it.each(CALLEES)('$name gives only the types that it declares', (callee) => {
  for (const [call, values] of trialsOf(callee)) {
    const result = applyCall(call, values, () => {});
    if (result !== undefined) expect(call.overloads.flatMap(({ gives }) => gives)).toContain(typeOf(result));
  }
});

describe('a fast body', () => {
  it('belongs to a declared function', () => {
    expect(CALLEES.map(({ name }) => name)).toEqual(expect.arrayContaining([...FAST_BODIES.keys()]));
  });

  it.each(CALLEES.filter(({ name }) => FAST_BODIES.has(name)))('of $name agrees with the obvious one', (callee) => {
    const run = new TermRun(new ValueTape());
    const outcomeOf = (makeBody: typeof referenceBody, call: Call, values: readonly (Atom | null)[]): unknown => {
      run.workLeft = 1_000_000;
      run.budget = new WorkBudget();
      const result = makeBody(run, new Operand(), call)(...values.map((value) => new Operand().setConstant(value)));
      const size = result.kind < ABSENT ? result.entries : undefined;
      return [
        values,
        call.words,
        result.kind,
        result.kind < LIST ? result.toConstant() : size,
        run.workLeft,
        run.budget.workLeft,
      ];
    };
    const trials = [...trialsOf(callee)];
    expect(trials.map((trial) => outcomeOf(FAST_BODIES.get(callee.name)!, ...trial))).toEqual(
      trials.map((trial) => outcomeOf(referenceBody, ...trial)),
    );
  });
});

describe('the console', () => {
  it('has the list that `npm run generate` writes', () => {
    expect(readFileSync(new URL(`../../../../${CONSOLE_FUNCTIONS_FILE}`, import.meta.url), 'utf8')).toBe(
      consoleFunctions(),
    );
  });

  it.each(OFFERED_FUNCTIONS)('offers $name in a form that compiles', ({ call, of }) => {
    const filled = call
      .replace('cidr("|")', 'cidr("::/0")')
      .replace('"|"', '"1h"')
      .replace(/\|$/, '')
      .replace('|', 'b')
      .replaceAll(/, (?=[,)])/g, ', b');
    const target = of === undefined ? '' : of.includes('optional') ? 'a.?b.' : 'a.';
    const whole = target + filled.replace(/^or\(b\)/, 'or(a.?c).value()');
    expect(() => loweredIn('cel', `dyn(${whole}) != ""`)).not.toThrow();
  });
});

it('the table for the docs shows the overloads and the example', () => {
  expect(functionTable()).toContain(
    '| `size(text \\| bytes \\| list \\| object)` | the length of a string, a list or an object | `size(items)` is `2` for `{"items":[7,8]}` |\n',
  );
});
