/**
 * Every client reads joined batches (docs/contract/kafka-progress.md "Compression"). The base has a partition for each
 * codec, and all have the same history: two transactions, another leader, and then LogAppendTime. Kafka's own client
 * reads it at the broker as the control. Each reader has its own view, so a tap in front of the proxy can tell what
 * it was sent.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { CODEC_BITS, LOG_APPEND_TIME_BIT } from '../../../src/engine/segment/kafka/layout.js';
import { LIBRARIES } from '../../support/consumers/driver.js';
import type { ConsumedRecord } from '../../support/consumers/protocol.js';
import { readBatches, type SeenBatch } from '../../support/kafka/kafkajs-batches.js';
import { startBalancer } from '../proxy/balancer.js';
import { eventually, isWanted, Scene, type Topic } from '../proxy/scene.js';
import { type Client, DECODERS, USUAL_HEARTBEAT } from './clients.js';
import { tapFetches, type TappedFetch } from './fetch-tap.js';
import { linesOf, Reader } from './reader.js';

/** By partition. Kafka numbers them from 1 on. */
const CODECS = ['gzip', 'snappy', 'lz4', 'zstd'];
const [GZIP, SNAPPY, LZ4] = [1, 2, 3];
const PROXY_HOST = '127.0.0.2';

const SPARSE = '.x..x...'.repeat(12);
const LARGE = { padding: 3000 };
/** A match and a rejected record, both behind a match of the first stored batch. */
const [AT_MATCH, IN_GAP] = [4, 6];

let scene: Scene;
let base: Topic;
let stopTap: () => void;
const fetches: TappedFetch[] = [];
let matches: Record<'committed' | 'all', ConsumedRecord[]>;
/** By partition. */
let stored: SeenBatch[][];

beforeAll(async () => {
  scene = await Scene.start({ brokers: 2, settings: [USUAL_HEARTBEAT] });
  const listen = `${PROXY_HOST}:${scene.ports[0]}`;
  await scene.listen({ WINNOW_KAFKA_LISTEN: listen, WINNOW_KAFKA_ADVERTISED_HOST: '127.0.0.1' });
  stopTap = await startBalancer(scene.ports, [PROXY_HOST], tapFetches(fetches));
  // The jump from the records' own times to the broker's would begin a second segment.
  base = await scene.topic(CODECS.length, { 'segment.ms': Number.MAX_SAFE_INTEGER });
  await lead([2, 1]);
  await write(SPARSE);
  await write(SPARSE, { end: 'abort' });
  await write(SPARSE, { end: 'commit' });
  // Some of these batches match whole.
  await write('x'.repeat(25) + '.x.', LARGE);
  await lead([1, 2]);
  // These matches fill more than one block of Snappy or LZ4.
  await write(SPARSE, LARGE);
  await scene.official.configureTopic(base.name, 'message.timestamp.type', 'LogAppendTime');
  await eventually(async () => {
    await write('x'.repeat(15) + '.x.'.repeat(10), LARGE);
    stored = await Promise.all(base.partitions.map(storedBatches));
    for (const batches of stored) expect(batches.at(-2)!.attributes & LOG_APPEND_TIME_BIT).not.toBe(0);
  });
  matches = { committed: await readMatches(true), all: await readMatches(false) };
}, 240_000);

afterEach(() => scene.closeConsumers());

afterAll(async () => {
  stopTap();
  await scene.stop();
});

/** A stored batch has about ten records. `padding` is the size of a further header. */
async function write(
  pattern: string,
  { end, padding = 0 }: { end?: 'commit' | 'abort'; padding?: number } = {},
): Promise<void> {
  const header = ['padding', '-'.repeat(padding)] as const;
  for (const [partition, codec] of CODECS.entries()) {
    const records = scene.records(pattern).map((record) => ({ ...record, headers: [...record.headers!, header] }));
    const config = { 'compression.type': codec, 'batch.size': 10 * (150 + padding), 'linger.ms': 1000 };
    await scene.official.produce({ topic: base.name, partition, records, config, ...(end && { transaction: codec }) });
    if (end) await scene.official.endTransaction(codec, end);
  }
}

/** Makes the first of the nodes the leader of all partitions. */
async function lead(nodes: readonly number[]): Promise<void> {
  const { name: topic, partitions } = base;
  for (const partition of partitions) await scene.official.move({ topic, partition, nodes });
  await eventually(async () => {
    for (const partition of partitions) await scene.official.elect({ topic, partition });
    expect(await scene.official.leaders(topic)).toEqual(partitions.map(() => nodes[0]));
  });
}

async function readMatches(isCommitted: boolean): Promise<ConsumedRecord[]> {
  return (await scene.log(base, isCommitted)).records.filter(isWanted);
}

