/** The notes of schema drifts in both databases (docs/contract/catalog.md §9). */
import { expect, it, onTestFinished } from 'vitest';
import { migrate } from '../../../src/server/catalog/db/migrations.js';
import { sqlCatalog } from '../../../src/server/catalog/sql-catalog.js';
import { CatalogScene, GROUP, PAID } from '../../support/catalog/catalog-scene.js';
import { testDatabases } from '../../support/catalog/databases.js';

it.each(testDatabases())('replicas on %s share a note, which goes with its group', async (_, { create, open }) => {
  const database = open(create());
  onTestFinished(() => database.close());
  await migrate(database);
  const scene = new CatalogScene(sqlCatalog(database));
  const [one, two] = [scene.catalog.driftNotes, sqlCatalog(database).driftNotes];
  await scene.createGroup();
  const { binding } = await scene.done({ kind: 'configure_group', group: GROUP, use: { definition: PAID } });
  const edit = { key: GROUP, boundAtMicros: binding!.bound_at_micros, edit: (text = '') => `${text}x` };
  await one.edit([{ ...edit, boundAtMicros: 1 }]);
  expect(await two.version(), 'after an edit for an earlier filter').toBeUndefined();

  await database.write((sql) => sql.run("INSERT INTO taken_topics (topic_id, former_limit) VALUES ('drift 0', '[]')"));
  await Promise.all([one.edit([edit]), two.edit([edit])]);
  expect(await two.ofStream(GROUP.stream)).toMatchObject([{ key: GROUP, text: 'xx' }]);
  const version = await one.version();
  await one.edit([{ ...edit, edit: (text) => text }]);
  expect(await two.version(), 'after an edit that changes nothing').toBe(version);

  await scene.done({ kind: 'delete_group', group: GROUP });
  const rows = await database.read((sql) => sql.rows('SELECT topic_id FROM taken_topics'));
  expect(rows).toEqual([{ topic_id: 'drift version' }]);
});
