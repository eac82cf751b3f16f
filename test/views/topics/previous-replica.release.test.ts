/** A replica of 0.7.0, built from git's history, shares views and their histories with today's. The cluster is a mock. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest';
import { type ServiceProcess, startService } from '../../support/service-process.js';
import { cel, Winnow } from '../../../src/client/client.js';
import type { View } from '../../../src/client/view.js';
import { runHere } from '../../cli/run-here.js';
import { cachedRelease } from '../../support/build-release.js';
import type { Ended } from '../../support/command.js';
import { serviceWith, stopServices } from '../../support/http-service.js';
import { LogBroker } from '../../support/kafka/log-broker.js';
import { newFolder, removeFolders, writeUnder } from '../../support/scan/column-store.js';
import { SETTINGS_OF_ANY_RELEASE } from '../../support/test-settings.js';

const RELEASE = 'ea929304';
const [WIDE, NARROW] = [cel`org == "acme"`, cel`org == "acme" && total > 5`];

let broker: LogBroker;
let oldService: ServiceProcess;
let [oldMain, address, name, tests] = ['', '', '', 0];
let [next, old]: View[] = [];

beforeAll(async () => {
  oldMain = await cachedRelease(RELEASE);
  broker = await LogBroker.start();
  broker.add('orders', { partitions: 1 });
  const settings = { ...broker.env, WINNOW_CATALOG_FILE: join(newFolder(), 'catalog.db') };
  ({ address } = await serviceWith(settings));
  oldService = await startService({ ...SETTINGS_OF_ANY_RELEASE, ...settings }, [], oldMain);
}, 600_000);
afterAll(async () => {
  await oldService.stop();
  await stopServices();
  broker.stop();
  removeFolders();
});
beforeEach(() => {
  name = `view-${(tests += 1)}`;
  [next, old] = [address, oldService.address].map((at) => new Winnow({ address: at, onWarning() {} }).view(name));
});

const undo = (...flags: string[]): Promise<Ended> => runHere(['view', 'undo', name, ...flags, '--address', address]);

function runOld(...words: string[]): Promise<Ended> {
  return new Promise((resolve) =>
    execFile(process.execPath, [oldMain, ...words, '--address', oldService.address], (failure, out, error) =>
      resolve({ code: Number(failure?.code ?? 0), out, error }),
    ),
  );
}

async function expectNarrow(more: object): Promise<void> {
  const { revision, byte_rate, tenant } = await next!.status();
  expect({ filter: revision!.filter_text, byte_rate, tenant: tenant?.name }).toEqual({
    filter: NARROW.filter,
    ...more,
  });
}

it('undo restores a byte rate and a tenant that the old replica changed without an entry', async () => {
  await next!.create('orders', WIDE, { tenantCondition: WIDE.filter as string });
  await next!.change(NARROW);
  await old!.setByteRate(5120);
  expect(await undo()).toMatchObject({ code: 0 });
  await expectNarrow({ tenant: 'acme' });
  await old!.change(NARROW, { leaveTenant: true });
  expect(await undo()).toMatchObject({ code: 0 });
  await expectNarrow({ tenant: 'acme' });
});

it("undo says so if the old replica's last entry may not be its last change", async () => {
  await old!.create('orders', WIDE);
  await old!.change(NARROW);
  await old!.setByteRate(5120);
  expect(await undo('--strict')).toMatchObject({ code: 2, error: expect.stringContaining('add --to 1') });
  await next!.setByteRate(2048);
  expect(await undo()).toMatchObject({ code: 0, error: '' });
  await expectNarrow({ byte_rate: 5120 });
});

it('the old undo stops at a change that keeps the filter, and the old rewind goes back to one', async () => {
  await next!.create('orders', WIDE);
  broker.log('orders').append(['{}', '{}', '{}']);
  broker.commits.set('billing', name);
  await next!.change(NARROW);
  await next!.setByteRate(5120);
  expect(await runOld('view', 'undo', name)).toMatchObject({ code: 2, error: expect.stringContaining('--to 2') });
  await expectNarrow({ byte_rate: 5120 });
  broker.offsets.set('billing', [3]);
  expect(await runOld('view', 'rewind', name, '--group', 'billing', '--to-change', '3')).toMatchObject({ code: 0 });
  expect(broker.offsets.get('billing')).toEqual([1]);
  expect((await next!.history()).changes.map(({ kind }) => kind)).toEqual(['create', 'change', 'change', 'rewind']);
});

it("the old replica takes a reordered filter for the tenant's, and its apply refuses an exported tenant", async () => {
  await next!.create('orders', cel`total > 5 && org == "acme"`, { tenantCondition: 'org == "acme"' });
  expect(await old!.status()).not.toHaveProperty('warnings');
  const file = writeUnder(newFolder(), 'views.toml', (await runHere(['export', '--address', address])).out);
  expect(await runOld('apply', file)).toMatchObject({
    code: 2,
    error: expect.stringContaining('tenant_condition is not a known member'),
  });
});

it('the old replica refuses a rewind to a time, and reads the history that such a rewind leaves', async () => {
  await next!.create('orders', WIDE);
  broker.log('orders').append(['{}'], { each: { timestamp: Date.now() } });
  const { end } = broker.log('orders');
  broker.findsTimes = true;
  broker.commits.set('pager', name);
  broker.offsets.set('pager', [end]);
  const rewind = (at: string) => runHere(['view', 'rewind', name, '--group=pager', '--since=1h', '--address', at]);
  expect(await rewind(oldService.address)).toMatchObject({ code: 2, error: expect.stringContaining('too old') });
  expect(broker.offsets.get('pager')).toEqual([end]);
  expect(await rewind(address)).toMatchObject({ code: 0 });
  expect((await runOld('view', 'history', name)).out).toContain(`pager back to change 1`);
});
