/** Logins and TLS against a real broker, which checks the signatures of tokens and ends sessions that have expired. */
import { mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Kafka, logLevel } from 'kafkajs';
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { type BrokerSettings, readBrokerUrl } from '../../../src/config/broker-url.js';
import { Cluster } from '../../../src/connectors/kafka/client/cluster.js';
import { BrokerConnection } from '../../../src/connectors/kafka/client/connection.js';
import { CLUSTER_METADATA } from '../../../src/connectors/kafka/client/requests.js';
import { makeIdentity } from '../../support/certificates.js';
import { winnow } from '../../support/command.js';
import { KAFKA_PASSWORD, KAFKA_USER } from '../../support/kafka/kafka-broker-security.js';
import { freePorts } from '../../support/free-ports.js';
import { ISSUER, TokenServer } from '../../support/kafka/token-server.js';
import { eventually, Scene, type Topic } from '../proxy/scene.js';

const folder = mkdtempSync(join(tmpdir(), 'winnow-logins-'));
const [theirs, ours, stranger] = [
  makeIdentity(folder, 'broker'),
  makeIdentity(folder, 'winnow'),
  makeIdentity(folder, 'stranger'),
];
const [oauthPort, port12, port13] = (await freePorts(3)) as [number, number, number];
const OAUTH = `localhost:${oauthPort}`;
let tokens: TokenServer;
let scene: Scene;
let topic: Topic;

beforeAll(async () => {
  tokens = await TokenServer.start();
  const keySet = join(folder, 'keys.json');
  writeFileSync(keySet, tokens.keySet);
  vi.stubEnv('JDK_JAVA_OPTIONS', `-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls=file:${keySet}`);
  const classes = 'org.apache.kafka.common.security.oauthbearer';
  const oauth = [
    'sasl.enabled.mechanisms=OAUTHBEARER',
    `oauthbearer.sasl.jaas.config=${classes}.OAuthBearerLoginModule required;`,
    `oauthbearer.sasl.server.callback.handler.class=${classes}.OAuthBearerValidatorCallbackHandler`,
    'oauthbearer.connections.max.reauth.ms=600000',
    `sasl.oauthbearer.jwks.endpoint.url=file:${keySet}`,
    'sasl.oauthbearer.expected.audience=kafka',
    `sasl.oauthbearer.expected.issuer=${ISSUER}`,
    'sasl.oauthbearer.clock.skew.seconds=0',
  ];
  const mutual = (minor: number): string[] =>
    [
      'client.auth=required',
      `enabled.protocols=TLSv1.${minor}`,
      'keystore.type=PEM',
      `keystore.location=${theirs.both}`,
      'truststore.type=PEM',
      `truststore.location=${ours.cert}`,
    ].map((line) => `listener.name.tls1${minor}.ssl.${line}`);
  scene = await Scene.start({
    isSecured: true,
    ports: {
      OAUTH: { port: oauthPort, protocol: 'SASL_PLAINTEXT' },
      TLS12: { port: port12, protocol: 'SSL' },
      TLS13: { port: port13, protocol: 'SSL' },
    },
    settings: [
      ...oauth.map((line) => `listener.name.oauth.${line}`),
      ...mutual(2),
      ...mutual(3),
      'listener.name.secure.plain.connections.max.reauth.ms=1500',
      'listener.name.secure.scram-sha-512.connections.max.reauth.ms=1500',
    ],
  });
  topic = await scene.topic();
  await scene.write(topic, '..x..x');
  await scene.official.createUser('a=b,c', 'µ²');
}, 180_000);

beforeEach(() => {
  tokens.lifeS = 600;
});

afterAll(async () => {
  vi.unstubAllEnvs();
  await scene.stop();
  await tokens.stop();
  rmSync(folder, { recursive: true });
});

function clusterAt(url: string): Cluster {
  const cluster = new Cluster('main', readBrokerUrl(url) as BrokerSettings);
  onTestFinished(() => cluster.close());
  return cluster;
}

function visit(url: string): Promise<unknown> {
  return clusterAt(url).send(undefined, CLUSTER_METADATA);
}

/** Asks without a pause until the third login. Only a process that was held up may need a retry. */
async function outlastLogins(url: string, beforeEachRequest = (): void => undefined): Promise<void> {
  const cluster = clusterAt(url);
  const opened = vi.spyOn(BrokerConnection, 'open');
  onTestFinished(() => opened.mockRestore());
  while (opened.mock.calls.length < 3) {
    beforeEachRequest();
    await cluster.withRetries(new AbortController().signal, () => cluster.send(undefined, CLUSTER_METADATA));
  }
}

