/** One TLS port for all brokers, with mock brokers. Clients connect to loopback, and only send the names. */
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ConnectionOptions } from 'node:tls';
import { afterAll, describe, expect, it } from 'vitest';
import { METADATA } from '../../../src/connectors/kafka/protocol/messages.js';
import { BROKER_PORTS_MAX } from '../../../src/views/proxy/limits.js';
import { HOST, listenTo, loginOf, MockBroker, RawClient, until } from '../../views/proxy/relay/stage.js';
import { makeIdentity } from '../../support/certificates.js';
import { freePorts } from '../../support/free-ports.js';

const NAMES = 'broker-{node}.winnow.test';
const folder = mkdtempSync(join(tmpdir(), 'winnow-names-'));
const NAMED = settingsFor(['*.winnow.test', HOST], 'wildcard');

afterAll(() => rmSync(folder, { recursive: true }));

function settingsFor(hosts: readonly string[], commonName = 'proxy') {
  const { cert, key } = makeIdentity(folder, commonName, 2, hosts);
  return { server_names: NAMES, tls_cert: cert, tls_key: key };
}

function nameOf(node: number | string): string {
  return NAMES.replace('{node}', String(node));
}

/** It answers a Fetch with its node id. */
async function addBroker(nodes: Map<number, number>, nodeId: number): Promise<MockBroker> {
  const broker = await MockBroker.start();
  broker.nodes = nodes.set(nodeId, broker.port);
  broker.answers.Fetch = () => Buffer.from(String(nodeId));
  return broker;
}

async function twoBrokers(): Promise<[MockBroker, MockBroker]> {
  const nodes = new Map<number, number>();
  return [await addBroker(nodes, 1), await addBroker(nodes, 2)];
}

/** It takes any certificate, so that it can send any name. */
function clientOf(port: number, servername = '', more: ConnectionOptions = {}): RawClient {
  return new RawClient(port, { servername, rejectUnauthorized: false, ...more });
}

async function whoAnswers(client: RawClient): Promise<string | undefined> {
  await client.ask('SaslAuthenticate', 0, loginOf('secret'));
  return (await client.ask('Fetch', 4))?.toString();
}

describe("a broker's name", () => {
  it('leads to that broker in any case, and needs no port', async () => {
    const [one] = await twoBrokers();
    // No port could be opened for the second of these.
    for (const nodeId of [0, 100_000]) await addBroker(one.nodes, nodeId);
    const { port, warnings } = await listenTo(one, { ...NAMED, listen: `${HOST}:${(await freePorts(1))[0]}` });
    const advertised = await clientOf(port).brokers();
    for (const nodeId of one.nodes.keys()) {
      expect(advertised[nodeId]).toBe(`${nameOf(nodeId)}:${port}`);
      for (const servername of [nameOf(nodeId), nameOf(nodeId).toUpperCase()])
        expect(await whoAnswers(new RawClient(port, { servername, ca: readFileSync(NAMED.tls_cert) }))).toBe(
          `${nodeId}`,
        );
    }
    expect(warnings).toEqual([]);
  });

  it.each(['TLSv1.2', 'TLSv1.3'] as const)(
    'decides also if the client offers an earlier session of %s',
    async (maxVersion) => {
      const [one] = await twoBrokers();
      await addBroker(one.nodes, 3);
      const { port } = await listenTo(one, NAMED);
      await clientOf(port).brokers();
      const first = clientOf(port, nameOf(2), { maxVersion });
      const [[session], answer] = await Promise.all([once(first.socket, 'session'), whoAnswers(first)]);
      expect(answer).toBe('2');
      for (const node of ['2', '3'])
        expect(await whoAnswers(clientOf(port, nameOf(node), { maxVersion, session }))).toBe(node);
    },
  );

  it('leads to the same broker after a restart, before any client has asked for it', async () => {
    const [one] = await twoBrokers();
    const { proxy, port } = await listenTo(one, NAMED);
    await proxy.close(0);
    await listenTo(one, { ...NAMED, listen: `${HOST}:${port}` });
    await until(async () => expect(await whoAnswers(clientOf(port, nameOf(2)))).toBe('2'));
    expect(one.requests.filter(({ name }) => name === 'Fetch')).toEqual([]);
  });

  it('serves only logins and Metadata until its broker is known', async () => {
    const [one, two] = await twoBrokers();
    one.password = two.password = 'secret';
    const { port } = await listenTo(one, NAMED);
    expect(await whoAnswers(clientOf(port, nameOf(2)))).toBeUndefined();
    const client = clientOf(port, nameOf(2));
    await client.ask('SaslAuthenticate', 0, loginOf('secret'));
    await client.brokers();
    await client.closed;
    expect(await whoAnswers(clientOf(port, nameOf(2)))).toBe('2');
  });

  it('leads to a new broker that the client has heard of from another replica', async () => {
    const [one] = await twoBrokers();
    const { port } = await listenTo(one, NAMED);
    await until(async () => expect(await whoAnswers(clientOf(port, nameOf(2)))).toBe('2'));
    await addBroker(one.nodes, 3);
    await until(async () => expect(await whoAnswers(clientOf(port, nameOf(3)))).toBe('3'));
  });

  it("has the balancer's port, as has the advertised host", async () => {
    const [one] = await twoBrokers();
    const settings = { ...NAMED, server_names: `${NAMES}:443` };
    const { port } = await listenTo(one, settings);
    expect(port).not.toBe(443);
    expect(await clientOf(port).brokers()).toEqual({ 1: `${nameOf(1)}:443`, 2: `${nameOf(2)}:443` });
    const { proxy } = await listenTo(one, { ...settings, advertised_host: 'kafka.winnow.test' });
    expect(proxy.address).toBe('kafka.winnow.test:443');
  });

  it.each([nameOf(1), HOST])("isn't given to a broker that advertises %s with the proxy's port", async (host) => {
    const broker = await MockBroker.start();
    const { port, warnings } = await listenTo(broker, NAMED);
    const usual = broker.answers.Metadata!;
    broker.answers.Metadata = (...asked) => {
      const reply = METADATA.reply.read(Buffer.from(usual(...asked)!), 12);
      return METADATA.reply.write({ ...reply, brokers: [{ ...reply.brokers[0]!, host, port }] }, 12);
    };
    expect(await clientOf(port).ask('Metadata', 12)).toBeUndefined();
    expect(warnings.join()).toContain("broker 1 advertises the listener's address");
  });

  it('is given to a bounded number of brokers', async () => {
    const broker = await MockBroker.start();
    broker.nodes = new Map(Array.from({ length: BROKER_PORTS_MAX }, (_, nodeId) => [nodeId, broker.port]));
    const { port, warnings } = await listenTo(broker, NAMED);
    for (let round = 0; round < 2; round += 1)
      expect(Object.keys(await clientOf(port).brokers())).toHaveLength(BROKER_PORTS_MAX);
    broker.nodes = new Map([[BROKER_PORTS_MAX, broker.port]]);
    expect(await clientOf(port).ask('Metadata', 12)).toBeUndefined();
    expect(warnings).toEqual([`there are over ${BROKER_PORTS_MAX} brokers`]);
  });
});

