/**
 * A mock cluster with records and with any number of classic consumer groups. A group has at most one member, which gets
 * all partitions of the topics that it subscribes to. As in Kafka, only a group without a member takes a tool's commit,
 * and offsets go with their topic.
 */
import { OFFSET_COMMIT } from '../../../src/connectors/kafka/protocol/commit-messages.js';
import { KAFKA_ERRORS } from '../../../src/connectors/kafka/protocol/error-codes.js';
import * as groups from '../../../src/connectors/kafka/protocol/group-messages.js';
import { SYNC_GROUP } from '../../../src/connectors/kafka/protocol/member-messages.js';
import { JOIN_GROUP } from './join-group.js';
import { LogBroker } from './log-broker.js';

/** The id and the generation of each group's member. */
export const MEMBER = { member: 'member-1', generation: 7 } as const;

const GROUP_NOT_FOUND = 69;

interface Group {
  /** By the topic's id and then by partition. */
  readonly commits: Map<string, Map<number, { offset: bigint; metadata: string | null }>>;
  member?: { readonly clientId: string; readonly metadata: Uint8Array; readonly assignment: Uint8Array };
}

type AskedTopics = readonly { name: string; id: string; partitions: readonly number[] }[] | null;

export class GroupBroker extends LogBroker {
  readonly groups = new Map<string, Group>();

  /** Runs when the reply to an OffsetFetch has been put together, and before it is sent. */
  afterOffsetFetch: ((user: string | undefined) => void) | undefined;

  /** Replaces the group's commits on the topic, whoever its member is. `offsets` are by partition. */
  storeCommits(group: string, topic: string, offsets: readonly number[]): void {
    const commits = new Map(offsets.map((offset, index) => [index, { offset: BigInt(offset), metadata: '' }]));
    this.#group(group).commits.set(this.topics.get(topic)!.id, commits);
  }

  leave(group: string): void {
    delete this.#group(group).member;
  }

  protected override declareGroups(): void {
    super.declareGroups();
    this.on(JOIN_GROUP, ({ group, protocols }, _, { clientId }) => {
      const metadata = Buffer.from(protocols[0]!.metadata);
      const topics = groups.CLASSIC_SUBSCRIPTION.read(metadata, 0).topics.map((name) => ({
        name,
        partitions: [...Array(this.topics.get(name)!.partitions).keys()],
      }));
      this.#group(group).member = { clientId, metadata, assignment: groups.CLASSIC_ASSIGNMENT.write({ topics }, 0) };
      return {};
    });
    this.on(SYNC_GROUP, ({ group }) => ({ assignment: this.#group(group).member!.assignment }));
    this.on(groups.LIST_GROUPS, (_, node) => ({
      groups: node === 0 ? [...this.groups.keys()].map((group) => this.#described(group)) : [],
    }));
    this.on(groups.DESCRIBE_GROUPS, (asked) => ({ groups: asked.groups.map((group) => this.#described(group)) }));
    this.on(groups.CONSUMER_GROUP_DESCRIBE, (asked) => ({
      groups: asked.groups.map((group) => ({ group, error: GROUP_NOT_FOUND })),
    }));
    this.on(groups.OFFSET_FETCH_FULL, (asked, _, { session }) => {
      const reply = {
        topics: this.#committed(asked.group, asked.topics),
        groups: asked.groups.map(({ group, topics }) => ({ group, topics: this.#committed(group, topics) })),
      };
      this.afterOffsetFetch?.(session.user);
      return reply;
    });
    this.on(OFFSET_COMMIT, ({ group, member, topics }) => ({
      topics: topics.map(({ name, id, partitions }) => {
        const topic = this.topics.get(name || (this.nameOf(id) ?? ''));
        const { commits, member: present } = this.#group(group);
        const isAllowed = member === (present === undefined ? '' : MEMBER.member);
        const error = topic === undefined ? KAFKA_ERRORS.unknownTopic : isAllowed ? 0 : KAFKA_ERRORS.unknownMember;
        if (error === 0) {
          const stored = commits.get(topic!.id) ?? new Map();
          for (const { index, offset, metadata } of partitions) stored.set(index, { offset, metadata });
          commits.set(topic!.id, stored);
        }
        return { name, id, partitions: partitions.map(({ index }) => ({ index, error })) };
      }),
    }));
  }

  #group(name: string): Group {
    if (!this.groups.has(name)) this.groups.set(name, { commits: new Map() });
    return this.groups.get(name)!;
  }

  #described(group: string) {
    const found = this.groups.get(group);
    const members = found?.member ? [{ ...found.member, memberId: MEMBER.member }] : [];
    const state = found === undefined ? 'Dead' : members.length > 0 ? 'Stable' : 'Empty';
    return { group, state, protocolType: found === undefined ? '' : 'consumer', type: 'classic', members };
  }

  #committed(group: string, asked: AskedTopics) {
    const commits = this.groups.get(group)?.commits;
    const all = [...this.topics].flatMap(([name, { id }]) =>
      commits?.has(id) ? { name, id, partitions: [...commits.get(id)!.keys()] } : [],
    );
    return (asked ?? all).map(({ name, id, partitions }) => {
      const stored = commits?.get(this.topics.get(name)?.id ?? id);
      const found = partitions.map((index) => ({ index, offset: -1n, metadata: '', ...stored?.get(index) }));
      return { name, id, partitions: { decode: () => found } };
    });
  }
}
