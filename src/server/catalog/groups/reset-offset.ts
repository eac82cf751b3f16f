/**
 * Moves a group's offset forwards or backwards (docs/contract/logs.md §3), for example to read records again or to
 * recover after the log was recreated.
 *
 * Invariants:
 * - A reset always increases the policy generation, even if the offset stays the same. Pages read before the reset can
 *   then no longer be acknowledged.
 * - The old log identity is discarded along with the old offset.
 */
import { refuse } from '../../../core/error-codes.js';
import { OFFSET_MAX } from '../../../core/limits/limits.js';
import { checkPartition, checkRange, checkPartitionCount, readGroupAndOffset, writeOffset } from './acknowledge.js';
import type { Mutation, ResetGroup, ResetTarget, StoredOffset } from '../catalog.js';
import type { Change } from '../change.js';

const SELECT_PROXY_STOP = `SELECT fault_offset FROM group_faults
  WHERE identity = ? AND partition_id = ? AND by_listener = 1 AND is_open = 1 AND is_reset = 0`;

/** Resets the offset. `located` is the target as found in the log (see `Operation.located`). */
export async function resetOffset(
  change: Change,
  { group: key, partition_id, to }: Extract<Mutation, { kind: 'reset_offset' }>,
  located: StoredOffset | null | undefined,
): Promise<ResetGroup> {
  checkPartition(partition_id);
  const next = nextStored(to, located);
  const { row, stored } = await readGroupAndOffset(change.sql, key, partition_id);
  if (stored === null && next !== null) checkPartitionCount(row);

  const generation = change.nextGeneration(row.group.policy_generation);
  const changedAt = change.make();
  await writeOffset(change.sql, row, partition_id, stored, next);
  const [stop] = await change.sql.rows(SELECT_PROXY_STOP, row.identity, partition_id);
  await change.sql.run(
    'UPDATE group_faults SET is_reset = 1 WHERE identity = ? AND partition_id = ?',
    row.identity,
    partition_id,
  );
  await change.sql.run(
    'UPDATE group_identities SET policy_generation = ?, changed_at = ? WHERE identity = ?',
    generation,
    changedAt,
    row.identity,
  );
  return {
    ...row.group,
    policy_generation: generation,
    changed_at: changedAt,
    reset: {
      partition_id,
      ...(stored === null ? {} : { stored_before: stored.offset }),
      ...(next === null ? {} : { stored_offset: next.offset }),
      ...(stop !== undefined && stored === null && next === null ? { stuck_cleared: true } : {}),
    },
  };
}

/** Returns the offset to store. A group resumes after it, or at the oldest retained record if it is null. */
function nextStored(to: ResetTarget, located: StoredOffset | null | undefined): StoredOffset | null {
  if (to === 'earliest') return null;
  if (typeof to === 'object' && 'offset' in to) {
    checkRange('to/offset', to.offset, OFFSET_MAX);
    return to.offset === 0 ? null : { offset: to.offset - 1, log_identity: located?.log_identity ?? null };
  }
  return located === undefined
    ? refuse(
        'invalid_request',
        'A reset to "latest" or a timestamp needs access to the log. Reset to an explicit offset instead.',
        { field: '/to' },
      )
    : located;
}
