/** Sources and their topics, through the client and the command: what is listed, for whom, and what is unknown. */
import { createHash } from 'node:crypto';
import { cpSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { withLocalEngine, createCliContext } from '../../src/cli/local-engine.js';
import { cel, Winnow } from '../../src/client/client.js';
import { rangesOf } from '../../src/server/samples/ranges.js';
import { runHere } from '../cli/run-here.js';
import { newCatalog } from '../support/catalog/catalog.js';
import { ask, serviceWith, stopServices, type TestService } from '../support/http-service.js';
import { AdminBroker } from '../support/kafka/admin-broker.js';
import { layOut } from '../support/kafka/kafka-stores.js';
import { kafkaBatch, sealBatch } from '../support/kafka/kafka-writer.js';
import { releaseTest } from '../support/release-test.js';
import { newFolder, removeFolders, writeUnder } from '../support/scan/column-store.js';
import { encodeIggySegment } from '../support/segment/iggy-frames.js';

const SEGMENT = '00000000000000000000.log';
const KEYS = {
  all: 'scan stream:*/* store:*/* broker:*/*',
  some: 'scan stream:*/* broker:kafka/order* store:own/fleet/changes/*',
  none: 'scan stream:*/*',
  operator: 'source:read:*/*/* filter:admin:*/*/* filter:write:*/*/*',
};

const [kafka, own] = [newFolder(), newFolder()];
function atTimes(...times: number[]): Uint8Array {
  const batch = Buffer.from(kafkaBatch({ records: times.map((timestamp) => ({ timestamp, value: '{}' })) }));
  // The batch's highest time.
  batch.writeBigInt64BE(BigInt(Math.max(...times)), 35);
  return sealBatch(batch);
}
writeUnder(kafka, `orders-0/${SEGMENT}`, atTimes(1000, 3000, 2000, 4000));
writeUnder(kafka, `orders-1/${SEGMENT}`, atTimes(5000));
writeUnder(kafka, `__consumer_offsets-0/${SEGMENT}`, '');
mkdirSync(join(kafka, `orders-2.${'a'.repeat(32)}-delete`));
const tiered = layOut(kafka, 'tiered').topic;
const frames = [0, 1, 2].map((offset) => ({ offset, timestamp: BigInt(10 + offset), payload: Buffer.from('{}') }));
for (const topic of ['fleet/changes', 'fleet/secrets'])
  writeUnder(own, `${topic}/7/${SEGMENT}`, encodeIggySegment(frames));
cpSync(join(own, 'fleet/changes'), join(own, 'lost+found/changes'), { recursive: true });

let broker: AdminBroker;
let service: TestService;
let removeCatalog: () => Promise<void>;

beforeAll(async () => {
  broker = await AdminBroker.start();
  for (const name of ['refunds', 'orders', '__transaction_state']) broker.add(name, { end: 5 });
  const { catalog, remove } = await newCatalog();
  removeCatalog = remove;
  const keys = Object.entries(KEYS).map(
    ([name, grants]) => `${name} sha256:${createHash('sha256').update(name).digest('hex')} ${grants}`,
  );
  const iggy = join(import.meta.dirname, '../fixtures/iggy/iggy-0.8.0');
  const stores = { WINNOW_STORES_KAFKA: kafka, WINNOW_STORES_OWN: own, WINNOW_STORES_IGGY: iggy };
  service = await serviceWith({ ...broker.env, ...stores, WINNOW_AUTH_KEYS: keys.join(',') }, { catalog });
});
afterAll(async () => {
  await stopServices();
  broker.stop();
  await removeCatalog();
  removeFolders();
});

const as = (token: keyof typeof KEYS) => new Winnow({ address: service.address, token });

async function listed(token: keyof typeof KEYS, ...asked: Parameters<Winnow['topics']>) {
  const topics = [];
  for await (const topic of as(token).topics(...asked)) topics.push(topic);
  return topics;
}

describe('over HTTP', () => {
  it('a caller sees only the sources and topics that it may read', async () => {
    expect(await as('some').sources()).toEqual([
      { name: 'kafka', kind: 'broker' },
      { name: 'own', kind: 'store' },
    ]);
    expect(await as('none').sources()).toEqual([]);
    expect(await listed('some', 'kafka', { offsets: false })).toEqual([
      { stream: 'kafka', topic: 'orders', partition_count: 3 },
    ]);
    expect(await listed('some', 'own')).toMatchObject([{ stream: 'fleet', topic: 'changes', records: 3 }]);
    await expect(listed('some', 'iggy')).rejects.toMatchObject({ code: 'not_found' });
  });

  it("the proxy's broker is read under the grants of any broker", async () => {
    const scan = (token: string) => {
      const place = { broker: 'kafka', source: { stream: 'kafka', topic: 'nothing' }, partition_id: 0 };
      const body = JSON.stringify({ v: 1, ...place, filters: [{ id: 'a', dialect: 'cel', filter_text: 'true' }] });
      return ask(service, { body, headers: { authorization: `Bearer ${token}` } });
    };
    expect((await scan('some')).status).toBe(403);
    expect((await scan('all')).text).toContain('Kafka has no topic nothing.');
  });

  it("a grant on a group does not open the proxy's broker, whose ACLs decide who reads there", async () => {
    await as('operator').stream('kafka').topic('orders').consumerGroup('billing').create();
    const place = { broker: 'kafka', source: { stream: 'kafka', topic: 'orders' } };
    const requests = {
      '/v1/scan': { v: 1, ...place, partition_id: 0, filters: [{ id: 'a', group: 'billing' }] },
      '/v1/search': { ...place, group: 'billing' },
    };
    const headers = { authorization: 'Bearer operator' };
    for (const [path, request] of Object.entries(requests))
      expect((await ask(service, { path, body: JSON.stringify(request), headers })).text).toContain(
        'the grants source:read:kafka/orders/billing broker:kafka/orders to',
      );
  });

  // This comes before the test with a view. Once there is one, the service asks the broker every few seconds.
  it("names alone cost one request, and Kafka's own topics come only on request", async () => {
    broker.asked.length = 0;
    const names = async (internal: boolean) =>
      (await listed('all', 'kafka', { offsets: false, internal })).map(({ topic }) => topic);
    expect(await names(false)).toEqual(['orders', 'refunds']);
    expect(await names(true)).toEqual(['__transaction_state', 'orders', 'refunds']);
    expect(broker.asked.filter((name) => name !== 'ApiVersions')).toEqual(['Metadata', 'Metadata']);
  });

  it("a view is listed with its base's offsets", async () => {
    await as('operator')
      .view('large')
      .create('orders', cel`qty > 5`);
    onTestFinished(() => void broker.topics.delete('large'));
    const [entry] = await listed('all', 'kafka', { topic: 'large' });
    const [base] = await listed('all', 'kafka', { topic: 'orders' });
    expect(entry).toMatchObject({ is_view: true, partitions: base!.partitions });
    expect(entry!.partitions!.at(-1)!.end_offset).toBe(5);
  });

  it('a long list comes in pages, with each topic once', async () => {
    for (let n = 0; n < 1001; n++) broker.add(`many-${n}`, { partitions: 1 });
    const { text } = await ask(service, {
      method: 'GET',
      path: '/v1/topics?source=kafka&offsets=false',
      headers: { authorization: 'Bearer all' },
    });
    const all = await listed('all', 'kafka', { offsets: false });
    for (let n = 0; n < 1001; n++) broker.topics.delete(`many-${n}`);
    expect((JSON.parse(text) as { topics: unknown[] }).topics).toHaveLength(1000);
    expect([all.length, new Set(all.map(({ topic }) => topic)).size]).toEqual([1003, 1003]);
  });

  it('every layout of a store has its offsets and its newest time', async () => {
    expect(await listed('all', { name: 'kafka', kind: 'store' }, { topic: 'orders' })).toMatchObject([
      { partition_count: 2, records: 5, newest_timestamp: 5_000_000 },
    ]);
    expect((await listed('all', 'iggy'))[0]!.partitions).toMatchObject([
      { partition: 0, start_offset: 0, end_offset: 60 },
      { partition: 1, start_offset: 30, end_offset: 60, records: 30 },
    ]);
    expect(await listed('all', 'own')).toMatchObject([
      { topic: 'changes', newest_timestamp: 12, partitions: [{ partition: 7 }] },
      { topic: 'secrets' },
    ]);
  });
});

describe('winnow topics', () => {
  it('shows a partition that it cannot measure as unknown, says why, and fails', async () => {
    const { code, out, error } = await runHere(['topics', kafka]);
    expect(out).toMatch(/^orders +2 +5 {2}1970-01-01T00:00:05.000Z$/m);
    expect(out).toMatch(new RegExp(`^${tiered} +1 +unknown +unknown$`, 'm'));
    expect(error).toContain(`${tiered}, partition 0: Offsets 0 to 59`);
    expect(error).toContain('RECORDS counts offsets');
    expect(code).toBe(2);
  });

  releaseTest('names a topic like one that is missing', async () => {
    expect(await runHere(['topics', `kafka://${broker.address}/ordres`])).toMatchObject({
      code: 2,
      error: expect.stringContaining('Did you mean orders?'),
    });
  });
});

it("a store's ranges go from the first record at one time to the first at another", async () => {
  await withLocalEngine({ stores: { data: { folder: kafka } } }, async ({ runner, clock }) => {
    const log = { store: 'data', source: { stream: 'data', topic: 'orders' } };
    const { signal } = new AbortController();
    const times = { sinceUs: 2_000_000, untilUs: 4_000_000 };
    expect((await rangesOf(runner, log, times, createCliContext(clock), signal)).partitions).toEqual([
      { partition: 0, start: 1, end: 3 },
      { partition: 1, start: 0, end: 0 },
    ]);
    const late = await rangesOf(runner, { ...log, partitions: [0] }, { sinceUs: 9e6 }, createCliContext(clock), signal);
    expect(late.partitions).toEqual([{ partition: 0, start: 4, end: 4 }]);
    await expect(rangesOf(runner, { ...log, partitions: [2] }, {}, createCliContext(clock), signal)).rejects.toThrow(
      'has no partition 2',
    );
    const misspelt = { ...log, source: { stream: 'data', topic: 'order' } };
    await expect(
      rangesOf(runner, misspelt, {}, { ...createCliContext(clock), mayList: () => false }, signal),
    ).rejects.toThrow(/has no topic order\.$/);
  });
});
