/** Compares both evaluators with `@bufbuild/cel` on random conditions. `cel-go.release.test.ts` tries far more. */
import { describe, expect, it } from 'vitest';
import { Refusal } from '../../../../../src/core/error-codes.js';
import { FUZZ_SUITE, fuzzScale, fuzzSeed } from '../../../../support/fuzz-mode.js';
import { Seeded } from '../../../../support/random/seeded.js';
import { compiled } from './judge.js';
import { compareWithPeer, describeQuestion } from './peers/compare.js';
import { STANDARD_GRAMMAR } from './peers/grammars.js';
import { askLibrary } from './peers/library.js';
import { FORMATS, randomRecord } from './peers/records.js';
import { randomExpression } from './random-expression.js';

const EXPRESSIONS = fuzzScale(6000, 60_000);

describe('random expressions', FUZZ_SUITE, () => {
  it.each(FORMATS)(`get the library's answer in ${EXPRESSIONS} cases of %s`, (format) => {
    const random = new Seeded(fuzzSeed(18));
    const counts = new Map<string, number>();
    const differences: string[] = [];
    for (let round = 0; round < EXPRESSIONS && differences.length < 10; round++) {
      const text = randomExpression(random, STANDARD_GRAMMAR);
      // To the library, the message `o` is no map, so the map `m` takes its place.
      const question = {
        text: format === 'json' ? text : text.replaceAll(/(?<![\w.])o(?![\w.])/g, 'm'),
        record: randomRecord(random, format),
      };
      const wanted = askLibrary(question);
      const comparison = compareWithPeer(question, wanted);
      if (comparison !== 'same')
        differences.push(`${comparison}, but ${wanted.text} in the library: ${describeQuestion(question)}`);
      const answer = wanted.type === 'error' ? 'error' : wanted.text;
      counts.set(answer, (counts.get(answer) ?? 0) + 1);
    }
    expect(differences).toEqual([]);
    for (const answer of ['true', 'false', 'error']) expect(counts.get(answer)).toBeGreaterThan(EXPRESSIONS / 12);
  });

  it('are refused with a position when damaged, or else mean the same as their canonical text', () => {
    const random = new Seeded(fuzzSeed(19));
    const pieces = ['', '', ' in ', '//', '1e', '0x', '!!', '--', ...'()[]{}.,?:!-"\'\\ \nu1é'];
    let accepted = 0;
    for (let round = 0; round < fuzzScale(4000, 200_000); round++) {
      const whole = randomExpression(random);
      const at = random.below(whole.length + 1);
      const text = whole.slice(0, at) + random.pick(pieces) + whole.slice(at + random.below(3));
      let filter;
      try {
        filter = compiled(text);
      } catch (thrown) {
        expect(thrown, text).toBeInstanceOf(Refusal);
        expect((thrown as Refusal).problem.position, text).toBeLessThanOrEqual(Buffer.byteLength(text));
        continue;
      }
      const again = compiled(filter.canonical);
      expect([again.digest, again.lowered.root], text).toEqual([filter.digest, filter.lowered.root]);
      accepted += 1;
    }
    expect(accepted).toBeGreaterThan(fuzzScale(400));
  });
});
