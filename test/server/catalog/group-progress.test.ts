/** The faults of groups in both databases (docs/contract/catalog.md §8). */
import { expect, it, onTestFinished } from 'vitest';
import { migrate } from '../../../src/server/catalog/db/migrations.js';
import { sqlCatalog } from '../../../src/server/catalog/sql-catalog.js';
import { CatalogScene, GROUP, PAID } from '../../support/catalog/catalog-scene.js';
import { testDatabases } from '../../support/catalog/databases.js';

it.each(testDatabases())('replicas on %s open and close a fault once', async (_, { create, open }) => {
  const database = open(create());
  onTestFinished(() => database.close());
  await migrate(database);
  const scene = new CatalogScene(sqlCatalog(database));
  const [one, two] = [scene.catalog.progress, sqlCatalog(database).progress];
  await scene.createGroup();
  const { identity, policy_generation } = await scene.done({
    kind: 'configure_group',
    group: GROUP,
    use: { definition: PAID },
  });
  const reader = {
    group: GROUP,
    generation: identity.source_generation,
    policy: { group_id: identity.group_id, policy_generation },
  };
  const fault = { partition_id: 3, offset: 7, reason: 'malformed' };
  const notes = [
    { ...reader, fault },
    { ...reader, place: { broker: 'main' } },
  ];
  expect((await Promise.all([one.note(notes), two.note(notes)])).flat()).toMatchObject([{ fault, isStuck: true }]);
  expect((await two.groups().next()).value).toMatchObject({ group: GROUP });
  expect(await two.of(GROUP)).toMatchObject({ place: { broker: 'main' } });

  await scene.done({ kind: 'reset_offset', group: GROUP, partition_id: 0, to: 'earliest' });
  expect(await two.closePassed()).toEqual([]);
  const met = { partition_id: 4, offset: 9, reason: 'malformed' };
  const listened = [{ ...reader, policy: undefined, fault: { ...met, byProxy: true as const } }];
  await one.note(listened);
  expect(await two.proxyStops(GROUP)).toMatchObject({ stuck: [met] });
  expect(await two.skipInProxy(GROUP, fault, () => undefined), 'the fault of a scan').toBeUndefined();
  expect(await two.skipInProxy(GROUP, met, () => undefined)).toBe(true);
  expect(await one.note(listened), 'a replica that has not seen the skip').toEqual([]);
  expect(await one.proxyStops(GROUP)).toEqual({ stuck: [], skips: new Map([[4, [9]]]) });
  expect(await one.closePassed()).toMatchObject([{ fault: met, isStuck: false }]);
  await scene.done({ kind: 'release', group: GROUP });
  expect((await Promise.all([one.closePassed(), two.closePassed()])).flat()).toMatchObject([{ fault, isStuck: false }]);
  expect(await one.note(notes), 'a late page of the old filter').toEqual([]);

  await scene.done({ kind: 'delete_group', group: GROUP });
  expect(
    await database.read((sql) =>
      sql.rows(
        'SELECT identity FROM group_faults UNION SELECT identity FROM group_places UNION SELECT identity FROM group_skips',
      ),
    ),
  ).toEqual([]);
});
