/**
 * Catalogs and backups that release 0.1.0 wrote go on in this version, on both stores (docs/contract/catalog.md §6): nothing is
 * lost, and the log of a stored offset is not known yet.
 *
 * They hold the filter `numbered`, bound to the group `billing`, which has done offset 1 of partition 0 and 41 of partition 3;
 * the group `audit` without a filter, which has done offset 2; and the group `own` with a filter of its own.
 */
import { copyFileSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { describe, expect, it } from 'vitest';
import { backupCatalog, checkCatalog, restoreCatalog } from '../../../src/server/catalog/backup.js';
import type { SqlValue } from '../../../src/server/catalog/db/database.js';
import { migrate, MIGRATIONS } from '../../../src/server/catalog/db/migrations.js';
import { type CatalogLocation, openCatalog, openDatabase } from '../../../src/server/catalog/open-catalog.js';
import { DEFAULT_SETTINGS } from '../../../src/server/catalog/settings.js';
import { commitOf, floorOf, isReset, metadataOf, nextOffsetOf } from '../../../src/connectors/kafka/floor.js';
import { CatalogScene, PAID } from '../../support/catalog/catalog-scene.js';
import { sqliteDatabases, testDatabases } from '../../support/catalog/databases.js';

const RELEASE = resolve(import.meta.dirname, '../../fixtures/release-0.1.0');
const BACKUP = join(RELEASE, 'catalog-backup.jsonl');
const BILLING = { stream: 'shop', topic: 'orders', group: 'billing' };

const [kind, databases] = testDatabases()[0]!;
const { create: newFile, createPlace: inFile } = sqliteDatabases();

/** The file as the release left it. */
async function fileOfRelease(): Promise<CatalogLocation> {
  const file = newFile();
  copyFileSync(join(RELEASE, 'catalog.db'), file);
  return { file, url: '' };
}

/** A database with the tables of the release and the rows of its backup. */
async function databaseOfRelease(): Promise<CatalogLocation> {
  const place = databases.createPlace();
  const database = (await openDatabase(place))!;
  await migrate(database, MIGRATIONS.slice(0, 1));
  const rows = readFileSync(BACKUP, 'utf8').trimEnd().split('\n').slice(1, -1);
  await database.write(async (sql) => {
    await sql.run('DELETE FROM catalog_state');
    for (const line of rows) {
      const [table, row] = JSON.parse(line) as [string, Record<string, SqlValue>];
      const marks = Object.keys(row).map(() => '?');
      await sql.run(
        `INSERT INTO ${table} (${Object.keys(row).join()}) VALUES (${marks.join()})`,
        ...Object.values(row),
      );
    }
  });
  await database.close();
  return place;
}

/** What a backup of the release fills. */
async function restored(place: CatalogLocation): Promise<CatalogLocation> {
  expect(await restoreCatalog(place, BACKUP)).toBe(22);
  return place;
}

const asReleased = kind === 'SQLite' ? fileOfRelease : databaseOfRelease;

describe.each([
  [`${kind} as release 0.1.0 left it`, asReleased],
  [`${kind} restored from its backup`, () => restored(databases.createPlace())],
])('%s', (_, placeOf) => {
  it('is read, acknowledged, backed up and restored', async () => {
    const place = await placeOf();
    expect(await checkCatalog(place)).toEqual([]);
    const catalog = (await openCatalog({ ...place, ...DEFAULT_SETTINGS }))!;
    expect(await catalog.policy(BILLING, '')).toMatchObject({
      mode: 'filtered',
      policy_generation: 2,
      revision: { filter_id: 1, revision: 1, dialect: 'laser' },
    });
    expect(await catalog.listFilters({ page_size: 10 })).toMatchObject([
      { name: 'group-filter-2' },
      { name: 'numbered' },
    ]);
    expect(await catalog.group({ ...BILLING, group: 'own' })).toMatchObject({ binding: { filter_id: 2 } });
    expect(await catalog.outcome('1001', 'anybody')).toMatchObject({ status: 'applied', result: { name: 'numbered' } });
    expect(await catalog.offsets(BILLING)).toEqual(
      new Map([
        [0, 1],
        [3, 41],
      ]),
    );
    const stored = await catalog.offset(BILLING, 0);
    expect(stored).toEqual({ offset: 1, log_identity: null });

    await catalog.adoptIdentity({ group: BILLING, partition_id: 0, stored: stored!, log_identity: 'kafka=topic' });
    // As a client of the release sends it.
    const page = {
      partition_id: 0,
      offset: 3,
      generation: '',
      group_id: 1,
      policy_generation: 2,
      mode: 'filtered',
    } as const;
    await catalog.acknowledge({ group: BILLING, ...page }, () => undefined);
    await catalog.close();

    const backup = newFile();
    await backupCatalog(place, backup);
    const copy = inFile();
    await restoreCatalog(copy, backup);
    const again = (await openCatalog({ ...copy, ...DEFAULT_SETTINGS }))!;
    expect(await again.offset(BILLING, 0)).toEqual({ offset: 3, log_identity: 'kafka=topic' });
    await again.close();
  });
});

it(`a backup of ${kind} before its tables change is what the release itself would have written`, async () => {
  const file = newFile();
  await backupCatalog(await asReleased(), file);
  expect(readFileSync(file, 'utf8')).toBe(readFileSync(BACKUP, 'utf8'));
});

it('a catalog of release 0.2.0 is backed up as it is, and then takes a view', async () => {
  const place = inFile();
  copyFileSync(resolve(RELEASE, '../release-0.2.0/catalog.db'), place.file);
  expect(await checkCatalog(place)).toEqual([]);
  const backup = newFile();
  await backupCatalog(place, backup);
  expect(readFileSync(backup, 'utf8')).toBe(
    readFileSync(resolve(RELEASE, '../release-0.2.0/catalog-backup.jsonl'), 'utf8'),
  );
  const scene = new CatalogScene((await openCatalog({ ...place, ...DEFAULT_SETTINGS }))!);
  const topics = { topic: 'orders', base_id: 'a'.repeat(32), topic_id: 'b'.repeat(32) };
  await scene.done({ kind: 'put_view', stream: 'shop', name: 'paid', ...topics, use: { definition: PAID } });
  expect(await scene.catalog.offset(BILLING, 0)).toMatchObject({ offset: 7 });
  await scene.catalog.close();
  expect(await checkCatalog(place)).toEqual([]);
});

it(`a backup of release 0.2.0 is restored into ${kind} whole`, async () => {
  const place = databases.createPlace();
  expect(await restoreCatalog(place, resolve(RELEASE, '../release-0.2.0/catalog-backup.jsonl'))).toBe(7);
  expect(await checkCatalog(place)).toEqual([]);
  const catalog = (await openCatalog({ ...place, ...DEFAULT_SETTINGS }))!;
  expect(await catalog.policy(BILLING, '')).toMatchObject({ revision: { dialect: 'cel', filter_text: 'kind == 7' } });
  expect(await catalog.offset(BILLING, 0)).toEqual({ offset: 7, log_identity: 'iggy@7=00000000-0/693' });
  await catalog.close();
});

it.each(['0.3.0', '0.4.0', '0.5.0', '0.6.0', '0.7.0', '0.8.0', '0.9.0'])(
  'a catalog of release %s is backed up as it is',
  async (release) => {
    const [folder, place, file] = [resolve(RELEASE, `../release-${release}`), inFile(), newFile()];
    copyFileSync(join(folder, 'catalog.db'), place.file);
    expect(await checkCatalog(place)).toEqual([]);
    await backupCatalog(place, file);
    expect(readFileSync(file, 'utf8')).toBe(readFileSync(join(folder, 'catalog-backup.jsonl'), 'utf8'));
  },
);

describe('release 0.3.0, with an active, a paused and a deleted view', () => {
  const backup = resolve(RELEASE, '../release-0.3.0/catalog-backup.jsonl');

  it.each([
    ['its catalog', inFile, (place: CatalogLocation) => copyFileSync(resolve(backup, '../catalog.db'), place.file)],
    [`its backup in ${kind}`, () => databases.createPlace(), (place: CatalogLocation) => restoreCatalog(place, backup)],
  ])('has %s migrated, and a later backup keeps take-overs but no commits', async (_, newPlace, fill) => {
    const [place, copy, file] = [newPlace(), databases.createPlace(), newFile()];
    await fill(place);
    const catalog = (await openCatalog({ ...place, ...DEFAULT_SETTINGS }))!;
    const views = await catalog.views('kafka');
    expect(views.map(({ name, state }) => `${name} ${state}`)).toEqual(['eu active', 'uk paused', 'us deleted']);
    const ids = views.map(({ topic_id }) => topic_id);
    await catalog.topicNotes.noteTakeOver(ids[0]!, { formerLimit: '5000' });
    await catalog.topicNotes.noteTakeOver(ids[1]!, { formerLimit: null });
    const change = { topicId: ids[0]!, group: 'billing', before: [], offsets: [{ partition: 0, offset: 7 }] };
    expect(await catalog.topicNotes.noteGroups([change, change])).toEqual([change]);
    await catalog.close();

    await backupCatalog(place, file);
    await restoreCatalog(copy, file);
    const again = (await openCatalog({ ...copy, ...DEFAULT_SETTINGS }))!;
    expect(await again.views('kafka')).toEqual(views);
    expect(await Promise.all(ids.map((id) => again.topicNotes.takeOverOf(id)))).toEqual([
      { formerLimit: '5000' },
      { formerLimit: null },
      undefined,
    ]);
    expect(await again.topicNotes.groupsOf(ids)).toEqual([]);
    await again.close();
  });
});

const VIEWS = [
  ['analytics', 'active', true, undefined],
  ['eu', 'active', undefined, undefined],
  ['team', 'active', true, undefined],
  ['unfit', 'active', undefined, 'analytics'],
];
const LATER_VIEWS = [...VIEWS, ['gone', 'deleted', true, undefined], ['partner', 'active', true, undefined]];
const TENANTS = ['orders-eu', 'orders-us'].map((name) => [name, 'active', true, undefined]);
const TABLES = ['table-debezium', 'table-upsert'].map((name) => [name, 'active', undefined, undefined]);
const VIEWS_OF_0_8 = [
  ['single-tenant', 'active', true, undefined],
  ['table-renamed', 'active', undefined, undefined],
];
const DRIFTED = ['sales-accepted', 'sales-open', 'sales-repaired'].map((name) => [
  name,
  'active',
  undefined,
  undefined,
]);

/** Backups leave these out. */
const NO_NOTES = { groups: [], origin: undefined, onceKept: undefined };
const COMMITS = [{ group: 'shipping', offsets: [{ partition: 0, offset: 3 }] }];

describe.each([
  { release: '0.4.0', views: VIEWS, notes: { ...NO_NOTES, groups: COMMITS } },
  {
    release: '0.5.0',
    views: LATER_VIEWS.toSorted(),
    notes: { groups: COMMITS, origin: 'made', onceKept: ['region'] },
  },
  {
    release: '0.6.0',
    stored: { offset: 56, log_identity: 'iggy@199=00000000-0/10078' },
    views: [...LATER_VIEWS, ...TENANTS].toSorted(),
    notes: { groups: COMMITS, origin: 'made', onceKept: ['region'] },
  },
  {
    release: '0.7.0',
    stored: { offset: 56, log_identity: 'iggy@56=00000000-0/5630' },
    views: [...LATER_VIEWS, ...TENANTS, ...TABLES].toSorted(),
    notes: { groups: COMMITS, origin: 'made', onceKept: ['region'] },
  },
  {
    release: '0.8.0',
    stored: { offset: 56, log_identity: 'iggy@199=00000000-0/10078' },
    views: [...LATER_VIEWS, ...TENANTS, ...TABLES, ...VIEWS_OF_0_8].toSorted(),
    notes: { groups: COMMITS, origin: 'made', onceKept: ['region'] },
  },
  {
    release: '0.9.0',
    stored: { offset: 106, log_identity: 'iggy@106=00000000-0/606' },
    views: [...LATER_VIEWS, ...TENANTS, ...TABLES, ...VIEWS_OF_0_8, ...DRIFTED].toSorted(),
    notes: { groups: COMMITS, origin: 'made', onceKept: ['region'] },
  },
])('release $release, with every kind of view, a group and notes of topics', ({ release, views, notes, stored }) => {
  const backup = resolve(RELEASE, `../release-${release}/catalog-backup.jsonl`);

  it.each([
    [
      'its catalog',
      inFile,
      (place: CatalogLocation) => copyFileSync(resolve(backup, '../catalog.db'), place.file),
      notes,
    ],
    [
      `its backup in ${kind}`,
      () => databases.createPlace(),
      (place: CatalogLocation) => restoreCatalog(place, backup),
      NO_NOTES,
    ],
  ])('has %s opened whole', async (_, newPlace, fill, { groups, origin, onceKept }) => {
    const place = newPlace();
    await fill(place);
    expect(await checkCatalog(place)).toEqual([]);
    const catalog = (await openCatalog({ ...place, ...DEFAULT_SETTINGS }))!;
    const found = await catalog.views('kafka');
    expect(found.map((view) => [view.name, view.state, view.private, view.faults_of])).toEqual(views);
    const { topic_id } = found[1]!;
    expect(await catalog.topicNotes.takeOverOf(topic_id)).toEqual({ formerLimit: '5000' });
    expect(await catalog.topicNotes.groupsOf([topic_id])).toMatchObject(groups);
    expect(await catalog.topicNotes.originOf(topic_id)).toBe(origin);
    expect((await catalog.lastDelivery('kafka', 'gone')).delivery?.definition.beside.keep).toEqual(onceKept);
    expect(await catalog.policy(BILLING, '')).toMatchObject({ revision: { filter_text: 'kind == 7' } });
    expect(await catalog.offset(BILLING, 0)).toEqual(stored ?? { offset: 7, log_identity: 'iggy@7=00000000-0/693' });
    await catalog.close();
  });
});

describe('release 0.9.0, with schema drifts and a rewind to a time', () => {
  const backup = resolve(RELEASE, '../release-0.9.0/catalog-backup.jsonl');

  it.each([
    ['its catalog', inFile, (place: CatalogLocation) => copyFileSync(resolve(backup, '../catalog.db'), place.file)],
    [`its backup in ${kind}`, () => databases.createPlace(), (place: CatalogLocation) => restoreCatalog(place, backup)],
  ])('has the drifts, their version and the time in %s', async (_, newPlace, fill) => {
    const place = newPlace();
    await fill(place);
    const catalog = (await openCatalog({ ...place, ...DEFAULT_SETTINGS }))!;
    const notes = await catalog.driftNotes.ofStream('kafka');
    expect(
      Object.fromEntries(notes.map(({ key, text }) => [`${key.topic}/${key.group}`, JSON.parse(text)])),
    ).toMatchObject({
      'sales-open/': [{ field: 'region', offset: 40 }],
      'sales-repaired/': [{ field: 'region', end: { by: 'repair' } }],
      'sales-accepted/': [{ field: 'card', end: { by: 'acceptance' } }],
      'sales/reports': [{ field: 'region', offset: 40 }],
    });
    expect(await catalog.driftNotes.version()).toBe('45432517-9e82-42eb-8199-aab8f8b25c60');
    expect((await catalog.history.of({ stream: 'kafka', name: 'sales-repaired' })).at(-1)?.rewind?.since_micros).toBe(
      Date.parse('2026-01-31T08:00Z') * 1000,
    );
    await catalog.close();
  });
});

it.each(['0.6.0', '0.7.0', '0.8.0', '0.9.0'])(
  'a group that started at the end under release %s goes on at its floor',
  async (release) => {
    const [folder, place] = [resolve(RELEASE, `../release-${release}`), inFile()];
    copyFileSync(join(folder, 'catalog.db'), place.file);
    const catalog = (await openCatalog({ ...place, ...DEFAULT_SETTINGS }))!;
    const began = await catalog.starts.beginnings('kafka', ['alerts']);
    await catalog.close();
    const { offset, metadata } = JSON.parse(readFileSync(join(folder, 'floor.json'), 'utf8'));
    const stored = { offset: BigInt(offset), metadata };
    expect([nextOffsetOf(stored, began('alerts', 'team', 0)), commitOf(stored)]).toEqual([4, undefined]);
  },
);

describe.each(['0.8.0', '0.9.0'])('under release %s', (release) => {
  const folder = resolve(RELEASE, `../release-${release}`);

  it('a reset to 0 is still a deliberate one, and its mark is hidden from clients', () => {
    const { offset, metadata } = JSON.parse(readFileSync(join(folder, 'reset.json'), 'utf8'));
    const stored = { offset: BigInt(offset), metadata };
    expect([isReset(stored), commitOf(stored), floorOf(stored), metadataOf(stored)]).toEqual([true, 0, undefined, '']);
  });
});
