/** Groups, their identities, and what they may run (docs/contract/catalog.md §1, §2). */
import { expect, it } from 'vitest';
import { GROUP, OPEN, openScene, OTHER, PAID, PAID_CBOR, refusalOf } from '../../support/catalog/catalog-scene.js';

const PAID_IN_GROUP = { kind: 'configure_group', group: GROUP, use: { definition: PAID } } as const;
const OPEN_IN_GROUP = { kind: 'configure_group', group: GROUP, use: { definition: OPEN } } as const;

it.each([
  ['deleted and created again', 'g1', true],
  ['of another generation of its source', 'g2', false],
])('a group %s inherits nothing', async (_, generation, isDeleted) => {
  const scene = await openScene();
  const before = await scene.createGroup();
  await scene.done(PAID_IN_GROUP);
  const page = await scene.page();
  await scene.catalog.acknowledge(page, () => undefined);
  if (isDeleted) await scene.done({ kind: 'delete_group', group: GROUP });
  const after = await scene.createGroup(GROUP, generation);

  expect(after.identity.group_id).toBeGreaterThan(before.identity.group_id);
  expect(after.binding).toBeUndefined();
  expect(await scene.catalog.offsets(GROUP)).toEqual(new Map());
  const code = isDeleted ? 'conflict' : 'source_changed';
  expect(await refusalOf(scene.catalog.acknowledge(page, () => undefined))).toMatchObject({ code });
  expect(await scene.done(OPEN_IN_GROUP)).toMatchObject({ binding: { digest: OPEN.digest } });
});

it('a group that is created again as it is stays as it is', async () => {
  const scene = await openScene();
  const group = await scene.createGroup();
  expect(await scene.createGroup()).toEqual(group);
  expect(await scene.createGroup(GROUP, 'g1', group.identity.group_id)).toEqual(group);
  expect(await scene.catalog.position()).toBe(1);
});

it('the catalog gives no id that a group ever had, and takes none again', async () => {
  const scene = await openScene();
  await scene.createGroup(GROUP, 'g1', 1);
  await scene.createGroup(GROUP, 'g1', 2);
  expect((await scene.createGroup(OTHER)).identity.group_id).toBe(3);
  const again = { kind: 'create_group', group: GROUP, source_generation: 'g1', group_id: 1 } as const;
  expect(await scene.rejected(again)).toMatchObject({ code: 'conflict', field: '/group_id' });
});

it.each(['release', 'delete_group_filter'] as const)('after a %s a group may run only what it ran', async (kind) => {
  const scene = await openScene();
  await scene.createGroup();
  await scene.done(PAID_IN_GROUP);
  await scene.done({ kind, group: GROUP });
  const shared = await scene.register('open', OPEN);
  for (const mutation of [
    OPEN_IN_GROUP,
    { kind: 'bind', group: GROUP, filter_id: shared.id, revision: 1 },
    // The same digest, which selects other records under another codec.
    { kind: 'configure_group', group: GROUP, use: { definition: PAID_CBOR } },
  ] as const) {
    expect(await scene.rejected(mutation)).toMatchObject({ code: 'conflict' });
  }
  expect(await scene.done(PAID_IN_GROUP)).toMatchObject({ policy_generation: 4 });
});

it('configuring a group as it is changes nothing; with another filter it is a conflict', async () => {
  const scene = await openScene();
  await scene.createGroup();
  const bound = await scene.done(PAID_IN_GROUP);
  const position = await scene.catalog.position();
  const shared = await scene.register('paid');
  expect(await scene.done(PAID_IN_GROUP)).toEqual(bound);
  const use = { filter_id: shared.id, revision: 1 };
  expect(await scene.done({ kind: 'configure_group', group: GROUP, use })).toEqual(bound);
  expect(await scene.catalog.position()).toBe(position + 1);
  expect(await scene.rejected(OPEN_IN_GROUP)).toMatchObject({ code: 'conflict' });
});

it('a released filter stays saved, and is bound again rather than saved twice', async () => {
  const scene = await openScene();
  await scene.createGroup();
  const { binding } = await scene.done(PAID_IN_GROUP);
  await scene.done({ kind: 'release', group: GROUP });
  expect(await scene.catalog.listFilters({ page_size: 9, owner: GROUP })).toMatchObject([{ id: binding!.filter_id }]);
  expect((await scene.done(PAID_IN_GROUP)).binding).toMatchObject({ filter_id: binding!.filter_id, revision: 1 });
});

it("a group's own filter is bound to no other group, and goes with its group", async () => {
  const scene = await openScene();
  await scene.createGroup();
  await scene.createGroup(OTHER);
  const { binding } = await scene.done(PAID_IN_GROUP);
  const { filter_id } = binding!;
  const stolen = { kind: 'bind', group: OTHER, filter_id, revision: 1 } as const;
  expect(await scene.rejected(stolen)).toMatchObject({ code: 'conflict', field: '/filter_id' });
  await scene.done({ kind: 'delete_group', group: GROUP });
  expect(await scene.catalog.filter(filter_id)).toMatchObject({ state: 'dropped', owner: GROUP });
});

it("a group's own filter finds a name also where somebody took the one it would have", async () => {
  const scene = await openScene();
  await scene.createGroup();
  await scene.register('group-filter-2');
  const { binding } = await scene.done(PAID_IN_GROUP);
  expect(await scene.catalog.filter(binding!.filter_id)).toMatchObject({ id: 2, name: 'group-filter-2-2' });
});

it('what was meant for another identity or digest is refused', async () => {
  const scene = await openScene();
  const { identity } = await scene.createGroup();
  await scene.done(PAID_IN_GROUP);
  const unbind = { kind: 'unbind', group: GROUP, expected_digest: PAID.digest } as const;
  const recreated = { ...identity, group_id: identity.group_id + 1 };
  const purged = { ...identity, source_generation: 'g0' };
  expect(await scene.rejected({ ...unbind, expected_identity: recreated })).toMatchObject({ code: 'conflict' });
  expect(await scene.rejected({ ...unbind, expected_identity: purged })).toMatchObject({ code: 'source_changed' });
  expect(await scene.rejected({ ...unbind, expected_digest: OPEN.digest })).toMatchObject({
    code: 'conflict',
    field: '/expected_digest',
  });
  expect(await scene.done({ ...unbind, expected_identity: identity })).toMatchObject({ policy_generation: 3 });
  expect(await scene.rejected(unbind)).toMatchObject({ code: 'not_found' });
});
