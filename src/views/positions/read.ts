/**
 * Reads a Kafka group's positions from the broker and the catalog: in each partition its commit, or else its *floor*
 * (the offset at which it began), and what Winnow has recorded of its past.
 */
import type { Catalog } from '../../server/catalog/catalog.js';
import { noteDigest } from '../../server/catalog/groups/start-note.js';
import { mayBeMirrored } from '../../server/catalog/groups/start-rules.js';
import type { KnownOffset, StoredView } from '../../server/catalog/views/view.js';
import type { StoredOffset } from '../../connectors/kafka/client/group-offsets.js';
import type { TopicReaders } from '../../connectors/kafka/client/offset-lookup.js';
import { commitOf, floorOf, isReset } from '../../connectors/kafka/floor.js';
import type { TopicAdmin } from '../topics/topic-admin.js';
import { type Positions, positionsOf } from './position.js';
import { followed, knownOffsetsOf } from './trail.js';

export type Notes = Pick<Catalog, 'starts' | 'topicNotes'>;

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
  /** True for an ordinary topic. A floor there may be another cluster's, copied by MirrorMaker. */
  readonly isPlain?: boolean;
}

export interface GroupPositions extends GroupOnTopic {
  readonly at: Positions;
  /** The partitions that have a commit or a floor, as Kafka stores them. */
  readonly stored: ReadonlyMap<number, StoredOffset>;
}

/** For a command that may move the group. It waits for transactions that are about to commit the group's offsets. */
export async function readPositions({ admin, catalog, stream }: Sources, on: GroupOnTopic): Promise<GroupPositions> {
  const { group, topic, viewId } = on;
  const notes = await catalog?.starts.ofGroup(noteDigest(stream, group), topic);
  const isWatched = catalog !== undefined && viewId !== undefined;
  const known = isWatched ? await knownOffsetsOf(catalog.topicNotes, viewId, group) : [];
  const isUnwatched = isWatched && (await catalog.topicNotes.unwatchedEpoch(stream)) !== undefined;
  // Read the offsets last, to keep them fresh: Kafka has no compare-and-set for the commit that may follow.
  const all = await admin.offsetsOf(group).read(topic);
  const [commits, floors] = [numbersIn(all, commitOf), numbersIn(all, floorOf)];
  if (on.isPlain && notes !== undefined) {
    const own = new Map(notes.map((note) => [note.partition, note]));
    for (const [partition, floor] of floors) {
      const offset = Number(all.get(partition)!.offset);
      if (!mayBeMirrored({ floor, offset }, own.get(partition))) continue;
      floors.delete(partition);
      commits.set(partition, offset);
    }
  }
  const stored = new Map([...all].filter(([partition]) => commits.has(partition) || floors.has(partition)));
  const resets = new Set([...stored.values()].filter(isReset).map(({ index }) => index));
  // Bring the recorded history up to date, because the background check (`watch.ts`) may not have seen these commits.
  const seen = positionsOf({ notes });
  const beganIn = (partition: number): number | undefined => seen(partition).firstFloor;
  const now = followed(known, { commits, resets, isUnwatched, beganIn });
  return { group, topic, viewId, at: positionsOf({ commits, floors, notes, known: isWatched ? now : [] }), stored };
}

/** Returns the positions of `groups` on a view, in the same order. `readers` has the offsets of all groups. */
export async function positionsOnView(
  { starts, topicNotes }: Notes,
  { stream, name, topic_id }: StoredView,
  groups: readonly string[],
  readers: TopicReaders,
): Promise<Positions[]> {
  const known = new Map<string, readonly KnownOffset[]>();
  for (const { group, offsets } of await topicNotes.groupsOf([topic_id])) known.set(group, offsets);
  const owners = groups.map((group) => noteDigest(stream, group));
  const notes = (await starts.ofGroups(owners)).filter(({ topic }) => topic === name);
  return groups.map((group, at) =>
    positionsOf({
      commits: readers.commits.get(name)?.get(group)?.(),
      floors: readers.floors.get(name)?.get(group)?.(),
      notes: notes.filter(({ owner }) => owner === owners[at]),
      known: known.get(group),
    }),
  );
}

function numbersIn(
  stored: ReadonlyMap<number, StoredOffset>,
  numberOf: (one: StoredOffset) => number | undefined,
): Map<number, number> {
  const numbers = new Map<number, number>();
  for (const [partition, one] of stored) {
    const number = numberOf(one);
    if (number !== undefined) numbers.set(partition, number);
  }
  return numbers;
}
