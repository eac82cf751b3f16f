/**
 * Two replicas over PostgreSQL, behind a TCP balancer, are restarted in turn with SIGTERM. Meanwhile a producer writes to
 * the broker, and clients with their default settings read a view. `npm run bench:listener -- --restart` prints their
 * pauses, and `test/integration/listener/restart.long.test.ts` checks their records.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { tmpdir } from 'node:os';
import { createInterface } from 'node:readline';
import { setTimeout as pause } from 'node:timers/promises';
import { cel, Winnow } from '../../src/client/client.js';
import { type Client, FRANZ, JAVA, LIBRDKAFKA } from '../../test/integration/clients/clients.js';
import { startBalancer } from '../../test/integration/listener/balancer.js';
import { startPostgres } from '../../test/support/catalog/postgres.js';
import { endingWithUs } from '../../test/support/installed.js';
import { KafkaClient } from '../../test/support/kafka/kafka-broker-client.js';
import { freePorts } from '../../test/support/free-ports.js';
import { startKafkaBroker } from '../../test/support/kafka/kafka-broker.js';
import { PATIENT_SETTINGS, startService } from '../../test/support/service-process.js';
import { printHead, printRow } from './table.js';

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
  /** The longest time between two records of a partition. */
  longestPauseMs: number;
}

export interface Restarts {
  /** The matches that were written, in the form of `Reading.records`. */
  readonly matches: readonly string[];
  readonly readings: readonly Reading[];
  /** The longest time from SIGTERM to a replica's exit. */
  readonly longestStopMs: number;
}

type Defer = (stop: () => unknown) => void;

export async function printRestarts(rounds: number): Promise<void> {
  const { matches, readings, longestStopMs } = await restartInTurn(rounds);
  const written = new Set(matches);
  console.log(`${rounds * HOSTS.length} restarts. A replica took up to ${Math.round(longestStopMs)} ms to stop.\n`);
  printHead(['Client', 'Matches', 'Lost', 'Invented', 'Repeated', 'Longest pause, ms']);
  for (const { client, records, longestPauseMs } of readings) {
    const read = new Set(records);
    const lost = matches.filter((record) => !read.has(record)).length;
    const invented = records.filter((record) => !written.has(record)).length;
    const counts = [matches.length, lost, invented, records.length - read.size, Math.round(longestPauseMs)];
    printRow([client, ...counts.map(String)]);
  }
}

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
  for (const reading of readings) reading.longestPauseMs = 0;
  let longestStopMs = 0;
  const restart = async (at: number): Promise<void> => {
    const startMs = performance.now();
    await replicas[at]!.stop();
    longestStopMs = Math.max(longestStopMs, performance.now() - startMs);
    replicas[at] = await start(HOSTS[at]!);
  };
  for (let turn = 0; turn < rounds * HOSTS.length; turn++) await outlast(restart(turn % HOSTS.length));
  await catchUp(readings, matches.slice(-PARTITIONS.length), () => pause(WRITE_PAUSE_MS));
  return { matches, readings: structuredClone(readings), longestStopMs };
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
  const reading: Reading = { client: client.name, records: [], notes: [], longestPauseMs: 0 };
  const [program, ...parameters] = [...client.command(tmpdir()), address, VIEW, client.name];
  const child = spawn(...endingWithUs('KILL', program!, parameters), { stdio: ['ignore', 'pipe', 'pipe'] });
  const closed = once(child, 'close');
  defer(() => child.kill('SIGKILL') && closed);
  const lastAtMs = new Map<string, number>();
  createInterface({ input: child.stderr }).on('line', (line) => reading.notes.push(line));
  createInterface({ input: child.stdout }).on('line', (line) => {
    const partition = /^\S+ (\d+) \d+ /.exec(line)?.[1];
    if (partition === undefined) return void reading.notes.push(line);
    const nowMs = performance.now();
    reading.records.push(line);
    reading.longestPauseMs = Math.max(reading.longestPauseMs, nowMs - (lastAtMs.get(partition) ?? nowMs));
    lastAtMs.set(partition, nowMs);
  });
  return reading;
}
