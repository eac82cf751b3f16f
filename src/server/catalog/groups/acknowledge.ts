/**
 * Stores and reads the offsets of groups (docs/contract/catalog.md §4, docs/contract/logs.md §3).
 *
 * Invariants:
 * - An acknowledgment never moves an offset back.
 * - It is accepted only for the group identity, policy and mode under which the page was read. Otherwise an old filter
 *   could skip records that the new one selects.
 * - A partition without an offset has no row. That is different from offset 0.
 *
 * Each offset is stored with the identity of its log. An acknowledgment that includes an identity replaces it. Older
 * clients send none, and then the stored identity is kept. That works for both brokers:
 * - Kafka's identity is the topic id, which is valid for every offset. A recreated topic has a different id.
 * - Iggy's identity describes one record, say the one at offset 120. That record stays the same while the offset moves
 *   on to 500. After a purge, the next read finds a different record there. Once retention has deleted record 120, the
 *   read switches to the record at the stored offset (`adoptIdentity`).
 *
 * Clearing the identity would hide a recreated log from the next read, and computing a new one would need the log.
 * Neither case refuses a consumer that stays in the same log.
 */
import { OFFSETS_PER_GROUP_MAX } from '../../../core/limits/catalog-limits.js';
import { refuse } from '../../../core/error-codes.js';
import { OFFSET_MAX } from '../../../core/limits/limits.js';
import { areOfTwoLogs } from '../../../core/log-identity.js';
import type { Acknowledgment, GroupKey, GroupObject, LogFinding, StoredOffset } from '../catalog.js';
import { GROUP_COLUMNS } from '../db/columns.js';
import type { Sql, SqlRow } from '../db/database.js';
import { checkIdentity, groupRow, refuseMissing } from './groups.js';
import { checkHolder } from './members.js';
import { checkLogIdentity } from '../naming.js';
import { type GroupRow, groupRowOf, integerOf, textOf } from '../rows.js';

const PARTITION_ID_MAX = 2 ** 32 - 1;

const SELECT_GROUP_AND_OFFSET = `SELECT ${GROUP_COLUMNS}, o.stored_offset, o.log_identity FROM group_identities g
  LEFT JOIN stored_offsets o ON o.identity = g.identity AND o.partition_id = ?
  WHERE g.stream = ? AND g.topic = ? AND g.group_name = ? AND g.is_current = 1`;

/** Stores an offset unless a higher one is already stored. Returns the resulting offset. */
export async function storeOffset(sql: Sql, acknowledgment: Acknowledgment): Promise<number> {
  const { partition_id, offset, generation, group_id, member, log_identity = null } = acknowledgment;
  checkPartition(partition_id);
  checkRange('offset', offset, OFFSET_MAX);
  if (log_identity !== null) checkLogIdentity(log_identity);
  const { row, stored } = await readGroupAndOffset(sql, acknowledgment.group, partition_id);
  checkIdentity(row.group, { source_generation: generation, group_id });
  checkPolicy(row.group, acknowledgment);
  if (member !== undefined) await checkHolder(sql, row.identity, member, partition_id);
  const known = stored?.log_identity ?? null;
  if (known !== null && log_identity !== null && areOfTwoLogs(known, log_identity)) {
    refuse(
      'source_changed',
      `The page comes from the log ${log_identity}, but offset ${stored!.offset} was stored for another log ` +
        `(${known}). Reset the group's offset first.`,
      { field: '/log_identity' },
    );
  }
  if (stored === null) checkPartitionCount(row);
  else if (stored.offset >= offset) return stored.offset;
  await writeOffset(sql, row, partition_id, stored, { offset, log_identity: log_identity ?? known });
  return offset;
}

/**
 * Replaces a partition's `stored` offset with `next`. `null` means no offset. Call {@link checkPartitionCount} before
 * adding a partition.
 */
export async function writeOffset(
  sql: Sql,
  { identity }: Pick<GroupRow, 'identity'>,
  partitionId: number,
  stored: StoredOffset | null,
  next: StoredOffset | null,
): Promise<void> {
  if (stored !== null && next !== null) {
    await sql.run(
      'UPDATE stored_offsets SET stored_offset = ?, log_identity = ? WHERE identity = ? AND partition_id = ?',
      next.offset,
      next.log_identity,
      identity,
      partitionId,
    );
    return;
  }
  if (stored === null && next === null) return;
  if (next === null) {
    await sql.run('DELETE FROM stored_offsets WHERE identity = ? AND partition_id = ?', identity, partitionId);
  } else {
    await sql.run(
      'INSERT INTO stored_offsets (identity, partition_id, stored_offset, log_identity) VALUES (?, ?, ?, ?)',
      identity,
      partitionId,
      next.offset,
      next.log_identity,
    );
  }
  const change = next === null ? -1 : 1;
  await sql.run('UPDATE group_identities SET partitions = partitions + ? WHERE identity = ?', change, identity);
}

