/** The broker's yes to a reader of a private view holds only for that connection, that login, and a short time. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { stat } from '../../support/http-service.js';
import { releaseTest } from '../../support/release-test.js';
import { type Client, FRANZ, JAVA, LIBRDKAFKA, type Mechanism } from '../clients/clients.js';
import { linesOf, Reader } from '../clients/reader.js';
import { eventually } from '../proxy/scene.js';
import { CLOSED, type Connection, valuesIn } from './connection.js';
import {
  BASE,
  expectRefused,
  fetchOf,
  loginOf,
  type NamedTopic,
  ordersIn,
  readAll,
  type Right,
  Stage,
  TOPIC_AUTHORIZATION_FAILED,
} from './stage.js';

/** No record that is written this long after a revocation may be delivered. */
const REVOCATION_MS = 3000;
/** The life of a login with SCRAM. It ends halfway through the second for which the broker's last yes would hold. */
const SESSION_MS = 3500;
const LEADER_NOT_AVAILABLE = 5;

let stage: Stage;
let eu: NamedTopic;
let us: NamedTopic;

beforeAll(async () => {
  stage = await Stage.start({
    users: ['europe', 'america', 'guest', 'stranger', 'auditor'],
    settings: [
      `listener.name.users.scram-sha-512.connections.max.reauth.ms=${SESSION_MS}`,
      // A broker takes a second login on a connection only if the first one expires.
      'listener.name.users.plain.connections.max.reauth.ms=3600000',
    ],
  });
  await stage.listen({ WINNOW_AUDIT_FILE: auditFile(), WINNOW_AUDIT_PERIOD: '1s' });
  await stage.write('us', 'eu', 'asia', 'eu', 'us');
  [eu, us] = [await stage.view('team-eu', 'eu'), await stage.view('team-us', 'us')];
  await stage.grant('*', ['Read', 'group', '*']);
  await stage.grant('europe', ['Read', 'topic', eu.name]);
  await stage.grant('america', ['Read', 'topic', us.name]);
}, 240_000);

afterAll(() => stage.scene.stop());

function startReader(client: Client, user: string, mechanism?: Mechanism): Reader {
  const access = { login: loginOf(user, mechanism) };
  const reader = new Reader(client, stage.scene.address, eu.name, crypto.randomUUID(), access);
  onTestFinished(() => reader.stop('SIGKILL'));
  return reader;
}

/** Returns a connection that has just read the view, so the proxy has a yes for it, and the records. */
async function afterReading(user: string): Promise<Connection> {
  const connection = await stage.connectAs(user);
  expect(await readAll(connection, eu)).toEqual(stage.values('eu'));
  return connection;
}

function auditFile(): string {
  return join(stage.scene.folder, 'audit.jsonl');
}

function withheld(reason: string): Promise<number> {
  return stat({ port: Number(new URL(stage.scene.httpAddress).port) }, 'winnow_kafka_withheld_total', { reason });
}

describe('readers with different rights', () => {
  it('each get their own view when they wait for the same records', async () => {
    const [europe, america] = [await afterReading('europe'), await stage.connectAs('america')];
    await readAll(america, us);
    for (let round = 0; round < 10; round += 1) {
      const waiting = [europe.ask('Fetch', fetchOf([eu], stage.end)), america.ask('Fetch', fetchOf([us], stage.end))];
      await stage.write('eu', 'us', 'asia');
      const got = (await Promise.all(waiting)).map(ordersIn);
      expect(got).toEqual([stage.values('eu').slice(-1), stage.values('us').slice(-1)]);
    }
  });

  it('are refused what the other has just read, also beside their own view', async () => {
    const america = await stage.connectAs('america');
    expect(await readAll(america, us)).toEqual(stage.values('us'));
    const europe = await afterReading('europe');
    const base = await stage.topic(BASE);
    await expectRefused(america, eu);
    await expectRefused(europe, us);
    await expectRefused(europe, base);
    const mixed = await europe.ask('Fetch', fetchOf([us, base, eu]), 12);
    expect(mixed.errors).toEqual([TOPIC_AUTHORIZATION_FAILED]);
    expect(stage.values('eu')).toEqual(expect.arrayContaining(ordersIn(mixed)));
  });
});

