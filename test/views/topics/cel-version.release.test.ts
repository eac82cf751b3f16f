/** A replica of 0.9.0, built from git's history, saves CEL filters and serves beside this release. The cluster is a mock. */
import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { restoreCatalog } from '../../../src/server/catalog/backup.js';
import { cachedRelease } from '../../support/build-release.js';
import { testDatabases } from '../../support/catalog/databases.js';
import { newFolder, removeFolders } from '../../support/scan/column-store.js';
import { startService } from '../../support/service-process.js';
import { SETTINGS_OF_ANY_RELEASE } from '../../support/test-settings.js';
import { MAIN, winnow } from '../../support/command.js';
import { catalogSettings, FILTERS, fileOf, GUARD_SCHEMAS, orderClusters, Replica, where } from './cel-version-scene.js';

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

async function runOld({ address }: Replica, ...words: string[]): Promise<string> {
  return (await promisify(execFile)(process.execPath, [oldMain, ...words, '--address', address], { env: {} })).stdout;
}

function applyOld(replica: Replica, text: string, ...more: string[]): Promise<string> {
  const file = join(newFolder(), 'filters.toml');
  writeFileSync(file, text);
  return runOld(replica, 'apply', file, '--yes', ...more);
}

function importOld<Module>(name: string): Promise<Module> {
  return import(pathToFileURL(join(oldMain, `../../../bundle/${name}.js`)).href) as Promise<Module>;
}

/** Returns the same service behind the client of 0.9.0. */
async function withOldClient({ address }: Replica): Promise<Replica> {
  const { Winnow } = await importOld<typeof import('../../../src/client/client.js')>('client');
  return new Replica(address, new Winnow({ address }));
}

async function readWithOldGuard(replica: Replica, group: string): Promise<number[]> {
  const { openLocalGuard } = await importOld<typeof import('../../../src/guard/guard.js')>('guard');
  return (await withOldClient(replica)).guardedOffsets(group, await openLocalGuard({ schemas: GUARD_SCHEMAS }));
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
      await next.winnow.view(name).change(where(text, { cel_version: 2 }), { widen: true });
      await next
        .group(name)
        .filter()
        .configure(where(text, { cel_version: 2 }), { replace: true });
    }
    await old.saveAll();
    await next.expectVersion(2);
    await old.expectVersion(1);
  }, 120_000);

  it.each(['stock.?b.orValue(0) > 0', '!stock.?b.hasValue()', 'payload.?stock.?b.orValue(1) == 1 && discount < 5'])(
    'a table of tenants that 0.9.0 applied with the filter %s is unchanged',
    async (filter) => {
      const env = await startCluster(databases.createPlace());
      const table = `[views."of-{tenant}"]\ntopic = "orders"\nprivate = true\ntenant_field = "org"\ntenants = ["a", "b"]`;
      const file = join(newFolder(), 'tenants.toml');
      writeFileSync(file, `${table}\nfilter = '${filter}'`);
      await runOld(await start(oldMain, env), 'apply', file);
      const { address } = await start(MAIN, env);
      expect(await winnow(['apply', file, '--address', address])).toMatchObject({ code: 0, out: 'No changes.\n' });
    },
    120_000,
  );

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

  it("0.9.0's guard, commands and client work with the upgraded service, and change no version", async () => {
    const env = await startCluster(databases.createPlace());
    const old = await start(oldMain, env);
    await old.saveAll();
    const exported = await runOld(old, 'export');
    const next = await start(MAIN, env);
    const client = await withOldClient(next);
    const { policy_generation } = await next.winnow.view('cheap').status();

    for (const filter of FILTERS.filter((one) => one[1].length > 0))
      expect(await readWithOldGuard(next, filter.name)).toEqual(filter[1]);
    expect(await runOld(next, 'export')).toBe(exported);
    for (const file of [exported, fileOf()]) expect(await applyOld(next, file)).toBe('No changes.\n');
    expect(await runOld(next, 'view', 'show', 'cheap')).toMatch(/^filter +discount < 5$/m);
    await client.saveAll();
    for (const { name, text } of FILTERS) {
      await client.winnow.view(name).change(where(text));
      await client.group(name).filter().configure(where(text), { replace: true });
    }
    expect(await next.winnow.view('cheap').status()).toMatchObject({ policy_generation, revision: { cel_version: 1 } });
    await runOld(next, 'view', 'change', 'cheap', '--keep', '*', '--hide', 'coupon', '--yes');
    await next.expectVersion(1);
  }, 120_000);

  it("0.9.0's guard stops at a page of version 2 with a record that version 1 doesn't select", async () => {
    const next = await start(MAIN, await startCluster(databases.createPlace()));
    await next.saveAll();
    for (const name of ['coupon', 'not-stocked'])
      expect(await readWithOldGuard(next, name)).toEqual(FILTERS.find((one) => one.name === name)![2]);
    for (const name of ['no-coupon', 'cheap', 'stocked'])
      await expect(readWithOldGuard(next, name)).rejects.toThrow(/record \d was delivered/);
  }, 120_000);

  it('a filter with optionals that 0.9.0 saved stays as it is when its short form is sent again', async () => {
    const env = await startCluster(databases.createPlace());
    const old = await start(oldMain, env);
    const texts = [
      '!stock.?b.hasValue() && discount < 5',
      'a.b.?c.orValue(0) == 0',
      'a[?0].orValue(0) == 0',
      'a[?org].or(headers[?org]).orValue(0) == 0',
      'a.?b.value() == 1 || discount < 5',
    ];
    for (const [at, text] of texts.entries()) {
      await old.group(`g${at}`).create({ filter: where(text) });
      await old.winnow.view(`v${at}`).create('orders', where(text), { private: true });
    }
    const next = await start(MAIN, env);
    const client = await withOldClient(next);
    for (const [at, text] of texts.entries()) {
      const [group, view] = [client.group(`g${at}`), client.winnow.view(`v${at}`)];
      const kept = { revision: { revision: 1, cel_version: 1 } };
      await group.filter().configure(where(text), { replace: true });
      await view.change(where(text));
      await runOld(next, 'view', 'change', `v${at}`, '--where', text, '--yes');
      expect(await next.offsetsOfGroup(`g${at}`), text).toEqual(await old.offsetsOfGroup(`g${at}`));
      await group.create({ filter: where(text) });
      await view.create('orders', where(text), { private: true });
      expect([await group.filter().get(), await view.status()], text).toMatchObject([kept, kept]);
    }
    // `apply` sends the text as the service has expanded it, and nothing proves that this text shows no more.
    const file = `[views.v0]\ntopic = "orders"\nprivate = true\nfilter = '${texts[0]}'`;
    await expect(applyOld(next, file)).rejects.toThrow('shows_more');
    await applyOld(next, file, '--widen');
    expect(await next.offsetsOfView('v0')).toEqual([0]);
  }, 120_000);
});
