/**
 * The program over every engine against the oracle on seeded random filters of `net` and `iii`. `TEST_SEED`
 * chooses another run; a failure names the seed, the engine, the filter and the record.
 */
import { describe, expect, it } from 'vitest';
import { VERDICT_NAMES } from '../../../src/core/record/verdict.js';
import { fuzzScale, fuzzSeed } from '../../support/fuzz-mode.js';
import { runLanguageDifferential } from '../../support/filter/language-differential.js';
import { releaseTest } from '../../support/release-test.js';

const SEED = fuzzSeed(60_417);
const PAIRS = fuzzScale(40_000, 250_000);

describe.each(['net', 'iii'] as const)(`oracle and engines on %s, seed ${SEED},`, (dialect) => {
  const spread = runLanguageDifferential(dialect, SEED, PAIRS);

  it(`agree on ${PAIRS} pairs`, () => {
    expect(spread.pairs).toBeGreaterThanOrEqual(PAIRS);
  });

  it.each(VERDICT_NAMES)('meet the verdict %s in at least 3 %% of the pairs', (verdict) => {
    expect((spread.verdicts.get(verdict) ?? 0) / spread.pairs).toBeGreaterThanOrEqual(0.03);
  });

  releaseTest('meet every fault of a payload', () => {
    expect([...spread.reasons.keys()]).toEqual(expect.arrayContaining(['malformed', 'too_large', 'too_deep']));
  });
});