function storedBatches(partition: number): Promise<SeenBatch[]> {
  return readBatches(readFileSync(join(scene.broker.dataFolder, `${base.name}-${partition}`, `${'0'.repeat(20)}.log`)));
}

async function fetchesOf({ name }: Topic): Promise<TappedFetch[]> {
  const { topic_id } = await scene.winnow.view(name).status();
  return fetches.filter(({ topic }) => topic === name || topic === topic_id);
}

/**
 * Expects compressed batches with records of several stored ones, in each partition and under both leaders. Every batch
 * must have the leader epoch and the timestamp type of all that it was made from.
 */
async function expectJoined(view: Topic, { getsGzip, getsLz4 }: Partial<Client>): Promise<void> {
  const tapped = await fetchesOf(view);
  const kindOf = ({ leaderEpoch, attributes }: SeenBatch) => [leaderEpoch, attributes & LOG_APPEND_TIME_BIT];
  for (const partition of view.partitions) {
    const sent = Buffer.concat(tapped.filter((one) => one.partition === partition).map(({ records }) => records));
    const codec = getsGzip ? GZIP : partition + 1;
    const codecs = getsLz4 && codec !== SNAPPY ? [LZ4, codec] : [codec];
    const epochs = new Set<number>();
    for (const batch of await readBatches(sent)) {
      if (batch.isControl) continue;
      const sources = new Set(
        batch.records.map(({ offset }) => stored[partition]!.find(({ lastOffset }) => lastOffset >= offset)!),
      );
      for (const source of sources) expect(kindOf(batch)).toEqual(kindOf(source));
      expect(batch.attributes & CODEC_BITS).toBeOneOf([0, ...codecs, ...(getsLz4 ? [] : [GZIP])]);
      if (sources.size > 1 && codecs.includes(batch.attributes & CODEC_BITS)) epochs.add(batch.leaderEpoch);
    }
    expect(epochs.size, `the epochs with joined batches for ${CODECS[partition]}`).toBeGreaterThanOrEqual(2);
  }
}

function from(start: number, records: readonly ConsumedRecord[]): ConsumedRecord[] {
  return records.filter(({ offset }) => offset >= start);
}

describe('with default settings', { timeout: 240_000 }, () => {
  it.each(DECODERS)('$name starts inside a batch, and reads the joined matches of every codec', async (client) => {
    const view = await scene.view(base);
    const group = `${client.groupPrefix ?? ''}${view.name}`;
    for (const partition of view.partitions)
      await eventually(() => scene.official.commit({ group, topic: view.name, partition, offset: IN_GAP }));
    const reader = new Reader(client, scene.address, view.name, view.name, { env: { READER_OFFSET: `${IN_GAP}` } });
    onTestFinished(() => reader.stop('SIGKILL'));
    await eventually(() => expect([...reader.lines, ...reader.errors]).not.toEqual([]));
    // The libraries differ in their default isolation level.
    const [first] = await fetchesOf(view);
    await reader.expectLines(linesOf(view.name, from(IN_GAP, first?.isCommitted ? matches.committed : matches.all)));
    await expectJoined(view, client);
  });

  it('the base has come over the connections that kafka.fetch_once chooses', () => scene.expectFetchMode());
});

describe.each(LIBRARIES)('%s gets exact keys, headers and timestamps', { timeout: 240_000 }, (library) => {
  const getsGzip = library === 'kafkajs' || library === 'platformatic';

  it('of committed records, and again after seeks into a batch that it has read', async () => {
    const view = await scene.view(base);
    const consumer = scene.open(library, view, { group: view.name, commits: 'records', isolation: 'read_committed' });
    await scene.expectReceived([consumer], matches.committed);
    await expectJoined(view, { getsGzip, getsLz4: library === 'librdkafka' });
    const partition = CODECS.indexOf('zstd');
    const isHere = (record: ConsumedRecord): boolean => record.partition === partition;
    for (const offset of [AT_MATCH, IN_GAP]) {
      const expected = from(offset, matches.committed.filter(isHere));
      consumer.records.length = 0;
      consumer.seek(partition, offset);
      await eventually(() => expect(consumer.records.filter(isHere).length).toBeGreaterThanOrEqual(expected.length));
      expect([consumer.errors, consumer.records.filter(isHere)]).toEqual([[], expected]);
    }
  });

  it('of all records, with a fetch size of 2 KiB', async () => {
    const view = await scene.view(base);
    const consumer = scene.open(library, view, { group: view.name, commits: 'records', partitionBytesMax: 2048 });
    await scene.expectReceived([consumer], matches.all);
  });
});
