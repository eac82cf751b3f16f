/**
 * Creates, recreates and finds groups (docs/contract/catalog.md §1). An *identity* is one incarnation of a group: a row
 * of `group_identities`. Recreating the group gives it a new identity.
 *
 * Invariants:
 * - A group has one current identity.
 * - A replaced or deleted identity is never reused, so a late request for it can't affect its successor.
 * - A new identity starts without a binding, offsets or a digest restriction. The old offsets are deleted.
 */
import { refuse } from '../../../core/error-codes.js';
import { isViewKey } from '../../../core/view-key.js';
import type { GroupIdentity, GroupKey, GroupObject, Mutation } from '../catalog.js';
import type { Change } from '../change.js';
import { GROUP_COLUMNS } from '../db/columns.js';
import type { Sql } from '../db/database.js';
import { checkGeneration, checkGroupKey } from '../naming.js';
import { type GroupRow, groupRowOf, textOf } from '../rows.js';
import { refuseMissingView } from '../views/views.js';
import { dropDriftNote } from './drift-notes.js';

export async function createGroup(
  change: Change,
  { group: key, source_generation, group_id: given }: Extract<Mutation, { kind: 'create_group' }>,
): Promise<GroupObject> {
  const { sql } = change;
  checkGroupKey(key);
  checkGeneration(source_generation);
  if (given !== undefined && (!Number.isSafeInteger(given) || given < 0)) {
    refuse('invalid_request', `group_id must be a whole number from 0 to 2^53-1, not ${given}.`, {
      field: '/group_id',
    });
  }
  const current = await findGroupRow(sql, key);
  if (current !== undefined) {
    const { identity } = current.group;
    const isSame =
      identity.source_generation === source_generation && (given ?? identity.group_id) === identity.group_id;
    if (isSame) return current.group;
  }
  if (given !== undefined && (await wasIdentity(sql, key, source_generation, given))) {
    refuse(
      'conflict',
      `An earlier group with this name had the id ${given}, and ids cannot be reused. Choose another group_id ` +
        'or leave it out.',
      {
        field: '/group_id',
      },
    );
  }
  if (current === undefined) await checkCanAddGroup(change, key);
  return (await beginIdentity(change, key, source_generation, current, given)).group;
}

/** Throws if the limit on groups and views is reached, or if the topic would be both a view and a topic with groups. */
export async function checkCanAddGroup(change: Change, { stream, topic, group }: GroupKey): Promise<void> {
  const isView = isViewKey({ group });
  const [other] = await change.sql.rows(
    `SELECT group_name FROM group_identities
      WHERE stream = ? AND topic = ? AND group_name ${isView ? '<>' : '='} '' AND is_current = 1 LIMIT 1`,
    stream,
    topic,
  );
  if (other !== undefined) {
    const detail = isView
      ? `A view would ignore the group ${stream}/${topic}/${textOf(other, 'group_name')}. Delete it, or choose another name.`
      : `${topic} is a view, and gives every group the same records. Change the view, or create another one.`;
    refuse('conflict', detail);
  }
  change.limit('group_identities', change.counters.group_identities + 1, 'groups and views');
}

/** Creates a new identity for the group, replacing `current`. It refuses nothing, so it may follow other writes. */
export async function beginIdentity(
  change: Change,
  key: GroupKey,
  generation: string,
  current: GroupRow | undefined,
  givenId?: number,
): Promise<GroupRow> {
  const { sql, counters } = change;
  const changedAt = change.make();
  if (current === undefined) counters.group_identities += 1;
  else await endIdentity(change, current);
  await sql.run(
    'INSERT INTO group_identities (identity, stream, topic, group_name, source_generation, group_id, is_current, ' +
      'policy_generation, partitions, changed_at) VALUES (?, ?, ?, ?, ?, ?, 1, 1, 0, ?)',
    (counters.last_identity += 1),
    key.stream,
    key.topic,
    key.group,
    generation,
    givenId ?? (await nextGroupId(change)),
    changedAt,
  );
  return groupRow(sql, key);
}

