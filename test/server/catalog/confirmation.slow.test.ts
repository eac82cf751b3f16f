/** Confirming the catalog's position is shared and mostly needs no transaction, but misses nothing. */
import { execFileSync } from 'node:child_process';
import { copyFileSync, renameSync, rmSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import type { Database } from '../../../src/server/catalog/db/database.js';
import { migrate } from '../../../src/server/catalog/db/migrations.js';
import { openSqlite } from '../../../src/server/catalog/db/sqlite.js';
import { sqlCatalog } from '../../../src/server/catalog/sql-catalog.js';
import { CatalogScene, GROUP, PAID } from '../../support/catalog/catalog-scene.js';
import { sqliteDatabases, testDatabases } from '../../support/catalog/databases.js';
import { GroupReads } from '../../support/group-reads.js';

/** A replica that has confirmed twice, so it remembers all that it can. */
async function replicaOn(database: Database) {
  await migrate(database);
  const catalog = sqlCatalog(database);
  onTestFinished(() => catalog.close());
  const { policies } = new GroupReads({ catalog });
  const confirm = (): Promise<number | null> => policies.confirmation()();
  await confirm();
  await confirm();
  return { scene: new CatalogScene(catalog), database, policies, confirm };
}

describe.each(testDatabases())('on %s', (_, { create, open }) => {
  it('the next lookup sees each change, whichever replica made it', async () => {
    const place = create();
    const [here, there] = [await replicaOn(open(place)), await replicaOn(open(place))];
    const filters = async (): Promise<unknown[]> =>
      (await Promise.all([here, there].map(({ policies }) => policies.resolveKafkaGroup(GROUP)))).map(
        (found) => found && (found.entry.definition?.digest ?? 'none'),
      );
    expect(await filters()).toEqual([undefined, undefined]);
    await there.scene.createGroup();
    expect(await filters()).toEqual(['none', 'none']);
    const { id: filter_id } = await there.scene.register('paid', PAID);
    await there.scene.done({ kind: 'bind', group: GROUP, filter_id, revision: 1 });
    expect(await filters()).toEqual([PAID.digest, PAID.digest]);
    await there.scene.done({ kind: 'release', group: GROUP });
    expect(await filters()).toEqual(['none', 'none']);
  });

  it('a Kafka group is looked up once, with a source generation or if the catalog lacks it', async () => {
    const { scene, policies, database } = await replicaOn(open(create()));
    await scene.createGroup(GROUP, 'g1');
    const both = (): Promise<unknown[]> =>
      Promise.all([GROUP, { ...GROUP, group: 'unknown' }].map((key) => policies.resolveKafkaGroup(key)));
    const first = await both();
    expect(first).toMatchObject([{ reader: { generation: 'g1' } }, undefined]);
    const read = vi.spyOn(database, 'read');
    expect(await both()).toEqual(first);
    // Only PostgreSQL needs a transaction to confirm.
    expect(read).toHaveBeenCalledTimes(database.stamp === undefined ? 1 : 0);
  });
});

describe('a confirmation', () => {
  it('serves all who ask in one turn of the event loop', async () => {
    const { policies, catalog } = new GroupReads();
    const positions = await Promise.all(Array.from({ length: 50 }, () => policies.confirmation()()));
    expect(new Set(positions)).toEqual(new Set([1]));
    expect(catalog.asked).toEqual({ position: 1 });
  });

  it('serves nobody who asks after it has begun', async () => {
    const { policies, catalog } = new GroupReads();
    let later: Promise<number | null> | undefined;
    vi.spyOn(catalog, 'position').mockImplementationOnce(async () => {
      catalog.at = 2;
      later = policies.confirmation()();
      await later;
      return 1;
    });
    expect([await policies.confirmation()(), await later]).toEqual([1, 2]);
  });

  it("doesn't fill the cache with names that no group can have", async () => {
    const { policies, catalog } = new GroupReads();
    const key = { ...GROUP, group: 'x'.repeat(256) };
    expect([await policies.resolveKafkaGroup(key), await policies.resolveKafkaGroup(key)]).toEqual([
      undefined,
      undefined,
    ]);
    expect(catalog.asked).toEqual({ policy: 2 });
  });
});

describe('the next confirmation on SQLite', () => {
  const { create } = sqliteDatabases();
  const marksOf = (file: string): string => join(dirname(file), `.${basename(file)}-marks`);

  it('sees a commit of another process', async () => {
    const file = create();
    const { confirm } = await replicaOn(openSqlite(file));
    const script = `new (require('node:sqlite').DatabaseSync)(process.argv[1])
      .exec('UPDATE catalog_state SET catalog_position = 7')`;
    execFileSync(process.execPath, ['--eval', script, file]);
    expect(await confirm()).toBe(7);
  });

  it('fails while the file is gone or replaced, and once the catalog is closed', async () => {
    const file = create();
    const { confirm, database } = await replicaOn(openSqlite(file));
    renameSync(file, `${file}.old`);
    expect(await confirm()).toBeNull();
    copyFileSync(`${file}.old`, file);
    expect([await confirm(), await confirm()]).toEqual([null, null]);
    renameSync(`${file}.old`, file);
    expect(await confirm()).toBe(0);
    await database.close();
    expect(await confirm()).toBeNull();
  });

  it('begins an epoch if the catalog is back where this replica saw it, but another had marked more', async () => {
    const file = create();
    const [here, there] = [await replicaOn(openSqlite(file)), await replicaOn(openSqlite(file))];
    await there.scene.createGroup();
    await there.database.write((sql) => sql.run('UPDATE catalog_state SET catalog_position = 0'));
    expect(await here.confirm()).toBeGreaterThan(1e15);
  });

  it('begins an epoch if the marks are removed', async () => {
    const file = create();
    const { confirm } = await replicaOn(openSqlite(file));
    rmSync(marksOf(file), { recursive: true });
    expect(await confirm()).toBeGreaterThan(1e15);
  });
});
