/** A group moves from a base to a view and back, on a real broker. Its consumers start at `latest`, as by default. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import kafkajs, { type Admin, type Producer } from 'kafkajs';
import { afterAll, beforeAll, beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { runHere } from '../../cli/run-here.js';
import { serviceWith, stopServices, type TestService } from '../../support/http-service.js';
import { sharedBroker } from '../../support/kafka/shared-broker.js';
import { newFolder, removeFolders } from '../../support/scan/column-store.js';
import type { Message } from '../proxy/definitions.js';
import { Connection } from '../private-views/connection.js';

const PATIENT = { timeout: 60_000, interval: 50 };

const broker = sharedBroker();
let service: TestService;
let admin: Admin;
let producer: Producer;
let base: string;
let view: string;
let group: string;

const kafkaAt = (address: string) => new kafkajs.Kafka({ brokers: [address], clientId: group, logLevel: 0 });
const command = (...words: string[]) => runHere(['view', ...words, '--address', service.address]);
const create = () => command('create', view, '--topic', base, '--where', 'region == "eu"', '--strict');
const copy = (...words: string[]) => command('copy-offsets', view, '--group', group, ...words);
const ended = (code: number, error: string | RegExp) => ({ code, error: expect.stringMatching(error) });

beforeAll(async () => {
  service = await serviceWith({
    WINNOW_KAFKA_LISTEN: '127.0.0.1:0',
    WINNOW_KAFKA_BROKER: broker.address,
    WINNOW_KAFKA_SETTLE_TIME: '0ms',
    WINNOW_CATALOG_FILE: join(newFolder(), 'catalog.db'),
  });
  admin = kafkaAt(broker.address).admin();
  producer = kafkaAt(broker.address).producer({ createPartitioner: kafkajs.Partitioners.DefaultPartitioner });
  await Promise.all([admin.connect(), producer.connect()]);
});
afterAll(async () => {
  await Promise.all([admin.disconnect(), producer.disconnect(), stopServices()]);
  removeFolders();
});
beforeEach(async () => {
  const id = randomUUID();
  [base, view, group] = [`orders-${id}`, `eu-${id}`, `billing-${id}`];
  await admin.createTopics({ topics: [{ topic: base, numPartitions: 2 }], waitForLeaders: false });
  await vi.waitFor(() => admin.fetchTopicOffsets(base), PATIENT);
  await vi.waitFor(() => storedOn(base), PATIENT);
});

/** Appends one record for each character: `x` is a match, and `.` is none. */
async function write(partition: number, pattern: string): Promise<void> {
  const values = pattern.split('').map((mark) => JSON.stringify({ region: mark === 'x' ? 'eu' : 'us' }));
  await producer.send({ topic: base, messages: values.map((value) => ({ partition, value })) });
}

/** Each partition's offset, with its metadata if it has any. */
async function storedOn(topic: string, groupId = group): Promise<string[]> {
  const [found] = await admin.fetchOffsets({ groupId, topics: [topic] });
  const partitions = found!.partitions.toSorted((a, b) => a.partition - b.partition);
  return partitions.map(({ offset, metadata }) => `${offset} ${metadata ?? ''}`.trim());
}

/** Starts a member of the group, and waits for its first fetch. `got` has `PARTITION:OFFSET` for each record. */
async function startConsumer(address: string, topic: string) {
  const consumer = kafkaAt(address).consumer({ groupId: group, maxWaitTimeInMs: 100 });
  onTestFinished(() => consumer.disconnect());
  const got: string[] = [];
  const fetched = new Promise((resolve) => consumer.on(consumer.events.FETCH, resolve));
  await consumer.subscribe({ topic });
  await consumer.run({
    eachMessage: async ({ partition, message }) => void got.push(`${partition}:${message.offset}`),
  });
  await fetched;
  const stopAfter = async (...records: string[]): Promise<void> => {
    await vi.waitFor(() => expect(got.length).toBeGreaterThanOrEqual(records.length), PATIENT);
    await consumer.disconnect();
    expect(got.toSorted()).toEqual(records);
  };
  return { consumer, stopAfter };
}

/** Commits for the partitions in their order. The library would refuse a floor's offset. */
async function commit(Name: string, ...commits: (readonly [offset: number, metadata?: string])[]): Promise<void> {
  const Partitions = commits.map(([CommittedOffset, CommittedMetadata = ''], PartitionIndex) => ({
    PartitionIndex,
    CommittedOffset,
    CommittedMetadata,
  }));
  const connection = new Connection(broker.address);
  onTestFinished(() => connection.close());
  const { errors } = await connection.ask('OffsetCommit', { GroupId: group, Topics: [{ Name, Partitions }] }, 8);
  expect(errors).toEqual([]);
}

