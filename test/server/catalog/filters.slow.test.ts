/** The life of saved filters (docs/contract/catalog.md §1, §2). */
import { expect, it } from 'vitest';
import { DEFAULT_SETTINGS } from '../../../src/server/catalog/settings.js';
import { GROUP, OPEN, openScene, OTHER, PAID, refusalOf } from '../../support/catalog/catalog-scene.js';

it('a dropped filter reserves its name until its tombstone goes, and its id for ever', async () => {
  const scene = await openScene({ limits: { ...DEFAULT_SETTINGS.limits, tombstones: 1 } });
  const first = await scene.register('paid');
  await scene.done({ kind: 'drop', filter_id: first.id });
  expect(await scene.rejected({ kind: 'register', name: 'paid', description: '', definition: PAID })).toMatchObject({
    code: 'conflict',
    field: '/name',
  });
  const second = await scene.register('open');
  await scene.done({ kind: 'drop', filter_id: second.id });
  expect(await refusalOf(scene.catalog.filter(first.id))).toMatchObject({ code: 'not_found' });
  expect((await scene.register('paid')).id).toBe(second.id + 1);
});

it('an archived filter takes nothing new while the group bound to it goes on', async () => {
  const scene = await openScene();
  await scene.createGroup();
  await scene.createGroup(OTHER);
  const { id } = await scene.register('paid');
  const bound = await scene.done({ kind: 'bind', group: GROUP, filter_id: id, revision: 1 });
  await scene.done({ kind: 'archive', filter_id: id });
  expect(await scene.catalog.policy(GROUP, 'g1')).toMatchObject({ policy_generation: bound.policy_generation });
  for (const mutation of [
    { kind: 'bind', group: OTHER, filter_id: id, revision: 1 },
    { kind: 'configure_group', group: OTHER, use: { filter_id: id, revision: 1 } },
    { kind: 'revise', filter_id: id, expected_revision: 1, definition: OPEN },
  ] as const) {
    expect(await scene.rejected(mutation)).toMatchObject({ code: 'conflict' });
  }
});

it('dropping a filter releases every group that runs it, but only if that is confirmed', async () => {
  const scene = await openScene();
  const { id } = await scene.register('paid');
  for (const group of [GROUP, OTHER]) {
    await scene.createGroup(group);
    await scene.done({ kind: 'bind', group, filter_id: id, revision: 1 });
  }
  expect(await scene.rejected({ kind: 'drop', filter_id: id })).toMatchObject({ code: 'conflict', given: 2 });
  await scene.done({ kind: 'drop', filter_id: id, unused: false });
  for (const group of [GROUP, OTHER]) {
    const released = await scene.catalog.group(group);
    expect(released.policy_generation).toBe(3);
    expect(released.binding).toBeUndefined();
  }
  expect(await refusalOf(scene.catalog.revision(id, 1))).toMatchObject({ code: 'not_found' });
});

it('a revision is a draft: what is bound keeps running', async () => {
  const scene = await openScene();
  await scene.createGroup();
  const { id } = await scene.register('paid');
  await scene.done({ kind: 'bind', group: GROUP, filter_id: id, revision: 1 });
  await scene.done({ kind: 'revise', filter_id: id, expected_revision: 1, definition: OPEN });
  expect(await scene.catalog.policy(GROUP, 'g1')).toMatchObject({ policy_generation: 2, revision: { revision: 1 } });
  const late = { kind: 'revise', filter_id: id, expected_revision: 1, definition: OPEN } as const;
  expect(await scene.rejected(late)).toMatchObject({ code: 'conflict', field: '/expected_revision' });
});

it('a paused revision refuses reads, takes acknowledgments, and is the same policy afterwards', async () => {
  const scene = await openScene();
  await scene.createGroup();
  const { id } = await scene.register('paid');
  await scene.done({ kind: 'bind', group: GROUP, filter_id: id, revision: 1 });
  const page = await scene.page();
  await scene.done({ kind: 'set_revision_enabled', filter_id: id, revision: 1, enabled: false });
  expect(await refusalOf(scene.catalog.policy(GROUP, 'g1'))).toMatchObject({ code: 'revision_disabled' });
  expect(await scene.catalog.acknowledge(page, () => undefined)).toEqual({ offset: 10 });
  await scene.done({ kind: 'set_revision_enabled', filter_id: id, revision: 1, enabled: true });
  expect(await scene.catalog.policy(GROUP, 'g1')).toMatchObject({ policy_generation: page.policy_generation });
});

it('a change on a condition is refused once the object was changed', async () => {
  const scene = await openScene();
  const { id, changed_at } = await scene.register('paid');
  const describe = (description: string) => ({ kind: 'describe', filter_id: id, description }) as const;
  const seen = { if_changed_at: [changed_at] };
  expect(await scene.apply(describe('first'), seen)).toMatchObject({ status: 'applied' });
  expect(await scene.rejected(describe('second'), seen)).toMatchObject({ code: 'conflict', given: changed_at + 1 });
});

it.each([
  ['', /letter or a digit/],
  ['-a', /letter or a digit/],
  ['a b', /letter or a digit/],
  ['é', /letter or a digit/],
  ['a\0', /U\+0000/],
  ['a'.repeat(129), /128 bytes/],
])('the name %j is refused', async (name, detail) => {
  const scene = await openScene();
  const problem = await scene.rejected({ kind: 'register', name, description: '', definition: PAID });
  expect(problem).toMatchObject({ code: 'invalid_request', field: '/name', detail: expect.stringMatching(detail) });
});

it('a list is paged newest first and stays in order while the catalog changes', async () => {
  const scene = await openScene();
  for (const name of ['a_1', 'a_2', 'b', 'a_3']) await scene.register(name);
  const names = async (query: { before_id?: number; name_contains?: string; state?: 'dropped' }): Promise<string[]> =>
    (await scene.catalog.listFilters({ page_size: 2, ...query })).map(({ name }) => name);
  expect(await names({})).toEqual(['a_3', 'b']);
  await scene.register('a_4');
  await scene.done({ kind: 'drop', filter_id: 3 });
  expect(await names({ before_id: 3 })).toEqual(['a_2', 'a_1']);
  expect(await names({ name_contains: '_' })).toEqual(['a_4', 'a_3']);
  expect(await names({ name_contains: 'A' })).toEqual([]);
  expect(await names({ state: 'dropped' })).toEqual(['b']);
  expect(await refusalOf(scene.catalog.listFilters({ page_size: 201 }))).toMatchObject({ limit: 200, given: 201 });
});
