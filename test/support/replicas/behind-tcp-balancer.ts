/**
 * Two replicas over PostgreSQL, behind a TCP balancer, are restarted in turn with SIGTERM. Meanwhile a producer writes to
 * the broker, and clients with their default settings read a view.
 * `test/integration/proxy/restart.long.test.ts` checks their records.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { tmpdir } from 'node:os';
import { createInterface } from 'node:readline';
import { setTimeout as pause } from 'node:timers/promises';
import { cel, Winnow } from '../../../src/client/client.js';
import { type Client, FRANZ, JAVA, LIBRDKAFKA } from '../../integration/clients/clients.js';
import { startBalancer } from '../../integration/proxy/balancer.js';
import { startPostgres } from '../catalog/postgres.js';
import { endingWithUs } from '../installed.js';
import { KafkaClient } from '../kafka/kafka-broker-client.js';
import { freePorts } from '../free-ports.js';
import { startKafkaBroker } from '../kafka/kafka-broker.js';
import { PATIENT_SETTINGS, startService } from '../service-process.js';

const HOSTS = ['127.0.0.2', '127.0.0.3'];
const PARTITIONS = [0, 1, 2];
const [BASE, VIEW] = ['events', 'alarms'];
const WRITE_PAUSE_MS = 10;
const CATCH_UP_MS_MAX = 120_000;

export interface Reading {
  readonly client: string;
  /** Each as "TOPIC PARTITION OFFSET VALUE", in the order of arrival. */
  readonly records: string[];
  /** What else the program has printed, such as its library's log. */
  readonly notes: string[];
}

export interface Restarts {
  /** The matches that were written, in the form of `Reading.records`. */
  readonly matches: readonly string[];
  readonly readings: readonly Reading[];
}

type Defer = (stop: () => unknown) => void;

/** Restarts each replica `rounds` times. `more` are further settings for them. */
export async function restartInTurn(rounds: number, more: Record<string, string> = {}): Promise<Restarts> {
  const stops: (() => unknown)[] = [];
  try {
    return await run(rounds, more, (stop) => stops.unshift(stop));
  } finally {
    for (const stop of stops) await stop();
  }
}

async function run(rounds: number, more: Record<string, string>, defer: Defer): Promise<Restarts> {
  const postgres = await startPostgres();
  defer(() => postgres.stop());
  const broker = await startKafkaBroker();
  defer(() => broker.stop());
  const producer = KafkaClient.start(broker.address);
  defer(() => producer.stop());
  const ports = await freePorts(2);
  const settings = {
    ...PATIENT_SETTINGS,
    WINNOW_POOL_WORKERS: '1',
    WINNOW_CATALOG_URL: postgres.createDatabase(),
    WINNOW_KAFKA_BROKER: broker.address,
    WINNOW_KAFKA_ADVERTISED_HOST: '127.0.0.1',
    WINNOW_KAFKA_PORTS: `1=${ports[1]}`,
    ...more,
  };
  const start = (host: string) =>
    startService({ ...settings, WINNOW_KAFKA_LISTEN: `${host}:${ports[0]}` }, [], 'dist/src/cli/main.js');
  const [replicas] = await Promise.all([
    Promise.all(HOSTS.map(start)),
    producer.createTopic(BASE, {}, PARTITIONS.length),
  ]);
  defer(() => Promise.allSettled(replicas.map((replica) => replica.stop())));
  defer(await startBalancer(ports, HOSTS));
  await new Winnow({ address: replicas[0]!.address }).view(VIEW).create(BASE, cel`level == "alarm"`);
  const readings = [JAVA, LIBRDKAFKA, FRANZ].map((client) => startReading(client, `127.0.0.1:${ports[0]}`, defer));
  const matches: string[] = [];
  const write = (): Promise<void> => writeRound(producer, matches);

  /** Writes until the event is over, and then until every client has what was written right after it. */
  async function outlast(event: Promise<unknown>): Promise<void> {
    const state = { isOver: false };
    const ended = Promise.allSettled([event]).then(() => (state.isOver = true));
    while (!state.isOver) await write();
    await Promise.all([ended, event, write()]);
    await catchUp(readings, matches.slice(-PARTITIONS.length), write);
  }

  await outlast(Promise.resolve());
  await outlast(Promise.resolve());
  const restart = async (at: number): Promise<void> => {
    await replicas[at]!.stop();
    replicas[at] = await start(HOSTS[at]!);
  };
  for (let turn = 0; turn < rounds * HOSTS.length; turn++) await outlast(restart(turn % HOSTS.length));
  await catchUp(readings, matches.slice(-PARTITIONS.length), () => pause(WRITE_PAUSE_MS));
  return { matches, readings: structuredClone(readings) };
}

/** Writes one match between two other records to each partition. */
async function writeRound(producer: KafkaClient, matches: string[]): Promise<void> {
  for (const partition of PARTITIONS) {
    const records = ['info', 'alarm', 'info'].map((level) => ({ value: JSON.stringify({ n: matches.length, level }) }));
    const offsets = await producer.produce({ topic: BASE, partition, records });
    matches.push(`${VIEW} ${partition} ${offsets[1]} ${records[1]!.value}`);
  }
  await pause(WRITE_PAUSE_MS);
}

async function catchUp(readings: readonly Reading[], due: readonly string[], step: () => Promise<void>): Promise<void> {
  for (const endMs = performance.now() + CATCH_UP_MS_MAX; ; await step()) {
    const behind = readings.find(({ records }) => !due.every((record) => records.includes(record)));
    if (behind === undefined) return;
    if (performance.now() > endMs) throw new Error(`${behind.client} has stalled. ${behind.notes.join('\n')}`);
  }
}

function startReading(client: Client, address: string, defer: Defer): Reading {
  const reading: Reading = { client: client.name, records: [], notes: [] };
  const [program, ...parameters] = [...client.command(tmpdir()), address, VIEW, client.name];
  const child = spawn(...endingWithUs('KILL', program!, parameters), { stdio: ['ignore', 'pipe', 'pipe'] });
  const closed = once(child, 'close');
  defer(() => child.kill('SIGKILL') && closed);
  createInterface({ input: child.stderr }).on('line', (line) => reading.notes.push(line));
  createInterface({ input: child.stdout }).on('line', (line) => {
    const isRecord = /^\S+ \d+ \d+ /.test(line);
    (isRecord ? reading.records : reading.notes).push(line);
  });
  return reading;
}
