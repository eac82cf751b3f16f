/**
 * Adds to a group's known offsets what `winnow view why` needs and nothing else keeps: where the group began, and when
 * its commit went back. Both are only evidence. A reset between two looks is missed, and 0.6.0 strips them.
 */
import { type GroupStarts, noteDigest } from '../catalog/groups/start-note.js';
import { beginsAtFloor } from '../catalog/groups/start-rules.js';
import type { GroupChange, KnownOffset, StoredView } from '../catalog/views/view.js';
import { WALL_CLOCK } from '../core/clock.js';
import type { TopicReaders } from '../kafka/client/offset-lookup.js';

/** For each partition. An incident takes a few tries, and the row is written again with each new commit. */
const RESETS_KEPT_MAX = 8;

export async function withTrails<Group extends GroupChange & { readonly view: StoredView }>(
  groups: readonly Group[],
  starts: Pick<GroupStarts, 'ofGroups'>,
  { commits }: TopicReaders,
): Promise<Group[]> {
  const ownerOf = ({ view, group }: Group): string => noteDigest(view.stream, group);
  // The note of a start lasts only until the first assignment after the first commit.
  const owners = new Set(groups.filter(({ before, offsets }) => offsets.length > before.length).map(ownerOf));
  const found = owners.size === 0 ? [] : await starts.ofGroups([...owners]);
  const notes = new Map(found.map((note) => [`${note.owner} ${note.topic} ${note.partition}`, note]));
  const begun = (group: Group, first: KnownOffset): KnownOffset => {
    const note = notes.get(`${ownerOf(group)} ${group.view.name} ${first.partition}`);
    if (note !== undefined && note.state !== 'committed')
      return beginsAtFloor(note) && note.floor <= first.offset ? { ...first, began: note.floor } : first;
    const isCopy = commits.get(group.view.topic)?.get(group.group)?.().get(first.partition) === first.offset;
    return isCopy ? { ...first, began: first.offset } : first;
  };
  return groups.map((group) => {
    const known = new Map(group.before.map((one) => [one.partition, one]));
    const offsets = group.offsets.map((one) =>
      known.has(one.partition) ? continued(known.get(one.partition)!, one) : begun(group, one),
    );
    return { ...group, offsets };
  });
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
