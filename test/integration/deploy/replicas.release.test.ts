/**
 * Three real brokers, three replicas on one catalog, and a real HAProxy with the files of config/deploy/haproxy/. A kcat
 * reads each of twelve views while records flow. So does a group of franz-go for one view, because that client can take
 * a balancer's closed connection for a fault that it must not retry.
 */
import { spawn } from 'node:child_process';
import { statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as pause } from 'node:timers/promises';
import kafkajs from 'kafkajs';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import type { ServiceProcess } from '../../support/service-process.js';
import { cel, Winnow } from '../../../src/client/client.js';
import { type PostgresServer, startPostgres } from '../../support/catalog/postgres.js';
import { makeIdentity } from '../../support/certificates.js';
import { freePorts } from '../../support/free-ports.js';
import { endingWithUs, NSS_WRAPPER } from '../../support/installed.js';
import { FRANZ } from '../clients/clients.js';
import { type Access, Reader } from '../clients/reader.js';
import { eventually, Scene } from '../proxy/scene.js';
import { REPLICA_HOSTS, shippedConfig, startHaproxy } from './haproxy.js';
import type { Variables } from './host.js';

const TIMEOUT_MS = 600_000;
const [VIEWS, PARTITIONS] = [12, 12];
const NODES = [1, 2, 3];
const BOOTSTRAP = 'kafka.winnow.test';

/** A batch of 5 records for each partition, ten times a second: up to 600 records of 600 bytes a second. */
const [BATCH_RECORDS, PAUSE_MS] = [5, 100];
const PADDING = 'x'.repeat(560);
/** After a stall of a second, each reader's position is checked with one more batch. A few stalls hardly count in this many. */
const MEASURED_RECORDS = 4800;

/** What the brokers may send, as a multiple of what was written. */
const SENT_MAX = 1.3;

/** A balancer that knows nothing of brokers. */
const ROUND_ROBIN = `
listen round-robin
    bind "\${BIND_ADDRESS}:\${KAFKA_PORTS}"
    balance roundrobin
${REPLICA_HOSTS.map((host, at) => `    server replica-${at} ${host}\n`).join('')}`;

let scene: Scene;
let postgres: PostgresServer;

beforeAll(async () => {
  postgres = await startPostgres();
  scene = await Scene.start({ brokers: NODES.length });
}, TIMEOUT_MS);

afterAll(() => Promise.all([scene?.stop(), postgres?.stop()]), TIMEOUT_MS);

/** Record `offset` of a partition matches this view, and no other. */
function viewOf(partition: number, offset: number): number {
  return (offset * 7 + partition) % VIEWS;
}

function valueFor(view: number): string {
  return JSON.stringify({ view, padding: PADDING });
}

/** How clients and replicas are set up for one of HAProxy's front ends. */
interface Entrance {
  readonly config: string;
  readonly settings: Variables;
  readonly bootstrap: string;
  readonly access: Access;
}

function byPorts(port: number, config = shippedConfig('ports.cfg')): Entrance {
  return {
    config,
    settings: {
      WINNOW_KAFKA_ADVERTISED_HOST: '127.0.0.1',
      WINNOW_KAFKA_PORTS: NODES.map((node) => `${node}=${port + 1 + node}`).join(),
    },
    bootstrap: `127.0.0.1:${port}`,
    access: {},
  };
}

function byNames(port: number): Entrance {
  const hosts = join(scene.folder, 'hosts');
  const names = [BOOTSTRAP, ...NODES.map((node) => `broker-${node}.winnow.test`)];
  writeFileSync(hosts, names.map((name) => `127.0.0.1 ${name}\n`).join(''));
  const { cert, key } = makeIdentity(scene.folder, 'proxy', 2, ['*.winnow.test']);
  return {
    config: shippedConfig('server-names.cfg'),
    settings: {
      WINNOW_KAFKA_ADVERTISED_HOST: BOOTSTRAP,
      WINNOW_KAFKA_PORTS: '',
      WINNOW_KAFKA_SERVER_NAMES: 'broker-{node}.winnow.test',
      WINNOW_KAFKA_TLS_CERT: cert,
      WINNOW_KAFKA_TLS_KEY: key,
    },
    bootstrap: `${BOOTSTRAP}:${port}`,
    access: { ca: cert, env: { LD_PRELOAD: NSS_WRAPPER, NSS_WRAPPER_HOSTS: hosts, GODEBUG: 'netdns=cgo' } },
  };
}

/** A base topic with its views, a producer, and the readers. All end with the test. */
class Load {
  readonly #topic: string;
  readonly #producer: kafkajs.Producer;
  /** By view and partition, the lines that kcat has printed. */
  readonly #lines = Array.from({ length: VIEWS }, () => Array.from({ length: PARTITIONS }, (): string[] => []));
  /** The next offset of every partition. */
  #end = 0;
  #group: Reader | undefined;

