/**
 * Notices a group whose offset on a view falls to 0 (docs/contract/views.md). A consumer that goes straight to the
 * broker finds the empty topic there, and commits 0. Kafka keeps only the latest commit, so the catalog keeps the one
 * before.
 *
 * Invariant: a known offset was committed by the group, perhaps a few seconds before its last commit. So a group that
 * is moved back to it may get some records twice, but misses none.
 */
import type { GroupStarts } from '../catalog/groups/start-note.js';
import type { GroupChange, KnownGroup, KnownOffset, TopicNotes, StoredView } from '../catalog/views/view.js';
import { asRefusal, Refusal } from '../core/error-codes.js';
import { NOTES_PER_WRITE } from '../core/limits/status-limits.js';
import { commandText, shellWord } from '../core/shell-word.js';
import type { Commits } from '../kafka/client/questions.js';
import type { TopicReaders } from '../kafka/client/offset-lookup.js';
import type { OffsetFall } from '../wire/views.js';
import { withTrails } from './trail.js';

const CAUSE =
  "Unless someone reset it on purpose, a consumer has the broker's address in bootstrap.servers. At the broker, a view is an empty topic.";

export interface WatchOptions {
  readonly notes: TopicNotes;
  readonly starts: GroupStarts;
  warn(fields: object, message: string): void;
}

/** A group as the catalog knows it, and as it is now. */
interface Followed extends GroupChange {
  readonly view: StoredView;
}

/**
 * Compares the commits on the views with the known ones, notes them, and logs each new fall. Returns all groups with
 * their offsets, or none if the broker doesn't answer. Deleted views are left as they are, because giving a topic back
 * moves its groups to 0.
 */
export async function watchOffsets(
  { notes, starts, warn }: WatchOptions,
  views: readonly StoredView[],
  askReaders: () => Promise<TopicReaders>,
): Promise<readonly KnownGroup[]> {
  const living = views.filter(({ state }) => state !== 'deleted');
  if (living.length === 0) return [];
  const known = new Map(living.map(({ topic_id }) => [topic_id, new Map<string, readonly KnownOffset[]>()]));
  for (const { topicId, group, offsets } of await notes.groupsOf([...known.keys()]))
    known.get(topicId)!.set(group, offsets);
  // The broker is asked second, so that its answer is never older than the note that it replaces.
  const readers = await askReaders().catch(asRefusal);
  if (readers instanceof Refusal) return [];
  const followed = living.flatMap((view) => followGroups(view, known.get(view.topic_id)!, readers));
  const all = await withTrails(followed, starts);
  const changed = all.filter(({ before, offsets }) => JSON.stringify(before) !== JSON.stringify(offsets));
  for (let at = 0; at < changed.length; at += NOTES_PER_WRITE) {
    const saved = await notes.noteGroups(changed.slice(at, at + NOTES_PER_WRITE)).catch(asRefusal);
    // A status needs no write, and the next round tries again.
    if (saved instanceof Refusal) break;
    for (const one of saved) if (isNewFall(one)) warn(logFields(one), "a group's offset fell to 0");
  }
  return all;
}

/** Returns undefined unless an offset has fallen. `address` is the listener's: the broker would allow only offset 0. */
export function fallOf({ group, offsets }: KnownGroup, view: string, address: string): OffsetFall | undefined {
  const partitions = fallenIn(offsets);
  if (partitions.length === 0) return undefined;
  const tool = `kafka-consumer-groups --bootstrap-server ${shellWord(address)} --group=${shellWord(group)} --reset-offsets`;
  const [{ partition_id: id, offset }] = partitions as [OffsetFall['partitions'][number]];
  // The tool takes different offsets for several partitions only from a file. It reads that twice, so a pipe won't do.
  const lines = partitions.map((one) => `${view},${one.partition_id},${one.offset}`);
  const command =
    partitions.length === 1
      ? `${tool} --topic ${view}:${id} --to-offset ${offset} --execute`
      : `csv=$(mktemp) && printf '%s\\n' ${lines.join(' ')} > "$csv" && ${tool} --from-file "$csv" --execute`;
  const places = partitions.map((one) => `${one.offset} in partition ${one.partition_id}`).join(', ');
  // The console says this below each of Kafka's commands.
  const remedy = { cli: ' With authentication, add --command-config FILE.', console: '' };
  const advice = `To restore it, stop its consumers and run the command.${remedy.cli}`;
  return { partitions, detail: `Its offset fell to 0 from ${places}. ${CAUSE} ${advice}`, remedy, command };
}

function followGroups(
  view: StoredView,
  known: ReadonlyMap<string, readonly KnownOffset[]>,
  { commits, refusal }: TopicReaders,
): Followed[] {
  const groups = commits.get(view.name) ?? new Map<string, () => Commits>();
  // A group that isn't listed has been deleted, unless its coordinator didn't answer.
  const names = new Set([...groups.keys(), ...(refusal === undefined ? known.keys() : [])]);
  return Array.from(names, (group) => {
    const before = known.get(group) ?? [];
    return { view, topicId: view.topic_id, group, before, offsets: follow(before, groups.get(group)?.() ?? new Map()) };
  });
}

function follow(before: readonly KnownOffset[], commits: Commits): KnownOffset[] {
  const last = new Map(before.map(({ partition, offset }) => [partition, offset]));
  const offsets = [...commits].flatMap(([partition, offset]): KnownOffset[] => {
    if (offset > 0) return [{ partition, offset }];
    return last.has(partition) ? [{ partition, offset: last.get(partition)!, hasFallen: true }] : [];
  });
  return offsets.toSorted((a, b) => a.partition - b.partition);
}

function isNewFall({ before, offsets }: Followed): boolean {
  const old = new Set(fallenIn(before).map(({ partition_id }) => partition_id));
  return fallenIn(offsets).some(({ partition_id }) => !old.has(partition_id));
}

function fallenIn(offsets: readonly KnownOffset[]): OffsetFall['partitions'] {
  return offsets.flatMap(({ partition, offset, hasFallen }) => (hasFallen ? { partition_id: partition, offset } : []));
}

function logFields({ view: { stream, name }, group, offsets }: Followed): object {
  const advice = `${CAUSE} For the command that restores the group, run: ${commandText('winnow view show', [name])}`;
  return { stream, view: name, group, partitions: fallenIn(offsets), advice };
}
