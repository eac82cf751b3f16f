/** Where a group goes on in one partition, after it has moved between a base and its view. */
import { expect, it } from 'vitest';
import { planOffset } from '../../../src/views/positions/plans/copy-plan.js';

const range = { start: 10, end: 100 };
const commit = (offset: number) => ({ commit: offset });
const none = undefined;

it.each([
  ['a commit is copied', commit(50), none, none, 50, 'commit'],
  ["a commit wins over the consumers' setting", commit(50), none, 'latest', 50, 'commit'],
  ['a commit below the log start becomes the start', commit(3), none, 'latest', 10, 'log_start'],
  ["the destination's commit stays if the source has none", none, commit(20), 'latest', 20, 'kept'],
  ['that commit is not left below the log start either', none, commit(3), none, 10, 'log_start'],
  ['a latest group without a commit gets the end', none, none, 'latest', 100, 'log_end'],
  ['without the setting, a partition without a commit gets none', none, none, none, none, 'none'],
] as const)('%s', (_name, source = {}, destination = {}, policy, offset, basis) => {
  const planned = planOffset({ source, destination, range }, policy);
  expect([planned.offset, planned.basis]).toEqual([offset, basis]);
});