  private constructor(topic: string) {
    this.#topic = topic;
    const kafka = new kafkajs.Kafka({ brokers: [scene.broker.address], logLevel: 0, connectionTimeout: 30_000 });
    this.#producer = kafka.producer({ createPartitioner: kafkajs.Partitioners.DefaultPartitioner, idempotent: true });
  }

  /** Returns once every reader has had a record from every partition. */
  static async start(winnow: Winnow, entrance: Entrance): Promise<Load> {
    const { name } = await scene.topic(PARTITIONS);
    expect(new Set(await scene.official.leaders(name))).toEqual(new Set(NODES));
    const load = new Load(name);
    await load.#producer.connect();
    onTestFinished(() => load.#producer.disconnect());
    for (let view = 0; view < VIEWS; view++) await winnow.view(`${name}-${view}`).create(name, cel`view == ${view}`);
    for (let view = 0; view < VIEWS; view++) load.#read(view, entrance);
    load.#group = new Reader(FRANZ, entrance.bootstrap, `${name}-0`, `group-of-${name}`, entrance.access);
    onTestFinished(() => load.#group!.stop('SIGKILL'));
    await load.#write(VIEWS);
    await load.#expectRead();
    return load;
  }

  get records(): number {
    return this.#end * PARTITIONS;
  }

  /** The size of the topic on the brokers' disks. */
  get bytes(): number {
    const files = scene.brokers.flatMap(({ dataFolder }) =>
      Array.from({ length: PARTITIONS }, (_, at) => join(dataFolder, `${this.#topic}-${at}`, `${'0'.repeat(20)}.log`)),
    );
    return files.reduce((sum, file) => sum + (statSync(file, { throwIfNoEntry: false })?.size ?? 0), 0);
  }

  /** Writes while the event happens and once more, and then waits until each reader has exactly its records. */
  async during(event: () => Promise<unknown>): Promise<void> {
    const ended = new AbortController();
    const write = async (): Promise<void> => {
      while (!ended.signal.aborted) await Promise.all([this.#write(BATCH_RECORDS), pause(PAUSE_MS)]);
    };
    await Promise.all([write(), event().finally(() => ended.abort())]);
    await this.#write(VIEWS);
    await this.#expectRead();
  }

  /** Waits until the producer has written `count` more records. */
  async expectWritten(count: number): Promise<void> {
    const goal = this.records + count;
    await eventually(() => expect(this.records).toBeGreaterThanOrEqual(goal));
  }

  async #write(count: number): Promise<void> {
    const messages = Array.from({ length: PARTITIONS * count }, (_, at) => {
      const [partition, offset] = [at % PARTITIONS, this.#end + Math.floor(at / PARTITIONS)];
      return { partition, key: `key-${partition}-${offset}`, value: valueFor(viewOf(partition, offset)) };
    });
    await this.#producer.send({ topic: this.#topic, messages });
    this.#end += count;
  }

  #read(view: number, { bootstrap, access: { ca, env } }: Entrance): void {
    const tls = ca === undefined ? [] : ['-X', 'security.protocol=ssl', '-X', `ssl.ca.location=${ca}`];
    // Without -E, kcat ends when it has lost all its connections at once.
    const options = [
      '-C',
      '-E',
      '-u',
      '-q',
      '-m',
      '60',
      '-o',
      'beginning',
      '-f',
      '%p %o %k\n',
      '-b',
      bootstrap,
      ...tls,
    ];
    const kcat = spawn(...endingWithUs('KILL', 'kcat', [...options, '-t', `${this.#topic}-${view}`]), {
      env: { ...process.env, ...env },
      stdio: ['ignore', 'pipe', 'ignore'],
    });
    onTestFinished(() => void kcat.kill('SIGKILL'));
    createInterface(kcat.stdout!).on('line', (line) => this.#lines[view]![Number.parseInt(line)]!.push(line));
  }

  async #expectRead(): Promise<void> {
    const offsets = Array.from({ length: this.#end }, (_, offset) => offset);
    const wanted = this.#lines.map((partitions, view) =>
      partitions.map((_, partition) =>
        offsets
          .filter((offset) => viewOf(partition, offset) === view)
          .map((offset) => `${partition} ${offset} key-${partition}-${offset}`),
      ),
    );
    await eventually(() => expect(this.#lines.flat(2).length).toBeGreaterThanOrEqual(this.records));
    expect(this.#lines).toEqual(wanted);

    // A group may repeat what it hadn't committed.
    const group = this.#group!;
    const ofGroup = wanted[0]!.flat().map((line) => `${this.#topic}-0 ${line.split(' ', 2).join(' ')} ${valueFor(0)}`);
    await eventually(() => expect(new Set(group.lines), group.errors.join('\n')).toEqual(new Set(ofGroup)));
  }
}

/** The bytes of batches that a replica has had from brokers, for its own login and for clients. */
async function fetchedBy({ address }: ServiceProcess): Promise<number> {
  const metrics = await (await fetch(`${address}/metrics`)).text();
  const series = [...metrics.matchAll(/^winnow_kafka_bytes_fetched_total\S* (\S+)$/gm)];
  return series.reduce((sum, [, bytes]) => sum + Number(bytes), 0);
}

/** What the brokers sent to each running replica and to all, as multiples of what was written meanwhile. */
interface Figures {
  readonly shares: readonly number[];
  readonly sent: number;
  readonly text: string;
}

async function startTrial(entranceOf: (port: number) => Entrance) {
  const [http, port] = (await freePorts(2)) as [number, number];
  const entrance = entranceOf(port);
  const catalog = postgres.createDatabase();
  const running = new Map<number, ServiceProcess>();
  onTestFinished(async () => void (await Promise.all([...running.values()].map((replica) => replica.stop()))));

  async function startReplica(at: number): Promise<ServiceProcess> {
    const replica = await scene.serve({
      ...entrance.settings,
      WINNOW_CATALOG_FILE: '',
      WINNOW_CATALOG_URL: catalog,
      WINNOW_HTTP_HOST: REPLICA_HOSTS[at]!,
      WINNOW_HTTP_PORT: String(http),
      WINNOW_KAFKA_LISTEN: `${REPLICA_HOSTS[at]}:${port}`,
      WINNOW_KAFKA_FETCH_ONCE: 'auto',
      WINNOW_POOL_WORKERS: '1',
    });
    running.set(at, replica);
    return replica;
  }

  async function killReplica(at: number): Promise<void> {
    const replica = running.get(at)!;
    running.delete(at);
    process.kill(replica.pid, 'SIGKILL');
    await expect(replica.stop()).rejects.toThrow('SIGKILL');
  }

  await Promise.all(REPLICA_HOSTS.map((_, at) => startReplica(at)));
  const ports = { KAFKA_PORTS: `${port}-${port + 1 + NODES.at(-1)!}`, TLS_PORT: `${port}`, LISTENER_PORT: `${port}` };
  const config = shippedConfig('replicas.cfg') + entrance.config;
  const haproxy = await startHaproxy(config, { ...ports, HTTP_PORT: String(http) }, port);
  const load = await Load.start(new Winnow({ address: running.get(0)!.address }), entrance);

  /** Writes for a while, and expects every record to arrive. */
  async function measure(): Promise<Figures> {
    const fetched = (): Promise<number[]> => Promise.all([...running.values()].map(fetchedBy));
    const before = { fetched: await fetched(), bytes: load.bytes, records: load.records, atMs: performance.now() };
    await load.during(() => load.expectWritten(MEASURED_RECORDS));
    const shares = (await fetched()).map((bytes, at) => (bytes - before.fetched[at]!) / (load.bytes - before.bytes));
    const sent = shares.reduce((sum, share) => sum + share);
    const rate = Math.round(((load.records - before.records) * 1000) / (performance.now() - before.atMs));
    const parts = shares.map((share) => share.toFixed(2)).join(' + ');
    return { shares, sent, text: `${parts} = ${sent.toFixed(2)} times the topic, at ${rate} records a second` };
  }

  return { haproxy, load, startReplica, killReplica, measure };
}

it.for([
  ['a port for each broker', byPorts],
  ['one TLS port', byNames],
] as const)(
  'with %s, the replicas divide the topic, and no record is lost when one is killed and comes back',
  { timeout: TIMEOUT_MS },
  async ([, entranceOf], { annotate }) => {
    const { haproxy, load, startReplica, killReplica, measure } = await startTrial(entranceOf);
    const figures: Figures[] = [];
    const note = async (when: string): Promise<void> => {
      figures.push(await measure());
      await annotate(`${when}: ${figures.at(-1)!.text}`);
    };
    await note('three replicas');

    await load.during(async () => {
      await load.expectWritten(1);
      await killReplica(1);
      await haproxy.expectReplica(1, 'DOWN');
    });
    await note('one is killed');

    await load.during(async () => {
      const replica = await startReplica(1);
      await haproxy.expectReplica(1, 'UP');
      await eventually(async () => expect(await fetchedBy(replica)).toBeGreaterThan(0));
    });
    await note('it is back');

    for (const { shares, sent, text } of figures) {
      expect(sent, `${text}\n${haproxy.log()}`).toBeLessThanOrEqual(SENT_MAX);
      // Each broker leads a third of the partitions.
      expect(Math.min(...shares), text).toBeGreaterThan(0.3);
    }
  },
);

it('with round robin, the brokers send the topic more than twice', { timeout: TIMEOUT_MS }, async ({ annotate }) => {
  const { measure } = await startTrial((port) => byPorts(port, ROUND_ROBIN));
  const { sent, text } = await measure();
  await annotate(text);
  expect(sent).toBeGreaterThan(2);
});
