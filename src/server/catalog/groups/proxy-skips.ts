/**
 * Stores the records that an operator has skipped for groups that read through the Kafka proxy
 * (docs/contract/kafka-progress.md "Faults and large records"). Kafka stores these groups' offsets, so a skip can't
 * advance an offset. Instead, it permits the proxy to drop that record if the filter can't evaluate it.
 */
import { refuse } from '../../../core/error-codes.js';
import { SKIPS_PER_GROUP_MAX } from '../../../core/limits/fetch-limits.js';
import { isViewKey } from '../../../core/view-key.js';
import type { GroupFault } from '../../../api/group-status.js';
import type { PartitionOffset } from '../catalog.js';
import type { Sql } from '../db/database.js';
import { type GroupRow, integerOf } from '../rows.js';

export async function isSkipped(
  sql: Sql,
  identity: number,
  { partition_id, offset }: PartitionOffset,
): Promise<boolean> {
  const select = 'SELECT sequence FROM group_skips WHERE identity = ? AND partition_id = ? AND skipped_offset = ?';
  return (await sql.rows(select, identity, partition_id, offset)).length > 0;
}

/** Throws unless the record is `stuck`, the fault that now stops the group in that partition. */
export async function saveSkip(
  sql: Sql,
  { identity, group }: GroupRow,
  record: PartitionOffset,
  stuck: GroupFault | undefined,
): Promise<void> {
  const { partition_id, offset } = record;
  const refused = `Record ${offset} of partition ${partition_id} was not skipped`;
  const [who, whose] = isViewKey(group) ? ['view', "this view's groups"] : ['group', 'this group'];
  const advice = `Kafka has the offsets of ${whose}, so move them with its tools.`;
  if (stuck?.offset !== offset) {
    const state =
      stuck === undefined
        ? `is not stuck there. ${advice}`
        : `is stuck at ${stuck.offset}. Only that record can be skipped.`;
    refuse('conflict', `${refused}, because the ${who} ${state}`, { field: '/offset' });
  }
  if (stuck.reason === 'source_corrupt')
    refuse('source_corrupt', `${refused}, because its batch can't be read. ${advice}`);
  await addSkip(sql, identity, record);
}

/** Lets the proxy drop a record that isn't skipped yet, if it stops the filter now or later. */
export async function addSkip(sql: Sql, identity: number, record: PartitionOffset): Promise<void> {
  const { partition_id, offset } = record;
  const [last] = await sql.rows(
    'SELECT COALESCE(MAX(sequence), 0) AS sequence FROM group_skips WHERE identity = ?',
    identity,
  );
  const sequence = integerOf(last!, 'sequence') + 1;
  await sql.run(
    'INSERT INTO group_skips (identity, partition_id, skipped_offset, sequence) VALUES (?, ?, ?, ?)',
    identity,
    partition_id,
    offset,
    sequence,
  );
  await sql.run(
    'DELETE FROM group_skips WHERE identity = ? AND sequence <= ?',
    identity,
    sequence - SKIPS_PER_GROUP_MAX,
  );
  await passFault(sql, identity, record);
}

/** Marks the proxy's fault at this record as resolved, so that the group no longer counts as stuck there. */
export async function passFault(sql: Sql, identity: number, { partition_id, offset }: PartitionOffset): Promise<void> {
  await sql.run(
    'UPDATE group_faults SET is_reset = 1 WHERE identity = ? AND partition_id = ? AND fault_offset = ? AND by_listener = 1',
    identity,
    partition_id,
    offset,
  );
}
