/**
 * Compares both evaluators with cel-go on random expressions over JSON, proto2 and proto3 records. Where cel-go gives a
 * value, Winnow gives the same or refuses the filter. Where cel-go reports an error, Winnow's value is unknown. Only
 * the differences in the manual's table are allowed.
 */
import { readFileSync } from 'node:fs';
import { beforeAll, describe, expect, it } from 'vitest';
import { FUZZ_SUITE, fuzzSeed } from '../../../../support/fuzz-mode.js';
import { Seeded } from '../../../../support/random/seeded.js';
import { type Answer, askCelGo } from './peers/cel-go.js';
import { compareWithPeer, type Comparison, describeQuestion, type Question } from './peers/compare.js';
import { DIFFERENCES, findAllowances, OWN_FUNCTIONS, SAMPLE } from './peers/differences.js';
import { randomQuestions, sweepQuestions } from './peers/questions.js';
import { FORMATS } from './peers/records.js';

const EXPRESSIONS = 6000;

interface Outcome extends Answer {
  readonly question: Question;
  readonly comparison: Comparison;
}

function compareAll(questions: readonly Question[]): Outcome[] {
  return askCelGo(questions).map((answer, at) => {
    const question = questions[at]!;
    return { ...answer, question, comparison: compareWithPeer(question, answer.result) };
  });
}

function isDifferent({ comparison }: Outcome): boolean {
  return comparison === 'other' || comparison === 'unknown';
}

/** Describes the 30 shortest expressions whose difference no allowance covers. */
function describeUnlisted(outcomes: readonly Outcome[]): string[] {
  return outcomes
    .filter((one) => isDifferent(one) && findAllowances(one.question, one).length === 0)
    .toSorted((a, b) => a.question.text.length - b.question.text.length)
    .slice(0, 30)
    .map(
      ({ question, result, comparison }) =>
        `${comparison}, but ${result.text} in cel-go: ${describeQuestion(question)}`,
    );
}

/** Returns the cells of the table under a heading, without the table's head. */
function readTable(page: string, heading: string): string[][] {
  const [section] = readFileSync(page, 'utf8').split(`# ${heading}\n`)[1]!.split('\n#');
  const lines = section!.split('\n').filter((line) => line.startsWith('| '));
  return lines.slice(1).map((line) => line.slice(2, -2).split(' | '));
}

describe(`${EXPRESSIONS} random expressions`, FUZZ_SUITE, () => {
  let outcomes: Outcome[] = [];
  beforeAll(() => {
    outcomes = compareAll(randomQuestions(new Seeded(fuzzSeed(27)), EXPRESSIONS));
  }, FUZZ_SUITE.timeout);

  it("get cel-go's result or a refusal, except as the manual lists", () => {
    expect(describeUnlisted(outcomes)).toEqual([]);
  });

  it.each(FORMATS)(
    'are often true, false, another value or an error in %s, and seldom refused or excused',
    (format) => {
      const own = outcomes.filter(({ question }) => question.record.format === format);
      const shareOf = (holds: (one: Outcome) => boolean): number => own.filter(holds).length / own.length;
      const kindOf = ({ result: { type, text } }: Outcome): string =>
        type === 'bool' ? text : type === 'error' ? type : 'value';
      for (const kind of ['true', 'false', 'value', 'error'])
        expect(
          shareOf((one) => one.comparison === 'same' && kindOf(one) === kind),
          kind,
        ).toBeGreaterThan(0.05);
      expect(shareOf((one) => one.comparison === 'refused' && kindOf(one) !== 'error')).toBeLessThan(0.02);
      expect(shareOf((one) => one.comparison === 'refused')).toBeLessThan(0.1);
      expect(shareOf(isDifferent)).toBeLessThan(0.08);
    },
  );

  it('get the same value from every documented function that cel-go has', () => {
    const documented = readTable('docs/reference/cel-functions.md', 'CEL functions').map(([calls]) =>
      /((?:^`|\.)?(?:(?:base64|strings|ip|math)\.)?\w+)\(/.exec(calls!)![1]!.replace(/^[`.]/, ''),
    );
    // The last step is the outermost one, so its value is the one that was compared.
    const agreed = outcomes.filter(({ comparison, result }) => comparison === 'same' && result.type !== 'error');
    const evaluated = new Set(agreed.map(({ steps }) => steps.at(-1)?.name));
    // `or` gives an optional, which is compared only through `orValue`.
    if (agreed.some(({ steps }) => steps.some(({ name, result }) => name === 'or' && result.type !== 'error')))
      evaluated.add('or');
    expect(documented.filter((name) => !evaluated.has(name))).toEqual(OWN_FUNCTIONS);
  });
});

it("each conversion of each edge value gets cel-go's result, except as the manual lists", FUZZ_SUITE, () => {
  expect(describeUnlisted(compareAll(sweepQuestions()))).toEqual([]);
});

describe("the manual's table of differences", () => {
  it('has the rows and examples of the allowances, each with a reason', () => {
    const rows = readTable('docs/contract/expressions.md', 'Differences from cel-go');
    expect(rows).toEqual(
      Object.entries(DIFFERENCES).map(([name, allowances]) => [
        name,
        allowances.map(({ example, isUnknown }) => `\`${example}\`${isUnknown ? ' is unknown' : ''}`).join('<br>'),
        expect.stringMatching(/.{30}\.$/),
      ]),
    );
  });

  it.each(Object.values(DIFFERENCES).flat())('shows a real difference in $example', (allowance) => {
    const question = { text: allowance.example, record: SAMPLE };
    const [outcome] = compareAll([question]) as [Outcome];
    expect(compareWithPeer(question, { type: 'bool', text: 'true' })).toBe(allowance.isUnknown ? 'unknown' : 'same');
    expect(isDifferent(outcome)).toBe(true);
    expect(findAllowances(question, outcome)).toContain(allowance);
  });
});
