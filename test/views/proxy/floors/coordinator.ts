/** Gives a mock broker a group coordinator, which assigns each member what the test says. */
import { OFFSET_COMMIT } from '../../../../src/connectors/kafka/protocol/commit-messages.js';
import { KAFKA_ERRORS } from '../../../../src/connectors/kafka/protocol/error-codes.js';
import {
  CLASSIC_ASSIGNMENT,
  CONSUMER_GROUP_DESCRIBE,
  OFFSET_FETCH_FULL,
} from '../../../../src/connectors/kafka/protocol/group-messages.js';
import * as members from '../../../../src/connectors/kafka/protocol/member-messages.js';
import { SASL_AUTHENTICATE } from '../../../../src/connectors/kafka/protocol/messages.js';

export const [MEMBER, GENERATION] = ['member-1', 7];

export class Coordinator {
  /** By `GROUP TOPIC PARTITION`. */
  readonly commits = new Map<string, { offset: bigint; metadata: string | null }>();
  /** Those keys for which a transaction's commit is pending. */
  readonly pending = new Set<string>();
  /** The next reply's assignment. */
  assignment = { topic: '', partitions: [0] };
  commitError = 0;
  describeError = 0;

  constructor(broker) {
    broker.on(SASL_AUTHENTICATE, ({ bytes }, _, { session }) => {
      session.user = Buffer.from(bytes).toString().split('\0')[1];
      return {};
    });
    broker.on(members.JOIN_GROUP, () => ({}));
    broker.on(members.SYNC_GROUP, () => {
      const { topic: name, partitions } = this.assignment;
      return { assignment: CLASSIC_ASSIGNMENT.write({ topics: [{ name, partitions }] }, 0) };
    });
    broker.on(members.CONSUMER_GROUP_HEARTBEAT, () => {
      const topics = [{ id: broker.topics.get(this.assignment.topic).id, partitions: this.assignment.partitions }];
      const rest = Buffer.concat([members.HEARTBEAT_ASSIGNMENT.write({ topics }, 0), Buffer.of(0)]);
      return { member: MEMBER, epoch: GENERATION, hasAssignment: 1, rest };
    });
    broker.on(CONSUMER_GROUP_DESCRIBE, ({ groups: [group] }) => {
      const topics = [{ name: this.assignment.topic, partitions: this.assignment.partitions }];
      const own = { memberId: MEMBER, epoch: GENERATION, assignment: { topics }, target: { topics } };
      const other = { memberId: 'other', epoch: GENERATION + 1, assignment: { topics: [] }, target: { topics: [] } };
      return { groups: [{ group, error: this.describeError, members: this.describeError ? [] : [other, own] }] };
    });
    broker.on(OFFSET_FETCH_FULL, ({ group, topics, isStable }) => ({
      topics: (topics ?? this.#topicsOf(group)).map(({ name, partitions }) => {
        const found = partitions.map((index) => {
          const key = `${group} ${name} ${index}`;
          if (isStable && this.pending.has(key)) return { index, offset: -1n, error: KAFKA_ERRORS.unstableCommit };
          return { index, offset: -1n, metadata: '', ...this.commits.get(key) };
        });
        return { name, partitions: { decode: () => found } };
      }),
    }));
    broker.on(OFFSET_COMMIT, ({ group, member, generation, topics }) => ({
      topics: topics.map(({ name, id, partitions }) => ({
        name,
        id,
        partitions: partitions.map(({ index, offset, metadata }) => {
          const isMember = generation < 0 || (member === MEMBER && generation === GENERATION);
          const topic = name || [...broker.topics].find(([, one]) => one.id === id)![0];
          const error = isMember ? this.commitError : KAFKA_ERRORS.unknownMember;
          if (error === 0) this.commits.set(`${group} ${topic} ${index}`, { offset, metadata });
          return { index, error };
        }),
      })),
    }));
  }

  #topicsOf(group: string) {
    const keys = [...this.commits.keys()].map((key) => key.split(' ')).filter(([own]) => own === group);
    return keys.map(([, name, index]) => ({ name, partitions: [Number(index)] }));
  }
}
