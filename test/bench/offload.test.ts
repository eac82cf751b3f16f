/** `bench:offload` prints no figure unless its sides agree. */
import { expect, it } from 'vitest';
import { checkSelections } from '../../bench/offload/report.js';

const turnWith = (last = {}): any => ({
  readings: [{}, {}, {}, last].map((change) => ({ selected: 3, checksum: 7, ...change })),
});

it.each([{ selected: 2 }, { checksum: 8 }])('a group that differs in %o is named, with its partition', (change) => {
  const agreed = [turnWith(), turnWith()];
  expect(() => checkSelections(agreed, agreed)).not.toThrow();
  expect(() => checkSelections(agreed, [turnWith(), turnWith(change)])).toThrow('In partition 1, heavy-cargo got');
});