describe('a login with OAUTHBEARER', () => {
  it('lets a command search a topic, also with extensions', async () => {
    const url = `${tokens.brokerUrl(`${OAUTH}/${topic.name}`)}&extensions=logicalCluster=lkc-1,identityPoolId=pool-1`;
    const { code, out, error } = await winnow(['grep', 'level == "alarm"', url]);
    expect([code, out.match(/alarm/g)?.length], error).toEqual([0, 2]);
  });

  it('goes on with new tokens when the old ones expire', async () => {
    tokens.lifeS = 7;
    const before = tokens.requests.length;
    await outlastLogins(tokens.brokerUrl(OAUTH));
    expect(tokens.requests.length).toBeGreaterThan(before + 1);
  });

  it('reads a token file again', async () => {
    tokens.lifeS = 7;
    const file = join(folder, 'token');
    const rotate = (): void => {
      writeFileSync(`${file}.new`, `${tokens.token()}\n`);
      renameSync(`${file}.new`, file);
    };
    rotate();
    await outlastLogins(`kafka://${OAUTH}?sasl=oauthbearer&token_file=${file}`, rotate);
  });

  it('says that the broker refuses a token for another audience', async () => {
    await expect(visit(`${tokens.brokerUrl(OAUTH)}&audience=other`)).rejects.toMatchObject({
      message: expect.stringMatching(/refuses the token. Check its expiry, issuer and audience/),
      isFinal: true,
    });
  });

  it('lets the service make a view, which a client with a token of its own reads', async () => {
    await scene.listen({ WINNOW_KAFKA_BROKER: tokens.brokerUrl(OAUTH) });
    const view = await scene.view(topic);
    // The client has to log in again on its open connections.
    tokens.lifeS = 10;
    let logins = 0;
    const oauthBearerProvider = (): Promise<{ value: string }> => {
      logins += 1;
      return Promise.resolve({ value: tokens.token() });
    };
    const consumer = new Kafka({
      brokers: [scene.address],
      sasl: { mechanism: 'oauthbearer', oauthBearerProvider },
      reauthenticationThreshold: 6000,
      logLevel: logLevel.NOTHING,
    }).consumer({ groupId: 'with-token', maxWaitTimeInMs: 200 });
    onTestFinished(() => consumer.disconnect());
    const offsets: string[] = [];
    await consumer.subscribe({ topic: view.name, fromBeginning: true });
    await consumer.run({ eachMessage: ({ message }) => Promise.resolve(void offsets.push(message.offset)) });
    await eventually(() => expect(offsets).toEqual(['2', '5']));
    const before = logins;
    await eventually(() => expect(logins).toBeGreaterThan(before + 1));
    await scene.write(topic, '.x');
    await eventually(() => expect(offsets).toEqual(['2', '5', '7']));
    await scene.expectFetchMode();
  });
});

describe('a login with a password', () => {
  it.each([
    ['plain', KAFKA_USER, KAFKA_PASSWORD],
    ['scram-sha-512', 'a=b,c', 'µ²'],
  ])("by %s outlasts the broker's sessions", async (sasl, ...user) => {
    const { address, ca } = scene.broker.secure!;
    await outlastLogins(`kafkas://${user.map(encodeURIComponent).join(':')}@${address}?sasl=${sasl}&ca=${ca}`);
  });

  it('is suggested where it is missing, and refused where the broker takes none', async () => {
    const { address, ca } = scene.broker.secure!;
    await expect(visit(`kafkas://${address}?ca=${ca}`)).rejects.toThrow('If it needs authentication');
    await expect(visit(`kafka://${OAUTH}`)).rejects.toThrow('If it needs authentication');
    await expect(visit(`kafka://a:b@${OAUTH}?sasl=plain`)).rejects.toThrow('It accepts: OAUTHBEARER');
    await expect(visit(`kafka://a:b@${scene.broker.address}?sasl=plain`)).rejects.toThrow('remove the credentials');
  });
});

it.each([
  ['1.2', port12],
  ['1.3', port13],
])('a broker that checks clients with TLS %s is said to want a certificate', async (_, port) => {
  const url = `kafkas://localhost:${port}?ca=${theirs.cert}`;
  const wanted = /wants? a client certificate.*cert=FILE&key=FILE/;
  await expect(visit(url)).rejects.toThrow(wanted);
  await expect(visit(`${url}&cert=${stranger.cert}&key=${stranger.key}`)).rejects.toThrow(wanted);
  await visit(`${url}&cert=${ours.cert}&key=${ours.key}`);
  await expect(visit(`kafka://localhost:${port}`)).rejects.toThrow('write kafkas://');
});
