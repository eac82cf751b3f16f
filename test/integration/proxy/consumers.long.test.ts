/** Unmodified consumers of four libraries read through the proxy from a real broker. */
import { once } from 'node:events';
import { connect } from 'node:net';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { cel, laser, type Membership } from '../../../src/client/client.js';
import { framed, requestOf, text } from '../../views/proxy/relay/stage.js';
import { type Consumer, LIBRARIES, type Library } from '../../support/consumers/driver.js';
import { KafkaClient } from '../../support/kafka/kafka-broker-client.js';
import { testedKafkaVersions } from '../../support/kafka/kafka-broker.js';
import { eventually, FILTER, isWanted, type Reading, Scene, type Topic } from './scene.js';

/** Batches with some, no and only matches. The log begins and ends with rejected records. */
const MIXED = `..x.x${'.'.repeat(90)}${'x'.repeat(32)}${'.....x'.repeat(5)}${'.'.repeat(40)}`;

const CODECS = ['gzip', 'snappy', 'lz4', 'zstd', 'none'];

describe.each(testedKafkaVersions)('Kafka %s', (version) => {
  let scene: Scene;

  beforeAll(async () => {
    scene = await Scene.start({ version });
    await scene.listen({ WINNOW_KAFKA_CLIENTS: 'picky=alarms,greedy=*' });
    await scene.winnow.filters.register({ name: 'alarms', ...FILTER });
  }, 240_000);
  afterAll(() => scene.stop());

  /** Runs `test` for the libraries side by side, because consumers mostly wait. */
  function each(
    behaviour: string,
    test: (library: Library) => Promise<void>,
    libraries: readonly Library[] = LIBRARIES,
  ) {
    describe(behaviour, () => {
      afterAll(() => scene.closeConsumers());
      it.concurrent.each(libraries)('%s', test);
    });
  }

  /** Lets a new group read the whole topic. `catchUp` checks again after more was written. */
  async function readAll(library: Library, topic: Topic, reading: Reading = {}, overrule: string[] = []) {
    const group = await scene.group(topic, library, FILTER, overrule);
    const consumer = scene.open(library, topic, { group, ...reading });
    const isCommitted = reading.isolation === 'read_committed';
    const catchUp = async () => scene.expectRead(group, [consumer], await scene.log(topic, isCommitted));
    await catchUp();
    return { group, consumer, catchUp };
  }

  async function filled(pattern: string, partitions = 1, config = {}): Promise<Topic> {
    const topic = await scene.topic(partitions, config);
    await scene.write(topic, pattern);
    return topic;
  }

  it('the status of a group or a view has the members of either protocol, and none that reads another topic', async () => {
    const [topic, other] = [await filled('x', 3), await filled('x')];
    const view = await scene.view(topic);
    const ways = LIBRARIES.map((library): [Library, 'classic' | 'consumer'] => [library, 'classic']);
    if (version !== '3.9.2') ways.push(['java', 'consumer']);
    const expectShared = ({ members, kafka_state }: Membership, group: string): void => {
      const member = { member_id: expect.any(String), client_id: `program-${group}`, host: '127.0.0.1' };
      expect({ members, kafka_state }).toMatchObject({ members: [member], kafka_state: 'Stable' });
      expect(members![0]!.partitions).toEqual([0, 1, 2]);
    };
    await Promise.all(
      ways.map(async ([library, protocol]) => {
        const group = await scene.group(topic, library);
        const viewer = `${group}-view`;
        scene.open(library, topic, { group, protocol });
        scene.open(library, view, { group: viewer, protocol });
        const stranger = library === 'java' && scene.open(library, other, { group, protocol, clientId: 'stranger' });
        await eventually(async () => {
          if (stranger) expect(stranger.records).toHaveLength(1);
          expectShared((await scene.winnow.groups({ stream: 'kafka', topic: topic.name, group }).next()).value, group);
          const { groups } = await scene.winnow.view(view.name).status();
          expectShared(groups.find((one) => one.group === viewer) ?? {}, viewer);
        });
      }),
    );
    await scene.closeConsumers();
  });

  /** Two producers take turns. Each aborts once and commits once, and the log ends with an abort. */
  async function writeTransactions(topic: Topic): Promise<void> {
    const [one, other] = [`${topic.name}-a`, `${topic.name}-b`];
    for (const [committing, aborting] of [
      [one, other],
      [other, one],
    ] as const) {
      for (const transaction of [one, other, one, other]) await scene.write(topic, 'x..x.', { transaction });
      await scene.official.endTransaction(committing, 'commit');
      await scene.write(topic, '.x');
      await scene.official.endTransaction(aborting, 'abort');
    }
    // The broker writes the four markers after it has answered.
    await eventually(async () => expect((await scene.log(topic, true)).ends).toEqual({ 0: 48 }));
  }

  async function rebalance(library: Library, reading: Reading = {}): Promise<void> {
    const topic = await filled('.x...', 3);
    const { group, consumer: first } = await readAll(library, topic, reading);
    const later = [1, 2].map(() => scene.open(library, topic, { group, ...reading }));
    const all = [first, ...later];
    const shares = (members: Consumer[]) => members.map(({ assigned }) => assigned.length).sort((a, b) => a - b);
    const settle = async (members: Consumer[], expected: number[]): Promise<void> => {
      await eventually(() => expect(shares(members)).toEqual(expected));
      // `@platformatic/kafka` delivers from a waiting fetch even if it has lost the partition. This ends such fetches.
      await scene.write(topic, '.');
      await scene.expectRead(group, all, await scene.log(topic));
    };
    await settle(all, [1, 1, 1]);
    await scene.write(topic, 'x..x..');
    await scene.expectRead(group, all, await scene.log(topic));
    expect(all.map(({ records }) => records.length)).toEqual([5, 2, 2]);
    await first.close();
    await settle(later, [1, 2]);
    await scene.write(topic, '..x.');
    await scene.expectRead(group, all, await scene.log(topic));
  }

  async function readCodecs(library: Library, codecs: readonly string[]): Promise<void> {
    const topic = await scene.topic();
    for (const codec of codecs) {
      const config = { 'compression.type': codec, 'batch.size': 100_000 };
      // The first batch is larger than one block of snappy or lz4.
      for (const pattern of [`${'.'.repeat(200)}x`.repeat(3), 'xx', '...'])
        await scene.write(topic, pattern, { config });
    }
    expect((await readAll(library, topic)).consumer.records).toHaveLength(5 * codecs.length);
  }

  each('a group gets the matches of three partitions unchanged, and commits their ends', async (library) => {
    expect((await readAll(library, await filled(MIXED, 3))).consumer.records).toHaveLength(3 * 39);
  });

  each('a group without a filter gets everything', async (library) => {
    const topic = await filled('.x..x.');
    const group = `unfiltered-${library}`;
    await scene.expectRead(group, [scene.open(library, topic, { group })], await scene.log(topic), () => true);
  });

  each('a group passes a log without matches, and then gets live records', async (library) => {
    const topic = await filled('.'.repeat(300));
    const { consumer, catchUp } = await readAll(library, topic);
    for (const pattern of ['x', '.', '.x', 'x.']) {
      await scene.write(topic, pattern);
      await catchUp();
    }
    expect(consumer.records.map(({ offset }) => offset)).toEqual([300, 303, 304]);
  });

  each('small fetches get past cut batches and a match larger than their limit', async (library) => {
    const topic = await filled(MIXED, 2);
    const value = JSON.stringify({ level: 'alarm', text: 'a'.repeat(20_000) });
    await scene.official.produce({ topic: topic.name, partition: 1, records: [{ value }, ...scene.records('.x.')] });
    expect((await readAll(library, topic, { partitionBytesMax: 3000 })).consumer.records).toHaveLength(2 * 39 + 2);
  });

  each(
    "records keep the broker's timestamps",
    async (library) => {
      const topic = await filled('.x.x.', 1, { 'message.timestamp.type': 'LogAppendTime' });
      expect((await readAll(library, topic)).consumer.records).toHaveLength(2);
      // `@platformatic/kafka` shows the producer's timestamps, even straight from the broker.
    },
    ['java', 'librdkafka', 'kafkajs'],
  );

  each('a restarted consumer goes on where it stopped', async (library) => {
    const topic = await filled('.x..');
    const { group, consumer } = await readAll(library, topic);
    const lives = [consumer];
    for (const pattern of ['x..x', '..x..']) {
      await lives.at(-1)!.close();
      await scene.write(topic, pattern);
      lives.push(scene.open(library, topic, { group }));
      await scene.expectRead(group, lives, await scene.log(topic));
    }
    expect(lives.map(({ records }) => records.length)).toEqual([1, 2, 1]);
  });

  each('members that join and leave get each match once', (library) => rebalance(library));

  each('aborted and open transactions reach only read_uncommitted', async (library) => {
    const topic = await scene.topic();
    await writeTransactions(topic);
    const transaction = `${topic.name}-a`;
    await scene.write(topic, '.x.', { transaction });
    expect((await readAll(library, topic, { isolation: 'read_uncommitted' })).consumer.records).toHaveLength(19);
    const { consumer, catchUp } = await readAll(library, topic, { isolation: 'read_committed' });
    expect(consumer.records).toHaveLength(10);
    await scene.official.endTransaction(transaction, 'commit');
    await eventually(() => expect(consumer.records).toHaveLength(11));
    await catchUp();
  });

  each('a compacted topic gives the matches that are left', async (library) => {
    const config = { 'cleanup.policy': 'compact', 'segment.ms': 1, 'min.cleanable.dirty.ratio': 0 };
    const topic = await scene.topic(1, config);
    // The cleaner empties the first batch, and takes both ends of the second. The third ends with a tombstone.
    for (const [at, keys] of ['ab', 'abcdefg', 'agd', 'yz'].entries()) {
      const records = scene.records('x.xxx.x'.slice(0, keys.length)).map(({ value }, index) => ({
        key: keys[index]!,
        value: at === 2 && index === 2 ? null : value!,
        timestamp: 1_700_000_000_000 + 1000 * at,
      }));
      // The last batch of a producer stays even if it is empty, so each gets its own.
      await scene.official.produce({ topic: topic.name, records, config: { 'linger.ms': 1000 + at } });
    }
    await eventually(async () =>
      expect((await scene.log(topic)).records.map(({ key }) => key).join('')).toBe('bcefagdyz'),
    );
    const { consumer } = await readAll(library, topic, {}, ['topic_compacted']);
    expect(consumer.records.map(({ offset }) => offset)).toEqual([4, 6, 9, 12]);
  });

  each('a seek into a batch gives the matches from there on', async (library) => {
    const topic = await filled('x..x..x..x..');
    const { consumer } = await readAll(library, topic);
    const matches = [...consumer.records];
    for (const from of [4, 3, 0]) {
      consumer.records.length = 0;
      consumer.seek(0, from);
      await scene.expectReceived(
        [consumer],
        matches.filter(({ offset }) => offset >= from),
      );
    }
  });

  each(
    'assign() gives what the configuration says for the client id',
    async (library) => {
      const topic = await filled(`${MIXED}x`, 2);
      const { records } = await scene.log(topic);
      const open = (clientId: string) => scene.open(library, topic, { clientId, assign: topic.partitions });
      await scene.expectReceived([open('picky')], records.filter(isWanted));
      await scene.expectReceived([open('greedy')], records);
    },
    ['java', 'librdkafka'],
  );

  each('batches of every codec are filtered', (library) => readCodecs(library, CODECS));

  each('a bad record pauses only its own partition, until it is skipped', async (library) => {
    const topic = await filled('.x', 2);
    await scene.official.produce({ topic: topic.name, records: [{ value: '{"level": "alarm"' }] });
    await scene.write(topic, 'x.');
    const filter = laser.laserText({ codec: 'json', expr: laser.pred('level', 'eq', laser.string('alarm')) });
    const group = await scene.group(topic, library, { dialect: 'laser', filter });
    const consumer = scene.open(library, topic, { group });
    await scene.expectCommitted(group, { 0: 2, 1: 4 });
    await scene.write(topic, '.x');
    await scene.expectCommitted(group, { 0: 2, 1: 6 });
    await eventually(() => scene.winnow.stream('kafka').topic(topic.name).consumerGroup(group).skip(0, 2));
    const { records, ends } = await scene.log(topic);
    await scene.expectRead(group, [consumer], { records: records.toSpliced(2, 1), ends });
  });

  each("a group's filter is replaced under a running consumer, from its position on", async (library) => {
    const topic = await filled('.x.x..', 2);
    const { group, consumer } = await readAll(library, topic);
    const filter = scene.winnow.stream('kafka').topic(topic.name).consumerGroup(group).filter();
    await filter.configure(cel`level == "info"`, { replace: true });
    await scene.write(topic, 'x..x.x');
    const log = await scene.log(topic);
    await scene.expectRead(group, [consumer], log, (record) => isWanted(record) === record.offset < 6);
    expect(consumer.records).toHaveLength(2 * (2 + 3));
  });

  each(
    'assign() without a group reads a topic on which no group has a filter',
    async (library) => {
      const topic = await filled('.x..', 2);
      const consumer = scene.open(library, topic, { clientId: `stranger-${library}`, assign: topic.partitions });
      await scene.expectReceived([consumer], (await scene.log(topic)).records);
    },
    ['java', 'librdkafka'],
  );

  each('a second group under the same client id sees an error and no records', async (library) => {
    const topic = await filled('.x.');
    const clientId = `twice-${library}`;
    const first = await readAll(library, topic, { clientId });
    // The first consumer gets the error too, and may quit, which would end the conflict. This connection keeps it up.
    const claim = connect(scene.ports[0]!, '127.0.0.1');
    claim.write(framed(requestOf('FindCoordinator', 0, text(first.group), clientId)));
    await once(claim, 'data');
    const second = scene.open(library, topic, { clientId, group: await scene.group(topic, library) });
    await eventually(() => expect(second.errors.join()).toMatch(/group.?id|error code 24/i));
    claim.destroy();
    expect([first.consumer.records.length, second.records.length]).toEqual([1, 0]);
  });

  it('lets a producer create a topic and write a transaction through the proxy', async ({ onTestFinished }) => {
    const producer = KafkaClient.start(scene.address);
    onTestFinished(() => producer.stop());
    const [topic, records] = ['produced', scene.records('.x.')];
    await producer.createTopic(topic);
    await producer.produce({ topic, records, transaction: 'through', config: { 'linger.ms': 1000 } });
    await producer.endTransaction('through', 'commit');
    await producer.produce({ topic, records, config: { acks: 0 } });
    await eventually(async () =>
      expect((await scene.official.read({ topic })).records).toMatchObject([...records, ...records]),
    );
  });

  // Kafka 3.9 has only previews of these kinds of group.
  if (version !== '3.9.2') {
    each(
      'members with group.protocol=consumer get each match once',
      (library) => rebalance(library, { protocol: 'consumer' }),
      ['java', 'librdkafka'],
    );

    describe('a share group', () => {
      afterEach(() => scene.closeConsumers());

      async function share(topic: Topic, isolation: string): Promise<() => Promise<number>> {
        const group = await scene.shareGroup(topic, isolation);
        const members = [1, 2].map(() => scene.open('java', topic, { group, protocol: 'share' }));
        return async () => {
          const { records } = await scene.log(topic, isolation === 'read_committed');
          await scene.expectAcknowledged(group, topic);
          await scene.expectReceived(members, records.filter(isWanted));
          return members.flatMap((member) => member.records).length;
        };
      }

      it('gets each match once, and is done with the other records', async () => {
        const topic = await filled(MIXED + '.'.repeat(2500), 2);
        const catchUp = await share(topic, 'read_uncommitted');
        expect(await catchUp()).toBe(78);
        await scene.write(topic, '...');
        expect(await catchUp()).toBe(78);
        await scene.write(topic, '.x.', { config: { 'compression.type': 'lz4' } });
        expect(await catchUp()).toBe(80);
      });

      it.each([
        ['read_committed', 11],
        ['read_uncommitted', 19],
      ])('reads transactions as %s', async (isolation, count) => {
        const topic = await scene.topic();
        await writeTransactions(topic);
        await scene.write(topic, 'x.');
        const catchUp = await share(topic, isolation);
        expect(await catchUp()).toBe(count);
      });
    });
  }

  describe('with compression = "keep"', () => {
    beforeAll(() => scene.listen({ WINNOW_KAFKA_COMPRESSION: 'keep' }));
    each('batches of every codec are filtered', (library) => {
      // `@platformatic/kafka` can't read the snappy of Java's producer, even straight from the broker.
      return readCodecs(library, library === 'platformatic' ? CODECS.filter((codec) => codec !== 'snappy') : CODECS);
    });
  });
});
