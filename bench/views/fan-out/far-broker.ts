/**
 * A client and Winnow are 30 ms from a broker with SASL. It measures a producer's rate, and how long a new group
 * takes to get a record of each partition. The broker advertises the delaying relay, so the direct control pays it too.
 */
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { confluentFolder } from '../../../test/support/consumers/libraries.js';
import { startDelayingRelay } from '../../../test/support/delaying-relay.js';
import { freePorts } from '../../../test/support/free-ports.js';
import { KafkaClient } from '../../../test/support/kafka/kafka-broker-client.js';
import { startKafkaBroker } from '../../../test/support/kafka/kafka-broker.js';
import { startListener } from '../stage.js';
import { printHead, printRow, rangeOf, ratiosOf } from '../table.js';
import { brokerUrl, guardedBroker, USERS, TOPIC } from '../../../test/support/kafka/guarded-broker.js';
import type { Options } from './options.js';

const ROUND_TRIP_MS = 30;
const PARTITIONS = 12;
const WRITTEN = 'written';
const CLIENT = fileURLToPath(new URL('../../../../bench/views/fan-out/far_client.py', import.meta.url));
const HEADINGS = { produce: 'Producer, MB/s', start: "A new group's start, s" };

interface Target {
  readonly name: string;
  readonly address: string;
  readonly topic: string;
}

export async function measureFarBroker({ sides, rounds }: Options): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'winnow-far-'));
  const started: { stop(): Promise<void> | void }[] = [];
  try {
    const [port, openPort] = (await freePorts(2)) as [number, number];
    const relay = await startDelayingRelay({ port });
    started.push(relay);
    const far = `127.0.0.1:${relay.port}`;
    started.push(await startBroker(port, openPort, far));
    await createTopics(`localhost:${openPort}`);
    const producers: Target[] = [{ name: 'direct', address: far, topic: WRITTEN }];
    const groups: Target[] = [{ name: 'direct', address: far, topic: TOPIC }];
    for (const [at, { name, listener }] of sides.entries()) {
      const options = { ...listener, settings: { WINNOW_KAFKA_PRIVATE_BASES: TOPIC, ...listener?.settings } };
      const { service, address, winnow } = await startListener(
        brokerUrl(far, true, undefined),
        join(folder, `${at}.db`),
        options,
      );
      started.push(service);
      producers.push({ name, address, topic: WRITTEN });
      for (const kind of ['ordinary', 'private']) {
        const topic = `${kind}-${at}`;
        await winnow.view(topic).create(TOPIC, { dialect: 'cel', filter: 'id == 1' }, { private: kind === 'private' });
        groups.push({ name: `${name}, ${kind} view`, address, topic });
      }
    }
    for (const target of groups) await run('start', target);
    relay.roundTripMs = ROUND_TRIP_MS;
    console.log(`librdkafka, ${PARTITIONS} partitions, the broker at ${ROUND_TRIP_MS} ms, ${rounds} rounds`);
    await compare('start', groups, rounds);
    await compare('produce', producers, rounds);
  } finally {
    for (const one of started.reverse()) await Promise.resolve(one.stop()).catch(console.error);
    rmSync(folder, { recursive: true });
  }
}

function startBroker(port: number, openPort: number, advertised: string): ReturnType<typeof startKafkaBroker> {
  const { ports, settings = [] } = guardedBroker(port, true, undefined);
  return startKafkaBroker({
    ports: { ...ports, OPEN: { port: openPort, protocol: 'PLAINTEXT' } },
    settings: [
      ...settings,
      'allow.everyone.if.no.acl.found=true',
      'inter.broker.listener.name=OPEN',
      `advertised.listeners=OPEN://localhost:${openPort},GUARDED://${advertised}`,
    ],
  });
}

async function createTopics(address: string): Promise<void> {
  const admin = KafkaClient.start(address);
  try {
    for (const topic of [TOPIC, WRITTEN]) await admin.createTopic(topic, {}, PARTITIONS);
    for (let partition = 0; partition < PARTITIONS; partition++)
      await admin.produce({ topic: TOPIC, partition, records: [{ value: '{"id":1}' }] });
  } finally {
    await admin.stop();
  }
}

/** The first target is the control. */
async function compare(load: keyof typeof HEADINGS, targets: readonly Target[], rounds: number): Promise<void> {
  const results = targets.map((): number[] => []);
  for (let round = 0; round < rounds; round++)
    for (const [at, target] of targets.entries()) results[at]!.push(await run(load, target));
  console.log();
  printHead(['Side', HEADINGS[load], '÷ direct']);
  for (const [at, values] of results.entries())
    printRow([targets[at]!.name, rangeOf(values, 2), ratiosOf(values, results[0]!)]);
}

async function run(load: keyof typeof HEADINGS, { address, topic }: Target): Promise<number> {
  const settings = {
    'bootstrap.servers': address,
    'security.protocol': 'SASL_PLAINTEXT',
    'sasl.mechanism': 'PLAIN',
    'sasl.username': USERS.ofBase,
    'sasl.password': USERS.ofBase,
  };
  const words = [CLIENT, load, topic, String(PARTITIONS), JSON.stringify(settings)];
  const env = { ...process.env, PYTHONPATH: confluentFolder() };
  return Number((await promisify(execFile)('python3', words, { env })).stdout);
}
