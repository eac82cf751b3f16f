/** Reads and writes a group's commits on its member's own connection, and so with that member's rights. */
import { type SendRequest, withVersions } from '../../../connectors/kafka/client/requests.js';
import { type Commit, commitOf, floorOf } from '../../../connectors/kafka/floor.js';
import { OFFSET_COMMIT } from '../../../connectors/kafka/protocol/commit-messages.js';
import { KAFKA_ERRORS } from '../../../connectors/kafka/protocol/error-codes.js';
import { CONSUMER_GROUP_DESCRIBE, OFFSET_FETCH_FULL } from '../../../connectors/kafka/protocol/group-messages.js';
import type { Assigned, Member } from './membership.js';

/** Version 7 is the first that tells of pending transactions, and the last with one group. */
const OFFSET_FETCH_OF_ONE = withVersions(OFFSET_FETCH_FULL, 1, 7);
/** KIP-848 needs version 9, and version 10 has ids in place of names. */
const COMMIT = withVersions(OFFSET_COMMIT, 2, 9);
const DESCRIBE = withVersions(CONSUMER_GROUP_DESCRIBE, 0, 0);

export interface PartitionCommit extends Commit {
  readonly index: number;
  readonly leaderEpoch?: number;
}

export interface FoundCommit extends PartitionCommit {
  /** True if an open transaction is about to replace this commit. Winnow must not overwrite the commit then. */
  readonly isPending: boolean;
}

/**
 * Returns a KIP-848 member's epoch and partitions, or Kafka's error. Heartbeats name the partitions only when those
 * change, so a new connection never sees them.
 */
export async function describeMember(
  send: SendRequest,
  { group, member }: Pick<Member, 'group' | 'member'>,
): Promise<Pick<Assigned, 'member' | 'partitions'> | { readonly error: number }> {
  const described = await send(DESCRIBE.createRequest({ groups: [group] }, ({ groups }) => groups[0]));
  const found = described?.members.find(({ memberId }) => memberId === member);
  if (found === undefined) return { error: described?.error || KAFKA_ERRORS.unknownMember };
  return {
    member: { group, member, generation: found.epoch, instanceId: found.instanceId },
    partitions: new Map(found.assignment.topics.map(({ name, partitions }) => [name, partitions])),
  };
}

/** By topic. Leaves out a partition for which the broker has an error. */
export async function readCommits(
  send: SendRequest,
  { group }: Member,
  partitions: ReadonlyMap<string, readonly number[]>,
): Promise<Map<string, FoundCommit[]>> {
  const topics = Array.from(partitions, ([name, indexes]) => ({ name, partitions: indexes }));
  const askFor = (isStable: boolean): Promise<Map<string, readonly (PartitionCommit & { error: number })[]>> =>
    send(
      OFFSET_FETCH_OF_ONE.createRequest({ group, topics, isStable }, (reply) => {
        const answered = reply.error === KAFKA_ERRORS.none ? reply.topics : [];
        return new Map(answered.map((topic) => [topic.name, topic.partitions.decode()]));
      }),
    );
  const stable = await askFor(true);
  const pending = new Set<string>();
  for (const [topic, commits] of stable)
    for (const { index, error } of commits) if (error === KAFKA_ERRORS.unstableCommit) pending.add(`${index} ${topic}`);
  const found = new Map<string, FoundCommit[]>();
  for (const [topic, commits] of pending.size > 0 ? await askFor(false) : stable) {
    const answered = commits.filter(({ error }) => error === KAFKA_ERRORS.none);
    found.set(
      topic,
      answered.map((commit) => ({ ...commit, isPending: pending.has(`${commit.index} ${topic}`) })),
    );
  }
  return found;
}

/**
 * Writes the commits, except where the stored commit is pending or differs from `before`, which may be seconds old.
 * Returns the first error of each topic that has one.
 */
export async function replaceCommits(
  send: SendRequest,
  member: Member,
  before: ReadonlyMap<string, readonly FoundCommit[]>,
  commits: ReadonlyMap<string, readonly PartitionCommit[]>,
): Promise<{ topic: string; error: number }[]> {
  const wanted = [...commits].filter(([, partitions]) => partitions.length > 0);
  if (wanted.length === 0) return [];
  const indexes = new Map(wanted.map(([name, partitions]) => [name, partitions.map(({ index }) => index)]));
  const now = await readCommits(send, member, indexes);
  const topics = wanted.map(([name, partitions]) => {
    const known = new Map(before.get(name)!.map((one) => [one.index, one]));
    const same = now
      .get(name)
      ?.filter(
        ({ index, offset, metadata, isPending }) =>
          !isPending && offset === known.get(index)?.offset && metadata === known.get(index)?.metadata,
      );
    const unchanged = new Set(same?.map(({ index }) => index));
    return { name, partitions: partitions.filter(({ index }) => unchanged.has(index)) };
  });
  return send(
    COMMIT.createRequest({ ...member, topics: topics.filter(({ partitions }) => partitions.length > 0) }, (reply) =>
      reply.topics.flatMap(({ name, partitions }) => {
        const failed = partitions.find(({ error }) => error !== KAFKA_ERRORS.none);
        return failed === undefined ? [] : { topic: name, error: failed.error };
      }),
    ),
  );
}

/**
 * Returns the stored commit unchanged, to be written again. With KIP-848, Kafka counts a commit's age from its last
 * write, and removes an expired commit once the group is empty. A client that gets no matches never commits again.
 */
export function renewed(stored: FoundCommit): PartitionCommit[] {
  const { index, offset, metadata, leaderEpoch = -1 } = stored;
  return (commitOf(stored) ?? floorOf(stored)) === undefined ? [] : [{ index, offset, metadata, leaderEpoch }];
}
