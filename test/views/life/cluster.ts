/** The Kafka cluster of a life, which is a mock or a real broker, and the requests that a tool sends to either. */
import { OFFSET_COMMIT } from '../../../src/connectors/kafka/protocol/commit-messages.js';
import { OFFSET_FETCH_FULL } from '../../../src/connectors/kafka/protocol/group-messages.js';
import { expect } from 'vitest';
import { Consumer } from '../proxy/view-logs/consumer.js';
import type { Policy } from './model.js';
import type { Delivery, LogRecord, TransactionEnd } from './records.js';

export interface Subscription {
  readonly address: string;
  readonly topic: string;
  readonly group: string;
  readonly policy: Policy;
  readonly partitions: number;
}

/** Java commits its position, and most other clients only the offset behind their last record. */
export type Habit = 'position' | 'last record';

export interface Reading {
  readonly deliveries: Delivery[];
  /** By partition: how far it has read. */
  readonly positions: number[];
}

/** The one member of a consumer group. It reads with `isolation.level=read_committed`. */
export interface Member {
  /** Reads until `isDone` accepts its positions, and commits. */
  read(habit: Habit, isDone: (positions: number[]) => Promise<boolean>): Promise<Reading>;
  /** Follows the service to its new address. */
  reconnect(address: string): Promise<void>;
  leave(): Promise<void>;
}

export interface Cluster {
  /**
   * Only the mock has ACLs and a clock that can jump. Only its members can stay in their group between operations, and
   * stop short of the log's end.
   */
  readonly isMock: boolean;
  readonly address: string;
  /** For `kafka.broker`. */
  readonly url: string;
  createTopic(base: string, view: string, partitions: number): Promise<void>;
  /** Tidies up after a life. */
  clear(): void;
  /** The records are of one partition, and in one state. Those that are `open` begin a transaction, or go on with it. */
  append(base: string, records: readonly LogRecord[]): Promise<void>;
  /** Returns once the markers are written, and the partitions have these `ends`. */
  endTransaction(base: string, outcome: TransactionEnd, ends: readonly number[]): Promise<void>;
  /** The commit of the group's previous member arrives just after the new member has asked for its offsets. */
  commitDuringAssignment(target: Target, offsets: readonly number[]): void;
  deleteRecords(base: string, partition: number, before: number): Promise<void>;
  deleteGroup(group: string): Promise<void>;
  /** Removes or restores the ACLs of a base, on a cluster that is open by default. */
  setOpen(base: string, isOpen: boolean): void;
  join(subscription: Subscription): Promise<Member>;
  stop(): Promise<void>;
}

type Offsets = readonly (number | undefined)[];
type Target = Pick<Subscription, 'address' | 'topic' | 'group' | 'partitions'>;

/** Commits as `kafka-consumer-groups --reset-offsets` does. */
export async function commitAsTool(cluster: Cluster, target: Target, offsets: Offsets): Promise<void> {
  await asTool(cluster, target, (tool) => commit(tool, target, offsets));
}

/** Returns, by partition, what the broker has stored. */
export function storedOffsets(cluster: Cluster, target: Omit<Target, 'address'>): Promise<Offsets> {
  return asTool(cluster, { ...target, address: cluster.address }, (tool) => committed(tool, target));
}

export async function commit(
  consumer: Consumer,
  { topic, group }: Target,
  offsets: Offsets,
  member = {},
): Promise<void> {
  const partitions = offsets.flatMap((offset, index) =>
    offset === undefined ? [] : { index, offset: BigInt(offset) },
  );
  if (partitions.length === 0) return;
  const reply = await consumer.ask(OFFSET_COMMIT, 5, { group, ...member, topics: [{ name: topic, partitions }] });
  expect(reply.topics[0]!.partitions.filter(({ error }) => error !== 0)).toEqual([]);
}

export async function committed(
  consumer: Consumer,
  { topic, group, partitions }: Omit<Target, 'address'>,
): Promise<Offsets> {
  const topics = [{ name: topic, partitions: Array.from({ length: partitions }, (_, index) => index) }];
  const found = (await consumer.ask(OFFSET_FETCH_FULL, 7, { group, topics })).topics[0]!.partitions.decode();
  return found.toSorted((a, b) => a.index - b.index).map(({ offset }) => (offset < 0n ? undefined : Number(offset)));
}

/** The cluster has one broker, so a partition's leader is also the group's coordinator. */
async function asTool<Result>(
  cluster: Cluster,
  target: Target,
  work: (tool: Consumer) => Promise<Result>,
): Promise<Result> {
  const tool = await Consumer.open(target.address, { [target.topic]: 0 }, cluster.isMock ? { user: 'admin' } : {});
  try {
    return await work(tool);
  } finally {
    await tool.disconnect();
  }
}
