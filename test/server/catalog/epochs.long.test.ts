/** A catalog that went back gives out no position or id a second time (docs/contract/catalog.md §6 "Epochs"). */
import { copyFileSync, cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, expect, it, onTestFinished } from 'vitest';
import { backupCatalog, beginCatalogEpoch, checkCatalog, restoreCatalog } from '../../../src/server/catalog/backup.js';
import { beginEpoch } from '../../../src/server/catalog/epochs.js';
import { type CatalogLocation, openCatalog, openDatabase } from '../../../src/server/catalog/open-catalog.js';
import { DEFAULT_SETTINGS } from '../../../src/server/catalog/settings.js';
import { CatalogScene, GROUP, OPEN, OTHER, PAID, refusalOf } from '../../support/catalog/catalog-scene.js';

const folder = mkdtempSync(join(tmpdir(), 'winnow-epochs-'));
afterAll(() => rmSync(folder, { recursive: true }));

const newPlace = (): CatalogLocation => ({ file: join(mkdtempSync(join(folder, 'in-')), 'catalog.db'), url: '' });

let runs = 0;

/** Runs `work` as one life of a service. */
async function during<T>(place: CatalogLocation, work: (scene: CatalogScene) => Promise<T>): Promise<T> {
  const catalog = (await openCatalog({ ...place, ...DEFAULT_SETTINGS }))!;
  return work(new CatalogScene(catalog, 100 * ++runs)).finally(() => catalog.close());
}

/** A catalog at position 2. */
async function usedPlace(): Promise<CatalogLocation> {
  const place = newPlace();
  await during(place, (scene) => Promise.all([scene.register('kept'), scene.createGroup()]));
  return place;
}

/** Takes one of each kind of number that the catalog gives out. */
async function takeNumbers(scene: CatalogScene): Promise<Record<string, number>> {
  return {
    filter: (await scene.register('new')).id,
    revision: (await scene.done({ kind: 'revise', filter_id: 1, expected_revision: 1, definition: OPEN })).revision,
    group: (await scene.createGroup(OTHER)).identity.group_id,
    generation: (await scene.done({ kind: 'bind', group: GROUP, filter_id: 1, revision: 1 })).policy_generation,
    position: await scene.catalog.position(),
  };
}

type Copy = (from: CatalogLocation, to: CatalogLocation) => unknown;
const copyFile: Copy = (from, to) => copyFileSync(from.file, to.file);
const copyFolder: Copy = (from, to) => {
  rmSync(dirname(to.file), { recursive: true });
  cpSync(dirname(from.file), dirname(to.file), { recursive: true, preserveTimestamps: true });
};
const restore: Copy = (from, to) => {
  rmSync(to.file);
  return restoreCatalog(to, from.file);
};

it.each<[string, Copy, Copy]>([
  ['a restored backup', (from, to) => backupCatalog(from, to.file), restore],
  ['a file that was copied back', copyFile, copyFile],
  ['a folder that was copied back', copyFolder, copyFolder],
])('%s uses no lost number again, also the second time', async (_, save, putBack) => {
  const [place, copy] = [await usedPlace(), newPlace()];
  await save(place, copy);
  let lost = await during(place, takeNumbers);
  // A plain restart skips nothing.
  expect(lost).toEqual({ filter: 2, revision: 2, group: 2, generation: 2, position: 6 });
  for (let round = 0; round < 2; round++) {
    const page = await during(place, (scene) => scene.page());
    await putBack(copy, place);
    lost = await during(place, async (scene) => {
      const { catalog } = scene;
      const epoch = await catalog.position();
      expect(epoch).toBeGreaterThan(lost['position']!);
      const asked = [2, 3, lost['position']!, epoch].map((position) => catalog.hasLost(position));
      expect(await Promise.all(asked)).toEqual([false, true, true, false]);
      const taken = await takeNumbers(scene);
      expect(Object.keys(taken).filter((name) => taken[name] === lost[name])).toEqual([]);
      expect(await refusalOf(catalog.revision(1, 2))).toMatchObject({ code: 'not_found' });
      expect(await refusalOf(catalog.acknowledge(page, () => undefined))).toMatchObject({ code: 'conflict' });
      return taken;
    });
    expect(await checkCatalog(place)).toEqual([]);
  }
});

it.each([
  { kind: 'drop', filter_id: 1, unused: false },
  { kind: 'release', group: GROUP },
  { kind: 'reset_offset', group: GROUP, partition_id: 0, to: 'earliest' },
] as const)('pages stay valid in a new epoch, until $kind skips the generations that may be lost', async (mutation) => {
  const place = await usedPlace();
  await during(place, async (scene) => {
    await scene.done({ kind: 'bind', group: GROUP, filter_id: 1, revision: 1 });
    const page = await scene.page();
    const { epoch } = await beginCatalogEpoch(place);
    expect(await scene.catalog.acknowledge(page, () => undefined)).toEqual({ offset: 10 });
    await scene.done(mutation);
    expect(await scene.page()).toMatchObject({ policy_generation: epoch + 1 });
  });
});

it('skips once in an epoch, and a backup keeps what was skipped', async () => {
  const [place, backup, target] = [await usedPlace(), newPlace().file, newPlace()];
  await beginCatalogEpoch(place);
  await during(place, async (scene) => {
    const { filter, revision } = await takeNumbers(scene);
    const revise = (filter_id: number, expected_revision: number): Promise<unknown> =>
      scene.done({ kind: 'revise', filter_id, expected_revision, definition: PAID });
    expect(await revise(1, revision!)).toMatchObject({ revision: revision! + 1 });
    expect(await revise(filter!, 1)).toMatchObject({ revision: 2 });
    expect(await scene.register('next')).toMatchObject({ id: filter! + 1 });
  });
  await backupCatalog(place, backup);
  await restoreCatalog(target, backup);
  expect(await during(target, ({ catalog }) => catalog.hasLost(3))).toBe(true);
});

it('moves positions forward when the clock was set back', async () => {
  const place = await usedPlace();
  const { epoch } = await beginCatalogEpoch(place);
  const database = (await openDatabase(place))!;
  onTestFinished(() => database.close());
  expect((await database.write((sql) => beginEpoch(sql, 0))).epoch).toBeGreaterThan(epoch + 10_000);
});
