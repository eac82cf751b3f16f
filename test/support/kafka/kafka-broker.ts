/**
 * Starts a real Kafka broker: one node, in a temporary folder, on a free loopback port. It ends on `stop` or when the
 * test's process dies. `npm run test:setup` fetches its jars, as listed in `test/integration/kafka/pom.xml`.
 *
 * A start takes seconds, so a test that needs no settings of its own uses `sharedBroker` instead.
 */
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, cpSync, existsSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { testSuite } from '../fuzz-mode.js';
import { freePorts } from '../free-ports.js';
import { cacheFolder } from '../installed.js';
import { compiled, hasClassArchive, spawnArchivingJava, spawnJava } from './java.js';
import { type SecureListener, secureListener } from './kafka-broker-security.js';

/** The newest version, and the last one that also runs with ZooKeeper. */
export const KAFKA_VERSIONS = ['4.4.0', '3.9.2'] as const;
export type KafkaVersion = (typeof KAFKA_VERSIONS)[number];

/** The version that most tests use. */
export const KAFKA_VERSION: KafkaVersion = '4.4.0';

/** A file that loops over this runs on the newest version in CI, and once more in the release suite on the older ones. */
export const testedKafkaVersions: readonly KafkaVersion[] =
  testSuite === 'release' ? KAFKA_VERSIONS.filter((version) => version !== KAFKA_VERSION) : [KAFKA_VERSION];

export interface KafkaBrokerOptions {
  readonly version?: KafkaVersion;
  /** Lines of `server.properties`; a later line beats an earlier one, and these come last. */
  readonly settings?: readonly string[];
  /** True for a second listener with TLS and logins: `KafkaBroker.secure`. */
  readonly isSecured?: boolean;
  /** More listeners on localhost, by name. */
  readonly ports?: Readonly<Record<string, { readonly port: number; readonly protocol: string }>>;
  /** For some of those ports: the port of a relay before it, which the broker advertises in its place. */
  readonly relays?: Readonly<Record<number, number>>;
  /** A Java file whose classes the settings may name. */
  readonly plugIn?: string | undefined;
  /** Makes this broker a further node in the cluster of that one, with the same certificate. */
  readonly joins?: { readonly first: KafkaBroker; readonly node: number };
}

export interface KafkaBroker {
  /** `127.0.0.1:PORT`, without TLS or a password. */
  readonly address: string;
  /** The listener that takes only known users, over TLS; `ca` is the file that its certificate is checked with. */
  readonly secure?: SecureListener & { readonly address: string };
  /** The address of the cluster's controller. */
  readonly controller: string;
  /** Holds the folders `TOPIC-PARTITION` and the checkpoints. */
  readonly dataFolder: string;
  /** Ends the broker at once, as a crash would. */
  kill(): Promise<void>;
  /** Kills the broker if it runs, and starts it on the same data and port. `settings` add to its earlier ones. */
  restart(settings?: readonly string[]): Promise<void>;
  /** Ends the broker and removes its data. A second time it does nothing. */
  stop(): Promise<void>;
}

/** For tests with consumers. Kafka's defaults would make them wait, or need three brokers. */
export const GROUP_SETTINGS = [
  'log.cleaner.backoff.ms=200',
  'log.cleaner.dedupe.buffer.size=4000000',
  'log.retention.ms=-1',
  'group.consumer.min.heartbeat.interval.ms=500',
  'group.consumer.heartbeat.interval.ms=500',
  'group.share.min.heartbeat.interval.ms=500',
  'group.share.heartbeat.interval.ms=500',
  'share.coordinator.state.topic.replication.factor=1',
  'share.coordinator.state.topic.min.isr=1',
  'share.coordinator.state.topic.num.partitions=1',
  // A broker that waits for the processor must not count as dead.
  'broker.session.timeout.ms=6000',
];

/** 16 bytes in base64, as every cluster has. */
const CLUSTER_ID = 'd2lubm93LXRlc3RzLTAwMQ';

