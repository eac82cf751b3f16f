/** This release goes on while the next one migrates, and our migrations let the last one do so (docs/contract/catalog.md §6). */
import { copyFileSync, existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, afterEach, describe, expect, it, onTestFinished } from 'vitest';
import { backupCatalog, beginCatalogEpoch, checkCatalog } from '../../../src/server/catalog/backup.js';
import type { Database } from '../../../src/server/catalog/db/database.js';
import { migrate, type Migration, MIGRATIONS, schemaVersion } from '../../../src/server/catalog/db/migrations.js';
import { openSqlite } from '../../../src/server/catalog/db/sqlite.js';
import { type CatalogLocation, openDatabase } from '../../../src/server/catalog/open-catalog.js';
import { sqlCatalog } from '../../../src/server/catalog/sql-catalog.js';
import { definitionIn } from '../../../src/cli/apply/entry.js';
import { cel, Winnow } from '../../../src/client/client.js';
import { CatalogTrial, TIGHT_LIMITS } from '../../support/catalog/catalog-trial.js';
import { testDatabases } from '../../support/catalog/databases.js';
import { ask, serviceWith, stopServices } from '../../support/http-service.js';
import { Seeded } from '../../support/random/seeded.js';
import { newFolder, removeFolders, writeOrders } from '../../support/scan/column-store.js';

const OURS = MIGRATIONS.length;
/** The first schema whose code can use a later one. */
const FIRST_TOLERANT = 5;

const STATEMENTS = MIGRATIONS.flatMap(({ statements }) => statements);
const TABLES = STATEMENTS.flatMap((statement) => /^CREATE TABLE (\w+)/.exec(statement)?.[1] ?? []);

/** A made-up migration that widens every table. */
const NEXT: Migration = {
  oldest: OURS,
  statements: [
    'CREATE TABLE later_things (id BIGINT PRIMARY KEY)',
    'INSERT INTO later_things (id) VALUES (1)',
    ...TABLES.flatMap((table) => [
      `ALTER TABLE ${table} ADD COLUMN later_text TEXT`,
      `ALTER TABLE ${table} ADD COLUMN later_count BIGINT NOT NULL DEFAULT 0`,
    ]),
    'CREATE INDEX filters_by_later ON filters (later_count)',
  ],
};
const AFTER_NEXT: Migration = { oldest: OURS + 1, statements: ['ALTER TABLE filters DROP COLUMN description'] };

afterEach(stopServices);
afterAll(removeFolders);

async function opened(place: CatalogLocation): Promise<Database> {
  const database = (await openDatabase(place))!;
  onTestFinished(() => database.close());
  return database;
}

describe.each(testDatabases())('on %s', (name, databases) => {
  it('every change and question works as before, on connections that were open during the migration', async () => {
    const place = databases.createPlace();
    const [ours, later] = [await opened(place), await opened(place)];
    await migrate(ours);
    const trial = new CatalogTrial(new Seeded(1), sqlCatalog(ours, { limits: TIGHT_LIMITS, outcomes_cached: 0 }));
    const work = async (): Promise<void> => {
      for (let left = 8; left > 0; left--) await trial.batch(4);
      await trial.compareAll();
    };
    await work();
    await Promise.all([work(), migrate(later, [...MIGRATIONS, NEXT])]);
    await work();
    expect(await checkCatalog(place)).toEqual([]);
    await beginCatalogEpoch(place);
    expect(await schemaVersion(ours)).toBe(OURS + 1);
    const file = join(newFolder(), 'backup');
    await expect(backupCatalog(place, file), 'a backup without the new table').rejects.toMatchObject({
      code: 'version_skew',
    });
    expect(existsSync(file)).toBe(false);
  });

  it('a service serves and restarts, widens no filter, and steps aside when a migration says so', async () => {
    const [place, root] = [databases.createPlace(), newFolder()];
    writeOrders(root, { segments: 1, records: 100 });
    const settings = { WINNOW_STORES_DATA: root, WINNOW_CATALOG_FILE: place.file, WINNOW_CATALOG_URL: place.url };
    let service = await serviceWith(settings);
    const groupNamed = (group: string) =>
      new Winnow({ address: service.address }).stream('shop').topic('orders').consumerGroup(group);
    const read = async (group: string): Promise<unknown> => {
      const request = { v: 1, source: { stream: 'shop', topic: 'orders' }, partition_id: 0, store: 'data' };
      const body = JSON.stringify({ ...request, reply: 'offsets', filters: [{ id: 'f', group }] });
      return JSON.parse((await ask(service, { body })).text);
    };
    const readiness = async () => (await ask(service, { method: 'GET', path: '/readyz' })).status;
    const later = await opened(place);
    await groupNamed('before').create({ filter: cel`kind == 7` });
    const page = await read('before');
    expect(page).toMatchObject({ offsets: [7, 57] });
    await groupNamed('before').offsets();

    await migrate(later, [...MIGRATIONS, NEXT]);
    await groupNamed('after').create({ filter: cel`kind == 7` });
    await groupNamed('before').offsets();
    expect(await read('after')).toMatchObject({ offsets: [7, 57] });
    await service.close();
    await later.write((sql) =>
      sql.run(`UPDATE filter_revisions SET beside = '{"later_option":true}' WHERE filter_id = 2`),
    );
    service = await serviceWith(settings);
    expect(await read('before')).toMatchObject({ offsets: [7, 57] });
    expect(await readiness()).toBe(200);

    const unknown = { code: 'unsupported' };
    const filter = groupNamed('after').filter();
    expect(await read('after')).toMatchObject(unknown);
    const path = '/v1/groups/shop/orders/after/filter/preview';
    expect(JSON.parse((await ask(service, { path, body: '{"store":"data"}' })).text)).toMatchObject(unknown);
    const { revision } = (await filter.get())!;
    expect(() => definitionIn(revision), 'an export').toThrow('option');

    await migrate(later, [...MIGRATIONS, NEXT, AFTER_NEXT]);
    await expect.poll(readiness, { timeout: 30_000 }).toBe(503);
    await expect(serviceWith(settings)).rejects.toMatchObject({ problem: { retryable: false, given: OURS + 2 } });
    await expect(checkCatalog(place)).rejects.toMatchObject({ code: 'version_skew' });
  });

  it('a migration and a long read, such as a backup, block neither each other for good nor other reads', async () => {
    const place = databases.createPlace();
    const [ours, later] = [await opened(place), await opened(place)];
    await migrate(ours);
    const catalog = sqlCatalog(ours);
    await catalog.position();
    let migrated: Promise<void> | undefined;
    await ours.read(async (sql) => {
      await sql.rows('SELECT version FROM catalog_schema, views');
      migrated = migrate(later, [...MIGRATIONS, NEXT]);
      const waiting = () => ours.read((other) => other.rows('SELECT 1 FROM pg_locks WHERE NOT granted'));
      if (name === 'PostgreSQL') await expect.poll(waiting, { timeout: 30_000 }).not.toEqual([]);
      expect(await catalog.position()).toBe(0);
      expect(await sql.rows('SELECT id FROM filters')).toEqual([]);
    });
    await migrated;
    expect(await schemaVersion(ours)).toBe(OURS + 1);
  });
});