/** Ends the current identity of a group, with its members, its offsets and its binding. */
export async function endIdentity(change: Change, { identity }: GroupRow): Promise<void> {
  await dropDriftNote(change.sql, identity);
  await change.sql.run('DELETE FROM group_members WHERE identity = ?', identity);
  await change.sql.run('DELETE FROM group_places WHERE identity = ?', identity);
  await change.sql.run('DELETE FROM group_skips WHERE identity = ?', identity);
  await change.sql.run('DELETE FROM group_faults WHERE identity = ?', identity);
  await change.sql.run('DELETE FROM stored_offsets WHERE identity = ?', identity);
  await change.sql.run(
    'UPDATE group_identities SET is_current = 0, filter_id = NULL, revision = NULL, digest = NULL, ' +
      'bound_at_micros = NULL, ran_selection = NULL, ran_digest = NULL, partitions = 0, changed_at = ? ' +
      'WHERE identity = ?',
    change.make(),
    identity,
  );
}

/** Returns the row of a group's current identity. Throws `not_found` if the group doesn't exist. */
export async function groupRow(sql: Sql, key: GroupKey): Promise<GroupRow> {
  return (await findGroupRow(sql, key)) ?? refuseMissing(key);
}

/** The group of a topic whose current identity has this id. */
export async function groupWithId(
  sql: Sql,
  { stream, topic }: Pick<GroupKey, 'stream' | 'topic'>,
  groupId: number,
): Promise<GroupObject> {
  const [row, another] = await sql.rows(
    `SELECT ${GROUP_COLUMNS} FROM group_identities g
      WHERE group_id = ? AND stream = ? AND topic = ? AND group_name <> '' AND is_current = 1 LIMIT 2`,
    groupId,
    stream,
    topic,
  );
  if (row === undefined) refuse('not_found', `No group of ${stream}/${topic} has the id ${groupId}.`);
  if (another !== undefined)
    refuse('conflict', `Several groups of ${stream}/${topic} have the id ${groupId}. Use the group's name instead.`);
  return groupRowOf(row).group;
}

/** Throws `not_found` for a group or a view. */
export function refuseMissing({ stream, topic, group }: GroupKey): never {
  if (isViewKey({ group })) refuseMissingView(topic);
  refuse('not_found', `There is no group ${stream}/${topic}/${group}. Check the name, or create the group first.`);
}

/**
 * Checks that a request means this identity. Throws `source_changed` for another generation, `conflict` for another id.
 */
export function checkIdentity({ identity }: GroupObject, expected: GroupIdentity | undefined): void {
  if (expected === undefined) return;
  if (expected.source_generation !== identity.source_generation) {
    refuse(
      'source_changed',
      `The group belongs to another generation of its source, not "${expected.source_generation}". Send the ` +
        "group's generation, or recreate the group for the new one.",
      {
        given: expected.source_generation,
      },
    );
  }
  if (expected.group_id !== identity.group_id) {
    refuse(
      'conflict',
      `The group was recreated: its id is ${identity.group_id}, not ${expected.group_id}. Fetch the group again.`,
      { given: expected.group_id },
    );
  }
}

/** Like {@link groupRow}, but returns undefined if the group doesn't exist. */
export async function findGroupRow(sql: Sql, { stream, topic, group }: GroupKey): Promise<GroupRow | undefined> {
  const [row] = await sql.rows(
    `SELECT ${GROUP_COLUMNS} FROM group_identities g WHERE stream = ? AND topic = ? AND group_name = ? AND is_current = 1`,
    stream,
    topic,
    group,
  );
  return row === undefined ? undefined : groupRowOf(row);
}

async function wasIdentity(sql: Sql, key: GroupKey, generation: string, groupId: number): Promise<boolean> {
  const rows = await sql.rows(
    'SELECT identity FROM group_identities WHERE stream = ? AND topic = ? AND group_name = ? AND ' +
      'source_generation = ? AND group_id = ?',
    key.stream,
    key.topic,
    key.group,
    generation,
    groupId,
  );
  return rows.length > 0;
}

/** Allocates a group id, skipping those that brokers supplied. The counter only grows, so each is skipped once. */
async function nextGroupId({ sql, counters }: Change): Promise<number> {
  do {
    counters.last_group_id += 1;
  } while (
    (await sql.rows('SELECT identity FROM group_identities WHERE group_id = ? LIMIT 1', counters.last_group_id))
      .length > 0
  );
  return counters.last_group_id;
}
