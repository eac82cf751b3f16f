/** Views in the catalog (docs/contract/catalog.md §9), and what the Kafka proxy learns of them. */
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { backupCatalog, checkCatalog, restoreCatalog } from '../../../src/server/catalog/backup.js';
import type { Catalog } from '../../../src/server/catalog/catalog.js';
import { openCatalog, openDatabase } from '../../../src/server/catalog/open-catalog.js';
import { DEFAULT_SETTINGS } from '../../../src/server/catalog/settings.js';
import { PROCESS_CLOCK } from '../../../src/core/clock.js';
import { viewKey } from '../../../src/core/view-key.js';
import { Policies } from '../../../src/server/run/groups/policies.js';
import { CatalogScene, GROUP, OPEN, openScene, PAID, refusalOf } from '../../support/catalog/catalog-scene.js';
import { sqliteDatabases, testDatabases } from '../../support/catalog/databases.js';
import { refusal } from '../../support/catalog/fake-catalog.js';

const VIEW = { stream: 'shop', name: 'paid' };
const KEY = viewKey(VIEW.stream, VIEW.name);
const NEW_ID = 'c'.repeat(32);
const TOPICS = { topic: 'orders', base_id: 'a'.repeat(32), topic_id: 'b'.repeat(32) };
const PUT = { kind: 'put_view', ...VIEW, ...TOPICS, use: { definition: PAID } } as const;
const CHANGE = { ...PUT, use: { definition: OPEN }, replace: true } as const;
const PAUSE = { kind: 'set_view_paused', ...VIEW, paused: true } as const;
const DELETE = { kind: 'delete_view', ...VIEW } as const;

const { create: newFile } = sqliteDatabases();

function policiesOf(catalog: Catalog): Policies {
  return new Policies({
    catalog,
    clock: PROCESS_CLOCK,
    metrics: { recordCatalogRead: () => undefined, recordPolicy: () => undefined },
    cache: { cached: 8, age_max: 60_000, unbound_age_max: 1000 },
    onFault: (fault) => expect.unreachable(String(fault)),
  });
}

