/** The corpora of validation and of the normal form, whole: a lost case fails by the counts. */
import { describe, expect, it } from 'vitest';
import { compileIii } from '../../../../../src/engine/filter/dialect/iii/compile.js';
import { corpus } from '../../../../support/jsonl.js';
import { problemFrom } from '../../../../support/refused.js';
import { cachedRegexEngine } from '../../../../support/filter/regex-engine.js';

const options = { strict: true, regex: cachedRegexEngine };

interface ValidateCase {
  readonly id: string;
  readonly filter: unknown;
  readonly valid: boolean;
  readonly code?: string;
}

interface NormalizeCase {
  readonly id: string;
  readonly filter: unknown;
  readonly normal: string;
}

describe('iii-validate', () => {
  const cases = corpus<ValidateCase>('iii-validate');

  it('has all 59 cases', () => {
    expect(cases).toHaveLength(59);
  });

  it.each(cases)('$id: $filter', ({ filter, valid, code }) => {
    const text = JSON.stringify(filter);
    if (valid) {
      expect(compileIii(text, options).digest).toMatch(/^[0-9a-f]{64}$/);
      return;
    }
    const problem = problemFrom(() => compileIii(text, options));
    expect(problem).toMatchObject({ code: 'invalid_request', filter_code: code });
    expect(problem.field).toMatch(/^(\/|$)/);
    expect(problem.position).toBeLessThan(Buffer.byteLength(text));
  });
});

describe('iii-normalize', () => {
  const cases = corpus<NormalizeCase>('iii-normalize');

  it('has all 14 cases', () => {
    expect(cases).toHaveLength(14);
  });

  it.each(cases)('$id: $filter', ({ filter, normal }) => {
    const compiled = compileIii(JSON.stringify(filter), options);
    expect(compiled.canonical).toBe(normal);
    expect(compileIii(normal, options)).toEqual(compiled);
  });
});
