/** `bench:offload` prints no figure unless its sides agree. */
import { expect, it } from 'vitest';
import { checkSelections, type SideResult } from '../../bench/server/offload/report.js';

const GROUPS = [{ name: 'rare' }, { name: 'common' }];

const turnWith = (last = {}): any => ({
  readings: [{}, last].map((change) => ({ selected: 3, checksum: 7, ...change })),
});

it.each([
  ['turns', { selected: 2 }],
  ['turns', { checksum: 8 }],
  ['besideQuiet', { checksum: 8 }],
])('a group that differs in %s by %o is named, with its turn and its side', (turns, change) => {
  const agreed: SideResult = { name: 'a', turns: [turnWith(), turnWith()], besideQuiet: [turnWith(), turnWith()] };
  const differing = { ...agreed, name: 'c', [turns]: [turnWith(), turnWith(change)] };
  expect(() => checkSelections(GROUPS, [agreed, agreed])).not.toThrow();
  expect(() => checkSelections(GROUPS, [agreed, agreed, differing])).toThrow(/^In turn 1, common got .* on "c"/);
});
