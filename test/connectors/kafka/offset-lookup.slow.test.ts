/** What a lookup asks a cluster of two brokers, and what it still knows when one of them fails. Nothing is connected. */
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { type BrokerSettings, readBrokerUrl } from '../../../src/config/broker-url.js';
import { PROCESS_CLOCK } from '../../../src/core/clock.js';
import { Cluster } from '../../../src/connectors/kafka/client/cluster.js';
import { PartitionLog } from '../../../src/connectors/kafka/client/partition-log.js';
import { LOG_START } from '../../../src/connectors/kafka/client/requests.js';
import { floorOf } from '../../../src/connectors/kafka/floor.js';
import { KafkaOffsetLookup } from '../../../src/connectors/kafka/client/offset-lookup.js';
import {
  OFFSET_FETCH_FULL,
  CONSUMER_GROUP_DESCRIBE,
  DESCRIBE_GROUPS,
  FIND_COORDINATOR,
  LIST_GROUPS,
} from '../../../src/connectors/kafka/protocol/group-messages.js';
import { LIST_OFFSETS, METADATA } from '../../../src/connectors/kafka/protocol/messages.js';
import { knownRanges } from '../../../src/server/status/known-ranges.js';
import { BrokerFault } from '../../../src/connectors/remote/retries.js';

const { signal } = new AbortController();
const NONE = new Map<number, number>();
const named = (topic: string, isCommitted = false) => ({ stream: 'main', topic, isCommitted });

/** A broker's port is its node id. Each coordinates 150 groups, which have committed 3 on the topic `eu`. Two run. */
class FakeCluster {
  readonly cluster = new Cluster('main', readBrokerUrl('kafka://broker.invalid:1') as BrokerSettings);
  readonly lookup = new KafkaOffsetLookup(this.cluster, signal);
  readonly rangesOf = knownRanges(this.lookup);
  /** Such as `ListOffsets 2`. */
  readonly asked: string[] = [];
  /** The node of each partition. */
  leaders = [1, 2, 1, 2];
  end = 10;
  /** The offset at each time, in every partition. */
  times = new Map<number, number>();
  down: number | undefined;
  /** The request that no broker answers. */
  failing: string | undefined;
  /** The errors of the next replies to FindCoordinator. */
  errors: number[] = [];

  constructor() {
    vi.spyOn(this.cluster, 'send').mockImplementation(async (address, { api, write, read }) => {
      const node = address?.port ?? 1;
      this.asked.push(`${api.name} ${node}`);
      if (node === this.down || api.name === this.failing) throw new BrokerFault("can't be reached", true);
      return read(Buffer.from(this.answer(api.name, node, Buffer.from(write(api.newest)), api.newest)), api.newest);
    });
  }

  private answer(name: string, node: number, body: Buffer, version: number): Uint8Array {
    if (name === 'Metadata') {
      const partitions = { decode: () => this.leaders.map((leaderId, index) => ({ index, leaderId })) };
      const topics = METADATA.request.read(body, version).topics!.map((topic) => ({ name: topic.name, partitions }));
      const brokers = [1, 2].map((nodeId) => ({ nodeId, host: 'broker.invalid', port: nodeId }));
      return METADATA.reply.write({ brokers, topics }, version);
    }
    if (name === 'ListOffsets') {
      const partitions = LIST_OFFSETS.request.read(body, version).topics[0]!.partitions.map(({ index, timeMs }) => ({
        index,
        error: this.leaders[index] === node ? 0 : 6,
        offset: timeMs >= 0n ? (this.times.get(Number(timeMs)) ?? -1) : Number(timeMs) === LOG_START ? index : this.end,
      }));
      return LIST_OFFSETS.reply.write({ topics: [{ partitions: partitions.toReversed() }] }, version);
    }
    if (name === 'FindCoordinator')
      return FIND_COORDINATOR.reply.write(
        { error: this.errors.shift() ?? 0, host: 'broker.invalid', port: 2 },
        version,
      );
    if (name === 'ListGroups') {
      return LIST_GROUPS.reply.write(
        {
          groups: Array.from({ length: 150 }, (_, n) => ({ group: `${node}-${n}`, state: n < 2 ? 'Stable' : 'Empty' })),
        },
        version,
      );
    }
    if (name === 'DescribeGroups') {
      const groups = DESCRIBE_GROUPS.request.read(body, version).groups.map((group) => ({ group }));
      return DESCRIBE_GROUPS.reply.write({ groups }, version);
    }
    if (name === 'ConsumerGroupDescribe') {
      const members = [[0, 1], [3]].map((partitions) => ({ assignment: { topics: [{ name: 'us', partitions }] } }));
      const groups = CONSUMER_GROUP_DESCRIBE.request.read(body, version).groups.map((group) => ({ group, members }));
      return CONSUMER_GROUP_DESCRIBE.reply.write({ groups }, version);
    }
    // A client may commit the metadata that it was told, so a real commit can have a floor's.
    const stored = [3n, -1n, 2n ** 63n - 1n].map((offset, index) => ({ index, offset, metadata: 'winnow:7' }));
    const topics = [{ name: 'eu', partitions: { decode: () => [...stored, { index: 3, offset: -1n }] } }];
    const groups = OFFSET_FETCH_FULL.request.read(body, version).groups.map(({ group }) => ({ group, topics }));
    return OFFSET_FETCH_FULL.reply.write({ groups }, version);
  }
}

