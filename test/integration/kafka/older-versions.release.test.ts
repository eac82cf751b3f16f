/** A real Kafka 3.9 behind a proxy that offers Winnow only the API versions of other systems. */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import kafkajs from 'kafkajs';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { cel, Winnow } from '../../../src/client/client.js';
import { type BrokerSettings, readBrokerUrl } from '../../../src/config/broker-url.js';
import { Cluster } from '../../../src/connectors/kafka/client/cluster.js';
import { KafkaOffsetLookup } from '../../../src/connectors/kafka/client/offset-lookup.js';
import { type ApiName, APIS } from '../../../src/connectors/kafka/protocol/apis.js';
import { API_VERSIONS } from '../../../src/connectors/kafka/protocol/messages.js';
import { newCatalog } from '../../support/catalog/catalog.js';
import { winnow } from '../../support/command.js';
import { UiProcess } from '../../support/console/ui-process.js';
import { ask, serviceWith, stopServices } from '../../support/http-service.js';
import { type KafkaBroker, startKafkaBroker } from '../../support/kafka/kafka-broker.js';
import { KafkaGroup } from '../../support/kafka/kafka-group.js';
import { removeFolders } from '../../support/scan/column-store.js';

type Newest = Partial<Record<ApiName, number>>;

const REDPANDA: Newest = { Metadata: 7, ListOffsets: 4, Fetch: 11, OffsetFetch: 7 };
const EVENT_HUBS: Newest = {
  Metadata: 5,
  ListOffsets: 2,
  Fetch: 6,
  OffsetFetch: 3,
  FindCoordinator: 1,
  ListGroups: 1,
  DescribeGroups: 1,
  OffsetForLeaderEpoch: 0,
  CreateTopics: 2,
};

let broker: KafkaBroker;
let newest: Newest = {};
let address: string;

/** Winnow's first request is ApiVersions 0. Its reply arrives in one piece, and keeps its length. */
const proxy = createServer((client: Socket) => {
  const server = connect(Number(broker.address.split(':')[1]), '127.0.0.1');
  for (const socket of [client, server]) socket.on('error', () => undefined);
  let asked = '';
  client.on('data', (bytes: Buffer) => (asked ||= bytes.includes('winnow') ? 'winnow' : '')).pipe(server);
  server.once('data', (reply: Buffer) => {
    if (asked === 'winnow') {
      const read = API_VERSIONS.reply.read(reply.subarray(8), 0);
      const caps = new Map(Object.entries(newest).map(([name, cap]) => [APIS[name as ApiName].key, cap]));
      const apis = read.apis.map((api) => ({ ...api, newest: caps.get(api.key) ?? api.newest }));
      reply.set(API_VERSIONS.reply.write({ ...read, apis }, 0), 8);
    }
    client.write(reply);
    server.pipe(client);
  });
});

beforeAll(async () => {
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  address = `127.0.0.1:${(proxy.address() as AddressInfo).port}`;
  broker = await startKafkaBroker({ version: '3.9.2', settings: [`advertised.listeners=PLAINTEXT://${address}`] });
  const retry = { retries: 30, maxRetryTime: 1000 };
  const kafka = new kafkajs.Kafka({ brokers: [address], logLevel: kafkajs.logLevel.NOTHING, retry });
  const [admin, producer] = [
    kafka.admin(),
    kafka.producer({ createPartitioner: kafkajs.Partitioners.DefaultPartitioner }),
  ];
  await admin.createTopics({
    topics: [{ topic: 'orders', numPartitions: 2, configEntries: [{ name: 'retention.ms', value: '-1' }] }],
    waitForLeaders: false,
  });
  await producer.connect();
  const messages = [0, 1, 2, 3, 4, 5].map((n) => ({
    partition: n % 2,
    value: `{"n":${n}}`,
    timestamp: `${1e12 + n * 1000}`,
  }));
  await producer.send({ topic: 'orders', messages });
  const commit = { groupId: 'billing', topic: 'orders', partitions: [{ partition: 0, offset: '2' }] };
  await vi.waitFor(() => admin.setOffsets(commit), { timeout: 90_000, interval: 200 });
  await Promise.all([admin.disconnect(), producer.disconnect()]);
}, 240_000);

afterAll(async () => {
  await broker.stop();
  proxy.close();
}, 60_000);

describe.each([
  ['Redpanda', REDPANDA],
  ['Event Hubs', EVENT_HUBS],
])('with the versions of %s', { timeout: 120_000 }, (_, versions) => {
  beforeAll(() => void (newest = versions));

  it('the commands scan, search and list topics, without a wrong newest time', async () => {
    const topic = `kafka://${address}/orders`;
    expect((await winnow(['scan', '--count', '--where', 'n > 1', topic])).out).toBe('4\n');
    const found = await winnow(['grep', '--newest', '--since', '2001-09-09T01:46:43Z', 'n < 4 || n > 4', topic]);
    expect(found).toEqual({ code: 0, out: '{"n":5}\n{"n":3}\n', error: '' });
    const { out } = await winnow(['topics', `kafka://${address}`]);
    expect(out).toMatch(/orders +2 +6/);
    expect(out).not.toContain('2001');
  });

  it("the commits of Kafka's groups are found", async () => {
    const cluster = new Cluster('main', readBrokerUrl(`kafka://${address}`) as BrokerSettings);
    onTestFinished(() => cluster.close());
    const lookup = new KafkaOffsetLookup(cluster, new AbortController().signal);
    expect((await lookup.fetchCommits('billing', 'orders'))()).toEqual(new Map([[0, 2]]));
    expect((await lookup.readers()).commits.get('orders')!.get('billing')!()).toEqual(new Map([[0, 2]]));
  });

  it('a group reads and has its lag, and a view is refused with the reason', async () => {
    const { catalog, remove } = await newCatalog();
    onTestFinished(() => stopServices().then(remove));
    const kafka = { WINNOW_KAFKA_LISTEN: '127.0.0.1:0', WINNOW_KAFKA_BROKER: address };
    const service = await serviceWith({ ...kafka, WINNOW_BROKERS_MAIN: `kafka://${address}` }, { catalog });
    const group = await KafkaGroup.create(service, 'protocol', 'orders');
    await group.poll(2);
    const status = await ask(service, { method: 'GET', path: '/v1/groups?group=g' });
    expect(JSON.parse(status.text)).toMatchObject({ groups: [{ lag: 4 }] });
    await group.follow(3);
    expect(group.records.map(({ offset }) => offset)).toEqual([0, 1, 2]);
    const view = new Winnow({ address: service.address }).view('large');
    await expect(view.create('orders', cel`n > 1`)).rejects.toThrow(/Metadata.*Kafka 3.0/);
  });
});

it('winnow ui shows the topics of a broker without topic ids, and says why it has no views', async () => {
  newest = EVENT_HUBS;
  const ui = new UiProcess([`kafka://${address}/orders`]);
  onTestFinished(() => ui.stop().then(removeFolders));
  const place = { broker: 'kafka', source: { stream: 'kafka', topic: 'orders' } };
  expect(await (await ui.ready()).winnow.fields(place)).toMatchObject({ examined: 6 });
  expect(ui.error).toMatch(/^winnow ui: There are no views, because the broker gives its topics no ids.*\n$/);
});
