/** The lag of proxy groups, views and wide topics, from a real broker (docs/contract/catalog.md §8). */
import kafkajs from 'kafkajs';
import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from 'vitest';
import type { Catalog } from '../../../src/server/catalog/catalog.js';
import { cel, Winnow } from '../../../src/client/client.js';
import { type BrokerSettings, readBrokerUrl } from '../../../src/config/broker-url.js';
import { Cluster } from '../../../src/connectors/kafka/client/cluster.js';
import { type ApiName, APIS } from '../../../src/connectors/kafka/protocol/apis.js';
import type { GroupStatus, PartitionStatus } from '../../../src/api/group-status.js';
import { newCatalog } from '../../support/catalog/catalog.js';
import { ask, serviceWith, stat, stopServices, type TestService } from '../../support/http-service.js';
import { type KafkaBroker, startKafkaBroker } from '../../support/kafka/kafka-broker.js';
import { RawWriter } from '../../support/kafka/raw-writer.js';
import { Definition } from '../proxy/definitions.js';

const FILTER = cel`n % 2 == 0`;
let broker: KafkaBroker;
let cluster: Cluster;
let kafka: kafkajs.Kafka;
let admin: kafkajs.Admin;
let producer: kafkajs.Producer;
let catalog: Catalog;
let settings: Record<string, string>;
let service: TestService;
let winnow: Winnow;
let removeCatalog: () => Promise<void>;

const eventually = <Result>(check: () => Promise<Result>) => vi.waitFor(check, { timeout: 90_000, interval: 200 });

beforeAll(async () => {
  broker = await startKafkaBroker({
    settings: [
      'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'allow.everyone.if.no.acl.found=true',
      'log.index.size.max.bytes=4096',
      'log.cleaner.enable=false',
    ],
  });
  cluster = new Cluster('test', readBrokerUrl(`kafka://${broker.address}`) as BrokerSettings);
  kafka = new kafkajs.Kafka({
    brokers: [broker.address],
    logLevel: kafkajs.logLevel.NOTHING,
    connectionTimeout: 30_000,
    retry: { retries: 30, maxRetryTime: 1000 },
  });
  admin = kafka.admin();
  producer = kafka.producer({ createPartitioner: kafkajs.Partitioners.DefaultPartitioner });
  await producer.connect();
  ({ catalog, remove: removeCatalog } = await newCatalog());
  settings = { WINNOW_KAFKA_LISTEN: '127.0.0.1:0', WINNOW_KAFKA_BROKER: broker.address };
  service = await serviceWith({ ...settings, WINNOW_BROKERS_MAIN: `kafka://${broker.address}` }, { catalog });
  winnow = new Winnow({ address: service.address });
  await createTopic('orders', [10, 6, 0]);
  // This starts the broker's coordinator.
  await eventually(() => admin.fetchOffsets({ groupId: 'nobody' }));
}, 120_000);

afterEach(() => void vi.restoreAllMocks());

afterAll(async () => {
  await Promise.all([stopServices(), cluster.close(), admin.disconnect(), producer.disconnect()]);
  await Promise.all([removeCatalog(), broker.stop()]);
});

/** Each partition gets so many records, of which every second one matches. */
async function createTopic(topic: string, lengths: readonly number[]): Promise<void> {
  await admin.createTopics({
    topics: [{ topic, numPartitions: lengths.length }],
    waitForLeaders: false,
    timeout: 60_000,
  });
  await eventually(() => admin.fetchTopicOffsets(topic));
  const messages = lengths.flatMap((length, partition) =>
    Array.from({ length }, (_, n) => ({ partition, value: JSON.stringify({ n }) })),
  );
  await producer.send({ topic, messages });
}

function send(name: ApiName, version: number, body: Uint8Array): Promise<Buffer> {
  const api = { ...APIS[name], oldest: version, newest: version };
  return cluster.send(undefined, { api, write: () => body, read: (reply) => reply });
}

interface Floor {
  readonly floor: number;
}

/** Commits an offset or a floor for each partition, from 0 on. */
async function commit(GroupId: string, Name: string, offsets: readonly (number | Floor)[], member = {}): Promise<void> {
  const Partitions = offsets.map((at, PartitionIndex) => ({
    PartitionIndex,
    ...(typeof at === 'number'
      ? { CommittedOffset: at }
      : { CommittedOffset: -1, CommittedMetadata: `winnow:${at.floor}` }),
  }));
  const body = new Definition('OffsetCommitRequest', 9).encode({ GroupId, ...member, Topics: [{ Name, Partitions }] });
  await send('OffsetCommit', 9, body);
}

