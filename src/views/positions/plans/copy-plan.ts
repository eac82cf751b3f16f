/**
 * Chooses the offset at which a group resumes when it moves between a view and its base (the source topic). An offset
 * means the same record in both.
 *
 * Invariants:
 * - No planned offset lies below the log start, where a `latest` consumer would jump to the end.
 * - The log end is chosen only if the group has no commit, so a second copy never moves it past records.
 */
import type { Range } from '../../../connectors/remote/remote-log.js';
import type { CopiedPartition, CopyOffsetsRequest } from '../../../api/offset-copy.js';
import type { Position } from '../read.js';

type ResetPolicy = CopyOffsetsRequest['auto_offset_reset'];

export interface PartitionFacts {
  readonly source: Position;
  readonly destination: Position;
  readonly range: Pick<Range, 'start' | 'end'>;
  /** Set if the source's commit accidentally fell to 0: the earlier commit, which is copied instead. */
  readonly fellFrom?: number | undefined;
}

export interface PlannedOffset extends Omit<CopiedPartition, 'partition_id'> {
  /** True if retention has deleted the offset at which the group would resume, so `offset` is the log start instead. */
  readonly isRaised?: true;
}

/** `given` is the `auto.offset.reset` that the user passed, if any. */
export function planOffset(facts: PartitionFacts, given: ResetPolicy): PlannedOffset {
  const { commit: before } = facts.destination;
  const place = chooseOffset(facts, given);
  const { start } = facts.range;
  const isRaised = place.offset !== undefined && place.offset < start;
  return {
    ...(isRaised ? { offset: start, basis: 'log_start', isRaised } : place),
    ...(before !== undefined && { before }),
  };
}

function chooseOffset({ source, destination, range, fellFrom }: PartitionFacts, given: ResetPolicy): PlannedOffset {
  if (fellFrom !== undefined) return { offset: fellFrom, basis: 'before_fall' };
  if (source.commit !== undefined) return { offset: source.commit, basis: 'commit' };
  if (destination.commit !== undefined) return { offset: destination.commit, basis: 'kept' };
  if (given === undefined) return { basis: 'none' };
  return given === 'earliest' ? { offset: range.start, basis: 'log_start' } : { offset: range.end, basis: 'log_end' };
}
