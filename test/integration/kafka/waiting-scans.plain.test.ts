/** Scans with `wait_ms` on a real broker and on its files, and the consumer that uses them. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { Kafka, logLevel, Partitioners, type Producer } from 'kafkajs';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { Winnow } from '../../../src/client/client.js';
import { newCatalog } from '../../support/catalog/catalog.js';
import { ask, eventually, serviceWith, stat, stopServices, type TestService } from '../../support/http-service.js';
import { KafkaClient } from '../../support/kafka/kafka-broker-client.js';
import { type KafkaBroker, startKafkaBroker } from '../../support/kafka/kafka-broker.js';

let broker: KafkaBroker;
let client: KafkaClient;
let producer: Producer;
let service: TestService;
let removeCatalog: () => Promise<void>;

const settings = () => ({ WINNOW_STORES_DATA: broker.dataFolder, WINNOW_BROKERS_MAIN: `kafka://${broker.address}` });

beforeAll(async () => {
  broker = await startKafkaBroker({ settings: ['replica.high.watermark.checkpoint.interval.ms=100'] });
  client = KafkaClient.start(broker.address);
  producer = new Kafka({ brokers: [broker.address], logLevel: logLevel.NOTHING }).producer({
    createPartitioner: Partitioners.DefaultPartitioner,
  });
  await producer.connect();
  const { catalog, remove } = await newCatalog();
  removeCatalog = remove;
  service = await serviceWith({ ...settings(), WINNOW_ADMISSION_SCANS_PER_SHARD: '1' }, { catalog });
});

afterAll(async () => {
  await stopServices();
  await removeCatalog();
  await producer.disconnect();
  await client.stop();
  await broker.stop();
});

const send = (topic: string, partition: number, n: number) =>
  producer.send({ topic, messages: [{ partition, value: JSON.stringify({ n }) }] });

/** Makes a topic with three partitions, each with one record. */
async function topicNamed(topic: string): Promise<void> {
  await client.createTopic(topic, {}, 3);
  await eventually(() => [0, 1, 2].every((id) => existsSync(join(broker.dataFolder, `${topic}-${id}`))));
  for (const partition of [0, 1, 2]) await send(topic, partition, 0);
}

async function scan(topic: string, more: object = {}, on = service) {
  const place = 'store' in more || 'segments' in more ? {} : { broker: 'main' };
  const body = {
    v: 1,
    source: { stream: 'store' in more ? 'data' : 'main', topic },
    partition_id: 0,
    filters: [{ id: 'f', dialect: 'cel', filter_text: 'n > 0' }],
    start: { offset: 1 },
    wait_ms: 20_000,
    ...place,
    ...more,
  };
  const headers = { 'content-type': 'application/json' };
  const { status, text } = await ask(on, { path: '/v1/scan', headers, body: JSON.stringify(body) });
  return { status, ...JSON.parse(text) };
}

/** Starts a scan, and returns once it has looked at the log and given its slot back. */
async function waiting(topic: string, more: object = {}, on = service) {
  const admitted = () => stat(on, 'winnow_admission_wait_seconds');
  const before = await admitted();
  const reply = scan(topic, more, on);
  await eventually(async () => (await admitted()) > before && (await stat(on, 'winnow_scans_running')) === 0);
  return { reply };
}

it.each([
  { name: 'broker', place: {} },
  { name: 'store', place: { store: 'data' } },
])('a scan at the end of a log in a $name returns the next record when it comes', async ({ name, place }) => {
  await topicNamed(name);
  const { reply } = await waiting(name, place);
  await send(name, 0, 7);
  expect(await reply).toMatchObject({ status: 200, matched: 1, records: [{ offset: 1 }] });
});

it('a scan that has records to examine does not wait, even if none matches, and counts them once', async () => {
  await topicNamed('ready');
  const before = await stat(service, 'winnow_records_examined_total');
  expect(await scan('ready', { start: 'first' })).toMatchObject({ examined: 1, matched: 0, next_scan_offset: 1 });
  expect(await stat(service, 'winnow_records_examined_total')).toBe(before + 1);
});

it('a wait that runs out is an empty page, and its time is no part of the deadline', async () => {
  await topicNamed('quiet');
  expect(await scan('quiet', { wait_ms: 2500, deadline_ms: 2000 })).toMatchObject({
    stop: 'end_of_visible',
    examined: 0,
  });
});

it('waiting scans hold no slot, and each is woken by its own partitions only', async () => {
  await topicNamed('shared');
  const first = await waiting('shared');
  const second = await waiting('shared', { partition_id: 1, wait_for: [{ partition_id: 2, offset: 1 }] });
  await send('shared', 2, 1);
  expect(await second.reply).toMatchObject({ status: 200, examined: 0 });
  await send('shared', 0, 1);
  expect(await first.reply).toMatchObject({ status: 200, matched: 1 });
});

it('a service that shuts down ends the waits', async () => {
  await topicNamed('closing');
  const other = await serviceWith(settings());
  const { reply } = await waiting('closing', {}, other);
  await other.close();
  expect(await reply).toMatchObject({ status: 503, code: 'unavailable' });
});

it('a wait that could do nothing is refused', async () => {
  const segments = [{ format: 'ndjson', bytes: '' }];
  expect(await scan('any', { segments })).toMatchObject({ status: 400, field: '/wait_ms' });
  expect(await scan('any', { store: 'data', wait_for: [{ partition_id: 1, offset: 0 }] })).toMatchObject({
    status: 400,
    field: '/wait_for',
  });
});

it('an idle consumer has one waiting scan for all its partitions, and gets the records of each', async () => {
  await topicNamed('consumed');
  const open = new Set<{ wait_for?: unknown[] }>();
  let readsWhileWaiting = 0;
  const isWaiting = () => [...open].some(({ wait_for: others }) => others?.length === 2);
  const watched: typeof fetch = async (url, init) => {
    const body = String(url).endsWith('/v1/scan') ? JSON.parse(init!.body as string) : undefined;
    if (body !== undefined && isWaiting()) readsWhileWaiting += 1;
    if (body !== undefined) open.add(body);
    return fetch(url, init).finally(() => open.delete(body));
  };
  const winnow = new Winnow({ address: service.address, fetch: watched });
  const group = winnow.stream('main').topic('consumed', { broker: 'main' }).consumerGroup('g');
  await group.create();
  const seen: number[] = [];
  const stop = new AbortController();
  const running = group.consumer().run(({ partitionId }) => void seen.push(partitionId), stop.signal);
  for (const partition of [2, 0, 1]) {
    await eventually(isWaiting);
    const before = seen.length;
    await send('consumed', partition, 1);
    await eventually(() => seen.length > before);
  }
  await eventually(isWaiting);
  stop.abort();
  await running;
  await eventually(() => open.size === 0);
  expect(seen.slice(3)).toEqual([2, 0, 1]);
  expect(readsWhileWaiting).toBe(0);
});
