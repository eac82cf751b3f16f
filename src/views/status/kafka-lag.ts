/**
 * Turns a Kafka group's commits and members, and the ranges of its topic, into its status (docs/contract/catalog.md
 * §8). A *floor* is the offset at which a group began a partition in which it has no commit yet.
 */
import type { StartNote } from '../../server/catalog/groups/start-note.js';
import { Refusal } from '../../core/error-codes.js';
import type { KafkaGroup } from '../../connectors/kafka/client/group-members.js';
import type { StoredGroupOffsets } from '../../connectors/kafka/client/offset-lookup.js';
import type { Range } from '../../connectors/remote/remote-log.js';
import type { Membership } from '../../api/group-status.js';
import { nextOffsetOf, type ResetPolicy } from '../positions/position.js';
import type { ResumeFacts } from '../positions/risks.js';
import { type Figures, inOrder, NO_COMMIT, problemFor } from '../../server/status/lag-figures.js';

/** `range` is undefined if the topic lacks the partition. */
export function committedFigures(
  range: Range | Refusal | undefined,
  groupOffsets: KnownGroupOffsets,
  partition: number,
): Figures {
  const { commits } = groupOffsets;
  const next = commits.get(partition);
  const stored = next === undefined || next === 0 ? {} : { stored_offset: next - 1 };
  if (range === undefined)
    return { ...stored, problem: { code: 'not_found', detail: 'The topic has no such partition.' } };
  if (range instanceof Refusal) return { ...stored, ...problemFor(range) };
  const { start, end } = range;
  const known = { ...stored, end_offset: end };
  const floor = floorIn(range, groupOffsets, partition);
  if (floor !== undefined) return { ...known, floor, lag: end - Math.max(start, floor) };
  // Most clients commit nothing for an empty partition, which must not hide the sum of the others.
  if (next === undefined)
    return commits.size > 0 && start === end ? { ...known, lag: 0 } : { ...known, problem: NO_COMMIT };
  if (next <= end) return { ...known, lag: end - Math.max(start, next) };
  const detail = `The group has committed offset ${next}, which is beyond the end of the log.`;
  return { ...known, problem: { code: 'source_changed', detail } };
}

/**
 * By partition: a group's commits and floors, the proxy's notes on how it started, and its commits on a view's base.
 */
export interface KnownGroupOffsets extends Pick<StoredGroupOffsets, 'commits' | 'floors'> {
  readonly notes?: ReadonlyMap<number, StartNote> | undefined;
  readonly baseCommits?: StoredGroupOffsets['commits'] | undefined;
}

/** `ranges` has each partition of the topic, and `assigned` those that the group's members have. */
export function collectResumeFacts(
  ranges: readonly (Range | Refusal)[],
  groupOffsets: KnownGroupOffsets,
  assigned: ReadonlySet<number> | undefined,
): ResumeFacts[] {
  return ranges.map((found, id) => {
    const range = found instanceof Refusal ? undefined : found;
    const known = {
      floor: floorIn(range, groupOffsets, id),
      note: groupOffsets.notes?.get(id),
      baseCommit: groupOffsets.baseCommits?.get(id),
    };
    return { id, range, commit: groupOffsets.commits.get(id), ...known, isAssigned: assigned?.has(id) === true };
  });
}

/** A floor beyond the log's end is left over from a truncated or recreated log, and is ignored. */
function floorIn(range: Range | undefined, { floors }: KnownGroupOffsets, partition: number): number | undefined {
  const floor = floors.get(partition);
  return floor !== undefined && floor <= (range?.end ?? Infinity) ? floor : undefined;
}

/**
 * Returns the offsets that a group has yet to commit, or undefined if they aren't known. `whole` is the log's range.
 */
export function unreadRange(
  { lag, floor, end_offset, problem }: Figures,
  whole: Range | Refusal | undefined,
  policy?: ResetPolicy,
): Range | undefined {
  if (problem === NO_COMMIT || (floor !== undefined && nextOffsetOf({ floor, policy }) === undefined))
    return whole instanceof Refusal ? undefined : whole;
  return lag === undefined ? undefined : { start: end_offset! - lag, end: end_offset! };
}

/** Leaves out the members that read only other topics, which the caller may have no right to know. */
export function membershipOf(group: KafkaGroup | Refusal, topic: string): Membership {
  if (group instanceof Refusal) return { members_problem: problemFor(group).problem };
  const members = group.members.flatMap(({ memberId, clientId, clientHost, subscribed, assigned }) => {
    const partitions = assigned?.flatMap((one) => (one.name === topic ? one.partitions.filter((id) => id >= 0) : []));
    if (!partitions?.length && subscribed?.includes(topic) === false) return [];
    // Java prints an address as `name/address`, and the name is mostly empty.
    const host = clientHost.replace(/^\//, '');
    return { member_id: memberId, client_id: clientId, host, ...(partitions && { partitions }) };
  });
  // Kafka reports a group that has never connected as Dead, which would mislead.
  return { members: inOrder(members), ...(group.state !== 'Dead' && { kafka_state: group.state }) };
}

type ResumeOffsets = Pick<StoredGroupOffsets, 'commits' | 'floors'>;

/**
 * Says whether a group is further ahead on a view or on its source topic, so that no advice deletes the newer offsets.
 * Names no side if they are level, as after a copy in either direction, or if each is ahead in some partition.
 */
export function furtherSide(view: ResumeOffsets, base: ResumeOffsets): { readonly further_on?: 'view' | 'base' } {
  if (leads(view, base)) return { further_on: 'view' };
  return leads(base, view) ? { further_on: 'base' } : {};
}

function leads(one: ResumeOffsets, other: ResumeOffsets): boolean {
  const resumeOffsetIn = ({ commits, floors }: ResumeOffsets, id: number): number =>
    commits.get(id) ?? floors.get(id) ?? -1;
  return (
    [...one.commits].some(([id, offset]) => offset > resumeOffsetIn(other, id)) &&
    [...other.commits, ...other.floors].every(([id, offset]) => offset <= resumeOffsetIn(one, id))
  );
}