/** Returns the statements that can break the code of the schema that `earlier` has made. */
function breaking(statements: readonly string[], earlier: readonly string[]): string[] {
  const oldNames = new Set(earlier.join(' ').match(/\w+/g));
  return statements.filter((statement) => {
    if (/\bREFERENCES\b/.test(statement)) return true;
    const column = /^ALTER TABLE \w+ ADD COLUMN (\w+) \w+(?:(?: NOT NULL)? DEFAULT (?:-?\d+|'\w*'))?$/.exec(statement);
    const table = /^(?:CREATE TABLE|INSERT INTO|CREATE UNIQUE INDEX \w+ ON) (\w+)/.exec(statement);
    const name = (column ?? table)?.[1];
    return name === undefined ? !statement.startsWith('CREATE INDEX') : oldNames.has(name);
  });
}

describe('the rules for migrations', () => {
  it('a migration that admits older code only adds to what that code knows', () => {
    for (const [at, { statements, oldest }] of [...MIGRATIONS, NEXT].entries()) {
      expect(oldest).toBeGreaterThanOrEqual(MIGRATIONS[at - 1]?.oldest ?? 1);
      expect(oldest).toBeLessThanOrEqual(at + 1);
      const known = MIGRATIONS.slice(0, oldest).flatMap((migration) => migration.statements);
      if (oldest <= at) expect(breaking(statements, known)).toEqual([]);
    }
  });

  it.each([
    'ALTER TABLE filters DROP COLUMN description',
    'ALTER TABLE filters ADD COLUMN later BIGINT NOT NULL',
    'ALTER TABLE filter_revisions ADD COLUMN catalog_position BIGINT',
    'CREATE UNIQUE INDEX later ON filters (description)',
    'CREATE TABLE later (id BIGINT REFERENCES filters (id))',
    "UPDATE views SET state = 'later'",
  ])('this is no such addition: %s', (statement) => {
    expect(breaking([statement], STATEMENTS)).toEqual([statement]);
  });

  it('the last release may use the current schema', async () => {
    const releases = readdirSync('test/fixtures').filter((folder) => folder.startsWith('release-'));
    const last = releases.toSorted(new Intl.Collator('en', { numeric: true }).compare).at(-1)!;
    const file = join(newFolder(), 'catalog.db');
    copyFileSync(join('test/fixtures', last, 'catalog.db'), file);
    const database = openSqlite(file);
    onTestFinished(() => database.close());
    expect(MIGRATIONS.at(-1)!.oldest).toBeLessThanOrEqual(Math.max(await schemaVersion(database), FIRST_TOLERANT));
  });

  it('every statement names its columns, except in migrations and backups', () => {
    const files = readdirSync('src/server/catalog', { recursive: true, encoding: 'utf8' }).filter(
      (file) => file.endsWith('.ts') && !/^(backup|db.migrations|db.tables)\.ts$/.test(file),
    );
    const unnamed = /(SELECT|RETURNING|,)\s+(\w+\.)?\*(,|\s+(FROM|\$)|['`])|INSERT INTO \w+\s+(VALUES|SELECT)/;
    expect(files.filter((file) => unnamed.test(readFileSync(join('src/server/catalog', file), 'utf8')))).toEqual([]);
  });
});