describe('any other name', () => {
  it('leads to a configured broker, and never to the address that it spells', async () => {
    const [[one], stranger] = [await twoBrokers(), await MockBroker.start()];
    const { port, warnings } = await listenTo(one, NAMED);
    await clientOf(port).brokers();
    const odd = ['02', '-2', '2\n', '4294967298', '9'.repeat(200)].map(nameOf);
    for (const name of ['', 'kafka.winnow.test', `${HOST}:${stranger.port}`, `${nameOf(2)}.test`, 'é', ...odd])
      expect(await whoAnswers(clientOf(port, name)), name).toBe('1');
    expect([stranger.sockets.size, warnings]).toEqual([0, []]);
  });

  it('gets no records if it fits a broker that the cluster lacks, and such names share one line of the log', async () => {
    const [one] = await twoBrokers();
    const { port, warnings } = await listenTo(one, NAMED);
    for (const nodeId of [7, 8, 9]) expect(await whoAnswers(clientOf(port, nameOf(nodeId)))).toBeUndefined();
    expect([...new Set(warnings)]).toEqual([expect.stringContaining("isn't known yet")]);
  });
});

describe('the certificate', () => {
  it.each([[['winnow.test']], [['*.other.test', 'kafka.winnow.test']], [['broker-*.winnow.test']], [[]]])(
    'for %j refuses the start, whatever its common name',
    async (hosts) => {
      await expect(listenTo(await MockBroker.start(), settingsFor(hosts, nameOf(1)))).rejects.toThrow(
        "must have *.winnow.test or each broker's full name, such as broker-1.winnow.test",
      );
    },
  );

  it.each([
    ['broker-{node}.test', '*.test'],
    ['kafka.{node}.winnow.test', '*.winnow.test'],
  ])('must list the names of %s, which %s does not cover', async (server_names, wildcard) => {
    const broker = await MockBroker.start();
    await expect(listenTo(broker, { ...settingsFor([wildcard]), server_names })).rejects.toThrow(
      "must have each broker's",
    );
    const { warnings } = await listenTo(broker, {
      ...settingsFor([server_names.replace('{node}', '1'), HOST]),
      server_names,
    });
    expect(warnings).toEqual([]);
  });

  it('may list names, and the log says once which ones it lacks', async () => {
    const [one] = await twoBrokers();
    const { port, warnings, skipTime } = await listenTo(one, settingsFor(['other.test', nameOf(2).toUpperCase()]));
    await clientOf(port).brokers();
    skipTime(20_000);
    await clientOf(port).brokers();
    expect(warnings).toEqual([
      expect.stringMatching(/doesn't cover 127\.0\.0\.1, .* Set kafka\.advertised_host/),
      expect.stringContaining("doesn't cover broker-1.winnow.test"),
    ]);
  });
});
