/** Opens a real, empty catalog in a temporary folder. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Catalog } from '../../../src/server/catalog/catalog.js';
import { migrate } from '../../../src/server/catalog/db/migrations.js';
import { sqlCatalog } from '../../../src/server/catalog/sql-catalog.js';
import { openSqlite } from '../../../src/server/catalog/db/sqlite.js';

/** An empty catalog; `remove` closes it and removes its folder. */
export async function newCatalog(): Promise<{ readonly catalog: Catalog; remove(): Promise<void> }> {
  const folder = mkdtempSync(join(tmpdir(), 'winnow-catalog-'));
  const database = openSqlite(join(folder, 'catalog.db'));
  await migrate(database);
  const catalog = sqlCatalog(database);
  return {
    catalog,
    remove: async () => {
      await catalog.close();
      rmSync(folder, { recursive: true });
    },
  };
}
