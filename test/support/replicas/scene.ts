/**
 * A broker with TLS and SASL, on which each group reads a private view. The control's groups have real topics, which
 * they read directly or through bare TCP relays.
 */
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer as createHttpServer } from 'node:http';
import { connect, createServer, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { pipeline } from 'node:stream';
import { setTimeout as pause } from 'node:timers/promises';
import kafkajs from 'kafkajs';
import { cel, Winnow } from '../../../src/client/client.js';
import { startPostgres } from '../catalog/postgres.js';
import { makeIdentity } from '../certificates.js';
import { freePorts } from '../free-ports.js';
import { startKafkaBroker } from '../kafka/kafka-broker.js';
import { PATIENT_SETTINGS, type ServiceProcess, startService } from '../service-process.js';
import { chooseTlsCurve } from '../tls-curve.js';
import { brokerUrl, grantRights, guardedBroker, reading, USERS, TOPIC } from '../kafka/guarded-broker.js';

const LEADERS_MS_MAX = 120_000;

export type Defer = (stop: () => unknown) => void;

export interface GroupScene {
  readonly folder: string;
  /** Every replica, relay and balancer uses these two, each at its own address. */
  readonly port: number;
  readonly http: number;
  readonly brokerPid: number;
  readonly catalogUrl: string;
  readonly views: readonly string[];
  readonly realTopics: readonly string[];
  /** Writes one record for each of these views or real topics, which names its topic and `n`. */
  write(topics: readonly string[], n: number, partition?: number): Promise<void>;
  /** librdkafka's settings for the broker itself, or for whatever listens at `port` of 127.0.0.1. */
  clientSettings(isDirect: boolean): Record<string, string>;
  startReplica(host: string, build?: Build): Promise<ServiceProcess>;
  startBareRelay(host: string): Promise<{ stop(): Promise<void> }>;
}

export interface Build {
  /** Another built checkout. */
  readonly folder?: string | undefined;
  readonly settings?: Readonly<Record<string, string>>;
  readonly nodeArguments?: readonly string[];
}

export interface SceneSize {
  readonly groups: number;
  readonly partitions: number;
  readonly hasRealTopics: boolean;
}

/** Runs `work`, and then what it has deferred, the last first. */
export async function withStops<Result>(work: (defer: Defer) => Promise<Result>): Promise<Result> {
  const stops: (() => unknown)[] = [];
  try {
    return await work((stop) => stops.unshift(stop));
  } finally {
    for (const stop of stops) await stop();
  }
}

export async function openGroupScene(
  { groups, partitions, hasRealTopics }: SceneSize,
  defer: Defer,
): Promise<GroupScene> {
  const folder = mkdtempSync(join(tmpdir(), 'winnow-groups-'));
  defer(() => rmSync(folder, { recursive: true }));
  chooseTlsCurve(folder);
  const tls = makeIdentity(folder, 'server', 2, ['localhost', '127.0.0.1']);
  const [port, http, guarded, relayed] = (await freePorts(4)) as [number, number, number, number];
  const { ports, settings = [] } = guardedBroker(guarded, true, tls);
  const broker = await startKafkaBroker({
    ports: { ...ports, RELAYED: { ...ports!['GUARDED']!, port: relayed } },
    relays: { [relayed]: port },
    settings: [...settings, ...settings.map((line) => line.replace('.guarded.', '.relayed.'))],
  });
  defer(() => broker.stop());
  const postgres = await startPostgres();
  defer(() => postgres.stop());
  const catalogUrl = postgres.createDatabase();
  const views = Array.from({ length: groups }, (_, at) => `tenant-${at}`);
  const realTopics = hasRealTopics ? views.map((view) => `real-${view}`) : [];
  await grantRights(broker.address, [...views, ...realTopics]);
  const producer = await prepareTopics(broker.address, [TOPIC, ...realTopics], partitions);
  defer(() => producer.disconnect());

  const startReplica = (host: string, build: Build = {}): Promise<ServiceProcess> =>
    startService(
      {
        ...PATIENT_SETTINGS,
        WINNOW_POOL_WORKERS: '1',
        WINNOW_CATALOG_URL: catalogUrl,
        WINNOW_HTTP_HOST: host,
        WINNOW_HTTP_PORT: String(http),
        WINNOW_KAFKA_LISTEN: `${host}:${port}`,
        WINNOW_KAFKA_BROKER: brokerUrl(`localhost:${guarded}`, true, tls),
        WINNOW_KAFKA_PRIVATE_BASES: TOPIC,
        WINNOW_KAFKA_ADVERTISED_HOST: '127.0.0.1',
        WINNOW_KAFKA_PORTS: `1=${port}`,
        WINNOW_KAFKA_TLS_CERT: tls.cert,
        WINNOW_KAFKA_TLS_KEY: tls.key,
        ...build.settings,
      },
      build.nodeArguments,
      resolve(build.folder ?? '.', 'dist/src/cli/main.js'),
    );
  const first = await startReplica('127.0.0.1');
  // Each view would warn that Winnow may not list its ACLs.
  const winnow = new Winnow({ address: first.address, onWarning: () => {} });
  try {
    for (const view of views) await winnow.view(view).create(TOPIC, cel`to == ${view}`, { private: true });
  } finally {
    await first.stop();
  }

  return {
    folder,
    port,
    http,
    brokerPid: broker.pid(),
    catalogUrl,
    views,
    realTopics,
    async write(topics, n, partition = 0) {
      const messages = topics.map((to) => ({ value: JSON.stringify({ to, n }), partition }));
      const topicMessages = views.includes(topics[0]!)
        ? [{ topic: TOPIC, messages }]
        : topics.map((topic, at) => ({ topic, messages: [messages[at]!] }));
      await producer.sendBatch({ topicMessages });
    },
    clientSettings: (isDirect) => ({
      'bootstrap.servers': isDirect ? `localhost:${guarded}` : `127.0.0.1:${port}`,
      'security.protocol': 'SASL_SSL',
      'ssl.ca.location': tls.cert,
      'sasl.mechanism': 'PLAIN',
      'sasl.username': USERS.ofViews,
      'sasl.password': USERS.ofViews,
    }),
    startReplica,
    startBareRelay: (host) => startBareRelay(host, port, http, relayed),
  };
}

/** Creates the topics that are written, and lets the readers use any group. */
async function prepareTopics(address: string, topics: string[], numPartitions: number): Promise<kafkajs.Producer> {
  const kafka = new kafkajs.Kafka({
    brokers: [address],
    logLevel: 0,
    connectionTimeout: 30_000,
    requestTimeout: LEADERS_MS_MAX,
    retry: { retries: 10 },
  });
  const admin = kafka.admin();
  await admin.connect();
  await admin.createTopics({
    topics: topics.map((topic) => ({ topic, numPartitions })),
    timeout: LEADERS_MS_MAX,
    waitForLeaders: false,
  });
  const resourceType = kafkajs.AclResourceTypes.GROUP;
  await admin.createAcls({
    acl: [USERS.ofViews, USERS.ofBase].map((user) => ({ ...reading(user, '*'), resourceType })),
  });
  // A write that finds only some partitions ready would be repeated for all.
  const endMs = performance.now() + LEADERS_MS_MAX;
  const mayRetry = (thrown: unknown): unknown => (performance.now() < endMs ? pause(100) : Promise.reject(thrown));
  for (const topic of topics) while ((await admin.fetchTopicOffsets(topic).catch(mayRetry)) === undefined);
  await admin.disconnect();
  const producer = kafka.producer({ createPartitioner: kafkajs.Partitioners.DefaultPartitioner });
  await producer.connect();
  return producer;
}

async function startBareRelay(host: string, port: number, http: number, brokerPort: number) {
  const clients = new Set<Socket>();
  const relay = createServer({ noDelay: true }, (client) => {
    clients.add(client);
    const broker = connect({ host: '127.0.0.1', port: brokerPort, noDelay: true });
    pipeline(client, broker, client, () => clients.delete(client));
  }).listen({ host, port, backlog: 4096 });
  const checks = createHttpServer((_, reply) => reply.end()).listen(http, host);
  await Promise.all([once(relay, 'listening'), once(checks, 'listening')]);
  return {
    async stop(): Promise<void> {
      relay.close();
      checks.close();
      for (const client of clients) client.destroy();
    },
  };
}
