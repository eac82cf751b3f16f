/** Gives a mock broker a group coordinator. A test says who the members are, and the coordinator fences all others. */
import { OFFSET_COMMIT, TXN_OFFSET_COMMIT } from '../../../../src/connectors/kafka/protocol/commit-messages.js';
import { KAFKA_ERRORS } from '../../../../src/connectors/kafka/protocol/error-codes.js';
import * as groups from '../../../../src/connectors/kafka/protocol/group-messages.js';
import * as members from '../../../../src/connectors/kafka/protocol/member-messages.js';

export type Protocol = 'classic' | 'consumer' | 'streams';

export interface StoredCommit {
  readonly offset: bigint;
  readonly metadata: string | null;
}

export interface MockGroup {
  generation: number;
  readonly members: Map<
    string,
    { protocol: Protocol; topic: string; partitions: readonly number[]; subscribed?: string[] }
  >;
}

export const LEAVE_GROUP = groups.MEMBER_APIS.get('LeaveGroup')!;

/** Returns the request with which a member of this protocol stays in its group, and a version of that request. */
export function heartbeatOf(protocol: Protocol) {
  if (protocol === 'classic') return [members.HEARTBEAT, 3] as const;
  return [protocol === 'consumer' ? members.CONSUMER_GROUP_HEARTBEAT : members.STREAMS_GROUP_HEARTBEAT, 0] as const;
}

export class Coordinator {
  /** By `GROUP TOPIC PARTITION`. */
  readonly commits = new Map<string, StoredCommit>();
  /** Those keys for which a transaction's commit is pending. */
  readonly pending = new Set<string>();
  /** The users who may describe every group, but read none. */
  readonly describers = new Set<string | undefined>();
  /** The users who may not even describe a group. */
  readonly strangers = new Set<string | undefined>();
  commitError = 0;
  /** Runs before a commit is stored. `call` is the mock broker's. */
  beforeCommit: (key: string, commit: StoredCommit, call) => void = () => {};
  readonly #groups = new Map<string, MockGroup>();

  constructor(broker) {
    broker.on(members.SYNC_GROUP, (asked) => {
      const { topics = [] } =
        this.#membersOf(asked.group, 'classic').find((one) => one.memberId === asked.member) ?? {};
      return { error: this.errorFor(asked), assignment: groups.CLASSIC_ASSIGNMENT.write({ topics }, 0) };
    });
    broker.on(members.HEARTBEAT, (asked) => ({ error: this.errorFor(asked) }));
    broker.on(LEAVE_GROUP, () => ({ rest: Buffer.alloc(2) }));
    for (const kind of [members.CONSUMER_GROUP_HEARTBEAT, members.STREAMS_GROUP_HEARTBEAT]) {
      broker.on(kind, ({ group, member }) => {
        const { generation } = this.group(group);
        return { member, epoch: generation, error: this.errorFor({ group, member, generation }) };
      });
    }
    broker.on(groups.DESCRIBE_GROUPS, ({ groups: [group] }) => {
      const described = this.#membersOf(group, 'classic').map(({ memberId, topics, subscribed }) => {
        const metadata = groups.CLASSIC_SUBSCRIPTION.write({ topics: subscribed }, 0);
        return { memberId, metadata, assignment: groups.CLASSIC_ASSIGNMENT.write({ topics }, 0) };
      });
      return { groups: [{ group, protocolType: 'consumer', members: described }] };
    });
    broker.on(groups.CONSUMER_GROUP_DESCRIBE, ({ groups: [group] }) => {
      const described = this.#membersOf(group, 'consumer').map(({ memberId, topics, subscribed }) => {
        return { memberId, topics: subscribed, assignment: { topics }, target: { topics } };
      });
      return { groups: [{ group, error: described.length > 0 ? 0 : KAFKA_ERRORS.groupNotFound, members: described }] };
    });
    broker.on(groups.OFFSET_FETCH_FULL, (asked, _, call) => {
      const find = ({ group, topics }) => ({
        group,
        topics: (topics ?? this.#topicsOf(group)).map(({ name, partitions }) => {
          const found = partitions.map((index: number) => {
            const [key, none] = [`${group} ${name} ${index}`, { index, offset: -1n, metadata: '' }];
            if (broker.hidden?.has(`${call.session.user} ${name}`))
              return { ...none, error: KAFKA_ERRORS.topicForbidden };
            if (asked.isStable && this.pending.has(key)) return { ...none, error: KAFKA_ERRORS.unstableCommit };
            return { ...none, ...this.commits.get(key) };
          });
          return { name, partitions: { decode: () => found } };
        }),
      });
      if (this.strangers.has(call.session.user)) return { error: KAFKA_ERRORS.groupForbidden };
      return asked.groups.length > 0 ? { groups: asked.groups.map(find) } : find(asked);
    });
    broker.on(TXN_OFFSET_COMMIT, ({ topics }) => ({ topics }));
    broker.on(OFFSET_COMMIT, (asked, _, call) => {
      const isForbidden = this.describers.has(call.session.user);
      const error = isForbidden ? KAFKA_ERRORS.groupForbidden : this.errorFor(asked) || this.commitError;
      const topics = asked.topics.map(({ name, id, partitions }) => {
        for (const { index, offset, metadata } of error === 0 ? partitions : []) {
          const key = `${asked.group} ${name || broker.nameOf(id)} ${index}`;
          this.beforeCommit(key, { offset, metadata }, call);
          this.commits.set(key, { offset, metadata });
        }
        return { name, id, partitions: partitions.map(({ index }) => ({ index, error })) };
      });
      return { topics };
    });
  }

  group(name: string): MockGroup {
    if (!this.#groups.has(name)) this.#groups.set(name, { generation: 0, members: new Map() });
    return this.#groups.get(name)!;
  }

  /** As in Kafka, somebody without a generation may commit only while the group has no members. */
  errorFor({ group, member, generation }: { group: string; member: string; generation: number }): number {
    const known = this.group(group);
    if (generation < 0) return known.members.size === 0 ? 0 : KAFKA_ERRORS.unknownMember;
    if (!known.members.has(member)) return KAFKA_ERRORS.unknownMember;
    return generation === known.generation ? 0 : KAFKA_ERRORS.illegalGeneration;
  }

  #membersOf(group: string, wanted: Protocol) {
    return [...this.group(group).members].flatMap(
      ([memberId, { protocol, topic: name, partitions, subscribed = [name] }]) =>
        protocol === wanted ? { memberId, subscribed, topics: [{ name, partitions }] } : [],
    );
  }

  #topicsOf(group: string) {
    const keys = [...this.commits.keys()].map((key) => key.split(' ')).filter(([own]) => own === group);
    return keys.map(([, name, index]) => ({ name, partitions: [Number(index)] }));
  }
}
