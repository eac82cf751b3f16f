/**
 * Works out where a group goes on after it moves between a base and its view. An offset means the same record in both.
 *
 * Invariants:
 * - No planned offset lies below the log start, where a `latest` consumer would jump to the end.
 * - The end is planned only where nothing is known of the group, so a second copy never moves it past records.
 */
import type { StoredOffset } from '../../kafka/client/group-offsets.js';
import { commitOf, floorOf, metadataOf } from '../../kafka/floor.js';
import type { Range } from '../../source/remote/remote-log.js';
import type { CopiedPartition, CopyOffsetsRequest } from '../../wire/offset-copy.js';

export interface PartitionFacts {
  readonly source: StoredOffset | undefined;
  readonly destination: StoredOffset | undefined;
  readonly range: Pick<Range, 'start' | 'end'>;
  /** The commit to take in place of the source's, which has fallen to 0. */
  readonly fellFrom?: number | undefined;
}

export interface PlannedOffset extends Omit<CopiedPartition, 'partition_id'> {
  /** What the consumer stored with this very commit. Kafka Streams keeps its stream time there. */
  readonly metadata?: string | null;
  /** True if retention has passed the group's place, so that `offset` is the log start instead. */
  readonly isRaised?: true;
}

type ResetPolicy = CopyOffsetsRequest['auto_offset_reset'];

export function planOffset(facts: PartitionFacts, policy: ResetPolicy): PlannedOffset {
  const before = facts.destination && commitOf(facts.destination);
  const place = placeOf(facts, policy);
  const { start } = facts.range;
  const isRaised = place.offset !== undefined && place.offset < start;
  return {
    ...(isRaised ? { offset: start, basis: 'log_start', isRaised } : place),
    ...(before !== undefined && { before }),
  };
}

/** True if the group has a commit or a floor there. */
export function hasPlace(stored: StoredOffset): boolean {
  return (commitOf(stored) ?? floorOf(stored)) !== undefined;
}

function placeOf({ source, destination, range, fellFrom }: PartitionFacts, policy: ResetPolicy): PlannedOffset {
  if (fellFrom !== undefined) return { offset: fellFrom, basis: 'before_fall' };
  const commit = source && commitOf(source);
  if (commit !== undefined) return { offset: commit, basis: 'commit', metadata: metadataOf(source!) };
  // An `earliest` group began below its floor, and may not have got there.
  const floor = policy === 'earliest' ? undefined : source && floorOf(source);
  if (floor !== undefined) return { offset: floor, basis: 'floor' };
  const kept = destination && commitOf(destination);
  if (kept !== undefined) return { offset: kept, basis: 'kept' };
  if (policy === undefined) return { basis: 'none' };
  if (policy === 'earliest') return { offset: range.start, basis: 'log_start' };
  const ownFloor = destination && floorOf(destination);
  return ownFloor === undefined ? { offset: range.end, basis: 'log_end' } : { offset: ownFloor, basis: 'floor' };
}
