/** Settings, ports for brokers and SASL, with mock brokers. */
import { once } from 'node:events';
import { describe, expect, it } from 'vitest';
import { loadConfig } from '../../../../src/config/load.js';
import { API_VERSIONS, SASL_AUTHENTICATE, SASL_HANDSHAKE } from '../../../../src/connectors/kafka/protocol/messages.js';
import { freePorts } from '../../../support/free-ports.js';
import { HOST, framed, listenTo, loginOf, MockBroker, portOf, RawClient, text, until } from './stage.js';

const [PASSWORD, WRONG] = [loginOf('secret'), loginOf('wrong')];

describe('the settings', () => {
  const base = '[brokers]\nmain = "kafka://one:1"\n[kafka]\nlisten = "127.0.0.1:9192"\nbroker = "main"';
  const tls = { WINNOW_KAFKA_TLS_CERT: '/c', WINNOW_KAFKA_TLS_KEY: '/k' };

  it.each([
    [{}, false],
    [{ WINNOW_KAFKA_LISTEN: 'two:9192', WINNOW_KAFKA_ALLOW_ANONYMOUS: 'true' }, true],
    [{ WINNOW_KAFKA_LISTEN: 'two:9192', WINNOW_KAFKA_TLS_CA: '/ca', ...tls }, false],
  ])('take %j, which opens the broker to the network: %s', (env, isOpen) => {
    expect(loadConfig(base, env).kafka).toMatchObject({ isOpen });
  });

  it('take a cluster by name, and clients with and without a filter', () => {
    expect(loadConfig(base, { WINNOW_KAFKA_CLIENTS: 'audit=cards, backup=*' }).kafka).toMatchObject({
      broker: { addresses: [{ host: 'one', port: 1 }] },
      clients: new Map([
        ['audit', 'cards'],
        ['backup', null],
      ]),
    });
  });

  it.each(['2001:db8::1', '[2001:db8::1]'])('advertise the IPv6 address %s', (host) => {
    expect(loadConfig(base, { WINNOW_KAFKA_ADVERTISED_HOST: host }).kafka?.advertised_host).toBe('2001:db8::1');
  });

  it.each([
    [{ WINNOW_KAFKA_LISTEN: '9192' }, 'kafka.listen'],
    [{ WINNOW_KAFKA_LISTEN: '[::]:9192' }, 'kafka.advertised_host'],
    [{ WINNOW_KAFKA_ADVERTISED_HOST: '127.0.0.1:28724' }, 'without a scheme or a port'],
    [{ WINNOW_KAFKA_ADVERTISED_HOST: '[::1]:28724' }, 'without a scheme or a port'],
    [{ WINNOW_KAFKA_ADVERTISED_HOST: 'kafka://winnow.example' }, 'without a scheme or a port'],
    [{ WINNOW_KAFKA_BROKER: '' }, 'kafka.broker'],
    [{ WINNOW_KAFKA_CLIENTS: 'audit=' }, 'kafka.clients'],
    [{ WINNOW_KAFKA_CLIENTS: 'audit=cards,audit=*' }, 'named twice'],
    [{ WINNOW_KAFKA_PORTS: '1=9193,2=9193' }, 'repeats'],
    [{ WINNOW_KAFKA_COMPRESSION: 'zstd' }, 'kafka.compression'],
    [{ WINNOW_KAFKA_TLS_CA: '/ca.pem' }, 'kafka.tls_cert'],
    [{ WINNOW_KAFKA_LISTEN: 'two:9192', WINNOW_KAFKA_BROKER: 'kafkas://one:1?cert=/c&key=/k' }, 'kafka.tls_ca'],
    [{ WINNOW_KAFKA_LISTEN: 'two:9192' }, 'kafka.allow_anonymous'],
    [{ WINNOW_KAFKA_LISTEN: 'two:9192', WINNOW_AUTH_ALLOW_ANONYMOUS: 'true' }, 'kafka.allow_anonymous'],
    [{ WINNOW_KAFKA_LISTEN: 'two:9192', ...tls }, 'kafka.allow_anonymous'],
    [{ WINNOW_KAFKA_BROKER: '127.0.0.1:9192' }, "the listener's own address"],
  ])('refuse %j', (env, fault) => {
    expect(() => loadConfig(base, env)).toThrow(fault);
  });
});

async function twoBrokers(firstId = 1, secondId = 2): Promise<[MockBroker, MockBroker]> {
  const [one, two] = [await MockBroker.start(), await MockBroker.start()];
  one.nodes = two.nodes = new Map([
    [firstId, one.port],
    [secondId, two.port],
  ]);
  one.answers.Fetch = () => Buffer.from('one');
  two.answers.Fetch = () => Buffer.from('two');
  return [one, two];
}

