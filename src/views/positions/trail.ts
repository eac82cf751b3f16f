/**
 * A group's *trail* in a partition of a view is the commit history that Kafka doesn't keep: its last commit above 0,
 * where it began, and its *jumps*, such as offset resets. `watch.ts` (which polls) and `move.ts` both update trails
 * with {@link extended}. A jump that is undone between two polls is missed.
 *
 * A *fall* is an accidental commit of 0. Earlier releases report one for any partition that has a trail and is at 0. So
 * if a partition was reset to 0 on purpose, or has lost its commit, its trail is *parked*: stored under the partition
 * number −1 − partition (partition 2 as −3). Earlier releases drop such a trail, and never misread it.
 *
 * Invariant: a trail's offset was committed by the group. So a group that is moved back to it misses no record.
 */
import type { Jump, KnownOffset, TopicNotes } from '../../server/catalog/views/view.js';
import { WALL_CLOCK } from '../../core/clock.js';
import type { Commits } from '../../connectors/kafka/client/requests.js';

/** Per partition. Enough for the few resets of one incident, but small, as each new commit rewrites the catalog row. */
const JUMPS_KEPT_MAX = 8;

/** One observation of a group's commit in one partition. */
interface CommitObservation {
  readonly commit: number | undefined;
  /** True if a commit of 0 was made on purpose. */
  readonly isReset?: boolean | undefined;
  /**
   * True if the group may have reached this commit without reading through the filters in the view's history: the
   * commit was copied to the view, or a catalog restore may have lost filter changes. A higher commit then counts as a
   * jump.
   */
  readonly isUnwatched?: boolean | undefined;
  /** Where the group was seen to start. */
  readonly began?: number | undefined;
}

/** Returns the trails by partition. */
export function trailsOf(known: readonly KnownOffset[]): Map<number, KnownOffset> {
  return new Map(known.map((one) => [isParked(one) ? parked(one.partition) : one.partition, one]));
}

export function isParked({ partition }: KnownOffset): boolean {
  return partition < 0;
}

export function isDeleted(trail: KnownOffset): boolean {
  return isParked(trail) && trail.resets?.at(-1)?.isDeletion === true;
}

interface GroupObservation extends Pick<CommitObservation, 'isUnwatched'> {
  readonly commits: Commits;
  /** The partitions whose 0 was made on purpose. */
  readonly resets: Pick<ReadonlySet<number>, 'has'>;
  beganIn(partition: number): number | undefined;
}

/** Returns a group's trails, updated with one observation of all its commits. */
export function followed(known: readonly KnownOffset[], look: GroupObservation): KnownOffset[] {
  const { commits, resets, isUnwatched } = look;
  const trails = trailsOf(known);
  return listOf(
    Array.from(new Set([...trails.keys(), ...commits.keys()]), (partition) => {
      const [commit, start] = [commits.get(partition), look.beganIn(partition)];
      const began = start !== undefined && start <= (commit ?? 0) ? start : undefined;
      return extended(trails.get(partition), partition, { commit, isReset: resets.has(partition), isUnwatched, began });
    }),
  );
}

/** Returns undefined for a partition that has never had a commit above 0. */
export function extended(
  trail: KnownOffset | undefined,
  partition: number,
  look: CommitObservation,
): KnownOffset | undefined {
  const { commit = 0, isReset } = look;
  if (trail === undefined && commit === 0) return undefined;
  const resets = [...(trail?.resets ?? []), ...jumpsOf(trail, look)].slice(-JUMPS_KEPT_MAX);
  const began = trail === undefined ? look.began : trail.began;
  const past = {
    ...(began !== undefined && { began: Math.min(began, commit) }),
    ...(trail?.isCopied && { isCopied: true as const }),
    ...(resets.length > 0 && { resets }),
  };
  if (commit > 0) return { partition, offset: commit, ...past };
  const { offset } = trail!;
  const hasFallen = look.commit === 0 && !isReset && !isParked(trail!);
  return hasFallen ? { partition, offset, hasFallen, ...past } : { partition: parked(partition), offset, ...past };
}

function jumpsOf(trail: KnownOffset | undefined, { commit, isUnwatched, began = 0 }: CommitObservation): Jump[] {
  const atMicros = WALL_CLOCK.unixMs() * 1000;
  const wasDeleted = trail !== undefined && isDeleted(trail);
  const last = trail === undefined || trail.hasFallen || isParked(trail) ? 0 : trail.offset;
  if (commit === undefined) return wasDeleted ? [] : [{ to: 0, atMicros, isDeletion: true }];
  if (commit < last) return [{ to: commit, atMicros }];
  if (commit > last && isUnwatched) return [{ to: commit, atMicros, skippedFrom: last }];
  // A `latest` group that restarts after its offsets were deleted skips the records that arrived in between.
  return wasDeleted && began > trail.offset ? [{ to: began, atMicros, skippedFrom: trail.offset }] : [];
}

function parked(partition: number): number {
  return -1 - partition;
}

/** Returns the stored form of a group's trails. */
function listOf(trails: Iterable<KnownOffset | undefined>): KnownOffset[] {
  return [...trails].filter((one) => one !== undefined).toSorted((a, b) => a.partition - b.partition);
}

export async function knownOffsetsOf(
  notes: TopicNotes,
  topicId: string,
  group: string,
): Promise<readonly KnownOffset[]> {
  return (await notes.groupsOf([topicId])).find((one) => one.group === group)?.offsets ?? [];
}

/**
 * Replaces a stopped group's trails in the given partitions. The write fails only if `watch.ts` has recorded new
 * commits meanwhile. A stopped group makes no more commits, so a few tries are enough.
 */
export async function replaceTrails(
  notes: TopicNotes,
  topicId: string,
  group: string,
  trails: ReadonlyMap<number, KnownOffset | undefined>,
): Promise<void> {
  for (let tries = 0; tries < 3; tries++) {
    const before = await knownOffsetsOf(notes, topicId, group);
    const offsets = listOf(new Map([...trailsOf(before), ...trails]).values());
    if (before.length + offsets.length === 0) return;
    if ((await notes.noteGroups([{ topicId, group, before, offsets }])).length > 0) return;
  }
}