describe('the ranges of a topic', () => {
  it('take one request for the topic and two for each leader, however often they are needed', async () => {
    const { rangesOf, asked } = new FakeCluster();
    await rangesOf(named('orders'), NONE);
    const { partitions } = await rangesOf(named('orders'), new Map([[0, 10]]));
    expect(partitions).toEqual([0, 1, 2, 3].map((start) => ({ start, end: 10 })));
    expect(asked).toEqual(['Metadata 1', 'ListOffsets 1', 'ListOffsets 1', 'ListOffsets 2', 'ListOffsets 2']);
  });

  it('are measured again for a reader that is beyond them', async () => {
    const fake = new FakeCluster();
    await fake.rangesOf(named('orders'), NONE);
    fake.end = 12;
    expect((await fake.rangesOf(named('orders'), new Map([[0, 11]]))).partitions[0]).toEqual({
      start: 0,
      end: 12,
    });
  });

  it('are unknown, and not empty, if the leader gives -1 as the end', async () => {
    const fake = Object.assign(new FakeCluster(), { end: -1, leaders: [1] });
    expect((await fake.rangesOf(named('orders'), NONE)).partitions).toMatchObject([{ code: 'unavailable' }]);
  });

  it('lack only the partitions whose leader is down or missing, and that broker is not asked again', async () => {
    const fake = Object.assign(new FakeCluster(), { down: 2, leaders: [1, 2, -1] });
    for (const topic of ['orders', 'refunds']) {
      expect((await fake.rangesOf(named(topic), NONE)).partitions).toMatchObject([
        { start: 0, end: 10 },
        { code: 'unavailable', message: "Broker main can't be reached." },
        { code: 'unavailable', message: 'Broker main has no leader for this partition.' },
      ]);
    }
    expect(fake.asked.filter((one) => one === 'ListOffsets 2')).toHaveLength(2);
  });
});

describe('a part of a topic', () => {
  it('takes one request for each leader and time, and asks only the leaders of the wanted partitions', async () => {
    const { lookup, asked, times } = new FakeCluster();
    times.set(100, 4).set(200, 7);
    const { partitions } = await lookup.ranges(named('orders', true), {
      sinceUs: 100_000,
      untilUs: 200_000,
      indexes: [1, 3],
    });
    expect([partitions[1], partitions[3]]).toEqual([
      { start: 4, end: 7 },
      { start: 4, end: 7 },
    ]);
    expect(asked).toEqual(['Metadata 1', ...Array<string>(4).fill('ListOffsets 2')]);
  });

  it.each([
    ['a time after all records is the end', { sinceUs: 999_000 }, { start: 10, end: 10 }],
    ['a record that arrived after the end was found is not in it', { untilUs: 300_000 }, { start: 0, end: 10 }],
    ['an end before the start leaves it empty', { sinceUs: 200_000, untilUs: 100_000 }, { start: 7, end: 7 }],
  ])('stays within the log: %s', async (_, wanted, range) => {
    const { lookup, times } = new FakeCluster();
    times.set(100, 4).set(200, 7).set(300, 11);
    expect((await lookup.ranges(named('orders', true), wanted)).partitions[0]).toEqual(range);
  });

  it('is asked for again while a leader is being elected', async () => {
    const fake = Object.assign(new FakeCluster(), { leaders: [-1] });
    const found = fake.lookup.ranges(named('orders', true), {});
    await vi.waitUntil(() => fake.asked.length > 0, { interval: 1 });
    fake.leaders = [2];
    expect((await found).partitions).toEqual([{ start: 0, end: 10 }]);
  });
});