it('a group gets each match once, although records arrive while it moves to a view and back', async () => {
  const onBase = await startConsumer(broker.address, base);
  await write(0, 'x.');
  await vi.waitFor(async () => expect(await storedOn(base)).toEqual(['2', '-1']), PATIENT);
  expect(await create()).toMatchObject({ code: 0, error: '' });
  expect(await copy()).toMatchObject(ended(2, 'Nothing was copied. The group .* has members'));
  expect(await copy('--to-group', `${group}-2`)).toMatchObject(ended(0, 'source_runs'));
  expect(await storedOn(view, `${group}-2`)).toEqual(['2', '-1']);
  await onBase.stopAfter('0:0', '0:1');

  await write(0, '.x');
  expect(await copy('--dry-run')).toMatchObject(ended(0, 'no_commit.* partition 1,'));
  expect(await storedOn(view)).toEqual(['-1', '-1']);
  expect(await copy('--auto-offset-reset', 'latest')).toMatchObject({ code: 0, error: '' });
  await write(1, '.x');
  expect((await copy('--auto-offset-reset', 'latest')).out).toContain('Nothing to copy');
  await (await startConsumer(service.kafkaAddress!, view)).stopAfter('0:3', '1:1');

  await write(0, 'x');
  await write(1, '.');
  expect(await copy('--to-base')).toMatchObject(ended(2, 'other commits .* partition 0\\..*--overwrite'));
  expect(await copy('--to-base', '--dry-run')).toMatchObject({ code: 2, out: expect.stringMatching(/0 +2 +4 /) });
  expect(await storedOn(base)).toEqual(['2', '-1']);
  expect(await copy('--to-base', '--overwrite')).toMatchObject({ code: 0, error: '' });
  await (await startConsumer(broker.address, base)).stopAfter('0:4', '1:2');
});

it('back on the base, a group goes on at the log start if retention has passed its commit', async () => {
  await write(0, 'x...x');
  await write(1, '..x');
  await create();
  await commit(view, [1, 'mine'], [2]);
  await admin.deleteTopicRecords({ topic: base, partitions: [{ partition: 0, offset: '3' }] });
  expect(await copy('--to-base')).toMatchObject(ended(0, /below_log_start.* partition 0,/));
  expect(await storedOn(base)).toEqual(['3', '2']);
  await (await startConsumer(broker.address, base)).stopAfter('0:3', '0:4', '1:2');
});

it.each([
  ['earliest', '0'],
  ['latest', '3'],
])('a group that began at %s and never committed is copied to offset %s', async (policy, offset) => {
  await Promise.all([write(0, 'x.x'), write(1, 'x.x'), create()]);
  const settings = [`auto.offset.reset=${policy}`, 'enable.auto.offset.store=false', 'enable.auto.commit=false'];
  const options = settings.flatMap((setting) => ['-X', setting]);
  await promisify(execFile)('kcat', ['-b', service.kafkaAddress, '-G', group, ...options, '-e', view]);
  expect(await copy('--to-base')).toMatchObject({ code: 0 });
  expect(await storedOn(base)).toEqual([offset, offset]);
});

it('a commit takes its metadata along', async () => {
  await write(0, 'x.x');
  await create();
  await commit(base, [1, 'mine'], [0]);
  expect(await copy()).toMatchObject({ code: 0, error: '' });
  expect(await storedOn(view)).toEqual(['1 mine', '0']);
  expect(await command('copy-offsets', view, '--group', 'misspelt')).toMatchObject(ended(2, 'misspelt has no offsets'));
});

it('a view whose matches are all in one partition gets a note on watermarks, which --strict lets pass', async () => {
  await write(0, '.'.repeat(60));
  await write(1, 'x.'.repeat(30));
  expect(await create()).toMatchObject(ended(0, /idle_partitions\. None of the 30 .* partition 0\..*withIdleness/));
});

/** Gives the group a floor of each format on the view, at offset 2 of 3. */
async function makeFloors(): Promise<void> {
  await Promise.all([write(0, 'x.x'), write(1, 'x.x'), create()]);
  await commit(view, [-1, 'winnow:2'], [0, 'winnow:2@0']);
}

it("a topic that is given back keeps no floor, whose commit counts the base's records", async () => {
  await makeFloors();
  await commit(view, [1, 'winnow:2@1']);
  expect(await command('delete', view, '--give-back')).toMatchObject({ code: 0 });
  expect(await storedOn(view)).toEqual(['0', '0']);
});

/** The service's address has no such routes, so a request to it would fail. */
const copyAtBroker = (from: string, to: string, ...words: string[]) =>
  runHere([
    'view',
    'copy-offsets',
    from,
    '--group',
    group,
    '--to-base',
    '--base',
    `kafka://${broker.address}/${to}`,
    '--address',
    `${service.address}/down`,
    ...words,
  ]);

