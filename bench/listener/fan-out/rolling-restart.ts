/**
 * Two replicas behind the shipped HAProxy files are restarted in turn, while groups read private views with TLS and
 * SASL. The control has real topics, and bare TCP relays in the replicas' place.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer as createHttpServer } from 'node:http';
import { connect, createServer, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { pipeline } from 'node:stream';
import { setTimeout as pause } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import kafkajs from 'kafkajs';
import { cel, Winnow } from '../../../src/client/client.js';
import { startPostgres } from '../../../test/support/catalog/postgres.js';
import { makeIdentity } from '../../../test/support/certificates.js';
import { freePorts } from '../../../test/support/free-ports.js';
import { endingWithUs, findHaproxy } from '../../../test/support/installed.js';
import { startKafkaBroker } from '../../../test/support/kafka/kafka-broker.js';
import { integer } from '../../option-values.js';
import { PATIENT_SETTINGS, startService } from '../../service-process.js';
import { printHead, printRow } from '../table.js';
import { brokerUrl, grantRights, guardedBroker, USERS } from './logins.js';
import { TOPIC } from './producer.js';
import { type GroupFigures, readDuring } from './restart-groups.js';

const HOSTS = ['127.0.0.2', '127.0.0.3'];

/** A bare relay stays away about as long as Winnow takes to start. */
const RELAY_AWAY_MS = 4400;

const LEADERS_MS_MAX = 60_000;

type SideName = 'Winnow' | 'bare relay';
type Defer = (stop: () => unknown) => void;

interface Replica {
  stop(): Promise<void>;
}

export interface RestartPlan {
  readonly groups: number;
  readonly sides: readonly SideName[];
  /** Waits after each replica's start. `ended` has HAProxy's line for each connection that has ended since then. */
  settle(turn: number, ended: readonly string[]): Promise<unknown>;
}

export interface RestartFigures extends GroupFigures {
  readonly longestStopMs: number;
  /** The connections that HAProxy itself has closed. */
  readonly cut: number;
}

export async function measureRollingRestart(args: string[]): Promise<void> {
  const { values } = parseArgs({ args, options: { groups: { type: 'string' }, seconds: { type: 'string' } } });
  const apartMs = 1000 * integer('--seconds', values.seconds ?? '15', 0);
  const groups = integer('--groups', values.groups ?? '300', 1);
  const sides = ['Winnow', 'bare relay'] as const;
  // The tests' broker has only Java's quick compiler, which would overstate the cost of TLS.
  process.env['_JAVA_OPTIONS'] = `-XX:TieredStopAtLevel=4 ${process.env['_JAVA_OPTIONS'] ?? ''}`;
  const results = await restartBehindHaproxy({ groups, sides, settle: () => pause(apartMs) });
  printHead([`${groups} groups`, 'Longest pause, ms', 'Rebalances', 'Missing', 'Repeated', 'Foreign', 'Stop, ms']);
  for (const [at, { longestPauseMs, rebalances, missing, repeated, foreign, longestStopMs }] of results.entries()) {
    const cells = [longestPauseMs, rebalances, missing, repeated, foreign, longestStopMs];
    printRow([sides[at]!, ...cells.map((cell) => cell.toFixed(0))]);
  }
  console.log(
    `\nLongest pause ÷ the control's: ${(results[0]!.longestPauseMs / results[1]!.longestPauseMs).toFixed(2)}`,
  );
}

export async function restartBehindHaproxy(plan: RestartPlan): Promise<RestartFigures[]> {
  const results: RestartFigures[] = [];
  for (const side of plan.sides) {
    const stops: (() => unknown)[] = [];
    try {
      results.push(await runSide(side === 'Winnow', plan, (stop) => stops.unshift(stop)));
    } finally {
      for (const stop of stops) await stop();
    }
  }
  return results;
}

