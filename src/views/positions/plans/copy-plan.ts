/**
 * Works out where a group goes on after it moves between a base and its view. An offset means the same record in both.
 *
 * Invariants:
 * - No planned offset lies below the log start, where a `latest` consumer would jump to the end.
 * - The end is planned only where nothing is known of the group, so a second copy never moves it past records.
 */
import type { Range } from '../../../connectors/remote/remote-log.js';
import type { CopiedPartition } from '../../../api/offset-copy.js';
import { nextOffsetOf, type Position, type ResetPolicy } from '../position.js';

export interface PartitionFacts {
  readonly source: Position;
  readonly destination: Position;
  readonly range: Pick<Range, 'start' | 'end'>;
  /** The commit to take in place of the source's, which has fallen to 0. */
  readonly fellFrom?: number | undefined;
}

export interface PlannedOffset extends Omit<CopiedPartition, 'partition_id'> {
  /** True if retention has passed the group's place, so that `offset` is the log start instead. */
  readonly isRaised?: true;
}

/** `given` is the policy that the user names. */
export function planOffset(facts: PartitionFacts, given: ResetPolicy | undefined): PlannedOffset {
  const { commit: before } = facts.destination;
  const place = placeOf(facts, given);
  const { start } = facts.range;
  const isRaised = place.offset !== undefined && place.offset < start;
  return {
    ...(isRaised ? { offset: start, basis: 'log_start', isRaised } : place),
    ...(before !== undefined && { before }),
  };
}

function placeOf({ source, destination, range, fellFrom }: PartitionFacts, given?: ResetPolicy): PlannedOffset {
  if (fellFrom !== undefined) return { offset: fellFrom, basis: 'before_fall' };
  // A floor is copied unless the group is known to start below it, because most clients default to `latest`.
  const policy = given ?? (source.floor === undefined ? undefined : (source.policy ?? 'latest'));
  const next = nextOffsetOf(source, policy);
  if (next !== undefined) return { offset: next, basis: source.commit === undefined ? 'floor' : 'commit' };
  if (destination.commit !== undefined) return { offset: destination.commit, basis: 'kept' };
  if (policy === undefined) return { basis: 'none' };
  if (policy === 'earliest') return { offset: range.start, basis: 'log_start' };
  const { floor } = destination;
  return floor === undefined ? { offset: range.end, basis: 'log_end' } : { offset: floor, basis: 'floor' };
}
