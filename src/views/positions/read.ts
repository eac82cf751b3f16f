/**
 * Reads where a Kafka group stands in each partition: its commit from the broker, and its past from the catalog. The
 * lag, `why`, and every command that moves a group use this module, so they can't disagree.
 *
 * A *floor* that an earlier release left in Kafka (`connectors/kafka/floor.ts`) is read as a plain commit.
 */
import type { Catalog } from '../../server/catalog/catalog.js';
import type { Beginnings } from '../../server/catalog/groups/start-note.js';
import type { KnownOffset, StoredView } from '../../server/catalog/views/view.js';
import type { StoredOffset } from '../../connectors/kafka/client/group-offsets.js';
import type { TopicReaders } from '../../connectors/kafka/client/offset-lookup.js';
import type { Commits, ReadCommits } from '../../connectors/kafka/client/requests.js';
import { floorOf, isReset, nextOffsetOf } from '../../connectors/kafka/floor.js';
import type { TopicAdmin } from '../topics/topic-admin.js';
import { followed, knownOffsetsOf, trailsOf } from './trail.js';

export type Starts = Pick<Catalog['starts'], 'beginnings'>;

export interface Notes extends Pick<Catalog, 'topicNotes'> {
  readonly starts: Starts;
}

export interface Sources {
  readonly admin: TopicAdmin;
  /** Absent for a command that connects only to the broker. */
  readonly catalog?: Notes | undefined;
  readonly stream: string;
}

export interface GroupOnTopic {
  readonly group: string;
  /** The topic or view under whose name the group commits. */
  readonly topic: string;
  /** The Kafka topic id of `topic`, if it is a view. */
  readonly viewId?: string | undefined;
}

export interface Position {
  readonly commit?: number | undefined;
  /** Where the group was last seen to start without a commit. */
  readonly began?: number | undefined;
  /** The group's commit history (`trail.ts`). Kept only for views. */
  readonly trail?: KnownOffset | undefined;
}

export type Positions = (partition: number) => Position;

export interface GroupPositions extends GroupOnTopic {
  readonly at: Positions;
  /** The partitions that have a commit, as Kafka stores them. */
  readonly stored: ReadonlyMap<number, StoredOffset>;
}

/** For a command that may move the group. It waits for transactions that are about to commit the group's offsets. */
export async function readPositions({ admin, catalog, stream }: Sources, on: GroupOnTopic): Promise<GroupPositions> {
  const { group, topic, viewId } = on;
  const beginnings = await catalog?.starts.beginnings(stream, [group]);
  const beganIn = (partition: number): number | undefined => beginnings?.(group, topic, partition);
  const isWatched = catalog !== undefined && viewId !== undefined;
  const known = isWatched ? await knownOffsetsOf(catalog.topicNotes, viewId, group) : [];
  const isUnwatched = isWatched && (await catalog.topicNotes.unwatchedEpoch(stream)) !== undefined;
  const [commits, stored] = [new Map<number, number>(), new Map<number, StoredOffset>()];
  // Read the offsets last, to keep them fresh: Kafka has no compare-and-set for the commit that may follow.
  for (const [partition, one] of await admin.offsetsOf(group).read(topic)) {
    const commit = nextOffsetOf(one, beganIn(partition));
    if (commit === undefined) continue;
    commits.set(partition, commit);
    stored.set(partition, one);
  }
  const resets = new Set([...stored.values()].filter(isReset).map(({ index }) => index));
  // Bring the recorded history up to date, because the background check (`watch.ts`) may not have seen these commits.
  const trails = isWatched ? followed(known, { commits, resets, isUnwatched, beganIn }) : [];
  return { group, topic, viewId, at: positionsOf(commits, beganIn, trails), stored };
}

/** Returns the positions of `groups` on a view, in the same order. `readers` has the offsets of all groups. */
export async function positionsOnView(
  { starts, topicNotes }: Notes,
  { stream, name, topic_id }: StoredView,
  groups: readonly string[],
  readers: TopicReaders,
): Promise<Positions[]> {
  const known = new Map((await topicNotes.groupsOf([topic_id])).map(({ group, offsets }) => [group, offsets]));
  const beginnings = await starts.beginnings(stream, groups);
  return groups.map((group) => {
    const beganIn = (partition: number): number | undefined => beginnings(group, name, partition);
    const commits = commitsWith(beginnings, group, name, readers.commits.get(name)?.get(group));
    const resets = readers.resets.get(name)?.get(group)?.() ?? new Set();
    return positionsOf(commits, beganIn, followed(known.get(group) ?? [], { commits, resets, beganIn }));
  });
}

/** Returns the commits of `groups` on one topic, by group. Asks the catalog only about the groups that have a floor. */
export async function readCommits(
  starts: Starts,
  { stream, topic }: Readonly<Record<'stream' | 'topic', string>>,
  groups: Iterable<readonly [string, ReadCommits | undefined]> = [],
): Promise<Map<string, Commits>> {
  const all = [...groups];
  const floored = all.flatMap(([group, read]) => (read?.(floorOf).size ? group : []));
  const beginnings = floored.length === 0 ? undefined : await starts.beginnings(stream, floored);
  return new Map(all.map(([group, read]) => [group, commitsWith(beginnings, group, topic, read)]));
}

function commitsWith(beginnings: Beginnings | undefined, group: string, topic: string, read?: ReadCommits): Commits {
  return read?.((stored) => nextOffsetOf(stored, beginnings?.(group, topic, stored.index))) ?? new Map();
}

function positionsOf(
  commits: Commits,
  beganIn: (partition: number) => number | undefined,
  known: readonly KnownOffset[],
): Positions {
  const trails = trailsOf(known);
  return (partition) => ({ commit: commits.get(partition), began: beganIn(partition), trail: trails.get(partition) });
}
