/**
 * Groups that follow a real Kafka broker while others write to it: what Kafka's own client reads in the end was delivered, each
 * record once, and nothing else.
 */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { CompressionTypes, Kafka, logLevel, Partitioners, type Producer } from 'kafkajs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Winnow } from '../../../src/client/client.js';
import { newCatalog } from '../../support/catalog/catalog.js';
import { winnow } from '../../support/command.js';
import { serviceWith, stopServices, type TestService } from '../../support/http-service.js';
import { KafkaClient } from '../../support/kafka/kafka-broker-client.js';
import { KAFKA_PASSWORD, KAFKA_USER } from '../../support/kafka/kafka-broker-security.js';
import { type KafkaBroker, startKafkaBroker } from '../../support/kafka/kafka-broker.js';
import { KafkaGroup, type Way } from '../../support/kafka/kafka-group.js';
import { filterText } from '../../support/scan/scan-requests.js';

let broker: KafkaBroker;
let client: KafkaClient;
let producer: Producer;
let service: TestService;
let removeCatalog: () => Promise<void>;

beforeAll(async () => {
  broker = await startKafkaBroker({
    isSecured: true,
    settings: [
      // What files tell of a log is as old as this. The checkpoint of log starts keeps its 60 seconds.
      'replica.high.watermark.checkpoint.interval.ms=100',
      'log.initial.task.delay.ms=100',
      'log.retention.check.interval.ms=200',
      'log.cleaner.backoff.ms=100',
    ],
  });
  client = KafkaClient.start(broker.address);
  producer = new Kafka({ brokers: [broker.address], logLevel: logLevel.NOTHING }).producer({
    createPartitioner: Partitioners.DefaultPartitioner,
  });
  await producer.connect();
  const { catalog, remove } = await newCatalog();
  removeCatalog = remove;
  service = await serviceWith(
    { WINNOW_STORES_DATA: broker.dataFolder, WINNOW_BROKERS_MAIN: `kafka://${broker.address}` },
    { catalog },
  );
});

afterAll(async () => {
  await stopServices();
  await removeCatalog();
  await producer.disconnect();
  await client.stop();
  await broker.stop();
});

const BOTH_WAYS: readonly Way[] = ['files', 'protocol'];
const SMALL_SEGMENTS = { 'internal.segment.bytes': 2_000 };
const PATIENT = { timeout: 30_000 };

const values = (name: string, length = 5) => Array.from({ length }, (_, number) => ({ value: `${name} ${number}` }));
const folderOf = (topic: string) => join(broker.dataFolder, `${topic}-0`);

/** Creates a topic, waits until the broker has its files, and returns its id. */
async function createTopic(topic: string, config: Record<string, string | number> = {}): Promise<string> {
  const topicId = await client.createTopic(topic, config);
  await expect
    .poll(() => readFileSync(join(folderOf(topic), 'partition.metadata'), 'utf8'), PATIENT)
    .toContain(topicId);
  return topicId;
}

function groupsOf(topic: string): Promise<KafkaGroup[]> {
  return Promise.all(BOTH_WAYS.map((way) => KafkaGroup.create(service, way, topic)));
}

/** What Kafka's own client sees of a topic. */
async function truth(topic: string) {
  const { end, records } = await client.read({ topic });
  return { end, records: records.map(({ offset, value }) => ({ offset, value })) };
}

/** Lets the groups read to the end, and expects them to have exactly what Kafka's own client reads. Returns that. */
async function expectTruth(topic: string, groups: readonly KafkaGroup[]) {
  const { end, records } = await truth(topic);
  for (const group of groups) {
    await group.follow(end);
    expect(group.records, group.way).toEqual(records);
  }
  return records;
}

/** Lets each group read small pages for as long as `work` takes. */
async function whileReading(groups: readonly KafkaGroup[], work: () => Promise<void>): Promise<void> {
  const state = { isDone: false };
  const done = work().finally(() => (state.isDone = true));
  const reading = groups.map(async (group) => {
    while (!state.isDone) await group.poll(7);
  });
  await Promise.allSettled([done, ...reading]);
  await Promise.all([done, ...reading]);
}