describe("a group's commits", () => {
  it('are asked for again while a new cluster makes its coordinators', async () => {
    const { lookup } = Object.assign(new FakeCluster(), { errors: [15] });
    expect((await lookup.fetchCommits('billing', 'eu'))().get(0)).toBe(3);
  });

  it('are refused at once if the login may not see them', async () => {
    const { lookup } = Object.assign(new FakeCluster(), { errors: [30] });
    await expect(lookup.fetchCommits('billing', 'eu')).rejects.toThrow('Describe on the group');
  });
});

describe('the readers of topics', () => {
  it('come from every coordinator, with a hundred groups in a request', async () => {
    const { lookup, asked } = new FakeCluster();
    await lookup.readers();
    const { commits, refusal } = await lookup.readers();
    expect([commits.get('eu')!.size, refusal]).toEqual([300, undefined]);
    expect(asked.filter((one) => one.startsWith('OffsetFetch'))).toHaveLength(4);
  });

  it('have no commit where Kafka says -1, and survive one that is too large to be exact', async () => {
    const { commits } = await new FakeCluster().lookup.readers();
    expect([...commits.get('eu')!.get('2-149')!()]).toEqual([
      [0, 3],
      // This -1 is a floor of 0.6.0. Partition 3 has the plain -1.
      [1, 0],
      [2, Number.MAX_SAFE_INTEGER],
    ]);
  });

  it('have a floor of 0.6.0 as offset 0, unless the caller decodes it', async () => {
    const { lookup } = new FakeCluster();
    const reads = [
      (await lookup.readers()).commits.get('eu')!.get('2-149')!,
      await lookup.fetchCommits('billing', 'eu'),
    ];
    for (const read of reads) expect([read().get(1), [...read(floorOf)]]).toEqual([0, [[1, 7]]]);
  });

  it('are found by their assignments too, from one list and without describing empty groups', async () => {
    const { lookup, asked } = new FakeCluster();
    await lookup.readers();
    const before = asked.length;
    const { assigned, refusal } = await lookup.assignments();
    expect([[...assigned.get('us')!.keys()].toSorted(), refusal]).toEqual([['1-0', '1-1', '2-0', '2-1'], undefined]);
    expect([...assigned.get('us')!.get('2-1')!]).toEqual([0, 1, 3]);
    expect(asked.slice(before).toSorted()).toEqual([
      'ConsumerGroupDescribe 1',
      'ConsumerGroupDescribe 2',
      'DescribeGroups 1',
      'DescribeGroups 2',
    ]);
  });

  it("keep their lag when their members can't be described", async () => {
    const { lookup } = Object.assign(new FakeCluster(), { failing: 'DescribeGroups' });
    expect((await lookup.assignments()).refusal?.code).toBe('unavailable');
    expect((await lookup.ranges(named('orders'))).partitions[1]).toEqual({ start: 1, end: 10 });
  });

  it('say that some are missing when a coordinator is down', async () => {
    const { commits, refusal } = await Object.assign(new FakeCluster(), { down: 2 }).lookup.readers();
    expect([commits.get('eu')!.size, refusal?.code]).toEqual([150, 'unavailable']);
  });
});

describe('the scans of a topic', () => {
  const open = ({ cluster }: FakeCluster, partition: number) =>
    PartitionLog.open(cluster, { topic: 'orders', partition, isCommitted: true }, signal);

  it('each ask for its metadata if it is narrow', async () => {
    const fake = new FakeCluster();
    for (const partition of [0, 1]) await open(fake, partition);
    expect(fake.asked).toEqual(['Metadata 1', 'Metadata 1']);
  });

  it('share the metadata of a wide one for a second, but notice new partitions and leaders at once', async () => {
    const now = vi.spyOn(PROCESS_CLOCK, 'nowMs').mockReturnValue(0);
    onTestFinished(() => now.mockRestore());
    const fake = Object.assign(new FakeCluster(), { leaders: Array.from({ length: 300 }, () => 1) });
    const lookups = (): number => fake.asked.filter((one) => one.startsWith('Metadata')).length;
    for (const partition of fake.leaders.keys()) await open(fake, partition);
    expect(lookups()).toBe(1);
    fake.leaders.push(2);
    expect([await (await open(fake, 300)).end(signal), lookups()]).toEqual([10, 2]);
    fake.leaders[0] = 2;
    expect([await (await open(fake, 0)).end(signal), lookups()]).toEqual([10, 3]);
    now.mockReturnValue(1000);
    await open(fake, 1);
    expect(lookups()).toBe(4);
  });
});
