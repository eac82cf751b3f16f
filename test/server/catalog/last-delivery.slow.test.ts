/** What the catalog tells of a name's last view, and how it guards a checked change (docs/contract/catalog.md §9). */
import { join } from 'node:path';
import { afterAll, describe, expect, it, onTestFinished } from 'vitest';
import { backupCatalog, restoreCatalog } from '../../../src/server/catalog/backup.js';
import { migrate } from '../../../src/server/catalog/db/migrations.js';
import { type CatalogLocation, openDatabase } from '../../../src/server/catalog/open-catalog.js';
import { sqlCatalog } from '../../../src/server/catalog/sql-catalog.js';
import { PAST_VIEWS_BYTES_MAX } from '../../../src/core/limits/catalog-limits.js';
import { CatalogScene, OPEN, PAID, refusalOf } from '../../support/catalog/catalog-scene.js';
import { testDatabases } from '../../support/catalog/databases.js';
import { newFolder, removeFolders } from '../../support/scan/column-store.js';

const VIEW = { stream: 'shop', name: 'paid' };
const TOPICS = { topic: 'orders', base_id: 'a'.repeat(32), topic_id: 'b'.repeat(32) };
const PUT = { kind: 'put_view', ...VIEW, ...TOPICS, private: true, use: { definition: PAID } } as const;
const CHANGE = { ...PUT, use: { definition: OPEN }, replace: true } as const;
const DELETE = { kind: 'delete_view', ...VIEW, forget: true } as const;
const UNKNOWN = { state: 'deleted', delivery: undefined };

afterAll(removeFolders);

async function open(place: CatalogLocation) {
  const database = (await openDatabase(place))!;
  await migrate(database);
  const scene = new CatalogScene(sqlCatalog(database));
  onTestFinished(() => scene.catalog.close());
  return {
    scene,
    last: (name = VIEW.name) => scene.catalog.lastDelivery(VIEW.stream, name),
    run: (statement: string) => database.write((sql) => sql.run(statement)),
  };
}

describe.each(testDatabases())('on %s', (_, databases) => {
  it('the last definition outlives a view that is forgotten, but is in no backup', async () => {
    const [place, restored] = [databases.createPlace(), databases.createPlace()];
    const { scene, last } = await open(place);
    expect(await last()).toMatchObject({ state: 'unused' });
    await scene.done(PUT);
    await scene.done(CHANGE);
    const delivery = { topic: 'orders', private: true, definition: OPEN };
    expect(await last()).toMatchObject({ state: 'living', delivery });
    await scene.done(DELETE);
    expect(await last()).toMatchObject({ state: 'deleted', delivery });
    const file = join(newFolder(), 'backup');
    await backupCatalog(place, file);
    await restoreCatalog(restored, file);
    expect(await (await open(restored)).last()).toMatchObject(UNKNOWN);
  });

  it("the name's last private definition outlives an ordinary view", async () => {
    const { scene, last } = await open(databases.createPlace());
    const { private: _private, ...ordinary } = { ...PUT, use: CHANGE.use };
    for (const mutation of [PUT, DELETE, ordinary, DELETE]) await scene.done(mutation);
    expect(await last()).toMatchObject({ delivery: { definition: OPEN }, privateDelivery: { definition: PAID } });
  });

  it('what an earlier release has deleted or changed is unknown, and never stale', async () => {
    const { scene, last, run } = await open(databases.createPlace());
    await scene.done(PUT);
    await scene.done(DELETE);
    await scene.done({ ...PUT, use: CHANGE.use });
    await scene.done(DELETE);
    // 0.4.0 leaves no record of a deletion.
    await run('DELETE FROM past_views WHERE identity = 2');
    expect(await last()).toMatchObject(UNKNOWN);
    await scene.done(PUT);
    // 0.3.0 binds a filter, and doesn't seal the view again.
    await run('UPDATE group_identities SET bound_at_micros = 1 WHERE is_current = 1');
    await scene.done(DELETE);
    expect(await last()).toMatchObject(UNKNOWN);
  });

  it('of two changes that were checked against one revision, the second has no outcome', async () => {
    const { scene, last } = await open(databases.createPlace());
    await scene.done(PUT);
    const checked_against = (await last()).mark;
    await scene.done({ kind: 'set_view_paused', ...VIEW, paused: true });
    const first = await scene.apply(CHANGE, { operation_id: '71', checked_against });
    expect(first.status).toBe('applied');
    const back = { ...PUT, replace: true } as const;
    const late = scene.apply(back, { operation_id: '72', checked_against });
    expect(await refusalOf(late)).toMatchObject({ code: 'unavailable' });
    expect(await scene.apply(CHANGE, { operation_id: '71', checked_against })).toEqual(first);
    const again = await scene.apply(back, { operation_id: '72', checked_against: (await last()).mark });
    expect(again.status).toBe('applied');
  });

  it('a creation is overtaken by a view that came and went', async () => {
    const { scene, last } = await open(databases.createPlace());
    const checked_against = (await last()).mark;
    await scene.done(PUT);
    await scene.done(DELETE);
    expect(await refusalOf(scene.apply(PUT, { checked_against }))).toMatchObject({ code: 'unavailable' });
  });

  it('the oldest definitions are forgotten first', async () => {
    const { scene, last, run } = await open(databases.createPlace());
    const comeAndGo = async (name: string): Promise<void> => {
      await scene.done({ ...PUT, name });
      await scene.done({ ...DELETE, name });
    };
    await comeAndGo('first');
    await comeAndGo('second');
    // As if the second had been nearly as large as the limit.
    await run(`UPDATE past_views SET bytes_through = ${PAST_VIEWS_BYTES_MAX} WHERE identity = 2`);
    await comeAndGo('third');
    expect(await last('first')).toMatchObject(UNKNOWN);
    expect(await last('second')).toMatchObject({ delivery: { definition: PAID } });
  });
});
