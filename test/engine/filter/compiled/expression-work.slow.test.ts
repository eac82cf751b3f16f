/** Both evaluators count work alike. The bound is lowered here so far that ordinary records end on both sides of it. */
import { expect, it, vi } from 'vitest';
import { compareExpressions } from '../../../support/filter/expression-differential.js';
import { fuzzScale, fuzzSeed } from '../../../support/fuzz-mode.js';

vi.mock('../../../../src/core/limits/expression-limits.js', async (original) => ({
  ...(await original<object>()),
  EXPRESSION_WORK_MAX: 140,
}));

it('runs out of work on the same records as the oracle, and no shortcut hides that', () => {
  const shares = compareExpressions(fuzzSeed(3), fuzzScale(10_000, 200_000));
  expect(shares['too_large']).toBeGreaterThan(0.03);
  expect(shares['selected']).toBeGreaterThan(0.03);
});
