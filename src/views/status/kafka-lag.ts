/**
 * Turns a Kafka group's commits and members, and the ranges of its topic, into its status (docs/contract/catalog.md
 * §8).
 */
import { Refusal } from '../../core/error-codes.js';
import type { KafkaGroup } from '../../connectors/kafka/client/group-members.js';
import type { Commits } from '../../connectors/kafka/client/requests.js';
import type { Range } from '../../connectors/remote/remote-log.js';
import type { Membership, Overtaken } from '../../api/group-status.js';
import { listedPartitions } from '../../api/partition-list.js';
import { type Figures, inOrder, NO_COMMIT, problemFor } from '../../server/status/lag-figures.js';

/** `range` is undefined if the topic lacks the partition. */
export function committedFigures(range: Range | Refusal | undefined, commits: Commits, partition: number): Figures {
  const next = commits.get(partition);
  const stored = next === undefined || next === 0 ? {} : { stored_offset: next - 1 };
  if (range === undefined)
    return { ...stored, problem: { code: 'not_found', detail: 'The topic has no such partition.' } };
  if (range instanceof Refusal) return { ...stored, ...problemFor(range) };
  const { start, end } = range;
  const known = { ...stored, end_offset: end };
  // Most clients commit nothing for an empty partition, which must not hide the sum of the others.
  if (next === undefined)
    return commits.size > 0 && start === end ? { ...known, lag: 0 } : { ...known, problem: NO_COMMIT };
  if (next <= end) return { ...known, lag: end - Math.max(start, next) };
  const detail = `The group has committed offset ${next}, which is beyond the end of the log.`;
  return { ...known, problem: { code: 'source_changed', detail } };
}

/** Names the partitions in which retention has passed the group's commit. `ranges` has each partition of the topic. */
export function findOvertaken(ranges: readonly (Range | Refusal)[], commits: Commits): Overtaken {
  const partitions = ranges.flatMap((range, id) =>
    range instanceof Refusal || (commits.get(id) ?? Infinity) >= range.start ? [] : id,
  );
  if (partitions.length === 0) return {};
  const detail =
    `Retention has passed its commit on ${listedPartitions(partitions)}, which is usual when matches are rare. It ` +
    "goes on at the log's start. Any match that retention removed unread is gone. See docs/contract/kafka-progress.md.";
  return { overtaken: { partitions, detail } };
}

/**
 * Returns the offsets that a group has yet to commit, or undefined if they aren't known. `whole` is the log's range.
 */
export function unreadRange(
  { lag, end_offset, problem }: Figures,
  whole: Range | Refusal | undefined,
): Range | undefined {
  if (problem === NO_COMMIT) return whole instanceof Refusal ? undefined : whole;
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

/**
 * Says whether a group is further ahead on a view or on its source topic, so that no advice deletes the newer offsets.
 * Names no side if they are level, as after a copy in either direction, or if each is ahead in some partition.
 */
export function furtherSide(view: Commits, base: Commits): { readonly further_on?: 'view' | 'base' } {
  if (leads(view, base)) return { further_on: 'view' };
  return leads(base, view) ? { further_on: 'base' } : {};
}

function leads(one: Commits, other: Commits): boolean {
  return (
    [...one].some(([id, offset]) => offset > (other.get(id) ?? -1)) &&
    [...other].every(([id, offset]) => offset <= (one.get(id) ?? -1))
  );
}
