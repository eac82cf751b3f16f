/** The table of filter languages: which names compile, what a refusal of others says, and that a line is all it takes. */
import { describe, expect, it } from 'vitest';
import { compileFilter, DEFAULT_DIALECT, DIALECTS, dialectTable } from '../../../src/engine/filter/dialect/dialects.js';
import { problemFrom } from '../../support/refused.js';
import { cachedRegexEngine } from '../../support/filter/regex-engine.js';

const options = { strict: false, regex: cachedRegexEngine };
const filter = '{"v":1,"evaluator_version":1,"expr":{"present":"a"},"codec":"json"}';
const laser = DIALECTS.get('laser')!;

describe('a dialect name', () => {
  it('compiles where it is known', () => {
    expect(compileFilter('laser', filter, options).summary.paths).toEqual(['a']);
  });

  it('is laser where nobody says', () => {
    expect(DEFAULT_DIALECT).toBe('laser');
  });

  it.each(['', 'LASER', 'sql', '__proto__', 'x'.repeat(500)])('%j is refused with those that are known', (name) => {
    const problem = problemFrom(() => compileFilter(name, filter, options));
    expect(problem.code).toBe('invalid_request');
    expect(problem.detail).toContain(`one of ${[...DIALECTS.keys()].join(', ')}.`);
    expect(String(problem.given).length).toBeLessThan(70);
  });
});

describe('the table of dialects', () => {
  it('is in the order of their codes, which continuations of earlier versions carry', () => {
    expect([...DIALECTS.values()].map(({ name, code }) => [name, code])).toEqual([
      ['laser', 1],
      ['net', 2],
      ['iii', 3],
      ['cel', 4],
    ]);
    const older = { ...laser, name: 'older', code: 7 };
    expect([...dialectTable([older, laser]).keys()]).toEqual(['laser', 'older']);
  });

  it('takes no name and no code twice, and only codes of a byte', () => {
    expect(() => dialectTable([laser, { ...laser, code: 2 }])).toThrow('taken');
    expect(() => dialectTable([laser, { ...laser, name: 'other' }])).toThrow('taken');
    for (const code of [0, 256, 1.5, Number.NaN])
      expect(() => dialectTable([{ ...laser, code }])).toThrow('from 1 to 255');
  });
});
