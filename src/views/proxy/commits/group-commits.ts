/**
 * Reads and writes a group's commits at its coordinator.
 *
 * Invariant: a commit is written only right after a read has shown that it replaces none of the program's own. There
 * are two exceptions. A renewal writes that commit again unchanged. And a commit of the position to which Winnow's
 * OFFSET_OUT_OF_RANGE has sent the client is taken back (`overtaken-notes.ts`).
 */
import { isCommitOfReset } from '../../../server/catalog/groups/overtaken-notes.js';
import type { StartNote } from '../../../server/catalog/groups/start-note.js';
import type { CommitOutcome } from '../../../server/catalog/groups/start-rules.js';
import { type SendRequest, withVersions } from '../../../connectors/kafka/client/requests.js';
import { type Commit, commitOf, metadataOf } from '../../../connectors/kafka/floor.js';
import { OFFSET_COMMIT } from '../../../connectors/kafka/protocol/commit-messages.js';
import { KAFKA_ERRORS } from '../../../connectors/kafka/protocol/error-codes.js';
import { OFFSET_FETCH_FULL } from '../../../connectors/kafka/protocol/group-messages.js';
import { keyOf } from '../fetch-messages.js';
import type { NamedPartition } from '../rate-limiter.js';
import type { Committer } from './membership.js';

/** Version 7 is the first that tells of pending transactions, and the last with one group. */
const OFFSET_FETCH_OF_ONE = withVersions(OFFSET_FETCH_FULL, 1, 7);
/** KIP-848 needs version 9, and version 10 has ids in place of names. */
const COMMIT = withVersions(OFFSET_COMMIT, 2, 9);

export const FORBIDDEN: readonly number[] = [KAFKA_ERRORS.groupForbidden, KAFKA_ERRORS.topicForbidden];

/** Says why a client must repeat its OffsetFetch. */
export class Unanswered extends Error {}

export interface FoundCommit extends Commit, NamedPartition {
  readonly leaderEpoch: number;
  /** `unstableCommit` if an open transaction is about to replace the commit. */
  readonly error: number;
}

/** One due commit: what to write, or what has come of it without a write. */
export type PlannedCommit = (Omit<FoundCommit, 'error'> & { readonly isRenewal?: boolean }) | CommitOutcome;

/** Returns the commits by {@link keyOf}. Without `partitions`, it returns all that the group has. */
export function readCommits(
  send: SendRequest,
  group: string,
  partitions?: readonly NamedPartition[],
): Promise<Map<string, FoundCommit>> {
  const topics = partitions && byTopic(partitions, ({ index }) => index);
  return send(
    OFFSET_FETCH_OF_ONE.createRequest({ group, topics: topics ?? null, isStable: true }, ({ error, topics: found }) => {
      const commits =
        error === KAFKA_ERRORS.none
          ? found.flatMap(({ name, partitions: all }) => all.decode().map((one) => ({ ...one, topic: name })))
          : (partitions ?? []).map((one) => ({ ...one, offset: -1n, leaderEpoch: -1, metadata: '', error }));
      return new Map(commits.map((one) => [keyOf(one), one]));
    }),
  );
}

/** All `notes` are of one group. `hasCommitted` says if the program has itself committed a note's `began`. */
export async function planCommits(
  send: SendRequest,
  notes: readonly StartNote[],
  hasCommitted: (note: StartNote) => boolean,
): Promise<PlannedCommit[]> {
  const partitions = notes.map(({ topic, partition }) => ({ topic, index: partition }));
  const found = await readCommits(send, notes[0]!.group, partitions);
  return notes.map((note, at) => planCommit(note, found.get(keyOf(partitions[at]!)), hasCommitted(note)));
}

function planCommit(note: StartNote, stored: FoundCommit | undefined, hasCommitted: boolean): PlannedCommit {
  const isRenewal = note.basis === 'commit';
  if (isRenewal && stored?.error === KAFKA_ERRORS.unstableCommit) return { is: 'found', offset: undefined };
  if (stored?.error !== KAFKA_ERRORS.none) return failureOf(stored?.error);
  const commit = commitOf(stored);
  const own = { ...stored, offset: BigInt(note.offset!), leaderEpoch: -1, metadata: metadataOf(stored) };
  // With Winnow's own principal, a Fetch of another program could bring back a group that somebody has deleted.
  if (commit === undefined) return note.connection === undefined ? { is: 'refused' } : own;
  if (isCommitOfReset(note, commit)) return { ...own, offset: BigInt(note.overtaken!.offset) };
  if (isRenewal && commit === note.offset && note.savedAtMs !== undefined) return { ...stored, isRenewal };
  const isWinnows = commit === note.began && !stored.metadata && !hasCommitted;
  const isLowered = !isRenewal && isWinnows && note.offset! < commit;
  return isLowered ? own : { is: 'found', offset: commit };
}

/** Returns an outcome for each of `planned`. If it throws, the broker may still have stored the commits. */
export async function writeCommits(
  send: SendRequest,
  committer: Committer,
  planned: readonly PlannedCommit[],
): Promise<CommitOutcome[]> {
  const commits = planned.flatMap((one) => ('is' in one ? [] : one));
  const request = COMMIT.createRequest({ ...committer, topics: byTopic(commits, (one) => one) }, ({ topics }) =>
    topics.flatMap(({ name, partitions }) =>
      partitions.map(({ index, error }) => [keyOf({ topic: name, index }), error] as const),
    ),
  );
  const errors = new Map(commits.length === 0 ? [] : await send(request));
  return planned.map((one) => {
    if ('is' in one) return one;
    const error = errors.get(keyOf(one));
    if (error === KAFKA_ERRORS.unknownMember && committer.member === '' && one.isRenewal) return { is: 'needless' };
    return error === KAFKA_ERRORS.none ? { is: 'saved', offset: Number(one.offset) } : failureOf(error);
  });
}

function failureOf(error: number | undefined): CommitOutcome {
  return { is: error !== undefined && FORBIDDEN.includes(error) ? 'refused' : 'retry' };
}

function byTopic<Partition extends NamedPartition, Written>(
  partitions: readonly Partition[],
  write: (partition: Partition) => Written,
): { name: string; partitions: Written[] }[] {
  const topics = Map.groupBy(partitions, ({ topic }) => topic);
  return Array.from(topics, ([name, all]) => ({ name, partitions: all.map(write) }));
}
