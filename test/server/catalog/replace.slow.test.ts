/** Replacing a group's filter, and creating a group with one (docs/contract/catalog.md §2). Each is one change. */
import { describe, expect, it } from 'vitest';
import type { Definition } from '../../../src/server/catalog/catalog.js';
import { DEFAULT_SETTINGS } from '../../../src/server/catalog/settings.js';
import { GROUP, OPEN, openScene, OTHER, PAID, refusalOf } from '../../support/catalog/catalog-scene.js';

const CONFIGURE = { kind: 'configure_group', group: GROUP, use: { definition: PAID } } as const;
const CREATE = { ...CONFIGURE, create: { source_generation: 'g1' } } as const;
const replacedBy = (definition: Definition) => ({ ...CONFIGURE, use: { definition }, replace: true }) as const;
const allowed = (): void => undefined;

describe('replace', () => {
  it('keeps the identity, the offsets and the members', async () => {
    const scene = await openScene();
    const { catalog } = scene;
    const { identity } = await scene.done(CREATE);
    const beat = { group: GROUP, generation: 'g1', member: 'm', sequence: 1, held: [], lease_ms: 60_000 };
    await catalog.heartbeat({ ...beat, partitions: [0] }, allowed);
    await catalog.acknowledge(await scene.page(), allowed);
    expect((await scene.rejected({ ...CONFIGURE, use: { definition: OPEN } })).detail).toContain('--replace');

    const replaced = await scene.done(replacedBy(OPEN));
    expect(replaced).toMatchObject({ identity, policy_generation: 3, binding: { digest: OPEN.digest }, changed_at: 2 });
    expect(await scene.done(replacedBy(OPEN))).toEqual(replaced);
    expect(await catalog.offsets(GROUP)).toEqual(new Map([[0, 10]]));
    const page = { ...(await scene.page()), offset: 11, member: 'm' };
    expect(await catalog.acknowledge(page, allowed)).toEqual({ offset: 11 });
  });

  it('ends the pages, the fault and the pause of the old filter, even if that filter comes back', async () => {
    const scene = await openScene();
    const { catalog } = scene;
    const { binding } = await scene.done(CREATE);
    const page = await scene.page();
    const fault = { partition_id: 0, offset: 11, reason: 'malformed' };
    await catalog.progress.note([{ group: GROUP, generation: 'g1', policy: undefined, fault }]);
    await scene.done(replacedBy(OPEN));
    expect((await scene.done(replacedBy(PAID))).binding).toMatchObject({ revision: binding!.revision });
    expect(await refusalOf(catalog.acknowledge(page, allowed))).toMatchObject({ field: '/policy_generation' });
    expect((await catalog.progress.of(GROUP))!.faults.get(0)).toMatchObject({ isStuck: false });

    await scene.done({ kind: 'set_revision_enabled', filter_id: binding!.filter_id, revision: 1, enabled: false });
    await scene.done(replacedBy(OPEN));
    await scene.done(replacedBy(PAID));
    expect(await catalog.policy(GROUP, 'g1')).toMatchObject({ revision: { digest: PAID.digest, enabled: true } });
  });
});

describe('a change of validate', () => {
  const asked = (definition: Definition, beside: object) =>
    ({ ...CONFIGURE, use: { definition: { ...definition, beside: { ...definition.beside, ...beside } } } }) as const;
  const FAST = asked(PAID, { validate: 'candidates' });

  it('ends a fault, also if a read under the old value reports it late', async () => {
    const scene = await openScene();
    const { progress } = scene.catalog;
    const { identity, policy_generation, binding } = await scene.done(CREATE);
    const reader = { group: GROUP, generation: 'g1', policy: { group_id: identity.group_id, policy_generation } };
    const note = { ...reader, revision: binding, fault: { partition_id: 0, offset: 11, reason: 'malformed' } };
    expect(await progress.note([note])).toMatchObject([{ isStuck: true }]);
    expect(await scene.done(FAST)).toMatchObject({ policy_generation });
    await progress.note([note]);
    expect((await progress.of(GROUP))!.faults.get(0)).toMatchObject({ isStuck: false });
  });

  it("doesn't end a pause", async () => {
    const scene = await openScene();
    const { binding } = await scene.done(CREATE);
    await scene.done({ kind: 'set_revision_enabled', filter_id: binding!.filter_id, revision: 1, enabled: false });
    expect((await scene.rejected(FAST)).detail).toContain('is paused');
    expect(await scene.done(CONFIGURE)).toMatchObject({ binding });
  });

  it("isn't undone by a filter that only names another codec", async () => {
    const scene = await openScene();
    await scene.done(CREATE);
    await scene.done(FAST);
    await scene.done({ ...asked(PAID, { codec: 'auto' }), named_codec: 'auto' });
    const beside = { codec: 'auto', validate: 'candidates' };
    expect(await scene.catalog.policy(GROUP, 'g1')).toMatchObject({ revision: { beside } });
  });
});

describe('create', () => {
  it('leaves no group if the filter is refused, and no filter if the group is', async () => {
    const scene = await openScene({ limits: { ...DEFAULT_SETTINGS.limits, group_identities: 1 } });
    expect(await scene.rejected({ ...CREATE, use: { filter_id: 9, revision: 1 } })).toMatchObject({
      code: 'not_found',
    });
    expect(await refusalOf(scene.catalog.group(GROUP))).toMatchObject({ code: 'not_found' });
    await scene.createGroup(OTHER);
    expect(await scene.rejected(CREATE)).toMatchObject({ code: 'capacity_exhausted' });
    expect(await scene.catalog.listFilters({ page_size: 9 })).toEqual([]);
  });

  it('keeps the group of another generation if the filter is refused', async () => {
    const scene = await openScene();
    const group = await scene.createGroup(GROUP, 'g0');
    await scene.rejected({ ...CREATE, use: { filter_id: 9, revision: 1 } });
    expect(await scene.catalog.group(GROUP)).toEqual(group);
    expect(await scene.done(CREATE)).toMatchObject({ identity: { source_generation: 'g1' }, changed_at: 2 });
  });
});
