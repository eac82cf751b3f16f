/**
 * The databases that a test of the catalog loops over: PostgreSQL in the integration suite, both at full size,
 * and SQLite otherwise. `suites.ts` adds each file that calls `testDatabases` to the integration suite.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll } from 'vitest';
import type { Database } from '../../../src/server/catalog/db/database.js';
import { openPostgres } from '../../../src/server/catalog/db/postgres.js';
import { openSqlite } from '../../../src/server/catalog/db/sqlite.js';
import type { CatalogLocation } from '../../../src/server/catalog/open-catalog.js';
import { testSize, testSuite } from '../fuzz-mode.js';
import { type PostgresServer, startPostgres } from './postgres.js';

export interface TestDatabase {
  /** Returns the file or the URL of a new, empty database. */
  create(): string;
  /** The same as `create`, in the form that the configuration has. */
  createPlace(): CatalogLocation;
  /** Connects to what `create` returned. */
  open(fileOrUrl: string): Database;
}

/** Returns the rows for `describe.each`. Call it once, at the top of a file: its databases last until the file ends. */
export function testDatabases(): ['SQLite' | 'PostgreSQL', TestDatabase][] {
  if (testSize === 'full')
    return [
      ['SQLite', sqliteDatabases()],
      ['PostgreSQL', postgresDatabases()],
    ];
  return testSuite === 'integration' ? [['PostgreSQL', postgresDatabases()]] : [['SQLite', sqliteDatabases()]];
}

/** For a test that needs SQLite in every suite. */
export function sqliteDatabases(): TestDatabase {
  let folder: string;
  let files = 0;
  beforeAll(() => {
    folder = mkdtempSync(join(tmpdir(), 'winnow-databases-'));
    return () => rmSync(folder, { recursive: true });
  });
  const create = (): string => join(folder, `${++files}.db`);
  return { create, createPlace: () => ({ file: create(), url: '' }), open: openSqlite };
}

/** For a test that needs PostgreSQL in every suite. */
export function postgresDatabases(): TestDatabase {
  let server: PostgresServer;
  beforeAll(async () => {
    server = await startPostgres();
  });
  afterAll(() => server.stop());
  const create = (): string => server.createDatabase();
  return { create, createPlace: () => ({ file: '', url: create() }), open: openPostgres };
}