/** The first heartbeat of the member `m`, for each kind of group that has one. A varint of 0 is a null. */
const JOINS = {
  ConsumerGroupHeartbeat: (start: RawWriter) =>
    start.varint(0).varint(0).int32(60_000).compactCount(1).compactText('orders').varint(0).varint(0).compactCount(0),
  ShareGroupHeartbeat: (start: RawWriter) => start.varint(0).compactCount(1).compactText('orders'),
  StreamsGroupHeartbeat(start: RawWriter) {
    start.int32(0).varint(0).varint(0).int32(60_000).int8(1).int32(0).compactCount(1).compactText('0');
    start.compactCount(1).compactText('orders');
    for (let lists = 0; lists < 5; lists++) start.compactCount(0);
    start.noTags().noTags().compactCount(0).compactCount(0).compactCount(0).compactText('process');
    return start.int8(-1).varint(0).varint(0).varint(0).int8(0);
  },
};

/** Returns the members with which the new member commits. */
async function join(api: keyof typeof JOINS, group: string): Promise<object> {
  const body = JOINS[api](new RawWriter().compactText(group).compactText('m').int32(0));
  const reply = await send(api, 1, body.noTags().finish());
  expect(reply.readInt16BE(4), reply.toString()).toBe(0);
  // The error is followed by its message, which is null, and the member's id.
  return { MemberId: 'm', GenerationIdOrMemberEpoch: reply.readInt32BE(7 + Math.max(reply[7]!, 1)) };
}

async function newGroup(name: string, stream = 'kafka', topic = 'orders') {
  const group = winnow.stream(stream).topic(topic).consumerGroup(name);
  await group.create({ filter: FILTER });
  return group;
}

async function statusOf(group: string): Promise<GroupStatus> {
  return JSON.parse((await ask(service, { method: 'GET', path: `/v1/groups?group=${group}` })).text).groups[0];
}

async function aloneStatusOf(group: string): Promise<GroupStatus> {
  return (await winnow.groups({ stream: 'kafka', topic: 'orders', group }).next()).value;
}

/** Returns a function that counts the requests of one kind that were sent since, and have `text` in them. */
function countRequests(text = ''): (name: ApiName) => number {
  const { calls } = vi.spyOn(Cluster.prototype, 'send').mockClear().mock;
  return (name) =>
    calls.filter(([, { api, write }]) => api.name === name && Buffer.from(write(api.newest)).includes(text)).length;
}

describe('a group of the proxy', () => {
  it.each([undefined, 'ConsumerGroupHeartbeat', 'StreamsGroupHeartbeat'] as const)(
    "has its lag from Kafka's commits (%s)",
    async (api) => {
      const name = api ?? 'classic';
      await newGroup(name);
      await commit(name, 'orders', [4, 0], api && (await join(api, name)));
      const { offsets_in_kafka, lag, problem, partitions } = await statusOf(name);
      expect({ offsets_in_kafka, lag, problem }).toEqual({ offsets_in_kafka: true, lag: 12, problem: undefined });
      expect(partitions).toEqual([
        { partition_id: 0, stored_offset: 3, end_offset: 10, lag: 6, stuck: false },
        { partition_id: 1, end_offset: 6, lag: 6, stuck: false },
        { partition_id: 2, end_offset: 0, lag: 0, stuck: false },
      ]);
    },
  );

  it('has no lag before its first commit or as a share group', async () => {
    await join('ShareGroupHeartbeat', 'sharing');
    for (const name of ['new', 'sharing']) {
      await newGroup(name);
      const { lag, problem, partitions } = await statusOf(name);
      expect([lag, problem?.code, partitions.map((one) => one.lag)]).toEqual([
        undefined,
        'no_commit',
        [undefined, undefined, undefined],
      ]);
    }
  });

  it('has unknown members, not none, if Kafka describes them in another way', async () => {
    for (const name of ['sharing', 'StreamsGroupHeartbeat']) {
      const status = await aloneStatusOf(name);
      expect([status.members, status.members_problem?.detail]).toEqual([
        undefined,
        expect.stringMatching(/share or streams/),
      ]);
    }
    const { members, kafka_state } = await aloneStatusOf('new');
    expect([members, kafka_state]).toEqual([[], undefined]);
    expect(await aloneStatusOf('classic')).toMatchObject({ members: [], kafka_state: 'Empty' });
  });

  it('has no lag where its commit is beyond the log', async () => {
    await newGroup('beyond');
    await commit('beyond', 'orders', [11, 6]);
    const { lag, problem, partitions } = await statusOf('beyond');
    expect([lag, problem?.code, partitions.map((one) => one.lag)]).toEqual([
      undefined,
      'source_changed',
      [undefined, 0, 0],
    ]);
  });

  it('counts only the records that are retained', async () => {
    await createTopic('trimmed', [10]);
    await admin.deleteTopicRecords({ topic: 'trimmed', partitions: [{ partition: 0, offset: '7' }] });
    await newGroup('late', 'kafka', 'trimmed');
    await commit('late', 'trimmed', [2]);
    expect(await statusOf('late')).toMatchObject({
      lag: 3,
      partitions: [{ stored_offset: 1 }],
      overtaken: { partitions: [0] },
    });
  });

  it('names the right that Winnow lacks', async () => {
    await newGroup('secret');
    await commit('secret', 'orders', [4, 4]);
    const { AclResourceTypes, ResourcePatternTypes, AclOperationTypes, AclPermissionTypes } = kafkajs;
    const acl = {
      resourceType: AclResourceTypes.GROUP,
      resourceName: 'secret',
      resourcePatternType: ResourcePatternTypes.LITERAL,
      principal: 'User:other',
      host: '*',
      operation: AclOperationTypes.ALL,
      permissionType: AclPermissionTypes.ALLOW,
    };
    await admin.createAcls({ acl: [acl] });
    await eventually(async () => expect((await statusOf('secret')).problem?.detail).toMatch(/Describe on the group/));
    expect((await statusOf('secret')).lag).toBeUndefined();
    expect((await aloneStatusOf('secret')).members_problem?.detail).toMatch(/Describe on the group/);
    await admin.deleteAcls({ filters: [acl] });
    await eventually(async () => expect((await statusOf('secret')).lag).toBe(8));
  });
});

