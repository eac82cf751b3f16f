/** When a check has read too little of its sample to count as one. */
import { expect, it } from 'vitest';
import { whyTrialIncomplete } from '../../../../src/views/http/check/sample-gap.js';
import type { RangeRead } from '../../../../src/api/preview.js';

const gapAfter = (stop: RangeRead['stop'], examined: number): string | undefined =>
  whyTrialIncomplete({ stop, examined } as RangeRead);

it('takes a trial that is cut short before 100 records for no check', () => {
  expect(gapAfter('deadline', 0)).toMatch(/^None was read in time/);
  expect(gapAfter('deadline', 99)).toMatch(/after only 99/);
  expect(gapAfter('cancelled', 3)).toMatch(/after only 3/);
  expect(gapAfter('deadline', 100)).toBeUndefined();
});

it('takes a small topic, or a few large records, for a whole sample', () => {
  expect(gapAfter('end_of_visible', 3)).toBeUndefined();
  expect(gapAfter('budget', 3)).toBeUndefined();
});
