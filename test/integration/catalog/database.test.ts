/** A database that is locked or goes away (docs/contract/catalog.md §6). These tests wait for real time-outs. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { checkCatalog } from '../../../src/server/catalog/backup.js';
import type { Sql } from '../../../src/server/catalog/db/database.js';
import { migrate } from '../../../src/server/catalog/db/migrations.js';
import { openPostgres } from '../../../src/server/catalog/db/postgres.js';
import { openSqlite } from '../../../src/server/catalog/db/sqlite.js';
import type { Refusal } from '../../../src/core/error-codes.js';
import { type PostgresServer, startPostgres } from '../../support/catalog/postgres.js';

const folder = mkdtempSync(join(tmpdir(), 'winnow-database-'));
let server: PostgresServer;
beforeAll(async () => {
  server = await startPostgres();
});
afterAll(async () => {
  await server.stop();
  rmSync(folder, { recursive: true });
});

let files = 0;
const STORES = [
  ['SQLite', () => join(folder, `${++files}.db`), openSqlite],
  ['PostgreSQL', () => server.createDatabase(), openPostgres],
] as const;

it('refuses a write that another process keeps out for too long, and writes again after it', async () => {
  const waits = STORES.map(async ([, place, open]) => {
    const where = place();
    const [holder, other] = [open(where), open(where)];
    await migrate(holder);
    let release = (): void => undefined;
    const held = new Promise<void>((resolve) => (release = resolve));
    let holding: Promise<void> | undefined;
    await new Promise<void>((resolve) => {
      holding = holder.write(async (sql) => {
        await sql.run('UPDATE catalog_state SET catalog_position = 1');
        resolve();
        await held;
      });
    });
    const add = (sql: Sql): Promise<number> =>
      sql.run('UPDATE catalog_state SET catalog_position = catalog_position + 1');
    await expect(other.write(add)).rejects.toMatchObject({ code: 'catalog_unavailable' });
    // Readers are never kept out.
    expect(await other.read((sql) => sql.rows('SELECT catalog_position FROM catalog_state'))).toEqual([
      { catalog_position: 0 },
    ]);
    release();
    await holding;
    await other.write(add);
    expect(await holder.read((sql) => sql.rows('SELECT catalog_position FROM catalog_state'))).toEqual([
      { catalog_position: 2 },
    ]);
    await Promise.all([holder.close(), other.close()]);
  });
  await Promise.all(waits);
});

describe('PostgreSQL that goes away', () => {
  it('is catalog_unavailable, also in the middle of a write, and is found again when it is back', async () => {
    const database = openPostgres(server.createDatabase());
    await migrate(database);
    const positions = (): Promise<unknown> =>
      database.read((sql) => sql.rows('SELECT catalog_position FROM catalog_state'));
    let restarted: Promise<void> | undefined;
    const cut = database.write(async (sql) => {
      await sql.run('UPDATE catalog_state SET catalog_position = 1');
      restarted = server.restart();
      await restarted;
      await sql.run('UPDATE catalog_state SET catalog_position = 2');
    });
    await expect(cut).rejects.toMatchObject({ code: 'catalog_unavailable' });
    expect(await positions()).toEqual([{ catalog_position: 0 }]);
    await database.write((sql) => sql.run('UPDATE catalog_state SET catalog_position = 3'));
    expect(await positions()).toEqual([{ catalog_position: 3 }]);
    await database.close();
  });

  it('is refused without its URL', async () => {
    const database = openPostgres('postgres://winnow:hunter2@127.0.0.1:1/none');
    const refusals = [database.read(async () => 1), database.write(async () => 1)].map((one) =>
      one.then(String, (thrown: Refusal) => JSON.stringify([thrown.problem, thrown.stack])),
    );
    for (const refusal of await Promise.all(refusals)) {
      expect(refusal).toContain('catalog_unavailable');
      expect(refusal).not.toContain('hunter2');
    }
    await database.close();
    expect(() => openPostgres('mysql://winnow:hunter2@db/none')).toThrow(/postgres:/);
  });
});

it('a check refuses a PostgreSQL database that has no catalog', async () => {
  const place = { file: '', url: server.createDatabase() };
  await expect(checkCatalog(place)).rejects.toMatchObject({ code: 'version_skew' });
});
