/** A replica of 0.9.0, built from git's history, saves CEL filters and serves beside this release. The cluster is a mock. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { restoreCatalog } from '../../../src/server/catalog/backup.js';
import { cachedRelease } from '../../support/build-release.js';
import { testDatabases } from '../../support/catalog/databases.js';
import { newFolder, removeFolders } from '../../support/scan/column-store.js';
import { startService } from '../../support/service-process.js';
import { SETTINGS_OF_ANY_RELEASE } from '../../support/test-settings.js';
import { MAIN } from '../../support/command.js';
import { catalogSettings, FILTERS, orderClusters, Replica, where } from './cel-version-scene.js';

const RELEASE = '00b8dad6';

const startCluster = orderClusters();
let oldMain: string;

beforeAll(async () => {
  oldMain = await cachedRelease(RELEASE);
}, 600_000);

afterAll(removeFolders);

async function start(main: string, env: Record<string, string>): Promise<Replica> {
  const service = await startService({ ...SETTINGS_OF_ANY_RELEASE, ...env }, [], main);
  onTestFinished(() => service.stop());
  return new Replica(service.address);
}

describe.each(testDatabases())('on %s', (_, databases) => {
  it('what 0.9.0 saved selects the same records on both releases, and after a restore of its backup', async () => {
    const catalog = databases.createPlace();
    const env = await startCluster(catalog);
    const old = await start(oldMain, env);
    await old.saveAll();
    await old.expectVersion(1);
    const [backup, copy] = [join(newFolder(), 'backup.jsonl'), databases.createPlace()];
    await promisify(execFile)(process.execPath, [oldMain, 'catalog', 'backup', backup], {
      env: catalogSettings(catalog),
    });

    const next = await start(MAIN, env);
    await next.saveAll();
    for (const replica of [next, old]) await replica.expectVersion(1);
    await restoreCatalog(copy, backup);
    await (await start(MAIN, { ...env, ...catalogSettings(copy) })).expectVersion(1);
  }, 120_000);

  it('what 0.9.0 saves after the migration has version 1, and 0.9.0 serves and keeps a moved filter', async () => {
    const env = await startCluster(databases.createPlace());
    const [next, old] = [await start(MAIN, env), await start(oldMain, env)];
    await old.saveAll();
    await next.expectVersion(1);
    for (const { name, text } of FILTERS) {
      await next.winnow.view(name).change(where(text, { cel_version: 2 }));
      await next
        .group(name)
        .filter()
        .configure(where(text, { cel_version: 2 }), { replace: true });
    }
    await old.saveAll();
    await next.expectVersion(2);
    await old.expectVersion(1);
  }, 120_000);

  it('each release goes on from the continuations of the other', async () => {
    const env = await startCluster(databases.createPlace());
    const old = await start(oldMain, env);
    await old.saveAll();
    const next = await start(MAIN, env);
    for (const [first, second] of [
      [old, next],
      [next, old],
    ] as const) {
      const search = { dialect: 'cel', filter_text: 'true' };
      const { continuation } = (await first.frames('search', 'coupon', { ...search, limit: 1 })).at(-1)!;
      const rest = await second.frames('search', 'coupon', { ...search, continuation });
      expect(rest.filter(({ frame }) => frame === 'record').map(({ offset }) => offset)).toEqual([1, 2, 3]);

      const scan = (from: unknown) => ({
        v: 1,
        partition_id: 0,
        filters: [{ id: 'a', group: 'coupon', start: from }],
        count: 1,
      });
      const page = (await first.frames('scan', 'orders', scan('first'))).find(({ records }) => records)!;
      const pages = await second.frames('scan', 'orders', scan({ continue: page['continuation'] }));
      expect(pages.find(({ records }) => records)).toMatchObject({ records: [{ offset: 1 }] });
    }
  }, 120_000);

  it('a stored filter with optionals keeps its digest, and its short form counts as another filter', async () => {
    const env = await startCluster(databases.createPlace());
    const old = await start(oldMain, env);
    const texts = ['a.b.?c.orValue(0) == 0', 'a[?0].orValue(0) == 0', 'a.?b.value() == 1 || org == "a"'];
    for (const [at, text] of texts.entries()) await old.group(`g${at}`).create({ filter: where(text) });
    const next = await start(MAIN, env);
    for (const [at, text] of texts.entries()) {
      const group = next.group(`g${at}`);
      const { filter_text, digest } = (await group.filter().get()).revision;
      expect(filter_text).not.toMatch(/[.[]\?|orValue|value\(/);
      expect(await next.offsetsOfGroup(`g${at}`)).toEqual(await old.offsetsOfGroup(`g${at}`));
      expect(await group.filter().configure(where(filter_text))).toMatchObject({ binding: { revision: 1, digest } });
      await expect(group.filter().configure(where(text))).rejects.toMatchObject({ code: 'conflict' });
    }
  }, 120_000);
});