describe('the audit', () => {
  it('has what real clients have read and were refused, and no name that the broker refused', async () => {
    await stage.grant('auditor', ['Read', 'topic', eu.name]);
    await expect(stage.connect().logIn({ ...loginOf('impostor'), secret: 'wrong' })).rejects.toThrow('(58)');
    const withScram = stage.connect();
    await withScram.logIn(loginOf('auditor', 'SCRAM-SHA-512'));
    await withScram.ask('Metadata', { Topics: [{ Name: us.name }] });
    // With SCRAM, a client has only the last tenth of SESSION_MS to log in again, and complains if it is late.
    const readers = [startReader(JAVA, 'auditor'), startReader(LIBRDKAFKA, 'auditor')];
    for (const reader of readers) await reader.expectLines(linesOf(eu.name, stage.orders('eu')));
    await eventually(() => {
      const text = readFileSync(auditFile(), 'utf8');
      const lines = text
        .trim()
        .split('\n')
        .map((line) => JSON.parse(line));
      const own = lines.filter(({ caller }) => caller === 'auditor');
      expect(new Set(own.map(({ login, topic, view, outcome }) => `${login} ${topic} ${view} ${outcome}`))).toEqual(
        new Set([`sasl ${BASE} ${eu.name} ok`, `sasl ${BASE} ${us.name} forbidden`]),
      );
      expect(own.reduce((sum, { records }) => sum + records, 0)).toBe(2 * stage.orders('eu').length);
      expect(lines).toContainEqual(expect.objectContaining({ caller: null, outcome: 'unauthenticated' }));
      expect(text).not.toMatch(/impostor|order-eu|region/);
    });
  });
});

describe('a revocation', () => {
  it('stops clients, a connection that rests and a Fetch that waits, and a new grant loses nothing', async () => {
    const right: Right = ['Read', 'topic', eu.name];
    await stage.grant('guest', right);
    const readers = [JAVA, LIBRDKAFKA, FRANZ].map((client) => startReader(client, 'guest'));
    const before = linesOf(eu.name, stage.orders('eu'));
    for (const reader of readers) await reader.expectLines(before);
    const resting = await afterReading('guest');
    const waiting = (await afterReading('guest')).ask('Fetch', fetchOf([eu], stage.end));
    // By the end of this wait, the earlier Fetch has passed its first check.
    await resting.ask('Fetch', fetchOf([eu], stage.end, 200));

    await stage.revoke('guest', right);
    await stage.waitAtBroker(eu, REVOCATION_MS);
    await stage.write('eu');
    await afterReading('europe');

    const reply = await waiting;
    expect([reply.errors, ordersIn(reply)]).toEqual([[TOPIC_AUTHORIZATION_FAILED], []]);
    expect(valuesIn(reply.message, /^HighWatermark$/)).toEqual([-1]);
    await expectRefused(resting, eu);
    for (const reader of readers) {
      await eventually(() => expect(reader.errors.join()).toMatch(/topic.?authorization/i));
      expect(new Set(reader.lines)).toEqual(new Set(before));
    }
    expect(await withheld('view_forbidden')).toBeGreaterThan(0);

    await stage.grant('guest', right);
    await eventually(async () => expect(await readAll(resting, eu)).toEqual(stage.values('eu')));
  });
});

describe('a login that is half done', () => {
  const steps: Record<string, (connection: Connection) => Promise<unknown>> = {
    'before its handshake': (connection) => connection.ask('ApiVersions', {}, 0),
    'after its handshake': (connection) => connection.ask('SaslHandshake', { Mechanism: 'PLAIN' }),
    "after SCRAM's first message, which names the reader": async (connection) => {
      await connection.ask('SaslHandshake', { Mechanism: 'SCRAM-SHA-512' });
      const { errors } = await connection.ask('SaslAuthenticate', { AuthBytes: Buffer.from('n,,n=europe,r=nonce') });
      expect(errors).toEqual([]);
    },
    'after a wrong password': (connection) =>
      expect(connection.logIn({ ...loginOf('europe'), secret: 'wrong' })).rejects.toThrow('(58)'),
  };

  it.each(Object.entries(steps))('gets nothing %s', (_, step) =>
    expectNothing(async () => {
      await afterReading('europe');
      const connection = stage.connect();
      await step(connection);
      return connection;
    }),
  );
});

describe('a second login on a connection that has just read', () => {
  const steps: Record<string, (connection: Connection) => Promise<unknown>> = {
    'while it is half done': async (connection) =>
      expect((await connection.ask('SaslHandshake', { Mechanism: 'PLAIN' })).errors).toEqual([]),
    'as another user': (connection) =>
      expect(connection.logIn(loginOf('stranger'))).rejects.toThrow('Cannot change principals'),
    'with a wrong password': (connection) =>
      expect(connection.logIn({ ...loginOf('europe'), secret: 'wrong' })).rejects.toThrow('(58)'),
  };

  it.each(Object.entries(steps))('gets nothing %s', (_, step) =>
    expectNothing(async () => {
      const connection = await afterReading('europe');
      await step(connection);
      return connection;
    }),
  );

  it('reads on as the same user', async () => {
    const connection = await afterReading('europe');
    await connection.logIn(loginOf('europe'));
    expect(await readAll(connection, eu)).toEqual(stage.values('eu'));
  });

  it('meets a revocation at once', async () => {
    await stage.grant('guest', ['Read', 'topic', eu.name]);
    const connection = await afterReading('guest');
    await stage.revoke('guest', ['Read', 'topic', eu.name]);
    await connection.logIn(loginOf('guest'));
    await expectRefused(connection, eu);
  });
});

