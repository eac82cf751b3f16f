/** What a catalog holds at most (docs/contract/catalog.md §2 "Limits"). */
import { expect, it } from 'vitest';
import type { Mutation } from '../../../src/server/catalog/catalog.js';
import { type CatalogLimits, DEFAULT_SETTINGS } from '../../../src/server/catalog/settings.js';
import { GROUP, OPEN, openScene, OTHER, PAID } from '../../support/catalog/catalog-scene.js';
import { bytesOf } from '../../support/catalog/catalog-model.js';

const REGISTER = { kind: 'register', name: 'more', description: '', definition: PAID } as const;
const REVISE = { kind: 'revise', filter_id: 1, expected_revision: 1, definition: OPEN } as const;

const BYTES = bytesOf(PAID);

const CASES: readonly [keyof CatalogLimits, number, number, Mutation][] = [
  ['definitions', 1, 2, REGISTER],
  ['revisions_per_filter', 1, 2, REVISE],
  ['group_identities', 1, 2, { kind: 'create_group', group: OTHER, source_generation: '' }],
  ['revision_bytes', 2 * BYTES - 1, 2 * BYTES, REGISTER],
  ['revision_bytes', 2 * BYTES - 1, 2 * BYTES, REVISE],
];

it.each(CASES)('%s past %i are refused, and say so for ever', async (name, limit, given, mutation) => {
  const scene = await openScene({ limits: { ...DEFAULT_SETTINGS.limits, [name]: limit } });
  await scene.register('first');
  await scene.createGroup();
  // Deleting makes no room for a revision.
  const detail = expect.stringContaining(name === 'revisions_per_filter' ? 'Register a new filter' : 'Delete unused');
  const problem = { code: 'capacity_exhausted', detail, limit, given, retryable: false };
  expect(await scene.rejected(mutation, { operation_id: '99' })).toMatchObject(problem);
  await scene.done({ kind: 'drop', filter_id: 1 });
  await scene.done({ kind: 'delete_group', group: GROUP });
  expect(await scene.rejected(mutation, { operation_id: '99' })).toMatchObject(problem);
  // Room was made, for another operation.
  if (mutation.kind !== 'revise') expect(await scene.apply(mutation)).toMatchObject({ status: 'applied' });
});

it.each(CASES)('%s have no limit at 0', async (name, _limit, _given, mutation) => {
  const scene = await openScene({ limits: { ...DEFAULT_SETTINGS.limits, [name]: 0 } });
  await scene.register('first');
  await scene.createGroup();
  expect(await scene.apply(mutation)).toMatchObject({ status: 'applied' });
});

it('configuring a group counts as a filter, and leaves the group as it was where there is no room', async () => {
  const scene = await openScene({ limits: { ...DEFAULT_SETTINGS.limits, definitions: 1 } });
  await scene.register('first');
  const group = await scene.createGroup();
  const configure = { kind: 'configure_group', group: GROUP, use: { definition: PAID } } as const;
  expect(await scene.rejected(configure)).toMatchObject({ code: 'capacity_exhausted', limit: 1, given: 2 });
  expect(await scene.catalog.group(GROUP)).toEqual(group);
});