it('views list the groups that have commits on them, with the same requests for any number of views', async () => {
  const names = ['a', 'b', 'c'];
  for (const name of names) await winnow.view(name).create('orders', FILTER);
  await eventually(async () => {
    for (const name of names) await commit('all', name, [10, 5]);
    await commit('first', 'a', [1, 1]);
    await commit('first', 'orders', [1, 1]);
    expect((await winnow.view('c').status()).groups).toHaveLength(1);
  });
  const { views } = JSON.parse((await ask(service, { method: 'GET', path: '/v1/views' })).text);
  const all = { group: 'all', lag: 1, partitions: [{ stored_offset: 9, end_offset: 10 }, { lag: 1 }, { lag: 0 }] };
  expect(views).toMatchObject([
    { groups: [all, { group: 'first', lag: 14, reads_base: true }] },
    { groups: [all] },
    { groups: [all] },
  ]);
  // The reconciler of views also lists the groups and their commits, at times of its own.
  await eventually(async () => {
    const count = countRequests();
    await ask(service, { method: 'GET', path: '/v1/views' });
    expect([count('ListGroups'), count('OffsetFetch'), count('DescribeGroups')]).toEqual([1, 1, 1]);
  });
});

it('a scrape has the lag of groups and views, and counts a missing commit as no failure', async () => {
  await eventually(async () => expect(await stat(service, 'winnow_view_lag', { view: 'a', group: 'first' })).toBe(14));
  expect(await stat(service, 'winnow_views', { state: 'ok' })).toBe(3);
  expect(await stat(service, 'winnow_group_lag', { group: 'classic' })).toBe(12);
  // That is the group whose commit is beyond the log.
  expect(await stat(service, 'winnow_groups', { state: 'unmeasured' })).toBe(1);
});

it("a floor whose start nobody saw counts from the log's start, and a commit that retention has passed is named", async () => {
  await winnow.view('rare').create('trimmed', FILTER);
  await eventually(async () => {
    await Promise.all([commit('floored', 'rare', [{ floor: 8 }]), commit('passed', 'rare', [2])]);
    expect((await winnow.view('rare').status()).groups).toMatchObject([
      { group: 'floored', lag: 3 },
      { group: 'passed', lag: 3, overtaken: { partitions: [0] } },
    ]);
  });
});

it('a group that reads over HTTP has no lag in a topic that was created again, even at the same offset', async () => {
  await createTopic('anew', [4]);
  await (await newGroup('anew', 'main', 'anew')).reset(0, 'latest');
  expect(await statusOf('anew')).toMatchObject({ lag: 0, estimated_matches_left: 0 });
  await admin.deleteTopics({ topics: ['anew'], timeout: 60_000 });
  await createTopic('anew', [4]);
  const [{ lag, end_offset, problem }] = (await statusOf('anew')).partitions as [PartitionStatus];
  expect([lag, end_offset, problem?.code]).toEqual([undefined, 4, 'source_changed']);
});

describe('a wide topic', () => {
  beforeAll(
    () =>
      createTopic(
        'wide',
        Array.from({ length: 300 }, () => 20),
      ),
    120_000,
  );

  it('has the lag of all partitions from one request for the starts and one for the ends', async () => {
    await newGroup('wide-kafka', 'kafka', 'wide');
    await commit(
      'wide-kafka',
      'wide',
      Array.from({ length: 300 }, () => 15),
    );
    const count = countRequests('wide');
    expect((await statusOf('wide-kafka')).lag).toBe(1500);
    expect([count('Metadata'), count('ListOffsets')]).toEqual([1, 2]);
  });

  it("shares its metadata among the scans that estimate a group's matches", async () => {
    await newGroup('wide-http', 'main', 'wide');
    const count = countRequests('wide');
    const { lag, partitions } = await statusOf('wide-http');
    expect([lag, partitions[0]!.estimated_matches_left]).toEqual([6000, 10]);
    // The list gives a group 5 s, and the metadata is kept for 1 s.
    expect(count('Metadata')).toBeLessThanOrEqual(7);
    expect(count('ListOffsets')).toBe(2);
  });
});