async function runSide(hasViews: boolean, plan: RestartPlan, defer: Defer): Promise<RestartFigures> {
  const folder = mkdtempSync(join(tmpdir(), 'winnow-restart-'));
  defer(() => rmSync(folder, { recursive: true }));
  const tls = makeIdentity(folder, 'server', 2, ['localhost', '127.0.0.1']);
  const [port, http, guarded] = (await freePorts(3)) as [number, number, number];
  const options = guardedBroker(guarded, true, tls);
  const broker = await startKafkaBroker({ ...options, ...(!hasViews && { relays: { [guarded]: port } }) });
  defer(() => broker.stop());
  const topics = Array.from({ length: plan.groups }, (_, at) => `tenant-${at}`);
  const producer = await prepareTopics(broker.address, hasViews ? [TOPIC] : topics, topics);
  defer(() => producer.disconnect());

  let start = (host: string): Promise<Replica> => startBareRelay(host, port, http, guarded);
  if (hasViews) {
    const postgres = await startPostgres();
    defer(() => postgres.stop());
    const settings = {
      ...PATIENT_SETTINGS,
      WINNOW_POOL_WORKERS: '1',
      WINNOW_CATALOG_URL: postgres.createDatabase(),
      WINNOW_HTTP_PORT: String(http),
      WINNOW_KAFKA_BROKER: brokerUrl(`localhost:${guarded}`, true, tls),
      WINNOW_KAFKA_PRIVATE_BASES: TOPIC,
      WINNOW_KAFKA_ADVERTISED_HOST: '127.0.0.1',
      WINNOW_KAFKA_PORTS: `1=${port}`,
      WINNOW_KAFKA_TLS_CERT: tls.cert,
      WINNOW_KAFKA_TLS_KEY: tls.key,
    };
    start = (host) =>
      startService(
        { ...settings, WINNOW_HTTP_HOST: host, WINNOW_KAFKA_LISTEN: `${host}:${port}` },
        [],
        'dist/src/cli/main.js',
      );
  }
  const replicas = await Promise.all(HOSTS.map(start));
  defer(() => Promise.allSettled(replicas.map((replica) => replica.stop())));
  let [cut, longestStopMs] = [0, 0];
  const ended: string[] = [];
  defer(
    startHaproxy(folder, port, http, (line) => {
      ended.push(line);
      if (/ [DU]\S \d+\//.test(line)) cut++;
    }),
  );
  if (hasViews) {
    // Each view would warn that Winnow may not list its ACLs.
    const winnow = new Winnow({ address: `http://${HOSTS[0]}:${http}`, onWarning: () => {} });
    for (const topic of topics) await winnow.view(topic).create(TOPIC, cel`to == ${topic}`, { private: true });
  }

  const settings = {
    'bootstrap.servers': `127.0.0.1:${port}`,
    'security.protocol': 'SASL_SSL',
    'ssl.ca.location': tls.cert,
    'sasl.mechanism': 'PLAIN',
    'sasl.username': USERS.ofViews,
    'sasl.password': USERS.ofViews,
  };
  const figures = await readDuring({ producer, topics, base: hasViews ? TOPIC : undefined, settings }, async () => {
    for (const turn of HOSTS.keys()) {
      // The broker's first replica goes first.
      const at = (port + turn) % HOSTS.length;
      const startMs = performance.now();
      await replicas[at]!.stop();
      longestStopMs = Math.max(longestStopMs, performance.now() - startMs);
      if (!hasViews) await pause(RELAY_AWAY_MS);
      replicas[at] = await start(HOSTS[at]!);
      ended.length = 0;
      await plan.settle(turn, ended);
    }
  });
  return { ...figures, longestStopMs, cut };
}

/** Creates the topics that are written, and lets groups read those that are read. */
async function prepareTopics(address: string, written: string[], read: string[]): Promise<kafkajs.Producer> {
  const kafka = new kafkajs.Kafka({
    brokers: [address],
    logLevel: 0,
    connectionTimeout: 30_000,
    retry: { retries: 10 },
  });
  await grantRights(address, read, false);
  const admin = kafka.admin();
  await admin.connect();
  await admin.createTopics({
    topics: written.map((topic) => ({ topic, numPartitions: 1 })),
    timeout: 60_000,
    waitForLeaders: false,
  });
  const right = {
    principal: `User:${USERS.ofViews}`,
    host: '*',
    permissionType: kafkajs.AclPermissionTypes.ALLOW,
    operation: kafkajs.AclOperationTypes.READ,
    resourceType: kafkajs.AclResourceTypes.GROUP,
    resourceName: '*',
    resourcePatternType: kafkajs.ResourcePatternTypes.LITERAL,
  };
  await admin.createAcls({ acl: [right] });
  // A write that finds only some partitions ready would be repeated for all.
  const endMs = performance.now() + LEADERS_MS_MAX;
  const mayRetry = (thrown: unknown): unknown => (performance.now() < endMs ? pause(100) : Promise.reject(thrown));
  for (const topic of written) while ((await admin.fetchTopicOffsets(topic).catch(mayRetry)) === undefined);
  await admin.disconnect();
  const producer = kafka.producer({ createPartitioner: kafkajs.Partitioners.DefaultPartitioner });
  await producer.connect();
  return producer;
}

/** Cuts the shipped files down to two replicas, as their comment says. Returns the function that stops it. */
function startHaproxy(folder: string, port: number, http: number, onLine: (line: string) => void): () => void {
  const program = findHaproxy();
  if (program === undefined) throw new Error('This needs HAProxy. Run `npm run test:setup`.');
  const shipped = readFileSync('config/deploy/haproxy/replicas.cfg', 'utf8');
  const file = join(folder, 'replicas.cfg');
  writeFileSync(file, shipped.replace(/^backend winnow-first-2.*/ms, '').replaceAll(/^.*REPLICA_2.*\n/gm, ''));
  const env = {
    ...process.env,
    BIND_ADDRESS: '127.0.0.1',
    REPLICAS: '2',
    REPLICA_0: HOSTS[0],
    REPLICA_1: HOSTS[1],
    HTTP_PORT: String(http),
    KAFKA_PORTS: String(port),
  };
  const parameters = ['-db', '-f', file, '-f', 'config/deploy/haproxy/ports.cfg'];
  const child = spawn(...endingWithUs('KILL', program, parameters), { env });
  createInterface(child.stdout).on('line', (line) => line.includes(' winnow-ports ') && onLine(line));
  createInterface(child.stderr).on('line', (line) => /ALERT.*(config|bind)/.test(line) && console.error(line));
  return () => void child.kill();
}

async function startBareRelay(host: string, port: number, http: number, brokerPort: number): Promise<Replica> {
  const clients = new Set<Socket>();
  const relay = createServer({ noDelay: true }, (client) => {
    clients.add(client);
    const broker = connect({ host: '127.0.0.1', port: brokerPort, noDelay: true });
    pipeline(client, broker, client, () => clients.delete(client));
  }).listen({ host, port, backlog: 4096 });
  const checks = createHttpServer((_, reply) => reply.end()).listen(http, host);
  await Promise.all([once(relay, 'listening'), once(checks, 'listening')]);
  return {
    async stop() {
      relay.close();
      checks.close();
      for (const client of clients) client.destroy();
    },
  };
}