/** Sends each request that Winnow would answer with its own login, on a connection of its own. */
async function expectNothing(prepare: () => Promise<Connection>): Promise<void> {
  const Topics = [{ Name: eu.name, Topic: eu.name, Partitions: [{ Timestamp: -1 }] }];
  for (const name of ['Fetch', 'ListOffsets', 'OffsetForLeaderEpoch', 'Metadata', 'DescribeTopicPartitions'] as const) {
    const reply = await (await prepare()).ask(name, name === 'Fetch' ? fetchOf([eu], 0, 100) : { Topics });
    const facts = valuesIn<number>(reply.message, /Offset$|Watermark$|^LeaderId$/).filter((value) => value > 0);
    expect([ordersIn(reply), facts], name).toEqual([[], []]);
    expect(reply.errors, name).not.toEqual([]);
  }
}

describe('a login that expires', () => {
  // A reply of version 0 doesn't say when that will be.
  it.each([0, 2])('gets nothing from then on, with SaslAuthenticate %i', async (version) => {
    const [busy, waiter, witness] = [stage.connect(), stage.connect(), stage.connect(stage.brokerAddress)];
    for (const connection of [busy, waiter, witness])
      await connection.logIn(loginOf('europe', 'SCRAM-SHA-512'), version);
    const waiting = waiter.ask('Fetch', fetchOf([eu], stage.end));
    expect(await readAll(busy, eu)).toEqual(stage.values('eu'));
    // The witness logged in last, so when the broker hangs up on it, the others have expired too.
    while ((await witness.ask('Fetch', fetchOf([eu], 0, 20))) !== CLOSED) await busy.ask('Fetch', fetchOf([eu]));
    expect(ordersIn(await busy.ask('Fetch', fetchOf([eu])))).toEqual([]);
    await stage.write('eu');
    expect(ordersIn(await waiting)).toEqual([]);
  });

  it('leaves a Fetch that waits without records, and its connection open for the next login', async () => {
    const [login, connection] = [loginOf('europe', 'SCRAM-SHA-512'), stage.connect()];
    await connection.logIn(login);
    const reply = await connection.ask('Fetch', fetchOf([eu], stage.end, SESSION_MS));
    expect([reply === CLOSED, reply.errors, ordersIn(reply)]).toEqual([false, [], []]);
    await connection.logIn(login);
    expect(await readAll(connection, eu)).toEqual(stage.values('eu'));
  });

  releaseTest('is renewed by clients, which miss nothing', async () => {
    const readers = [JAVA, LIBRDKAFKA, FRANZ].map((client) => startReader(client, 'europe', 'SCRAM-SHA-512'));
    for (let session = 0; session < 4; session += 1) {
      await stage.waitAtBroker(eu, SESSION_MS);
      await stage.write('us', 'eu');
      const expected = new Set(linesOf(eu.name, stage.orders('eu')));
      for (const reader of readers)
        await eventually(() => expect(new Set(reader.lines), reader.errors.join('\n')).toEqual(expected));
    }
  });
});

releaseTest(
  "while Winnow's login may not read the base, even a reader who may has to wait, and loses nothing",
  async () => {
    await stage.grant('guest', ['Read', 'topic', eu.name], ['Read', 'topic', BASE]);
    const connection = await afterReading('guest');
    const readers = [JAVA, LIBRDKAFKA, FRANZ].map((client) => startReader(client, 'europe'));
    for (const reader of readers) await reader.expectLines(linesOf(eu.name, stage.orders('eu')));
    await stage.revoke('winnow', ['Read', 'topic', BASE]);
    await stage.waitAtBroker(eu, REVOCATION_MS);
    await stage.write('eu');
    const reply = await connection.ask('Fetch', fetchOf([eu], stage.end - 1, 1000));
    expect([reply.errors, ordersIn(reply)]).toEqual([[], []]);
    const offsets = await connection.ask('ListOffsets', {
      Topics: [{ Name: eu.name, Partitions: [{ Timestamp: -1 }] }],
    });
    expect(offsets.errors).toEqual([LEADER_NOT_AVAILABLE]);
    expect(await withheld('base_forbidden')).toBeGreaterThan(0);

    await stage.grant('winnow', ['Read', 'topic', BASE]);
    expect(await readAll(connection, eu)).toEqual(stage.values('eu'));
    for (const reader of readers) await reader.expectLines(linesOf(eu.name, stage.orders('eu')));
  },
);