describe('groups that read through the files and through the protocol', () => {
  it.each([false, true])(
    'get each committed record once while segments roll (preallocated: %s)',
    async (preallocate) => {
      const topic = `written-${preallocate}`;
      await createTopic(topic, { ...SMALL_SEGMENTS, preallocate: String(preallocate) });
      const groups = await groupsOf(topic);
      await whileReading(groups, async () => {
        for (let round = 0; round < 8; round += 1) {
          const end = round % 2 === 0 ? 'abort' : 'commit';
          await client.produce({ topic, records: values(`${end} ${round}`), transaction: topic });
          await producer.send({ topic, messages: values(`javascript ${round}`), compression: CompressionTypes.GZIP });
          await client.endTransaction(topic, end);
          await client.produce({ topic, records: values(`java ${round}`), config: { 'compression.type': 'lz4' } });
        }
      });
      expect(await expectTruth(topic, groups)).toHaveLength(8 * 10 + 4 * 5);
      expect(readdirSync(folderOf(topic)).filter((name) => name.endsWith('.log')).length).toBeGreaterThan(1);
    },
  );

  it('show their lag up to the end that Kafka reports, also behind an aborted transaction', async () => {
    const topic = 'lagging';
    await createTopic(topic);
    const groups = await groupsOf(topic);
    const listed = async () => {
      const all = [];
      for await (const { partitions } of new Winnow({ address: service.address }).groups({ topic }))
        all.push(...partitions);
      return all;
    };
    const expectBoth = (status: object) => expect.poll(listed, PATIENT).toMatchObject([status, status]);
    await expectBoth({ end_offset: 0, lag: 0 });
    for (const end of ['commit', 'abort'] as const) {
      await client.produce({ topic, records: values(end), transaction: topic });
      await client.endTransaction(topic, end);
    }
    await expectBoth({ end_offset: 12, lag: 12, estimated_matches_left: 5 });
    await expectTruth(topic, groups);
    await expectBoth({ stored_offset: 11, end_offset: 12, lag: 0, estimated_matches_left: 0 });
  });

  it('get every record that compaction keeps, once, and no aborted one', async () => {
    const topic = 'compacted';
    await createTopic(topic, { ...SMALL_SEGMENTS, 'cleanup.policy': 'compact', 'min.cleanable.dirty.ratio': 0.01 });
    const groups = await groupsOf(topic);
    const written = new Map<number, string | null>();
    await whileReading(groups, async () => {
      for (let round = 0; round < 20; round += 1) {
        await client.produce({ topic, records: [{ key: 'again', value: 'aborted' }], transaction: topic });
        const records = [
          { key: `once ${round}`, value: 'kept' },
          { key: 'again', value: `${round} `.repeat(200) },
          { key: 'gone', value: null },
        ];
        const offsets = await client.produce({ topic, records });
        for (const [at, offset] of offsets.entries()) written.set(offset, records[at]!.value);
        await client.endTransaction(topic, 'abort');
      }
      await expect.poll(async () => (await truth(topic)).records.length, PATIENT).toBeLessThan(35);
    });
    for (const group of groups) {
      for (const pass of ['while it was compacted', 'afterwards']) {
        await group.follow(Math.max(...written.keys()) + 1);
        const offsets = new Set(group.records.map(({ offset }) => offset));
        const expected = [...written].filter(([offset, value]) => value === 'kept' || offsets.has(offset));
        expect(group.records, `${group.way}, ${pass}`).toEqual(expected.map(([offset, value]) => ({ offset, value })));
        expect(group.records).toEqual(expect.arrayContaining((await truth(topic)).records));
        await group.reset('earliest');
      }
    }
  });

  it('go on at the new start after records were deleted, and are told how many they missed', async () => {
    const topic = 'deleted';
    await createTopic(topic, SMALL_SEGMENTS);
    const groups = await groupsOf(topic);
    await client.produce({ topic, records: values('read') });
    await expectTruth(topic, groups);
    for (let round = 0; round < 4; round += 1) await producer.send({ topic, messages: values('x'.repeat(250)) });
    await client.deleteRecords({ topic, before: 17 });
    await expect.poll(() => existsSync(join(folderOf(topic), `${'0'.repeat(20)}.log`)), PATIENT).toBe(false);
    for (const group of groups) group.records.length = 0;
    expect(await expectTruth(topic, groups)).toHaveLength(8);
    expect(groups.map(({ skippedOffsets }) => skippedOffsets)).toEqual([12, 12]);
  });

  it.each([3, 30])(
    'are refused once the topic is another one, of %i records, and read all of it after a reset',
    async (count) => {
      const topic = `anew-${count}`;
      const oldId = await createTopic(topic);
      const groups = await groupsOf(topic);
      await client.produce({ topic, records: values('old', 10) });
      await expectTruth(topic, groups);
      const continuations = groups.map(({ lastPage }) => lastPage!.continuation);
      // The old log start must not hold for the new topic. Deleting any topic makes the broker write its checkpoint.
      await client.deleteRecords({ topic, before: 8 });
      await createTopic(`${topic}-other`);
      await client.deleteTopic(`${topic}-other`);
      const checkpoint = () => readFileSync(join(broker.dataFolder, 'log-start-offset-checkpoint'), 'utf8');
      await expect.poll(checkpoint, PATIENT).toContain(`${topic} 0 8`);
      await client.deleteTopic(topic);
      const newId = await createTopic(topic);
      await producer.send({ topic, messages: values('new', count) });
      for (const [at, group] of groups.entries()) {
        const refusal = String(await group.follow(Infinity).catch((thrown: unknown) => thrown));
        for (const part of ['source_changed', oldId, newId]) expect(refusal, group.way).toContain(part);
        const continued = async () => (await group.read({ continue: continuations[at]! })).text;
        await expect.poll(continued, PATIENT).toContain('source_changed');
        await group.reset('earliest');
      }
      expect(await expectTruth(topic, groups)).toHaveLength(count);
    },
  );

  it('see an open transaction only if the client asks for it, and are not refused for being ahead of it', async () => {
    const topic = 'open';
    await createTopic(topic);
    await client.produce({ topic, records: values('open'), transaction: topic });
    for (const group of await groupsOf(topic)) {
      await group.poll();
      const reader = group.inClient({ isolation: 'uncommitted' }).reader().partition(0).build();
      for (const offset of [0, 1, 2, 3, 4]) {
        const record = await reader.nextRecord({ timeoutMs: PATIENT.timeout });
        expect(record, group.way).toMatchObject({ offset });
        await reader.ack(record!);
      }
      await reader.close();
      expect((await group.inClient().offsets()).get(0)).toBe(4);
      await expect.poll(() => group.poll(), PATIENT).toMatchObject({ stop: 'end_of_visible' });
      expect(group.records).toEqual([]);
    }
    await client.endTransaction(topic, 'abort');
  });

  it('are refused with a stored offset beyond the end, and go on after a reset to the latest record', async () => {
    const topic = 'beyond';
    await createTopic(topic);
    const groups = await groupsOf(topic);
    await client.produce({ topic, records: values('before') });
    await expectTruth(topic, groups);
    for (const group of groups) {
      await group.acknowledge(500);
      await expect(group.follow(Infinity), group.way).rejects.toThrow('source_changed');
      await group.reset('latest');
    }
    await client.produce({ topic, records: values('after', 1) });
    for (const group of groups) {
      await group.follow(6);
      expect(group.records, group.way).toEqual([{ offset: 5, value: 'after 0' }]);
    }
  });

  it('lose nothing when the broker is killed in the middle of writing', async () => {
    const topic = 'killed';
    await createTopic(topic, { 'internal.segment.bytes': 20_000 });
    const groups = await groupsOf(topic);
    const acknowledged: string[] = [];
    const state = { isBack: false };
    const write = async (): Promise<void> => {
      for (let round = 0; !state.isBack; round += 1) {
        const records = values(`${'x'.repeat(500)} ${round}`);
        await client.produce({ topic, records: values('aborted'), transaction: topic });
        await client.produce({ topic, records });
        acknowledged.push(...records.map(({ value }) => value));
        await client.endTransaction(topic, 'abort');
      }
    };
    const kill = async (): Promise<void> => {
      await expect.poll(() => acknowledged.length, PATIENT).toBeGreaterThan(60);
      await broker.restart();
    };
    await whileReading(groups, async () => {
      await Promise.all([write(), kill().finally(() => (state.isBack = true))]);
      // The last abort marker is written after the client has its answer.
      await expect.poll(async () => (await truth(topic)).records.length, PATIENT).toBe(acknowledged.length);
    });
    expect((await expectTruth(topic, groups)).map(({ value }) => value)).toEqual(acknowledged);
  });
});