describe('a view', () => {
  it('is created with its filter in one change, and the same again changes nothing', async () => {
    const scene = await openScene();
    const view = await scene.done(PUT);
    expect(view).toMatchObject({
      ...VIEW,
      ...TOPICS,
      state: 'active',
      binding: { digest: PAID.digest },
      changed_at: 1,
    });
    expect(await scene.done(PUT)).toEqual(view);
    expect(await scene.catalog.position()).toBe(1);
  });

  it('shares its topic with no group, whose filter it would ignore', async () => {
    const scene = await openScene();
    const group = { ...KEY, group: 'app' };
    const create = { kind: 'create_group', group, source_generation: '' } as const;
    await scene.done(create);
    expect((await scene.rejected(PUT)).detail).toContain('would ignore the group shop/paid/app');
    await scene.done({ kind: 'delete_group', group });
    await scene.done(PUT);
    const configure = { kind: 'configure_group', group, use: PUT.use, create: { source_generation: '' } } as const;
    for (const mutation of [create, configure])
      expect((await scene.rejected(mutation)).detail).toContain('paid is a view');
  });

  it('takes another filter only with replace, and stays paused', async () => {
    const scene = await openScene();
    expect(await scene.rejected(CHANGE)).toMatchObject({ code: 'not_found' });
    const { changed_at } = await scene.done(PUT);
    const other = await scene.rejected({ ...PUT, use: CHANGE.use });
    expect(other).toMatchObject({ code: 'conflict', detail: expect.stringContaining('winnow view change paid') });
    await scene.done(PAUSE);
    expect(await scene.rejected(CHANGE, { if_changed_at: [changed_at] })).toMatchObject({ code: 'conflict' });
    expect(await scene.done(CHANGE)).toMatchObject({ state: 'paused', binding: { digest: OPEN.digest } });
  });

  it.each(['', '.', '..', 'a b', 'é', 'a\n', 'x'.repeat(250), 'orders'])('cannot be called %j', async (name) => {
    const scene = await openScene();
    expect(await scene.rejected({ ...PUT, name })).toMatchObject({ code: 'invalid_request' });
  });

  it('is never the base of another, even once it is deleted', async () => {
    const scene = await openScene();
    await scene.done(PUT);
    expect((await scene.rejected({ ...PUT, name: 'orders', topic: 'other' })).detail).toContain(
      'base of the view paid',
    );
    await scene.done(DELETE);
    expect((await scene.rejected({ ...PUT, name: 'big', topic: 'paid' })).detail).toContain('Use its base, orders');
  });

  it('keeps its base for as long as its empty topic has the offsets', async () => {
    const scene = await openScene();
    await scene.done(PUT);
    expect(await scene.rejected({ ...CHANGE, topic: 'other' })).toMatchObject({ code: 'conflict', field: '/topic' });
    expect(await scene.rejected({ ...CHANGE, base_id: NEW_ID })).toMatchObject({ code: 'conflict' });
    expect(await scene.rejected({ ...PUT, topic_id: NEW_ID })).toMatchObject({ code: 'conflict' });
    await scene.done(DELETE);
    expect(await scene.rejected({ ...PUT, topic: 'other' })).toMatchObject({ code: 'conflict', field: '/topic' });
    expect((await scene.rejected({ ...PUT, base_id: NEW_ID })).detail).toContain('an earlier topic orders');
    expect(await scene.done({ ...PUT, topic: 'other', topic_id: NEW_ID })).toMatchObject({ topic: 'other' });
  });

  it('is remembered after a delete, counts towards the limit until it is forgotten, and can come back', async () => {
    const scene = await openScene({ limits: { ...DEFAULT_SETTINGS.limits, group_identities: 1 } });
    await scene.done(PUT);
    await scene.done(PAUSE);
    expect(await scene.done(DELETE)).not.toHaveProperty('binding');
    expect(await scene.catalog.views('shop')).toMatchObject([{ state: 'deleted' }]);
    expect(await scene.catalog.listFilters({ page_size: 9 })).toEqual([]);
    expect(await scene.rejected(PAUSE)).toMatchObject({ code: 'not_found' });
    expect(await scene.rejected({ ...PUT, name: 'more' })).toMatchObject({ code: 'capacity_exhausted' });
    const missing = { filter_id: 99, revision: 1 };
    expect(await scene.rejected({ ...PUT, name: 'more', use: missing })).toMatchObject({ code: 'not_found' });
    expect(await scene.done({ ...PUT, use: CHANGE.use })).toMatchObject({ state: 'active' });
    await scene.done({ ...DELETE, forget: true });
    expect(await refusalOf(scene.catalog.view('shop', 'paid'))).toMatchObject({ code: 'not_found' });
    expect(await scene.done({ ...PUT, name: 'more' })).toMatchObject({ name: 'more' });
  });

  it('is named as a view by its filter, which cannot be dropped until the view lets go of it', async () => {
    const scene = await openScene();
    const { id: filter_id } = await scene.register('shared');
    await scene.done({ ...PUT, use: { filter_id, revision: 1 } });
    const shared = await scene.catalog.filterWithGroups(filter_id);
    expect(shared).toMatchObject({ views: [VIEW], view_count: 1 });
    expect(shared).not.toHaveProperty('groups');
    expect((await scene.rejected({ kind: 'drop', filter_id })).detail).toContain('1 view');

    const { binding } = await scene.done({ ...PUT, replace: true });
    expect(await scene.done({ kind: 'drop', filter_id })).toMatchObject({ state: 'dropped' });
    const own = await scene.catalog.filter(binding!.filter_id);
    expect(own).toMatchObject({ name: 'view-filter-2', owner_view: VIEW });
    expect(own).not.toHaveProperty('owner');
    await scene.createGroup();
    const taken = await scene.rejected({ kind: 'bind', group: GROUP, filter_id: own.id, revision: 1 });
    expect(taken.detail).toContain('belongs to another view');
  });

  it('is no group: it is not listed, has no id, and cannot be configured as one', async () => {
    const scene = await openScene();
    await scene.done(PUT);
    const { group_id } = (await scene.catalog.progress.of(KEY))!.group.identity;
    expect((await scene.catalog.progress.groups().next()).done).toBe(true);
    expect(await refusalOf(scene.catalog.groupWithId(KEY, group_id))).toMatchObject({ code: 'not_found' });
    const configured = await scene.rejected({ kind: 'configure_group', group: KEY, use: CHANGE.use, replace: true });
    expect(configured).toMatchObject({ code: 'invalid_request' });
  });

  it('keeps its skips through a change of filter, but not for a new base', async () => {
    const scene = await openScene();
    const { progress } = scene.catalog;
    await scene.done(PUT);
    const fault = { partition_id: 0, offset: 7, reason: 'malformed', byProxy: true } as const;
    const skip = () => progress.skipInProxy(KEY, fault, () => undefined);
    expect((await refusalOf(skip())).detail).toContain('the view is not stuck');
    await progress.note([{ group: KEY, generation: '', policy: undefined, fault }]);
    expect(await skip()).toBe(true);
    await scene.done(CHANGE);
    expect((await progress.proxyStops(KEY)).skips).toEqual(new Map([[0, [7]]]));
    await scene.done(DELETE);
    await scene.done({ ...PUT, base_id: NEW_ID, topic_id: NEW_ID });
    expect((await progress.proxyStops(KEY)).skips).toEqual(new Map());
  });
});

