/** When a check has read too little of its sample to count as one. */
import { expect, it } from 'vitest';
import { replyWithHints, whyTrialIncomplete } from '../../../../src/views/http/check/sample-gap.js';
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

it('reports no hint of a trial that ended early, if the records that it lacks fit the filter', () => {
  const read = (examined: number, ...hints: string[]) => ({ examined, hints }) as RangeRead & { hints: string[] };
  const [early, whole] = [read(600, 'no area'), read(1000, 'no area')];
  expect(replyWithHints(read(1000), early).hints).toEqual([]);
  expect(replyWithHints(read(1000), whole)).toBe(whole);
  expect(replyWithHints(read(1000, 'quotes a hidden field'), early)).toBe(early);
  expect(replyWithHints(whole, undefined)).toBe(whole);
});
