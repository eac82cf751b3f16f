/** A revision keeps the name of whoever saved it. */
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { restoreCatalog } from '../../../src/server/catalog/backup.js';
import { openCatalog } from '../../../src/server/catalog/open-catalog.js';
import { DEFAULT_SETTINGS } from '../../../src/server/catalog/settings.js';
import { PAID } from '../../support/catalog/catalog-scene.js';
import { testDatabases } from '../../support/catalog/databases.js';

/** Release 0.5.0 saved the first revision of its filter, and the key `deployer` the second. */
const BACKUP = join(import.meta.dirname, '../../fixtures/catalog-backup-11.jsonl');

it.each(testDatabases())('%s restores the authors of a backup, and stores any name', async (_, databases) => {
  const place = databases.createPlace();
  await restoreCatalog(place, BACKUP);
  const catalog = (await openCatalog({ ...place, ...DEFAULT_SETTINGS }))!;
  const mutation = { kind: 'revise', filter_id: 1, expected_revision: 2, definition: PAID } as const;
  await catalog.apply({ operation_id: '1', caller: 'token', author: 'é\0\uD800', mutation }, () => {});
  const revisions = await catalog.listRevisions(1, { page_size: 3 });
  await catalog.close();
  expect(revisions.map(({ created_by }) => created_by)).toEqual(['é\uFFFD\uFFFD', 'deployer', undefined]);
});
