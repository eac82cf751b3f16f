/** Brokers that are reached at other addresses than they advertise, and the client id that they see. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { type AddressInfo, connect, createServer, type Server } from 'node:net';
import { pipeline } from 'node:stream';
import { createServer as createTlsServer } from 'node:tls';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { type BrokerSettings, readBrokerUrl } from '../../../src/config/broker-url.js';
import { publicBrokerUrl } from '../../../src/config/public-url.js';
import { Cluster } from '../../../src/connectors/kafka/client/cluster.js';
import { CLUSTER_METADATA } from '../../../src/connectors/kafka/client/requests.js';
import { newCatalog } from '../../support/catalog/catalog.js';
import { makeIdentity } from '../../support/certificates.js';
import { winnow } from '../../support/command.js';
import { serviceWith, stopServices } from '../../support/http-service.js';
import { LogBroker } from '../../support/kafka/log-broker.js';
import { newFolder, removeFolders } from '../../support/scan/column-store.js';

const deadEnds = [0, 1].map(() => createServer((socket) => socket.resetAndDestroy()));
let broker: LogBroker;
let realPorts: number[];
let url: string;
let option: string;

async function portOf(server: Server): Promise<number> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return (server.address() as AddressInfo).port;
}

function clusterAt(text: string): Cluster {
  const cluster = new Cluster('main', readBrokerUrl(text) as BrokerSettings);
  onTestFinished(() => cluster.close());
  return cluster;
}

beforeAll(async () => {
  broker = await LogBroker.start(2);
  broker.clusterId = 'main';
  broker.add('orders', { partitions: 2 });
  for (const partition of [0, 1]) broker.log('orders', partition).append(['{"a":1}']);
  url = `kafka://${broker.address}`;
  realPorts = broker.ports.splice(0, 2, ...(await Promise.all(deadEnds.map(portOf))));
  option = `connect_to=${broker.ports.map((port, at) => `127.0.0.1:${port}=127.0.0.1:${realPorts[at]}`).join()}`;
});
afterAll(() => {
  broker.stop();
  for (const server of deadEnds) server.close();
  removeFolders();
});

it('says where an address comes from, unless the user has given it', async () => {
  const address = { host: '127.0.0.1', port: broker.ports[0]! };
  const ask = (cluster: Cluster) =>
    cluster.withRetries(new AbortController().signal, () => cluster.send(address, CLUSTER_METADATA), 0);
  await expect(ask(clusterAt(url))).rejects.toThrow(new RegExp(`advertises.*connect_to=127.0.0.1:${address.port}=`));
  await expect(ask(clusterAt(`kafka://127.0.0.1:${address.port}`))).rejects.toThrow(/^(?!.*advertises)/);
});

it('searches all brokers, under the given client id', async () => {
  const ids = new Set<string>();
  broker.beforeAnswer = (_, { clientId }) => ids.add(clientId);
  const ended = await winnow(['grep', '-c', 'a == 1', `${url}/orders?${option}&client_id=me,ws_az=eu-1a`]);
  expect(ended).toMatchObject({ code: 0, out: '2\n' });
  expect([...ids]).toEqual(['me,ws_az=eu-1a']);
});

it('keeps the pairs in the address that the console offers', () => {
  const settings = readBrokerUrl(`${url}?${option}`) as BrokerSettings;
  expect(readBrokerUrl(publicBrokerUrl(settings))).toEqual(settings);
});

it("doesn't take another cluster's empty topic for a search without a match", async () => {
  const [dev, staging] = [await LogBroker.start(1), await LogBroker.start(1)];
  for (const [name, one] of Object.entries({ dev, staging })) {
    onTestFinished(() => one.stop());
    one.clusterId = name;
    one.add('orders', { partitions: 1 });
  }
  staging.log('orders').append(['{"a":1}']);
  const { address } = staging;
  staging.ports[0] = dev.ports[0]!;
  const grep = (query: string) => winnow(['grep', 'a == 1', `kafka://${address}/orders${query}`]);
  const [misled, advised] = await Promise.all([grep(''), grep(`?connect_to=${dev.address}=${address}`)]);
  expect(misled).toMatchObject({ code: 2, error: expect.stringMatching(/another cluster.*"dev".*connect_to=/) });
  expect(advised).toMatchObject({ code: 0, out: '{"a":1}\n' });
});

it("leads the proxy's clients to all brokers", async () => {
  const { catalog, remove } = await newCatalog();
  onTestFinished(() => stopServices().then(remove));
  const { kafkaAddress } = await serviceWith({ ...broker.env, WINNOW_KAFKA_BROKER: `${url}?${option}` }, { catalog });
  expect(await winnow(['grep', '-c', 'a == 1', `kafka://${kafkaAddress}/orders`])).toMatchObject({
    code: 0,
    out: '2\n',
  });
});

it.each([
  ['kafka.localhost', 'accepted'],
  ['127.0.0.1', 'accepted'],
  ['other.localhost', 'has a certificate for another host'],
])('a certificate for %s: %s', async (host, outcome) => {
  const { cert, key } = makeIdentity(newFolder(), 'broker', 2, [host]);
  const server = createTlsServer({ cert: readFileSync(cert), key: readFileSync(key) }, (socket) => {
    if (socket.servername !== 'kafka.localhost') socket.destroy();
    else pipeline(socket, connect(realPorts[0]!, '127.0.0.1'), socket, () => undefined);
  });
  onTestFinished(() => void server.close());
  const [advertised, reached] = [`kafka.localhost:${broker.ports[0]}`, `127.0.0.1:${await portOf(server)}`];
  for (const first of [advertised, reached]) {
    const asked = clusterAt(`kafkas://${first}?ca=${cert}&connect_to=${advertised}=${reached}`).send(
      undefined,
      CLUSTER_METADATA,
    );
    expect(await asked.then(() => 'accepted', String)).toContain(outcome);
  }
});

it.each([
  ['connect_to=a:1', 'expected connect_to='],
  ['connect_to=a:1=19092', 'expected connect_to='],
  ['connect_to=a:1=b:1&connect_to=A:1=c:1', 'twice'],
  ['client_id=', 'client_id must have'],
  ['sasl=aws-iam&region=eu-west-1&connect_to=localhost:1=far.example:1', 'needs TLS'],
])('refuses %s', (query, fault) => {
  expect({ ...readBrokerUrl(`kafka://localhost:1?${query}`), inClientFile: undefined }).toEqual({
    fault: expect.stringContaining(fault),
  });
});