describe.each(testDatabases())('views in %s', (_, { createPlace }) => {
  const withOption = (name: string, value: unknown) => {
    const options = JSON.stringify(['json', 'stop', 'reject', 'reject', [], [name, value]]);
    return { definition: { ...PAID, options, beside: { [name]: value } } };
  };
  const HIDING = { ...PUT, use: withOption('hide', ['card']), names_list: true } as const;
  const FAULTS = { ...PUT, name: 'broken', topic_id: NEW_ID, use: withOption('faults_of', VIEW.name) };

  it('keep their lists and what they follow, also in a restored catalog', async () => {
    const [place, copy, backup] = [createPlace(), createPlace(), newFile()];
    const scene = new CatalogScene((await openCatalog({ ...place, ...DEFAULT_SETTINGS }))!);
    onTestFinished(() => scene.catalog.close());
    for (const mutation of [HIDING, FAULTS]) await scene.done(mutation);
    await backupCatalog(place, backup);
    await restoreCatalog(copy, backup);
    const restored = (await openCatalog({ ...copy, ...DEFAULT_SETTINGS }))!;
    onTestFinished(() => restored.close());
    expect(await restored.policy(viewKey('shop', 'broken'), '')).toMatchObject({ followed: HIDING.use.definition });
    const policies = policiesOf(scene.catalog);
    const entryOf = async (name: string) => (await policies.resolveView(await scene.catalog.view('shop', name))).entry;

    expect(await scene.rejected(CHANGE)).toMatchObject({ code: 'conflict' });
    expect(await scene.rejected({ ...FAULTS, name: 'b', private: true })).toMatchObject({ code: 'invalid_request' });
    expect(await scene.rejected({ ...FAULTS, name: 'b', base_id: NEW_ID })).toMatchObject({ code: 'conflict' });
    expect(await entryOf('paid')).toMatchObject({ view: 'matches', ...HIDING.use });
    const before = await entryOf('broken');
    expect(before).toMatchObject({ view: 'faults', ...HIDING.use });
    await scene.done({ ...CHANGE, names_list: true });
    const after = await entryOf('broken');
    expect(after).toMatchObject(CHANGE.use);
    expect(after.policy.group!.policy_generation).toBeGreaterThan(before.policy.group!.policy_generation);
    for (const mutation of [PAUSE, DELETE]) {
      await scene.done(mutation);
      expect(await refusalOf(entryOf('paid'))).toMatchObject({ code: 'conflict' });
    }
  });

  it('keep their tenant, also in a restored catalog, against a change that was checked without it', async () => {
    const [place, copy, backup] = [createPlace(), createPlace(), newFile()];
    const scene = new CatalogScene((await openCatalog({ ...place, ...DEFAULT_SETTINGS }))!);
    onTestFinished(() => scene.catalog.close());
    const tenant = { name: 'acme', condition: 'org == "acme"' };
    await scene.done({ ...PUT, tenant });
    expect(await scene.rejected(CHANGE)).toMatchObject({ code: 'conflict' });
    await backupCatalog(place, backup);
    await restoreCatalog(copy, backup);
    const restored = (await openCatalog({ ...copy, ...DEFAULT_SETTINGS }))!;
    onTestFinished(() => restored.close());
    expect(await restored.view('shop', 'paid')).toMatchObject({ tenant });
  });

  it('are backed up and restored, and a lost row is damage', async () => {
    const [place, copy, backup] = [createPlace(), createPlace(), newFile()];
    const scene = new CatalogScene((await openCatalog({ ...place, ...DEFAULT_SETTINGS }))!);
    onTestFinished(() => scene.catalog.close());
    for (const mutation of [{ ...PUT, private: true }, PAUSE, { ...PUT, name: 'Zoo' }, { ...DELETE, name: 'Zoo' }])
      await scene.done(mutation);
    await backupCatalog(place, backup);
    await restoreCatalog(copy, backup);
    const restored = (await openCatalog({ ...copy, ...DEFAULT_SETTINGS }))!;
    onTestFinished(() => restored.close());
    const { views } = await restored.kafkaTopics('shop');
    expect(views).toEqual(await scene.catalog.views('shop'));
    expect(views.map(({ state }) => state)).toEqual(['deleted', 'paused']);
    expect(views.map((view) => view.private)).toEqual([undefined, true]);

    const database = (await openDatabase(copy))!;
    onTestFinished(() => database.close());
    await database.write((sql) => sql.run(`UPDATE group_identities SET topic = 'lost' WHERE topic = 'paid'`));
    expect(await checkCatalog(copy)).toEqual([
      'views without an identity, or whose binding does not fit their state: 1',
      'identities of views that are missing: 1',
    ]);
    expect(await refusalOf(restored.kafkaTopics('shop'))).toMatchObject({ code: 'catalog_unavailable' });
  });
});

