/** A key changes and learns no more than its grants say: not by reading, by naming a log, or through a link. */
import { createHash } from 'node:crypto';
import { cpSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { allRoutes } from '../all-routes.js';
import { newCatalog } from '../../../support/catalog/catalog.js';
import { ask, serviceWith, stopServices, type TestService } from '../../../support/http-service.js';
import { encodeIggySegment } from '../../../support/segment/iggy-frames.js';

const FILE = '00000000000000000000.log';
const FILTER = { dialect: 'cel', filter_text: 'n >= 0' };
const KEYS = {
  operator: 'scan index stream:*/* store:*/* filter:admin:*/*/* filter:read:*/*/* offset:store:*/*/*',
  reader: 'scan index stream:shop/* store:*/shop/* filter:read:shop/*/*',
  consumer: 'source:read:shop/*/g offset:store:shop/*/g',
  mover: 'offset:store:shop/*/g',
  grantedMover: 'offset:store:shop/*/g store:other/shop/*',
  volumeReader: 'scan stream:shop/* store:volume/..data/shop/*',
  kafkaReader: 'scan stream:kafka/* store:kafka/kafka/shop*',
  denied: `scan index stream:*/* store:*/* filter:read:*/*/* ${['hr/pay', 'mixed/pay', 'mixed/tax-2026', 'mixed/partition*', 'inner/loans', '1/2'].map((topic) => `deny:source:read:${topic}/*`).join(' ')}`,
};

/** Folders in the store `mixed`. The store `inner` is its folder `broker-1`. */
const DENIED_FOLDERS = [
  'pay-0',
  'pay-12.5b0e7c1a-delete',
  'pay-0/old',
  'broker-1/pay-0',
  'broker-1/loans-0',
  'hr/pay/3',
  'archive/hr/pay/3',
  'streams/1/topics/2/partitions/0',
  'pay',
  'pay/2026/01',
  'hr/pay/2026/01',
  'pay/2026-01/05',
  'pay/year=2026/01',
  'archive/pay/2026',
  'pay/streams/3/topics/4/partitions/0',
];
const DENIED_FILES = ['pay-2026/01/a.log', 'archive/pay-0/2026/a.log', 'tax-2026/a.log'];
const OPEN_FOLDERS = [
  'payments-0',
  'pay-slips-0',
  'loans-0',
  'hr/pay-2026/0',
  'shop/loans/0',
  'tax-2026',
  'streams/2/topics/1/partitions/2',
  '1/3/2',
  'logs',
];

const root = mkdtempSync(join(tmpdir(), 'winnow-reach-'));
let made: Awaited<ReturnType<typeof newCatalog>>;
let service: TestService;

function writeLog(folder: string, ...payloads: string[]): void {
  mkdirSync(join(root, folder), { recursive: true });
  const records = payloads.map((text, offset) => ({
    offset,
    timestamp: BigInt(offset + 1),
    payload: Buffer.from(text),
  }));
  writeFileSync(join(root, folder, FILE), encodeIggySegment(records));
}

function link(path: string, target: string): void {
  mkdirSync(dirname(join(root, path)), { recursive: true });
  symlinkSync(target, join(root, path));
}

async function as(key: keyof typeof KEYS, method: string, path: string, body?: object) {
  const headers = { authorization: `Bearer ${key}` };
  return ask(service, { method, path, headers, ...(body && { body: JSON.stringify(body) }) });
}

function scanOf(topic: string, more: object, entry: object = FILTER) {
  return { v: 1, source: { stream: 'shop', topic }, partition_id: 0, filters: [{ id: 'f', ...entry }], ...more };
}

async function statusOf(topic: string): Promise<unknown> {
  return JSON.parse((await as('operator', 'GET', `/v1/groups?topic=${topic}`)).text).groups[0];
}

/** Returns a request to each route that can read a log, here that of the topic `shop/TOPIC` or these `segments`. */
function readsOf(topic: string, place: { store: string } | { segments: object[] }, entry: object = FILTER) {
  const wanted: Record<string, unknown> = { ...scanOf(topic, place, entry), ...entry, a: FILTER, b: FILTER };
  return allRoutes({ stream: 'shop', topic, group: 'g' })
    .filter(({ members }) => members.includes(Object.keys(place)[0]!) && !members.includes('member'))
    .filter(({ path }) => !path.includes('/offsets/'))
    .map(({ method, path, members }) => {
      // The range of a preview is either segments or a partition.
      const isWanted = (name: string) =>
        'store' in place || members.includes('filters') || !/^(source|partition_id)$/.test(name);
      const names = members.filter((name) => name in wanted && isWanted(name));
      return { method, path, body: Object.fromEntries(names.map((name) => [name, wanted[name]])) };
    });
}

beforeAll(async () => {
  for (const topic of ['orders', 'marked', 'named']) writeLog(`data/shop/${topic}/0`, '{"n":0}', '{"n":1}');
  for (const topic of ['marked', 'named']) writeLog(`other/shop/${topic}/0`, '{"n":');
  writeLog('data/hr/pay/0', '{"n":7}');
  link('data/shop/file.log', `../hr/pay/0/${FILE}`);
  writeLog('data/..private/shop', '{"n":7}');
  link('data/shop/dots.log', `../..private/shop/${FILE}`);
  link('data/shop/topic', '../hr/pay');
  link('data/shop/partition/0', '../../hr/pay/0');
  link('data/shop/alias', 'orders');
  writeLog('data/shop/moved/old', '{"n":0}');
  link('data/shop/moved/0', 'old');
  writeLog('volume/..2026_01_31_08_00_00.1/shop/orders/0', '{"n":0}');
  link('volume/..data', '..2026_01_31_08_00_00.1');
  link('volume/shop', '..data/shop');
  for (const topic of ['pay', 'shop']) mkdirSync(join(root, `kafka/${topic}-0`), { recursive: true });
  writeFileSync(join(root, 'kafka/meta.properties'), '');
  link('kafka/shop-pay-0', 'pay-0');
  link('kafka/shop-alias-0', 'shop-0');
  link('data/shop/broken', 'nowhere');
  link('data/shop/outside', '../../other/shop/named');
  for (const folder of [...DENIED_FOLDERS, ...OPEN_FOLDERS]) writeLog(`mixed/${folder}`, '{"n":7}');
  for (const path of DENIED_FILES) cpSync(join(root, 'mixed/pay', FILE), join(root, 'mixed', path));
  made = await newCatalog();
  const keys = Object.entries(KEYS).map(
    ([name, grants]) => `${name} sha256:${createHash('sha256').update(name).digest('hex')} ${grants}`,
  );
  const stores = ['data', 'other', 'volume', 'kafka', 'mixed'].map((name) => [
    `WINNOW_STORES_${name.toUpperCase()}`,
    join(root, name),
  ]);
  service = await serviceWith(
    {
      ...Object.fromEntries(stores),
      WINNOW_STORES_INNER: join(root, 'mixed/broker-1'),
      WINNOW_AUTH_KEYS: keys.join(','),
    },
    { catalog: made.catalog },
  );
  for (const topic of ['orders', 'marked', 'named', 'topic', 'partition', 'alias', 'moved']) {
    await as('operator', 'PUT', `/v1/groups/shop/${topic}/g`);
    await as('operator', 'PUT', `/v1/groups/shop/${topic}/g/filter`, FILTER);
  }
});
afterAll(async () => {
  await stopServices();
  await made.remove();
  rmSync(root, { recursive: true });
});

describe('a key that may only read', () => {
  const group = { group: 'g' };
  const broken = { segments: [{ format: 'ndjson', bytes: btoa('{"n":\n') }] };

  it("changes nothing in a group's status on any route, while a consumer's read does", async () => {
    await as('consumer', 'POST', '/v1/scan', scanOf('marked', { store: 'data' }, group));
    const before = await statusOf('marked');
    expect(before).toMatchObject({ stuck: false, lag: 2 });
    for (const place of [broken, { store: 'other' }]) {
      for (const { method, path, body } of readsOf('marked', place, group)) {
        await as('reader', method, path, body);
        expect(await statusOf('marked'), path).toEqual(before);
      }
    }
    await as('consumer', 'POST', '/v1/scan', scanOf('marked', { store: 'other' }, group));
    const stuck = await statusOf('marked');
    expect(stuck).toMatchObject({ stuck: true, lag: 1 });
    await as('reader', 'POST', '/v1/scan', scanOf('marked', { store: 'data' }, group));
    expect(await statusOf('marked')).toEqual(stuck);
  });

  it("doesn't decide which log a stored offset belongs to", async () => {
    const key = { stream: 'shop', topic: 'orders', group: 'g' };
    const read = async (who: keyof typeof KEYS) =>
      JSON.parse((await as(who, 'POST', '/v1/scan', scanOf('orders', { store: 'data' }, group))).text);
    const { group_id, policy_generation, digest, mode } = (await read('reader')).policy;
    const ack = { partition_id: 0, offset: 0, group_id, policy_generation, digest, mode };
    expect((await as('mover', 'POST', '/v1/groups/shop/orders/g/acks', ack)).status).toBe(200);
    await read('reader');
    expect((await made.catalog.offset(key, 0))?.log_identity ?? null).toBeNull();
    await read('consumer');
    expect((await made.catalog.offset(key, 0))?.log_identity).toEqual(expect.any(String));
  });
});

it('a key with only offset:store names no log but that of its group, or a granted one', async () => {
  await as('consumer', 'POST', '/v1/scan', scanOf('named', { store: 'data' }, { group: 'g' }));
  const routes = allRoutes({ stream: 'shop', topic: 'named', group: 'g' });
  for (const { method, path, members, example } of routes.filter((route) => route.members.includes('store'))) {
    for (const named of [{ store: 'other' }, { store: 'unknown' }, { broker: 'shop' }]) {
      const to = members.includes('to') && { to: { offset: 1 } };
      expect((await as('mover', method, path, { ...example, ...to, ...named })).status, path).toBe(403);
    }
  }
  const reset = async (key: keyof typeof KEYS, store: string) =>
    (await as(key, 'POST', '/v1/groups/shop/named/g/offsets/reset', { partition_id: 0, to: 'latest', store })).status;
  expect([
    await reset('mover', 'data'),
    await reset('grantedMover', 'other'),
    await reset('consumer', 'other'),
  ]).toEqual([200, 200, 200]);
});

const file = (store: string, path: string) => ({ segments: [{ store, path }] });

describe('a denied topic', () => {
  it.each([
    ...DENIED_FOLDERS.map((folder) => ['orders', file('mixed', `${folder}/${FILE}`)] as const),
    ...DENIED_FILES.map((path) => ['orders', file('mixed', path)] as const),
    ['orders', file('inner', `pay-0/${FILE}`)],
    ['orders', file('data', 'shop/file.log')],
    ['orders', file('data', `shop/topic/0/${FILE}`)],
    ['topic', { store: 'data' }],
    ['partition', { store: 'data' }],
  ])('is read by no path or link, on no route: %s %j', async (topic, place) => {
    for (const { method, path, body } of readsOf(topic, place)) {
      // The key without a denial goes first, so that whatever it leaves in a cache is there.
      expect((await as('operator', method, path, body)).status, path).toBe(200);
      expect((await as('denied', method, path, body)).text, path).toContain('is denied source:read');
    }
  });

  it("doesn't show which of its files exist", async () => {
    expect((await as('denied', 'POST', '/v1/scan', scanOf('orders', file('mixed', 'pay-99/none.log')))).status).toBe(
      403,
    );
  });

  it.each(OPEN_FOLDERS)('leaves the folder %s open', async (folder) => {
    const { text } = await as('denied', 'POST', '/v1/scan', scanOf('orders', file('mixed', `${folder}/${FILE}`)));
    expect(JSON.parse(text).records).toHaveLength(1);
  });
});

describe('a link in a store', () => {
  it.each([
    ['orders', file('data', 'shop/file.log')],
    ['orders', file('data', `shop/topic/0/${FILE}`)],
    ['orders', file('data', 'shop/dots.log')],
    ['topic', { store: 'data' }],
    ['partition', { store: 'data' }],
  ])('leads past a narrower grant on no route: %s %j', async (topic, place) => {
    for (const { method, path, body } of readsOf(topic, place)) {
      // The wider grant goes first, so that whatever it leaves in a cache is there.
      const wide = await as('operator', method, path, body);
      expect([path, wide.status], wide.text).toEqual([path, 200]);
      expect((await as('reader', method, path, body)).text, path).toContain('A link in the store');
    }
  });

  it.each([
    ['orders', file('data', `shop/alias/0/${FILE}`)],
    ['alias', { store: 'data' }],
    ['orders', file('volume', `shop/orders/0/${FILE}`)],
    ['orders', { store: 'volume' }],
  ])('is followed within the grant, and in a volume of Kubernetes: %s %j', async (topic, place) => {
    for (const { method, path, body } of readsOf(topic, place)) {
      const { status, text } = await as('reader', method, path, body);
      expect([path, status, text]).toEqual([path, 200, expect.not.stringContaining('forbidden')]);
    }
  });

  it('is followed with a grant that names the folder ..data of a volume', async () => {
    const scan = scanOf('orders', file('volume', `..data/shop/orders/0/${FILE}`));
    expect((await as('volumeReader', 'POST', '/v1/scan', scan)).status).toBe(200);
  });

  it("takes a group's consumer anywhere in its topic, and nowhere else", async () => {
    const read = async (topic: string, store: string) =>
      (await as('consumer', 'POST', '/v1/scan', scanOf(topic, { store }, { group: 'g' }))).status;
    expect([await read('moved', 'data'), await read('orders', 'volume'), await read('partition', 'data')]).toEqual([
      200, 200, 403,
    ]);
    const beat = { member: 'm', sequence: 0, held: [], store: 'data' };
    expect((await as('consumer', 'POST', '/v1/groups/shop/topic/g/members/heartbeat', beat)).status).toBe(403);
  });

  it('shows no figures of its target in the lists of topics and groups', async () => {
    await as('operator', 'POST', '/v1/scan', scanOf('partition', { store: 'data' }, { group: 'g' }));
    for (const path of ['/v1/topics?source=data&topic=partition', '/v1/groups?topic=partition']) {
      expect((await as('operator', 'GET', path)).text).toContain('end_offset');
      expect((await as('reader', 'GET', path)).text).not.toContain('end_offset');
    }
  });

  it('is listed as a topic for those who may follow it, unless it is broken or leaves the store', async () => {
    const listed = async (key: keyof typeof KEYS, store: string): Promise<string[]> => {
      const { topics } = JSON.parse((await as(key, 'GET', `/v1/topics?source=${store}&offsets=false`)).text);
      return topics.map(({ topic }: { topic: string }) => topic);
    };
    const own = ['alias', 'marked', 'moved', 'named', 'orders', 'partition'];
    expect(await listed('operator', 'data')).toEqual(['pay', ...own, 'topic']);
    expect(await listed('reader', 'data')).toEqual(own);
    expect(await listed('reader', 'volume')).toEqual(['orders']);
    expect(await listed('kafkaReader', 'kafka')).toContain('shop-alias');
  });

  it("is judged by the topic's name in a folder of Kafka", async () => {
    const read = async (topic: string) =>
      (await as('kafkaReader', 'POST', '/v1/scan', scanOf('', { store: 'kafka', source: { stream: 'kafka', topic } })))
        .status;
    expect([await read('shop-alias'), await read('shop-pay')]).toEqual([200, 403]);
  });
});
