/** Readers of a real partition whose leader changes. Node 1 is the controller, so the partition lives on nodes 2 and 3. */
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { Winnow } from '../../../src/client/client.js';
import { type BrokerSettings, readBrokerUrl } from '../../../src/config/broker-url.js';
import { Cluster } from '../../../src/connectors/kafka/client/cluster.js';
import { PartitionLog } from '../../../src/connectors/kafka/client/partition-log.js';
import { newCatalog } from '../../support/catalog/catalog.js';
import { ask, serviceWith, stopServices, type TestService } from '../../support/http-service.js';
import { KafkaClient } from '../../support/kafka/kafka-broker-client.js';
import { type KafkaBroker, startKafkaBroker } from '../../support/kafka/kafka-broker.js';
import { KafkaGroup } from '../../support/kafka/kafka-group.js';

const TIMEOUT_MS = 400_000;
const { signal } = new AbortController();
const topic = 'orders';
let first: KafkaBroker;
let second: KafkaBroker;
let third: KafkaBroker;
let client: KafkaClient;
let cluster: Cluster;
let service: TestService;
let removeCatalog: () => Promise<void>;

const eventually = (check: () => Promise<void>) => vi.waitFor(check, { timeout: 120_000, interval: 200 });
const inSync = (nodes: number[]) => eventually(async () => expect(await client.inSync(topic)).toEqual([nodes]));

beforeAll(async () => {
  first = await startKafkaBroker();
  const join = (node: number) => startKafkaBroker({ joins: { first, node } });
  [second, third] = await Promise.all([join(2), join(3)]);
  client = KafkaClient.start(first.address);
  cluster = new Cluster('main', readBrokerUrl(`kafka://${first.address}`) as BrokerSettings);
  const { catalog, remove } = await newCatalog();
  removeCatalog = remove;
  service = await serviceWith({ WINNOW_BROKERS_MAIN: `kafka://${first.address}` }, { catalog });
}, TIMEOUT_MS);

afterAll(async () => {
  await Promise.all([stopServices(), cluster.close(), client.stop(), second.kill(), third.kill()]);
  await Promise.all([removeCatalog(), first.stop(), second.stop(), third.stop()]);
}, TIMEOUT_MS);

async function lead(nodes: number[]): Promise<void> {
  await client.move({ topic, nodes });
  await inSync([2, 3]);
  await eventually(async () => {
    await client.elect({ topic });
    expect(await client.leaders(topic)).toEqual([nodes[0]]);
  });
}

/** The broker would refuse an idempotent producer whose last batch it has lost. */
function write(value: string, length: number): Promise<unknown> {
  const records = Array.from({ length }, () => ({ value }));
  return client.produce({ topic, records, config: { 'enable.idempotence': 'false' } });
}

it('tells each reader where an unclean election cut the log, and minds no other', { timeout: TIMEOUT_MS }, async () => {
  await client.createTopic(topic, { 'unclean.leader.election.enable': 'true' });
  await lead([3, 2]);
  await write('kept', 2);
  const group = await KafkaGroup.create(service, 'protocol', topic);
  await group.follow(2);
  const early = { continue: group.lastPage!.continuation };
  const log = await PartitionLog.open(cluster, { topic, partition: 0, isCommitted: true }, signal);
  await log.read(0, 2 ** 20, signal);

  await lead([2, 3]);
  await write('kept', 1);
  await third.kill();
  await inSync([2]);
  await write('lost', 4);
  await group.follow(7);
  expect(await log.read(2, 2 ** 20, signal)).toMatchObject({ nextOffset: 7 });
  const late = { continue: group.lastPage!.continuation };
  // These have only waited at the end. One group is reset there, and one stores an offset without an epoch.
  const winnow = new Winnow({ address: service.address });
  for (const name of ['reset', 'plain'])
    await winnow.stream('main').topic(topic, { broker: 'main' }).consumerGroup(name).create();
  const post = async (path: string, body: object) =>
    JSON.parse((await ask(service, { path, body: JSON.stringify(body) })).text);
  const request = { v: 1, source: { stream: 'main', topic }, broker: 'main', partition_id: 0 };
  const read = (name: string, start: unknown) =>
    post('/v1/scan', { ...request, filters: [{ id: 'f', group: name, start }] });
  const waited = await read('plain', { offset: 7 });
  const { mode, group_id, policy_generation } = waited.policy;
  await post(`/v1/groups/main/${topic}/plain/acks`, { partition_id: 0, offset: 6, mode, group_id, policy_generation });
  await read('plain', 'next');
  await winnow.stream('main').topic(topic, { broker: 'main' }).consumerGroup('reset').reset(0, new Date('2200-01-01'));

  await second.kill();
  await third.restart();
  await inSync([3]);
  await write('new', 9);
  const cut = { code: 'source_changed', detail: expect.stringContaining('at offset 3') };
  await expect(log.read(7, 2 ** 20, signal)).rejects.toMatchObject({ problem: cut });
  for (const start of ['next', late] as const) expect(JSON.parse((await group.read(start)).text)).toMatchObject(cut);
  for (const name of ['reset', 'plain']) expect(await read(name, 'next')).toMatchObject(cut);
  expect(JSON.parse((await group.read(early)).text)).toMatchObject({ examined: 10 });

  await group.inClient().reset(0, { offset: 3 });
  await group.follow(12);
  expect(group.records.slice(7)).toEqual(Array.from({ length: 9 }, (_, at) => ({ offset: 3 + at, value: 'new' })));
});
