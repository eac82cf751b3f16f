/** What the benchmark searches: a real broker with the same orders in several topics, a registry, and two files. */
import { execFile } from 'node:child_process';
import { appendFileSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { promisify } from 'node:util';
import { KafkaClient } from '../../../test/support/kafka/kafka-broker-client.js';
import { startKafkaBroker } from '../../../test/support/kafka/kafka-broker.js';
import { MockRegistry } from '../../../test/support/mock-registry.js';
import { type Order, ORDER_SCHEMAS, orderAt } from '../../../test/support/datasets/orders.js';
import { fillManyTopics, MANY, WIDE } from './many-topics.js';
import { keyedOrderAt, produceBatches } from './produce-batches.js';

/** It is plain data, so that another process can use the stage. */
export interface Stage {
  readonly records: number;
  readonly partitions: number;
  readonly broker: string;
  readonly registry: string;
  /** The id of one order. */
  readonly needle: string;
  readonly largeFile: string;
  readonly smallFile: string;
}

interface Topic {
  readonly codec: (typeof CODECS)[number];
  /** A setting of librdkafka's producer. */
  readonly setting?: string;
  readonly partitions?: number;
}

const CODECS = ['json', 'avro', 'protobuf'] as const;
const TOPICS: Readonly<Record<string, Topic>> = {
  orders: { codec: 'json' },
  'orders-avro': { codec: 'avro' },
  'orders-protobuf': { codec: 'protobuf' },
  'orders-lz4': { codec: 'json', setting: 'compression.codec=lz4' },
  'orders-single': { codec: 'json', partitions: 1 },
  'orders-zstd': { codec: 'json', setting: 'compression.codec=zstd' },
};
const PAIRS_TOPIC = 'orders-pairs';
/** Full batches, of the size that Kafka's Java producer makes. */
export const PRODUCER = ['batch.size=16384', 'linger.ms=1000'];
/** It ends each record in kcat's input. A binary payload may contain any single byte. */
const RECORD_END = '<END>~';
/** A million records in a topic go with a file of 600 MB. */
const LINES_PER_RECORD = 1.1;
const SMALL_FILE_LINES = 20;
const ORDERS_PER_WRITE = 200;

/** Sets a stage up, and takes it down after `use`. It fills only the topics that `listTopics` returns. */
export async function withStage(
  records: number,
  partitions: number,
  listTopics: (stage: Stage) => ReadonlySet<string>,
  use: (stage: Stage) => Promise<void>,
): Promise<void> {
  const broker = await startKafkaBroker({ settings: ['broker.session.timeout.ms=60000'] });
  const registry = await new MockRegistry().start();
  const folder = mkdtempSync(join(tmpdir(), 'winnow-topic-'));
  const stage: Stage = {
    records,
    partitions,
    broker: broker.address,
    registry: registry.url,
    needle: orderAt(Math.floor(records / 2)).id,
    largeFile: join(folder, 'large.ndjson'),
    smallFile: join(folder, 'small.ndjson'),
  };
  try {
    for (const [codec, { id, text, type }] of Object.entries(ORDER_SCHEMAS))
      registry.add(id, text, [], type, { subject: `orders-${codec}-value` });
    const topics = listTopics(stage);
    await Promise.all([createTopics(stage), writeFiles(stage, folder)]);
    await fillTopics(stage, topics, folder);
    if (topics.has(PAIRS_TOPIC)) await fillPairs(stage);
    if (topics.has(`${MANY.prefix}*`) || topics.has(WIDE.topic)) await fillManyTopics(stage.broker, records);
    await use(stage);
  } finally {
    await Promise.all([broker.stop(), registry.stop()]);
    rmSync(folder, { recursive: true });
  }
}

async function createTopics(stage: Stage): Promise<void> {
  const client = KafkaClient.start(stage.broker);
  try {
    for (const [name, { partitions = stage.partitions }] of Object.entries(TOPICS))
      await client.createTopic(name, {}, partitions);
    await client.createTopic(PAIRS_TOPIC, {}, stage.partitions);
  } finally {
    await client.stop();
  }
}

/** Makes each order once, for the files of lines and for kcat's input in each codec. */
async function writeFiles({ records, largeFile, smallFile }: Stage, folder: string): Promise<void> {
  const end = Buffer.from(RECORD_END);
  for (let first = 0; first < records * LINES_PER_RECORD; first += ORDERS_PER_WRITE) {
    const orders = Array.from({ length: ORDERS_PER_WRITE }, (_, index) => orderAt(first + index));
    const lines = orders.map((order) => JSON.stringify(order));
    appendFileSync(largeFile, `${lines.join('\n')}\n`);
    if (first === 0) writeFileSync(smallFile, `${lines.slice(0, SMALL_FILE_LINES).join('\n')}\n`);

    const produced = orders.filter(({ seq }) => seq < records);
    const keyed = produced.map((order, index) => keyOf(order) + lines[index] + RECORD_END);
    appendFileSync(join(folder, 'json'), keyed.join(''));
    for (const [codec, { prefix, encode }] of Object.entries(ORDER_SCHEMAS)) {
      const parts = produced.flatMap((order) => [Buffer.from(keyOf(order)), prefix, encode(order), end]);
      appendFileSync(join(folder, codec), Buffer.concat(parts));
    }
    // The broker stands still unless this process reads its log.
    await setImmediate();
  }
}

function fillPairs(stage: Stage): Promise<void> {
  console.error(`Filling kafka://${stage.broker}/${PAIRS_TOPIC}`);
  return produceBatches({ ...stage, topic: PAIRS_TOPIC }, 2, keyedOrderAt);
}

/** The start of a record in the input of kcat. */
export function keyOf(order: Order): string {
  return `${order.customer.id}\t`;
}

async function fillTopics({ broker }: Stage, topics: ReadonlySet<string>, folder: string): Promise<void> {
  for (const [name, { codec, setting }] of Object.entries(TOPICS)) {
    if (!topics.has(name)) continue;
    console.error(`Filling kafka://${broker}/${name}`);
    const settings = PRODUCER.concat(setting ?? []).flatMap((one) => ['-X', one]);
    const input = ['-K', '\t', '-D', RECORD_END, '-l', join(folder, codec)];
    await promisify(execFile)('kcat', ['-P', '-b', broker, '-t', name, ...settings, ...input]);
  }
  for (const codec of CODECS) rmSync(join(folder, codec));
}
