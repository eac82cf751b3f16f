/** A life's cluster as a mock, with members that speak the classic group protocol as librdkafka does. */
import { expect } from 'vitest';
import { WALL_CLOCK } from '../../../src/core/clock.js';
import { KAFKA_ERRORS } from '../../../src/connectors/kafka/protocol/error-codes.js';
import { CLASSIC_SUBSCRIPTION } from '../../../src/connectors/kafka/protocol/group-messages.js';
import { SYNC_GROUP } from '../../../src/connectors/kafka/protocol/member-messages.js';
import { JOIN_GROUP } from '../../support/kafka/join-group.js';
import { LIST_OFFSETS } from '../../../src/connectors/kafka/protocol/messages.js';
import { type Answer, Consumer, LIBRARIES, type Place } from '../proxy/view-logs/consumer.js';
import { GroupBroker, MEMBER } from '../../support/kafka/group-broker.js';
import {
  type Cluster,
  commit,
  committed,
  type Habit,
  type Member,
  type Reading,
  type Subscription,
} from './cluster.js';
import { type Delivery, HEADER } from './records.js';

const [LITERAL, READ, ALLOW] = [3, 3, 3];
const PRODUCER_ID = 7;
const RESETS_MAX = 10;
const RESET_TIMES = { earliest: -2n, latest: -1n } as const;

export async function mockCluster(): Promise<Cluster> {
  const broker = await GroupBroker.start();
  broker.findsTimes = true;
  return {
    isMock: true,
    address: broker.address,
    url: `kafka://service:secret@${broker.address}?sasl=plain`,
    async createTopic(base, view, partitions) {
      broker.add(base, { partitions });
      const acls = [{ principal: 'User:reader', host: '*', operation: READ, permissionType: ALLOW }];
      broker.aclReply = { resources: [{ name: view, patternType: LITERAL, acls }] };
    },
    clear() {
      broker.topics.clear();
      broker.groups.clear();
    },
    async append(base, records) {
      const timestamp = WALL_CLOCK.unixMs();
      const { partition, state } = records[0]!;
      broker.log(base, partition).appendRecords(
        records.map(({ key, value, header }) => ({ key, value, timestamp, headers: [[HEADER, header]] })),
        state === 'open' ? { producer: PRODUCER_ID } : {},
      );
    },
    async endTransaction(base, outcome, ends) {
      for (const partition of ends.keys()) {
        const log = broker.log(base, partition);
        if (log.now.open.length > 0) log.endTransaction(PRODUCER_ID, outcome);
      }
    },
    commitDuringAssignment({ group, topic }, offsets) {
      broker.afterOffsetFetch = (user) => {
        if (user !== group) return;
        broker.afterOffsetFetch = undefined;
        broker.storeCommits(group, topic, offsets);
      };
    },
    async deleteRecords(base, partition, before) {
      broker.log(base, partition).start = before;
    },
    deleteGroup: async (group) => void broker.groups.delete(group),
    setOpen: (base, isOpen) => void broker.withoutAcl[isOpen ? 'add' : 'delete'](base),
    join: (subscription) => new MockMember(broker, subscription).join(),
    stop: async () => broker.stop(),
  };
}

class MockMember implements Member {
  readonly #broker: GroupBroker;
  readonly #subscription: Subscription;
  #consumer!: Consumer;

  constructor(broker: GroupBroker, subscription: Subscription) {
    this.#broker = broker;
    this.#subscription = subscription;
  }

  /** It ends with a first Fetch, whose records the program never sees. */
  async join(): Promise<this> {
    const { address, topic, group, partitions } = this.#subscription;
    await this.#connect(address, Array<number>(partitions).fill(0));
    const protocols = [{ name: 'range', metadata: CLASSIC_SUBSCRIPTION.write({ topics: [topic] }, 0) }];
    await this.#consumer.ask(JOIN_GROUP, 5, { group, sessionMs: 45_000, protocolType: 'consumer', protocols });
    expect((await this.#consumer.ask(SYNC_GROUP, 3, { group, ...MEMBER })).error).toBe(0);
    const commits = await committed(this.#consumer, this.#subscription);
    for (const place of this.#consumer.places) place.offset = commits[place.index] ?? (await this.#resetOffset(place));
    await this.#poll(({ place, asked }) => (place.offset = asked.offset));
    return this;
  }

  async read(habit: Habit, isDone: (positions: number[]) => Promise<boolean>): Promise<Reading> {
    const deliveries: Delivery[] = [];
    do {
      await this.#poll(({ place, records }) => {
        for (const { offset, value, headers } of records)
          deliveries.push({
            partition: place.index,
            offset,
            value: value as string | null,
            header: headers.find(([name]) => name === HEADER)?.[1] as string | undefined,
          });
      });
    } while (!(await isDone(this.#positions)));
    const behindLast: number[] = [];
    for (const { partition, offset } of deliveries) behindLast[partition] = offset + 1;
    await commit(this.#consumer, this.#subscription, habit === 'position' ? this.#positions : behindLast, MEMBER);
    return { deliveries, positions: this.#positions };
  }

  async reconnect(address: string): Promise<void> {
    await this.#consumer.disconnect();
    await this.#connect(address, this.#positions);
  }

  async leave(): Promise<void> {
    await this.#consumer.disconnect();
    this.#broker.leave(this.#subscription.group);
  }

  get #positions(): number[] {
    return this.#consumer.places.map(({ offset }) => offset);
  }

  /** Each group has its own user, because all have the same client id. */
  async #connect(address: string, offsets: readonly number[]): Promise<void> {
    const { topic, group } = this.#subscription;
    const positions = Object.fromEntries(offsets.map((offset, index) => [`${topic}/${index}`, offset]));
    this.#consumer = await Consumer.open(address, positions, {
      library: LIBRARIES.librdkafka,
      user: group,
      waitMs: 2,
      isCommitted: true,
    });
  }

  /** A partition that is out of range is reset, and fetched again. */
  async #poll(take: (answer: Answer) => unknown, resets = 0): Promise<void> {
    const answers = await this.#consumer.poll();
    const lost = answers.filter(({ error }) => error === KAFKA_ERRORS.offsetOutOfRange);
    for (const answer of answers) if (!lost.includes(answer)) take(answer);
    for (const { place } of lost) place.offset = await this.#resetOffset(place);
    if (resets === RESETS_MAX) throw new Error('A consumer is reset again and again.');
    if (lost.length > 0) await this.#poll(take, resets + 1);
  }

  async #resetOffset({ topic, index }: Place): Promise<number> {
    const topics = [{ name: topic, partitions: [{ index, timeMs: RESET_TIMES[this.#subscription.policy] }] }];
    const { error, offset } = (await this.#consumer.ask(LIST_OFFSETS, 7, { topics, isCommitted: true })).topics[0]!
      .partitions[0]!;
    expect(error, 'the error of ListOffsets').toBe(0);
    return offset;
  }
}
