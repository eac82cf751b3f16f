/** Columns in a running service: how they come about, last, and go, and who may manage them. */
import { createHash } from 'node:crypto';
import { readdirSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, it, onTestFinished } from 'vitest';
import { fileNameOf } from '../../src/engine/source/files/segment-name.js';
import type { IndexBuilt, IndexStatus } from '../../src/api/column-index.js';
import {
  newFolder,
  ordersWith,
  type PartitionShape,
  removeFolders,
  writeOrders,
  writeUnder,
} from '../support/scan/column-store.js';
import { winnow } from '../support/command.js';
import {
  ask,
  eventually,
  LATER_WORKER,
  serviceWith,
  stat,
  stopServices,
  type TestService,
} from '../support/http-service.js';
import { MockRegistry } from '../support/mock-registry.js';
import { requestOf, segmentOf } from '../support/scan/scan-requests.js';

const SMALL = { segments: 3, records: 400 };
const BY_ID = ordersWith('id', 'order-450');
const BY_KIND = ordersWith('kind', 7);

afterEach(async () => {
  await stopServices();
  removeFolders();
});

function storeOf(shape: PartitionShape): string {
  const root = newFolder();
  writeOrders(root, shape);
  return root;
}

function start(root: string, env: Record<string, string> = {}): Promise<TestService> {
  return serviceWith({ WINNOW_STORES_DATA: root, ...env }, { workerUrl: LATER_WORKER });
}

/** Returns the page without the members that differ between requests. */
async function scan(service: TestService, request: object): Promise<Record<string, unknown>> {
  const reply = await ask(service, { body: JSON.stringify({ ...request, count: 1000, reply: 'offsets' }) });
  expect(reply.status, reply.text).toBe(200);
  return { ...(JSON.parse(reply.text) as object), request_id: '', continuation: '' };
}

async function build(service: TestService, request: object): Promise<IndexBuilt> {
  return JSON.parse(
    (await ask(service, { path: '/v1/index/build', body: JSON.stringify(request) })).text,
  ) as IndexBuilt;
}

async function status(service: TestService): Promise<IndexStatus> {
  return JSON.parse((await ask(service, { method: 'GET', path: '/v1/index' })).text) as IndexStatus;
}

const saved = (service: TestService): Promise<number> => stat(service, 'winnow_column_saved_records_total');

it('builds in the background after the second read, skips records from then on, and stops after a drop', async () => {
  const service = await start(storeOf({ segments: 2, records: 2600, padding: 1000 }));
  const cold = await scan(service, BY_ID);
  expect(await status(service)).toMatchObject({ mode: 'memory', blocks: 0, builds_waiting: 0 });
  await scan(service, BY_ID);
  await eventually(async () => (await status(service)).builds_waiting === 0);
  expect(await stat(service, 'winnow_column_builds_total', { by: 'background' })).toBe(2);
  expect(await stat(service, 'winnow_column_lookups_total', { result: 'miss' })).toBe(4);
  expect(await stat(service, 'winnow_column_bytes')).toBe((await status(service)).bytes);

  expect(await scan(service, BY_ID)).toEqual(cold);
  const records = await saved(service);
  expect(records).toBeGreaterThan(2500);
  expect(await stat(service, 'winnow_column_saved_bytes_total')).toBeGreaterThan(1000 * records);

  const dropped = await ask(service, { method: 'DELETE', path: '/v1/index?stream=shop' });
  expect(JSON.parse(dropped.text)).toMatchObject({ segments: 1, blocks: 2 });
  expect(await scan(service, BY_ID)).toEqual(cold);
  expect(await saved(service)).toBe(records);
});