it('an offset that fell to 0 is copied only as the user says', async () => {
  await write(0, 'x.x');
  await create();
  await commit(view, [3], [0]);
  await command('show', view);
  await commit(view, [0]);
  expect(await copy('--to-base', '--overwrite')).toMatchObject(ended(2, 'fell to 0 in partition 0,.* reached 3'));
  expect(await storedOn(base)).toEqual(['-1', '-1']);
  await copy('--to-base', '--if-fallen', 'restore');
  expect(await storedOn(base)).toEqual(['3', '0']);
  expect(await copyAtBroker(view, base, '--overwrite')).toMatchObject(ended(2, 'reached 3'));
  expect(await copyAtBroker(view, base, '--overwrite', '--if-fallen', 'copy')).toMatchObject(ended(0, 'at_zero'));
  expect(await storedOn(base)).toEqual(['0', '0']);
});

it.each([
  [[1, 'winnow:2@1'], '1'],
  [[-1, 'winnow:2'], '0'],
] as const)(
  'with only the broker, the floor %j becomes the commit %s, so nothing is skipped',
  async (floor, offset) => {
    await write(0, 'x.x');
    await write(1, '..x');
    await create();
    await commit(view, [1, 'mine'], floor);
    expect(await copyAtBroker(view, base)).toMatchObject(ended(0, 'every field'));
    expect(await storedOn(base)).toEqual(['1 mine', offset]);
  },
);

it("with only the broker, nothing is copied between topics that don't fit", async () => {
  await write(0, 'x');
  await create();
  await commit(view, [5]);
  expect(await copyAtBroker(view, base)).toMatchObject(ended(2, 'offset 5 of partition 0'));
  expect(await copyAtBroker(base, view)).toMatchObject(ended(2, 'records of its own'));
  expect(await copyAtBroker(view, `no-${base}`)).toMatchObject(ended(2, `no-${base}`));
  expect(await copyAtBroker(view, '')).toMatchObject(ended(2, 'Give --base as'));
  expect(await storedOn(base)).toEqual(['-1', '-1']);
});

it('--strict keeps the offsets of a group that reads the view, and prints them once it has left', async () => {
  await write(0, 'x.x');
  await write(1, '..');
  await create();
  await commit(view, [3]);
  const remove = () => command('delete', view, '--delete-topic', '--strict');
  const onView = await startConsumer(await proxyAddress(), view);
  expect(await remove()).toMatchObject(ended(2, `group_runs.*${group}`));
  await onView.stopAfter();
  await copy('--to-base');
  await startConsumer(broker.address, base);
  expect(await remove()).toMatchObject({ code: 0, out: expect.stringContaining('0:3, 1:2.') });
});

async function proxyAddress(): Promise<string> {
  return (JSON.parse((await command('show', view, '--json')).out) as { address: string }).address;
}

it("the proxy refuses only the edits that remove a view's lock, and the status reports one at the broker", async () => {
  await create();
  const [proxy, direct] = [new Connection(await proxyAddress()), new Connection(broker.address)];
  onTestFinished(() => [proxy, direct].forEach((one) => one.close()));
  await proxy.ask('Metadata', { Topics: [{ Name: view }] }, 8);
  const edit = (ResourceName: string, ...Configs: Message[]) => ({ ResourceType: 2, ResourceName, Configs });
  const [retention, lock] = [
    { Name: 'retention.ms', Value: '999999999' },
    { Name: 'max.message.bytes', Value: '1' },
  ];
  const POLICY_VIOLATION = 44;
  for (const [api, settings, error] of [
    ['AlterConfigs', [retention, lock], 0],
    ['IncrementalAlterConfigs', [retention], 0],
    ['AlterConfigs', [retention], POLICY_VIOLATION],
    ['IncrementalAlterConfigs', [{ ...lock, Value: '5000' }], POLICY_VIOLATION],
    ['IncrementalAlterConfigs', [{ ...lock, ConfigOperation: 1 }], POLICY_VIOLATION],
  ] as const) {
    for (const version of [0, undefined]) {
      const { message } = await proxy.ask(
        api,
        { Resources: [edit(base, retention), edit(view, ...settings)] },
        version,
      );
      expect(message['Responses']).toMatchObject([
        { ResourceName: base, ErrorCode: 0 },
        { ResourceName: view, ErrorCode: error, ...(error && { ErrorMessage: expect.stringContaining(base) }) },
      ]);
    }
  }
  const shown = async () => (await command('show', view)).out;
  expect(await shown()).toMatch(/^state +ok$/m);
  await direct.ask('AlterConfigs', { Resources: [edit(view, retention)] });
  await vi.waitFor(
    async () => expect(await shown()).toMatch(/topic_unlocked[^]*--add-config max.message.bytes=1/),
    PATIENT,
  );
  await proxy.ask('IncrementalAlterConfigs', { Resources: [edit(view, lock)] });
  await vi.waitFor(async () => expect(await shown()).toMatch(/^state +ok$/m), PATIENT);
});
