/** The literal texts that every match of a regex contains. */
import { describe, expect, it } from 'vitest';
import { findRequiredLiterals } from '../../../../src/engine/filter/text/pattern-literals.js';
import { runLiteralDifferential } from '../../../support/filter/literal-differential.js';
import { fuzzScale, fuzzSeed } from '../../../support/fuzz-mode.js';

const SEED = fuzzSeed(29);

describe('the required literals of a regex', () => {
  it.each([
    ['^user[0-9]*77@', [['user'], ['77@']]],
    [String.raw`^(GET|PUT) /api/v\d`, [[' /api/v'], ['GET', 'PUT']]],
    ['error|time ?out', [['error', 'time']]],
    [String.raw`example\.com$`, [['example.com']]],
    ['colou?r', [['colo'], ['r']]],
    ['ab+c', [['ab'], ['c']]],
    ['(abc)*d(?:ef){2}', [['ef'], ['d']]],
    ['a.bb.ccc', [['ccc'], ['bb']]],
  ])('of %s are %j', (pattern, choices) => {
    expect(findRequiredLiterals(pattern, false)).toEqual(choices);
  });

  it.each(['', String.raw`^\d+$`, 'a|', 'a|[bc]', '(ab)?', 'a{0,2}', '(?i)ab', 'a|b|c|d|e|f|g|h|i'])(
    'are none for /%s/',
    (pattern) => {
      expect(findRequiredLiterals(pattern, false)).toEqual([]);
    },
  );

  it('are none if case is ignored', () => {
    expect(findRequiredLiterals('ab', true)).toEqual([]);
  });

  it(`are in every subject that the engine matches (seed ${SEED})`, () => {
    expect(runLiteralDifferential(SEED, fuzzScale(8_000))).toBeGreaterThan(fuzzScale(6_000));
  });
});
