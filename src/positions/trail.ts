/**
 * Adds to a group's known offsets what `winnow view why` needs and nothing else keeps: where the group began, and when
 * its commit went back. Both are only evidence. A reset between two looks is missed, and 0.6.0 strips them.
 */
import { type GroupStarts, noteDigest } from '../catalog/groups/start-note.js';
import { beginsAtFloor } from '../catalog/groups/start-rules.js';
import type { GroupChange, KnownGroup, KnownOffset, StoredView, TopicNotes } from '../catalog/views/view.js';
import { WALL_CLOCK } from '../core/clock.js';
import type { CopiedPartition } from '../wire/offset-copy.js';

/** For each partition. An incident takes a few tries, and the row is written again with each new commit. */
const RESETS_KEPT_MAX = 8;

export async function withTrails<Group extends GroupChange & { readonly view: StoredView }>(
  groups: readonly Group[],
  starts: Pick<GroupStarts, 'ofGroups'>,
): Promise<Group[]> {
  const ownerOf = ({ view, group }: Group): string => noteDigest(view.stream, group);
  // The note of a start lasts only until the first assignment after the first commit.
  const owners = new Set(groups.filter(({ before, offsets }) => offsets.length > before.length).map(ownerOf));
  const found = owners.size === 0 ? [] : await starts.ofGroups([...owners]);
  const notes = new Map(found.map((note) => [`${note.owner} ${note.topic} ${note.partition}`, note]));
  const begun = (group: Group, first: KnownOffset): KnownOffset => {
    const note = notes.get(`${ownerOf(group)} ${group.view.name} ${first.partition}`);
    return note && beginsAtFloor(note) && note.floor <= first.offset ? { ...first, began: note.floor } : first;
  };
  return groups.map((group) => {
    const known = new Map(group.before.map((one) => [one.partition, one]));
    const offsets = group.offsets.map((one) =>
      known.has(one.partition) ? continued(known.get(one.partition)!, one) : begun(group, one),
    );
    return { ...group, offsets };
  });
}

/**
 * A copy says itself where the group begins. Equal commits prove nothing: the group may have read both topics to the
 * end.
 */
export function withCopiedStarts(known: readonly KnownOffset[], copied: readonly CopiedPartition[]): KnownOffset[] {
  const offsets = new Map(known.map((one) => [one.partition, one]));
  for (const { partition_id: partition, offset = 0, before } of copied)
    if (before === undefined && offset > 0) offsets.set(partition, { partition, offset, began: offset });
  return [...offsets.values()].toSorted((a, b) => a.partition - b.partition);
}

export async function knownOffsetsOf(
  notes: TopicNotes,
  { topicId, group }: Omit<KnownGroup, 'offsets'>,
): Promise<readonly KnownOffset[]> {
  return (await notes.groupsOf([topicId])).find((one) => one.group === group)?.offsets ?? [];
}

/** For a stopped group. A try fails only if a watch has noted new commits meanwhile, and such a group makes none. */
export async function editKnownOffsets(
  notes: TopicNotes,
  key: Omit<KnownGroup, 'offsets'>,
  edit: (before: readonly KnownOffset[]) => KnownOffset[],
): Promise<void> {
  for (let tries = 0; tries < 3; tries++) {
    const before = await knownOffsetsOf(notes, key);
    const offsets = edit(before);
    if (before.length + offsets.length === 0) return;
    if ((await notes.noteGroups([{ ...key, before, offsets }])).length > 0) return;
  }
}

function continued(before: KnownOffset, now: KnownOffset): KnownOffset {
  const to = commitOf(now);
  const seen = to < commitOf(before) ? [{ to, atMicros: WALL_CLOCK.unixMs() * 1000 }] : [];
  const resets = [...(before.resets ?? []), ...seen].slice(-RESETS_KEPT_MAX);
  return {
    ...now,
    ...(before.began !== undefined && { began: Math.min(before.began, to) }),
    ...(resets.length > 0 && { resets }),
  };
}

function commitOf({ offset, hasFallen }: KnownOffset): number {
  return hasFallen ? 0 : offset;
}