/** Throws `capacity_exhausted` if the group can't store an offset for one more partition. */
export function checkPartitionCount({ partitions }: Pick<GroupRow, 'partitions'>): void {
  if (partitions < OFFSETS_PER_GROUP_MAX) return;
  refuse(
    'capacity_exhausted',
    `A group can store offsets for at most ${OFFSETS_PER_GROUP_MAX} partitions. Reset unused partitions to ` +
      '"earliest" to remove their offsets.',
    {
      limit: OFFSETS_PER_GROUP_MAX,
      given: partitions + 1,
      retryable: false,
    },
  );
}

/** See `Catalog.adoptIdentity`. */
export async function adoptIdentity(sql: Sql, finding: LogFinding): Promise<void> {
  const { group, partition_id, stored, log_identity } = finding;
  checkLogIdentity(log_identity);
  await sql.run(
    `UPDATE stored_offsets SET log_identity = ?
      WHERE partition_id = ? AND stored_offset = ? AND log_identity IS NOT DISTINCT FROM ? AND identity = (
        SELECT identity FROM group_identities WHERE stream = ? AND topic = ? AND group_name = ? AND is_current = 1)`,
    log_identity,
    partition_id,
    stored.offset,
    stored.log_identity,
    group.stream,
    group.topic,
    group.group,
  );
}

/** Returns a partition's stored offset, or null if it has none. */
export async function readOffset(sql: Sql, key: GroupKey, partitionId: number): Promise<StoredOffset | null> {
  return (await readGroupAndOffset(sql, key, partitionId)).stored;
}

/** Returns a group and its stored offset for one partition. Throws `not_found` for an unknown group. */
export async function readGroupAndOffset(
  sql: Sql,
  key: GroupKey,
  partitionId: number,
): Promise<{ readonly row: GroupRow; readonly stored: StoredOffset | null }> {
  const [row] = await sql.rows(SELECT_GROUP_AND_OFFSET, partitionId, key.stream, key.topic, key.group);
  return row === undefined ? refuseMissing(key) : { row: groupRowOf(row), stored: storedOf(row) };
}

export function storedOf(row: SqlRow): StoredOffset | null {
  if (row['stored_offset'] === null) return null;
  const log_identity = row['log_identity'] === null ? null : textOf(row, 'log_identity');
  return { offset: integerOf(row, 'stored_offset'), log_identity };
}

/** Returns all stored offsets of a group, sorted by partition. */
export async function readOffsets(sql: Sql, key: GroupKey): Promise<ReadonlyMap<number, number>> {
  const { identity } = await groupRow(sql, key);
  const rows = await sql.rows(
    'SELECT partition_id, stored_offset FROM stored_offsets WHERE identity = ? ORDER BY partition_id',
    identity,
  );
  return new Map(rows.map((row) => [integerOf(row, 'partition_id'), integerOf(row, 'stored_offset')]));
}

/** Throws `conflict` if the page is diagnostic or was read under a different policy. */
function checkPolicy(group: GroupObject, { mode, policy_generation, digest }: Acknowledgment): void {
  if (mode === 'diagnostic') {
    refuse(
      'conflict',
      'A diagnostic page cannot be acknowledged, because it may lag behind its source. Read again without ' +
        '"diagnostic".',
      { field: '/mode' },
    );
  }
  if (policy_generation !== group.policy_generation) {
    refuse(
      'conflict',
      `The group's policy changed: its generation is ${group.policy_generation}, not ${policy_generation}. ` +
        'Read again before you acknowledge.',
      {
        field: '/policy_generation',
        given: policy_generation,
      },
    );
  }
  const { binding } = group;
  if (mode !== (binding === undefined ? 'unfiltered' : 'filtered')) {
    refuse(
      'conflict',
      `The mode "${mode}" does not match the group's policy. Read again and send the mode from that page.`,
      { field: '/mode' },
    );
  }
  if (digest !== undefined && digest.toLowerCase() !== binding?.digest) {
    refuse('conflict', 'The group now uses a different filter. Read again before you acknowledge.', {
      field: '/digest',
    });
  }
}

export function checkPartition(partitionId: number): void {
  checkRange('partition_id', partitionId, PARTITION_ID_MAX);
}

/** Throws `invalid_request` unless `given` is an integer from 0 to `highest`. */
export function checkRange(field: string, given: number, highest: number): void {
  if (Number.isInteger(given) && given >= 0 && given <= highest) return;
  refuse('invalid_request', `${field} must be a whole number from 0 to ${highest}, not ${given}.`, {
    field: `/${field}`,
  });
}