it('fetches the schemas that a build needs, and keeps no block while the registry is down', async () => {
  const registry = await new MockRegistry().start();
  onTestFinished(() => registry.stop());
  const root = newFolder();
  // The scans below stop at the first record, so only a build meets a file's schema.
  const requestFor = (id: number): object => {
    const payloads = Array.from({ length: 50 }, (_, at) =>
      at === 0 ? '{"a":0}' : String.fromCharCode(0, 0, 0, 0, id, 2),
    );
    writeUnder(root, `${id}.log`, segmentOf(payloads));
    registry.add(id, '{"type":"record","name":"R","fields":[{"name":"a","type":"int"}]}');
    const filters = [{ id: 'f', dialect: 'cel', filter_text: 'a == 2' }];
    return requestOf([{ store: 'data', path: `${id}.log`, sealed: true }], { filters });
  };
  const [onRequest, inBackground] = [requestFor(7), requestFor(8)];
  const service = await start(root, { WINNOW_SCHEMAS_REGISTRY_URL: registry.url });

  expect(await build(service, onRequest)).toMatchObject({ blocks: 1 });
  expect(await scan(service, onRequest)).toMatchObject({ examined: 50, matched: 0 });
  expect(await saved(service)).toBe(49);

  for (let read = 0; read < 2; read++) await scan(service, { ...inBackground, max_examined: 1 });
  await eventually(async () => (await status(service)).blocks === 2);
  expect(await scan(service, inBackground)).toMatchObject({ examined: 50, matched: 0 });
  expect(await saved(service)).toBe(98);

  registry.isDown = true;
  expect(await build(service, { ...requestFor(9), deadline_ms: 50 })).toMatchObject({ code: 'unavailable' });
  expect(await status(service)).toMatchObject({ blocks: 2 });
});

it('never uses blocks for a rewritten file', async () => {
  const root = storeOf(SMALL);
  const service = await start(root);
  const before = await scan(service, BY_KIND);
  await build(service, BY_KIND);
  expect((await status(service)).topics).toMatchObject([{ stream: 'shop', topic: 'orders', segments: 2, blocks: 2 }]);
  writeOrders(root, { ...SMALL, shift: 1 });
  expect(before['offsets']).toHaveLength(24);
  expect((await scan(service, ordersWith('kind', 8)))['offsets']).toEqual(before['offsets']);
  expect(await saved(service)).toBe(0);
});

it('uses the folder after a restart, and scans on when its files are damaged or it is lost', async () => {
  const root = storeOf(SMALL);
  const env = { WINNOW_COLUMNS_FOLDER: newFolder() };
  const blocks = join(env.WINNOW_COLUMNS_FOLDER, 'winnow-blocks');
  const first = await start(root, env);
  const cold = await scan(first, BY_ID);
  expect(await build(first, BY_ID)).toMatchObject({ stop: 'done', blocks: 2, records: 800, segments_skipped: 1 });
  await first.close();

  const second = await start(root, env);
  truncateSync(join(blocks, readdirSync(blocks)[0]!), 500);
  expect(await scan(second, BY_ID)).toEqual(cold);
  expect(await saved(second)).toBeGreaterThan(390);
  expect(await saved(second)).toBeLessThanOrEqual(400);

  rmSync(blocks, { recursive: true });
  writeFileSync(blocks, '');
  expect((await scan(second, BY_KIND))['offsets']).toHaveLength(24);
  expect(await build(second, BY_ID)).toMatchObject({ code: 'unavailable' });
  expect(await stat(second, 'winnow_column_disk_faults_total')).toBe(1);
});

it('goes on with a build after its deadline, and says when the rest does not fit', async () => {
  const service = await start(storeOf({ ...SMALL, segments: 12 }), { WINNOW_COLUMNS_MEMORY_MAX: '32 KiB' });
  const early = await build(service, { ...BY_KIND, deadline_ms: 1 });
  expect(early).toMatchObject({ stop: 'deadline', next_path: `shop/orders/0/${fileNameOf(400 * early.segments)}` });
  expect(await build(service, { ...BY_KIND, from_path: early.next_path })).toMatchObject({
    stop: 'done',
    segments: 11 - early.segments,
  });
  expect(await build(service, BY_ID)).toMatchObject({ stop: 'full' });
  expect((await status(service)).bytes).toBeLessThanOrEqual(32 * 1024);
  const inline = { ...BY_ID, store: undefined, segments: [{ format: 'ndjson', bytes: 'e30K' }] };
  expect(await build(service, inline)).toMatchObject({ code: 'invalid_request', field: '/segments/0' });
});