describe('winnow scan kafka://…', () => {
  const topic = 'command';
  const scan = (url: string, ...options: string[]) =>
    winnow(['scan', url, '--filter', '-', ...options], filterText({ expr: { present: 'wanted' } }));
  const secureUrl = (password: string) =>
    `kafkas://${KAFKA_USER}:${encodeURIComponent(password)}@${broker.secure!.address}/${topic}/0?sasl=plain&ca=${broker.secure!.ca}`;

  beforeAll(async () => {
    const records = [{ value: '{"wanted":1}' }, { value: '{}' }];
    await client.createTopic(topic);
    await client.produce({ topic, records });
    await client.produce({ topic, records, transaction: topic });
    await client.produce({ topic, records });
    await client.endTransaction(topic, 'abort');
  });

  it('prints the committed records that match', async () => {
    const { code, out } = await scan(`kafka://${broker.address}/${topic}/0`, '--json');
    expect(
      out
        .trim()
        .split('\n')
        .map((line) => JSON.parse(line) as unknown),
    ).toMatchObject([{ offset: 0 }, { offset: 4 }]);
    expect(code).toBe(0);
  });

  it('logs in over TLS, and never prints a wrong password', async () => {
    expect(await scan(secureUrl(KAFKA_PASSWORD), '--count')).toMatchObject({ code: 0, out: '2\n' });
    const { code, out, error } = await scan(secureUrl('not-this-one'));
    expect(error).toContain('refuses the user');
    expect(out + error).not.toContain('not-this-one');
    expect(code).not.toBe(0);
  });

  it('fails with the name of a topic that does not exist', async () => {
    const { code, error } = await scan(`kafka://${broker.address}/nowhere/0`);
    expect(error).toContain('no topic nowhere');
    expect(code).not.toBe(0);
  });
});
