/** Backup, restore and check on both stores, and from each to the other (docs/contract/catalog.md §6). */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { backupCatalog, checkCatalog, restoreCatalog } from '../../../src/server/catalog/backup.js';
import { findDamage } from '../../../src/server/catalog/check.js';
import type { Database } from '../../../src/server/catalog/db/database.js';
import { type CatalogLocation, openCatalog, openDatabase } from '../../../src/server/catalog/open-catalog.js';
import { DEFAULT_SETTINGS } from '../../../src/server/catalog/settings.js';
import { CatalogScene, GROUP, PAID } from '../../support/catalog/catalog-scene.js';
import { CatalogTrial, TIGHT_LIMITS } from '../../support/catalog/catalog-trial.js';
import { testDatabases } from '../../support/catalog/databases.js';
import { Seeded } from '../../support/random/seeded.js';

const folder = mkdtempSync(join(tmpdir(), 'winnow-backup-'));
let files = 0;
const newFile = (): string => join(folder, String(++files));
const inFile = (): CatalogLocation => ({ file: newFile(), url: '' });

const settings = { ...DEFAULT_SETTINGS, limits: TIGHT_LIMITS };

/** A catalog after some work, and its backup. */
async function worked(place: CatalogLocation): Promise<string> {
  const catalog = (await openCatalog({ ...place, ...settings }))!;
  const trial = new CatalogTrial(new Seeded(3), catalog);
  for (let batch = 0; batch < 60; batch++) await trial.batch(4);
  await catalog.close();
  // Each kind of damage below needs a row, whatever the random work has left.
  const scene = new CatalogScene((await openCatalog({ ...place, ...DEFAULT_SETTINGS }))!);
  await scene.done({
    kind: 'configure_group',
    group: GROUP,
    use: { definition: PAID },
    create: { source_generation: '' },
  });
  await scene.catalog.acknowledge(await scene.page(), () => undefined);
  await scene.catalog.close();
  const file = newFile();
  expect(await backupCatalog(place, file)).toBeGreaterThan(200);
  return file;
}

/** The text of a backup, without what a new epoch changes. */
function withoutEpoch(file: string): string {
  return readFileSync(file, 'utf8')
    .replaceAll(/^(\["catalog_epochs"|\{"rows").*\n/gm, '')
    .replaceAll(/"(catalog_position|last_group_id|epoch)":\d+/g, '');
}

let used: CatalogLocation;
let backup: string;
beforeAll(async () => {
  used = inFile();
  backup = await worked(used);
});
afterAll(() => rmSync(folder, { recursive: true }));

describe.each(testDatabases())('%s', (_, { createPlace: place }) => {
  let database: Database;
  beforeAll(async () => {
    const sound = place();
    await restoreCatalog(sound, backup);
    database = (await openDatabase(sound))!;
  });
  afterAll(() => database.close());

  it('restores the same catalog from either store, sound and ready for more', async () => {
    for (const source of [backup, await worked(place())]) {
      const target = place();
      const rows = await restoreCatalog(target, source);
      expect(rows).toBe(readFileSync(source, 'utf8').trimEnd().split('\n').length - 2);
      expect(await checkCatalog(target)).toEqual([]);
      const again = newFile();
      await backupCatalog(target, again);
      expect(withoutEpoch(again)).toBe(withoutEpoch(source));
    }
  });

  it('restores into no catalog that is in use', async () => {
    const target = place();
    await restoreCatalog(target, backup);
    await expect(restoreCatalog(target, backup)).rejects.toMatchObject({ code: 'conflict' });
  });

  it('leaves an empty catalog empty when the backup is not whole', async () => {
    const text = readFileSync(backup, 'utf8');
    const lines = text.trimEnd().split('\n');
    const target = place();
    const broken = newFile();
    for (const bad of [
      '',
      '{}\n',
      text.slice(0, -20),
      lines.slice(0, -1).join('\n'),
      lines.toSpliced(5, 1).join('\n'),
      lines.toSpliced(5, 0, lines[5]!).join('\n'),
      text.replace('"revision":1', '"revision":2'),
    ]) {
      writeFileSync(broken, bad);
      await expect(restoreCatalog(target, broken)).rejects.toMatchObject({ code: 'invalid_request' });
    }
    expect(await restoreCatalog(target, backup)).toBeGreaterThan(200);
  });

  it.each([
    ['counters are missing', 'DELETE FROM catalog_state'],
    ['filters with an id above the id counter', 'UPDATE catalog_state SET last_filter_id = 1'],
    ['above the identity counter', 'UPDATE catalog_state SET last_identity = 1'],
    ['changed after the last position', 'UPDATE catalog_state SET catalog_position = 1'],
    ['has another digest', `UPDATE group_identities SET digest = 'x' WHERE filter_id IS NOT NULL`],
    ['bound to a revision that is missing', 'UPDATE group_identities SET revision = 99 WHERE filter_id IS NOT NULL'],
    ['replaced groups that are still bound', 'UPDATE group_identities SET filter_id = 1 WHERE is_current = 0'],
    ['policy generation', 'UPDATE group_identities SET policy_generation = 0'],
    ['digest restriction is missing', 'UPDATE group_identities SET ran_digest = NULL WHERE filter_id IS NOT NULL'],
    ['with missing revisions', `UPDATE filters SET revision = revision + 1 WHERE state <> 'dropped'`],
    ['revisions without a filter', 'UPDATE filter_revisions SET filter_id = filter_id + 1000'],
    ['offsets without a group', 'UPDATE stored_offsets SET identity = identity + 1000'],
    ['wrong partition count', 'UPDATE group_identities SET partitions = partitions + 1'],
    ['totals of filters', 'UPDATE catalog_state SET tombstones = tombstones + 1'],
  ])('finds: %s', async (fault, damage) => {
    let found: readonly string[] = [];
    const undone = database.write(async (sql) => {
      expect(await sql.run(damage)).toBeGreaterThan(0);
      found = await findDamage(sql);
      throw new Error('enough');
    });
    await expect(undone).rejects.toThrow('enough');
    expect(found.join()).toContain(fault);
  });
});

it('refuses what is no catalog, and makes none', async () => {
  const nowhere = inFile();
  await expect(checkCatalog(nowhere)).rejects.toMatchObject({ code: 'not_found' });
  await expect(backupCatalog(nowhere, newFile())).rejects.toMatchObject({ code: 'not_found' });
  await expect(checkCatalog(nowhere)).rejects.toMatchObject({ code: 'not_found' });
  await expect(restoreCatalog(nowhere, newFile())).rejects.toMatchObject({ code: 'not_found' });
  await expect(backupCatalog(used, backup)).rejects.toMatchObject({ code: 'conflict' });
});

it('says where a file is torn', async () => {
  const torn = inFile();
  await restoreCatalog(torn, backup);
  const bytes = readFileSync(torn.file);
  bytes.fill(0x5a, 4096 * 3, 4096 * 6);
  writeFileSync(torn.file, bytes);
  const verdict = await checkCatalog(torn).catch((thrown: Error) => [thrown.message]);
  expect(verdict).not.toEqual([]);
});