export async function startKafkaBroker({
  version = KAFKA_VERSION,
  settings = [],
  isSecured = false,
  ports = {},
  relays,
  plugIn,
  joins,
}: KafkaBrokerOptions = {}): Promise<KafkaBroker & { pid(): number }> {
  const jars = kafkaJars(version);
  const folder = mkdtempSync(join(tmpdir(), 'winnow-kafka-'));
  const dataFolder = join(folder, 'data');
  const properties = join(folder, 'server.properties');
  const [port, controllerPort, securePort] = await freePorts(3);
  const secure = isSecured ? (joins?.first.secure ?? secureListener(folder)) : undefined;
  const listeners = [`PLAINTEXT://127.0.0.1:${port}`, ...(isSecured ? [`SECURE://localhost:${securePort}`] : [])];
  listeners.push(...Object.entries(ports).map(([name, one]) => `${name}://localhost:${one.port}`));
  const protocols = Object.entries(ports).map(([name, { protocol }]) => `,${name}:${protocol}`);
  const controller = joins?.first.controller ?? `127.0.0.1:${controllerPort}`;
  const advertised = listeners.map((one) => one.replace(/\d+$/, (bound) => String(relays?.[Number(bound)] ?? bound)));
  if (joins === undefined) listeners.push(`CONTROLLER://${controller}`);
  const own = [
    `process.roles=${joins === undefined ? 'broker,controller' : 'broker'}`,
    `node.id=${joins?.node ?? 1}`,
    `listeners=${listeners.join(',')}`,
    ...(relays === undefined ? [] : [`advertised.listeners=${advertised.join(',')}`]),
    `listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SECURE:SASL_SSL,CONTROLLER:PLAINTEXT${protocols.join('')}`,
    'inter.broker.listener.name=PLAINTEXT',
    'controller.listener.names=CONTROLLER',
    `controller.quorum.voters=1@${controller}`,
    `log.dirs=${dataFolder}`,
    // One node holds the only copy of everything, and one partition of each inner topic is enough.
    'offsets.topic.replication.factor=1',
    'offsets.topic.num.partitions=1',
    'transaction.state.log.replication.factor=1',
    'transaction.state.log.min.isr=1',
    'transaction.state.log.num.partitions=1',
    'group.initial.rebalance.delay.ms=0',
    'auto.create.topics.enable=false',
    // After a crash the controller lets a broker back in when this time is over, 9 seconds by default.
    'broker.session.timeout.ms=2000',
    'broker.heartbeat.interval.ms=500',
  ];
  writeFileSync(properties, [...own, ...(secure?.settings ?? []), ...settings, ''].join('\n'));
  await format(jars, properties, dataFolder, joins?.node);
  let server = await startServer(jars, properties, plugIn);
  return {
    address: `127.0.0.1:${port}`,
    ...(secure === undefined ? {} : { secure: { ...secure, address: `localhost:${securePort}` } }),
    controller,
    dataFolder,
    pid: () => server.pid!,
    kill: () => end(server, 'SIGKILL'),
    async restart(more = []) {
      await end(server, 'SIGKILL');
      appendFileSync(properties, [...more, ''].join('\n'));
      server = await startServer(jars, properties, plugIn);
    },
    async stop() {
      // An orderly end takes seconds, and only the archive of its classes needs one.
      await end(server, hasClassArchive(jars) || joins !== undefined ? 'SIGKILL' : 'SIGTERM');
      rmSync(folder, { recursive: true, force: true });
    },
  };
}

/** Returns the folder that `fetchKafkaCommand` fills. */
export function kafkaFolder(version: KafkaVersion): string {
  return cacheFolder(`kafka-${version}`);
}

export function fetchKafkaCommand(version: KafkaVersion): string[] {
  return [
    'mvn',
    '-q',
    '-B',
    '-f',
    'test/integration/kafka/pom.xml',
    'dependency:copy-dependencies',
    `-Dkafka.version=${version}`,
  ];
}

/** Returns the folder with the jars of a version. Throws if they have not been fetched. */
export function kafkaJars(version: KafkaVersion): string {
  const jars = kafkaFolder(version);
  if (existsSync(jars)) return jars;
  throw new Error(`Kafka ${version} is not in ${jars}. Fetch it with: npm run test:setup`);
}

/** Formatting takes a start of Java. It gives every first node the same files, so those are kept beside the jars. */
async function format(jars: string, properties: string, dataFolder: string, joiningNode?: number): Promise<void> {
  const kept = join(jars, `formatted-${CLUSTER_ID}`);
  if (joiningNode === undefined && existsSync(kept)) return cpSync(kept, dataFolder, { recursive: true });
  await run(jars, ['kafka.tools.StorageTool', 'format', '-t', CLUSTER_ID, '-c', properties]);
  if (joiningNode !== undefined) return;
  const draft = `${kept}.${crypto.randomUUID()}`;
  cpSync(dataFolder, draft, { recursive: true });
  try {
    renameSync(draft, kept);
  } catch (thrown) {
    // Another test may have formatted one at the same time.
    if (!existsSync(kept)) throw thrown;
    rmSync(draft, { recursive: true });
  }
}

async function run(jars: string, parameters: readonly string[]): Promise<void> {
  const child = spawnJava(jars, parameters);
  let said = '';
  child.stdout!.on('data', (chunk: Buffer) => (said += chunk.toString()));
  child.stderr!.on('data', (chunk: Buffer) => (said += chunk.toString()));
  const [code] = await once(child, 'close');
  if (code !== 0) throw new Error(`${parameters[0]} failed: ${said}`);
}

async function startServer(jars: string, properties: string, plugIn: string | undefined): Promise<ChildProcess> {
  const main = ['kafka.Kafka', properties];
  // Java archives no classes if some come from a folder.
  const server = plugIn === undefined ? spawnArchivingJava(jars, main) : spawnJava(jars, main, compiled(jars, plugIn));
  let log = '';
  // It says so once it answers, and goes on writing: the pipes have to stay open.
  await new Promise<void>((resolve, reject) => {
    const read = (chunk: Buffer): void => {
      log = (log + chunk.toString()).slice(-20_000);
      if (log.includes('Kafka Server started')) resolve();
    };
    server.stdout!.on('data', read);
    server.stderr!.on('data', read);
    server.once('error', reject);
    server.once('close', (code, signal) =>
      reject(new Error(`Kafka did not start: it ended with ${code ?? signal}. ${log}`)),
    );
  });
  return server;
}

async function end(server: ChildProcess, signal: NodeJS.Signals): Promise<void> {
  if (server.exitCode !== null || server.signalCode !== null) return;
  const exit = once(server, 'exit');
  server.kill(signal);
  await exit;
}
