/** A replica of 0.9.0, built from git's history, serves on a catalog that has stored drifts. The cluster is a mock. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { beforeAll, expect, it, onTestFinished } from 'vitest';
import { startService } from '../../support/service-process.js';
import { backupCatalog, restoreCatalog } from '../../../src/server/catalog/backup.js';
import { Winnow } from '../../../src/client/client.js';
import { Consumer } from '../proxy/view-logs/consumer.js';
import { cachedRelease } from '../../support/build-release.js';
import { SETTINGS_OF_ANY_RELEASE } from '../../support/test-settings.js';
import { Scene, times, where, write } from './scene.js';

const RELEASE = '00b8dad6';
const EU = where('region == "eu"');

const scene = new Scene();
const { stage } = scene;
let oldMain: string;

beforeAll(async () => {
  oldMain = await cachedRelease(RELEASE);
}, 600_000);

const orders = (name: string) => times(50, (id) => ({ id, total: id, [name]: id % 10 ? 'us' : 'eu' }));

async function drifted() {
  const base = stage.base();
  write(base, [...orders('region'), ...orders('area')]);
  const name = await scene.view(base, EU);
  expect(await scene.driftOf(name)).toMatchObject({ offset: 50 });
  return { base, name };
}

it('the old replica serves and changes a drifted view, and its new view of that name inherits nothing', async () => {
  const { base, name } = await drifted();
  const service = await startService({ ...SETTINGS_OF_ANY_RELEASE, ...stage.env }, [], oldMain);
  onTestFinished(async () => void (await service.stop()));
  const [old, next] = [new Winnow({ address: service.address }).view(name), stage.winnow.view(name)];
  const status = await old.status();
  expect(status).toMatchObject({ state: 'active', schema_drift: { fields: ['region'], offset: 50 } });
  const consumer = await Consumer.open(status.address!, { [name]: 0 }, {});
  await consumer.read(5);
  expect(consumer.got).toEqual([0, 10, 20, 30, 40]);

  base.log().start = 60;
  await old.change(where('region == "eu" && total >= 0'));
  expect((await next.status()).schema_drift).toMatchObject({ fields: ['region'], offset: 50 });
  await old.delete();
  await old.create(base.name, EU);
  expect(await scene.driftOf(name, await scene.replica())).toBeUndefined();
}, 120_000);

it("the old release checks today's catalog, but only today's restores its backup, with the drifts", async () => {
  const { name } = await drifted();
  const file = stage.env['WINNOW_CATALOG_FILE']!;
  const runOld = (catalog: string, ...words: string[]) =>
    promisify(execFile)(process.execPath, [oldMain, 'catalog', ...words], { env: { WINNOW_CATALOG_FILE: catalog } });
  await backupCatalog({ file, url: '' }, `${file}.1.jsonl`);
  await runOld(file, 'check');
  await expect(runOld(`${file}.1`, 'restore', `${file}.1.jsonl`)).rejects.toThrow('use the version that wrote it');
  await restoreCatalog({ file: `${file}.2`, url: '' }, `${file}.1.jsonl`);
  const { service } = await scene.replica({ WINNOW_CATALOG_FILE: `${file}.2` });
  expect((await new Winnow({ address: service.address }).view(name).status()).schema_drift).toMatchObject({
    offset: 50,
  });
}, 120_000);