async function whoAnswers(port: number): Promise<string | undefined> {
  const client = new RawClient(port);
  await client.ask('SaslAuthenticate', 1, PASSWORD);
  return (await client.ask('Fetch', 4))?.toString();
}

describe("a broker's port", () => {
  it('leads to the same broker after a restart, before any client has asked for it', async () => {
    const [first, computed, listed] = (await freePorts(3)).toSorted((a, b) => a - b) as [number, number, number];
    const nodeId = computed - first - 1;
    const [one] = await twoBrokers(nodeId, 100_000);
    const settings = { listen: `${HOST}:${first}`, ports: `100000=${listed}`, advertised_host: 'localhost' };
    const { proxy } = await listenTo(one, settings);
    expect(await new RawClient(first).brokers()).toEqual({
      [nodeId]: `localhost:${computed}`,
      100_000: `localhost:${listed}`,
    });
    await proxy.close(0);
    one.nodes = new Map([...one.nodes].toReversed());
    await listenTo(one, settings);
    await until(async () => expect(await whoAnswers(computed)).toBe('one'));
    expect(await whoAnswers(listed)).toBe('two');
  });

  it('serves only logins and Metadata until its broker is known', async () => {
    const [one, two] = await twoBrokers();
    one.password = two.password = 'secret';
    const [port] = (await freePorts(1)) as [number];
    await listenTo(one, { ports: `2=${port}` });
    expect(await whoAnswers(port)).toBeUndefined();
    const client = new RawClient(port);
    await client.ask('SaslAuthenticate', 1, PASSWORD);
    await client.brokers();
    await client.closed;
    expect(await whoAnswers(port)).toBe('two');
  });

  it('names the node that the client expects only to that node', async () => {
    const [one, two] = await twoBrokers();
    one.password = two.password = 'secret';
    const [port] = (await freePorts(1)) as [number];
    const { port: first } = await listenTo(one, { ports: `2=${port}` });
    const greeting = { software: 'java', softwareVersion: '4.4', clusterId: 'ours', nodeId: 2, rest: Uint8Array.of(0) };
    async function greetingAt(broker: MockBroker): Promise<unknown> {
      const listed = API_VERSIONS.reply.write({ apis: [], rest: new Uint8Array(5) }, 5);
      broker.answers.ApiVersions = () => listed;
      await new RawClient(port).ask('ApiVersions', 5, API_VERSIONS.request.write(greeting, 5));
      return API_VERSIONS.request.read(broker.requests.at(-1)!.body, 5);
    }
    expect(await greetingAt(one)).toMatchObject({ software: 'java', clusterId: null, nodeId: -1 });
    const client = new RawClient(first);
    await client.ask('SaslAuthenticate', 1, PASSWORD);
    await client.brokers();
    expect(await greetingAt(two)).toMatchObject({ software: 'java', clusterId: 'ours', nodeId: 2 });
  });

  it('follows a broker that moves, and the first port outlives the configured broker', async () => {
    const [one, two] = await twoBrokers();
    const { port } = await listenTo(one);
    const before = await new RawClient(port).brokers();
    const moved = await MockBroker.start();
    moved.answers.Fetch = () => Buffer.from('moved');
    one.stop();
    expect(await whoAnswers(portOf(before[1]))).toBeUndefined();
    two.nodes.set(1, moved.port);
    expect(await new RawClient(port).brokers()).toEqual(before);
    expect(await whoAnswers(portOf(before[1]))).toBe('moved');
  });

  it.each(['advertises it', 'is given it'])('is the first port for a single broker that %s', async (how) => {
    const [one] = await twoBrokers();
    const [port] = (await freePorts(1)) as [number];
    one.nodes = new Map([[1, how === 'advertises it' ? port : one.port]]);
    await listenTo(one, { listen: `${HOST}:${port}`, ports: how === 'is given it' ? `1=${port}` : '' });
    expect([await new RawClient(port).brokers(), await whoAnswers(port)]).toEqual([{ 1: `${HOST}:${port}` }, 'one']);
  });

  it("has the proxy's host, even if the broker has the same port on another loopback address", async () => {
    const [one] = await twoBrokers();
    const [port] = (await freePorts(1)) as [number];
    one.nodes = new Map([[1, port]]);
    await listenTo(one, { listen: `${HOST}:${port}`, advertised_host: '127.0.0.2' });
    expect(await new RawClient(port).brokers()).toEqual({ 1: `127.0.0.2:${port}` });
  });

  it("that can't be opened refuses the start or the reply, and never leaks the broker's address", async () => {
    const [one, two] = await twoBrokers(100_000, 100_001);
    await expect(listenTo(one, { ports: `2=${two.port}` })).rejects.toThrow(/broker 2 can't be opened \(EADDRINUSE/);
    const { port, warnings } = await listenTo(one, { listen: `${HOST}:${(await freePorts(1))[0]}` });
    expect(await new RawClient(port).ask('Metadata', 12)).toBeUndefined();
    expect(warnings.join()).toMatch(/broker 100000 .* kafka.ports/);
  });
});

describe('SASL', () => {
  it('passes through, and only a connection that has logged in tells its group', async () => {
    const broker = await MockBroker.start();
    broker.password = 'secret';
    const { port, readers } = await listenTo(broker);
    const [fetcher, member, mistaken] = [new RawClient(port), new RawClient(port), new RawClient(port)];
    await member.ask('SaslHandshake', 1);
    for (const client of [fetcher, member]) expect(await client.ask('SaslAuthenticate', 1, PASSWORD)).toEqual(PASSWORD);
    await fetcher.brokers();
    expect(await mistaken.ask('SaslAuthenticate', 1, WRONG)).toEqual(WRONG);
    await mistaken.closed;
    const stranger = new RawClient(port);
    await stranger.ask('SaslHandshake', 1);
    expect(await stranger.ask('JoinGroup', 5, text('other'))).toBeUndefined();
    await fetcher.ask('Fetch', 4);
    await member.ask('Heartbeat', 0, text('alerts'));
    await fetcher.ask('Fetch', 4);
    expect(readers).toEqual([{ is: 'unknown' }, { is: 'group', group: 'alerts' }]);
  });

  it('lets a client log in under another id, also a second time, and holds it to the id that it then uses', async () => {
    const broker = await MockBroker.start();
    broker.password = 'secret';
    const { port, warnings } = await listenTo(broker);
    const admin = new RawClient(port);
    for (let round = 0; round < 2; round += 1) {
      admin.clientId = '';
      await admin.ask('SaslHandshake', 1);
      await admin.ask('SaslAuthenticate', 1, PASSWORD);
      admin.clientId = 'adminclient-1';
      expect(await admin.ask('ListGroups', 0)).toBeDefined();
    }
    admin.clientId = 'other';
    expect(await admin.ask('ListGroups', 0)).toBeUndefined();
    expect(warnings).toContain('the client changed its client id');
  });

  it.each([
    ['PLAIN', (user: string, salt: string) => loginOf(salt, user), 'unknown'],
    ['SCRAM-SHA-256', (user: string, salt: string) => framed(Buffer.from(`n,,n=${user},r=${salt}`)), 'unknown'],
    ['OAUTHBEARER', (_: string, salt: string) => framed(Buffer.from(`n,,\x01auth=Bearer ${salt}\x01\x01`)), 'group'],
    ['GSSAPI', (_: string, salt: string) => framed(Buffer.from(`\x60\x82\0${salt}\0b`, 'latin1')), 'group'],
  ])(
    "with %s, a member's own user gets its group, and another user is taken for: $2",
    async (mechanism, login, other) => {
      const broker = await MockBroker.start();
      broker.answers.SaslHandshake = () => SASL_HANDSHAKE.reply.write({}, 1);
      broker.answers.SaslAuthenticate = () => SASL_AUTHENTICATE.reply.write({}, 1);
      const { port, readers } = await listenTo(broker);
      for (const [index, user] of ['ann', 'ann', 'bob'].entries()) {
        const client = new RawClient(port);
        await client.ask('SaslHandshake', 1, text(mechanism));
        await client.ask('SaslAuthenticate', 1, login(user, `salt${index}`));
        if (mechanism.startsWith('SCRAM')) await client.ask('SaslAuthenticate', 1, framed(Buffer.from('proof')));
        await (index === 0 ? client.ask('Heartbeat', 0, text('alerts')) : client.ask('Fetch', 4));
      }
      expect(readers.map(({ is }) => is)).toEqual(['group', other]);
    },
  );

  it("doesn't reset a refused client that still sends, and waits only briefly for it to close", async () => {
    const broker = await MockBroker.start();
    broker.password = 'secret';
    const { port, proxy } = await listenTo(broker);
    const client = new RawClient(port);
    client.socket.allowHalfOpen = true;
    const ended = once(client.socket, 'end');
    await client.ask('SaslAuthenticate', 1, WRONG);
    await ended;
    // A reset would answer the first write, and fail the second.
    for (const word of ['good', 'bye'])
      expect(await new Promise((done) => client.socket.write(word, done))).toBeFalsy();
    await until(() => expect(proxy.connections).toBe(0));
  });
});