it('makes none for a forbidden topic, even if its file is named under another one', async () => {
  const root = storeOf(SMALL);
  writeUnder(root, 'free.ndjson', '{"kind":1}\n');
  const service = await start(root, { WINNOW_COLUMNS_FORBIDDEN_TOPICS: 'hr/*, shop/ord*' });
  const byPath = (path: string): object => ({
    ...BY_KIND,
    source: { stream: 'a', topic: 'b' },
    store: undefined,
    segments: [{ store: 'data', path, sealed: true }],
  });
  for (const request of [BY_KIND, byPath(`shop/orders/0/${fileNameOf(0)}`)]) {
    await scan(service, request);
    await build(service, request);
  }
  expect(await status(service)).toMatchObject({ blocks: 0, builds_waiting: 0 });
  expect(await build(service, byPath('free.ndjson'))).toMatchObject({ blocks: 1 });
});

it('makes none when they are turned off', async () => {
  const service = await start(storeOf(SMALL), { WINNOW_COLUMNS_ENABLED: 'false' });
  await scan(service, BY_KIND);
  expect(await build(service, BY_KIND)).toMatchObject({ code: 'unsupported' });
  expect(await status(service)).toMatchObject({ mode: 'off', blocks: 0 });
  expect(await stat(service, 'winnow_column_builds_total')).toBe(0);
});

it('needs the scope index to build or drop, and the right to scan to build', async () => {
  const reads = 'scan stream:shop/* store:data/*';
  const grants = { reader: reads, monitor: 'admin', cleaner: 'index', builder: `index ${reads}` };
  const keys = Object.entries(grants).map(
    ([name, grant]) => `${name} sha256:${createHash('sha256').update(name).digest('hex')} ${grant}`,
  );
  const service = await start(storeOf(SMALL), { WINNOW_AUTH_KEYS: keys.join(',') });
  const routes = [
    { method: 'GET', path: '/v1/index' },
    { path: '/v1/index/build', body: JSON.stringify(BY_ID) },
    { method: 'DELETE', path: '/v1/index' },
  ];
  const answers = (key: string): Promise<number[]> =>
    Promise.all(
      routes.map(
        async (route) => (await ask(service, { ...route, headers: { authorization: `Bearer ${key}` } })).status,
      ),
    );
  expect(await answers('reader')).toEqual([403, 403, 403]);
  expect(await answers('monitor')).toEqual([200, 403, 403]);
  expect(await answers('cleaner')).toEqual([200, 403, 200]);
  expect(await answers('builder')).toEqual([200, 200, 200]);
});

it('is managed with winnow index', async () => {
  const root = storeOf(SMALL);
  writeUnder(root, `shop/orders/1/${fileNameOf(0)}`, '');
  const { address } = await start(root);
  const index = (words: string) =>
    winnow(['index', ...words.split(' '), '--address', address], JSON.stringify(BY_KIND.filters[0]!.filter));
  const [built, unsealed] = await Promise.all(
    [0, 1].map((id) => index(`build shop orders --store data --filter - --partition ${id}`)),
  );
  expect(built).toEqual({
    code: 0,
    error: '',
    out: 'partition 0: built 2 blocks of 2 segments (4,176 bytes), skipped 1 segment\n',
  });
  expect(unsealed).toMatchObject({ code: 1, error: expect.stringContaining('Nothing was built') });
  expect((await index('status')).out).toMatch(/^mode +memory\n[^]*\nshop\/orders +2 +2 +4,176\n$/);
  expect((await index('drop shop/orders')).error).toContain('Give exact names as separate words');
  expect((await index('drop shop orders')).out).toBe('dropped 2 blocks of 2 segments (4,176 bytes)\n');
});