describe('a private view', () => {
  it.each([
    ['changed its filter', [CHANGE]],
    ['deleted it', [DELETE]],
    ['created it again with the same filter', [DELETE, PUT]],
  ] as const)('is ordinary once a release that leaves its seal alone has %s', async (_, mutations) => {
    const place = { file: newFile(), url: '' };
    const scene = new CatalogScene((await openCatalog({ ...place, ...DEFAULT_SETTINGS }))!);
    const database = (await openDatabase(place))!;
    onTestFinished(() => Promise.all([scene.catalog.close(), database.close()]));
    expect(await scene.done({ ...PUT, private: true })).toMatchObject({ private: true });
    const [{ private_seal }] = await database.read((sql) => sql.rows('SELECT private_seal FROM views'));
    for (const mutation of mutations) await scene.done({ ...mutation, private: true });
    await database.write((sql) => sql.run('UPDATE views SET private_seal = ?', private_seal));
    expect(await scene.catalog.view(VIEW.stream, VIEW.name)).not.toHaveProperty('private');
  });
});

describe('what the proxy knows', () => {
  it('has the views of its stream, and the topics on which a group has a filter', async () => {
    const scene = await openScene();
    const policies = policiesOf(scene.catalog);
    const view = await scene.done(PUT);
    await scene.done({ ...PUT, stream: 'other', name: 'foreign' });
    await scene.createGroup();
    const before = await policies.kafkaTopics('shop');
    expect([before.views, before.viewNamed('paid'), before.viewWithId(view.topic_id)]).toEqual([[view], view, view]);
    expect([before.hasGroupFilter('orders'), before.hasGroupFilter('paid')]).toEqual([false, false]);
    await scene.done({ kind: 'configure_group', group: GROUP, use: PUT.use });
    expect((await policies.kafkaTopics('shop')).hasGroupFilter('orders')).toBe(true);
  });

  it('is looked up once for each change, however many ask, and again after a failure', async () => {
    const scene = await openScene();
    const policies = policiesOf(scene.catalog);
    const lookUp = vi.spyOn(scene.catalog, 'kafkaTopics');
    expect(policies.lastKafkaTopics('shop')).toBeUndefined();
    const [first, second] = await Promise.all([policies.kafkaTopics('shop'), policies.kafkaTopics('shop')]);
    expect(second).toBe(first);
    expect(await policies.kafkaTopics('shop')).toBe(first);
    expect(lookUp).toHaveBeenCalledTimes(1);

    await scene.done(PUT);
    lookUp.mockRejectedValueOnce(refusal('catalog_unavailable'));
    expect(await refusalOf(policies.kafkaTopics('shop'))).toMatchObject({ code: 'catalog_unavailable' });
    expect(policies.lastKafkaTopics('shop')).toBe(first);
    expect((await policies.kafkaTopics('shop')).views).toHaveLength(1);
    expect(policies.lastKafkaTopics('shop')!.views).toHaveLength(1);

    vi.spyOn(scene.catalog, 'position').mockRejectedValue(refusal('catalog_unavailable'));
    expect(await refusalOf(policies.kafkaTopics('shop'))).toMatchObject({ code: 'catalog_unavailable' });
  });

  it('is never that a view has no filter', async () => {
    const scene = await openScene();
    const policies = policiesOf(scene.catalog);
    const missing = { code: 'not_found', detail: expect.stringContaining('no view "paid"') };
    expect(await refusalOf(policies.resolveKafkaGroup(KEY))).toMatchObject(missing);
    await scene.done(PUT);
    expect((await policies.resolveKafkaGroup(KEY))!.entry.definition).toMatchObject(PAID);
    await scene.done(DELETE);
    expect(await refusalOf(policies.resolveKafkaGroup(KEY))).toMatchObject(missing);
  });
});
