/**
 * Shares a topic's partitions among the live members of a group (docs/contract/catalog.md §4).
 *
 * Invariants:
 * - A partition has at most one holder. It is free only after its holder gave it up, left, or let its lease run out.
 * - A heartbeat gives partitions only to its own member, so none is given to a member that is already dead.
 * - No time is stored. Each heartbeat writes a new stamp, and a lease has run out once a replica has seen the same stamp
 *   for that long on its own steady clock. So replicas need not agree on the time, and a restart only extends a lease.
 */
import { randomUUID } from 'node:crypto';
import {
  HEARTBEAT_MS_MAX,
  HEARTBEATS_PER_LEASE,
  MEMBERS_MAX,
  MEMBERS_TRACKED,
} from '../../../core/limits/catalog-limits.js';
import type { Clock } from '../../../core/clock.js';
import { refuse } from '../../../core/error-codes.js';
import { RecentlyUsed } from '../../../core/recently-used.js';
import type { GroupMember } from '../../../api/group-status.js';
import type { Assignment } from '../../../api/members.js';
import type { GroupKey, Heartbeat } from '../catalog.js';
import type { Sql, SqlRow } from '../db/database.js';
import { checkIdentity, groupRow } from './groups.js';
import { integerOf, textOf } from '../rows.js';

interface Holder {
  readonly member: string;
  /** The member's partitions, in the order in which it got them. */
  readonly held: readonly number[];
}

const MEMBERS = 'SELECT member, sequence, stamp, lease_ms, held FROM group_members WHERE identity = ?';
const DELETE_MEMBER = 'DELETE FROM group_members WHERE identity = ? AND member = ?';
const SAVE_MEMBER = `INSERT INTO group_members (identity, member, sequence, stamp, lease_ms, held)
  VALUES (?, ?, ?, ?, ?, ?) ON CONFLICT (identity, member) DO UPDATE
  SET sequence = excluded.sequence, stamp = excluded.stamp, lease_ms = excluded.lease_ms, held = excluded.held`;

/** One replica's view of the leases. */
export class Leases {
  readonly #clock: Clock;
  readonly #seen = new RecentlyUsed<{ readonly stamp: string; readonly atMs: number }>(MEMBERS_TRACKED, Infinity);

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** See `Catalog.heartbeat`. */
  async renew(sql: Sql, heartbeat: Heartbeat): Promise<Assignment> {
    const { member, sequence, lease_ms, partitions } = heartbeat;
    const { identity, group } = await groupRow(sql, heartbeat.group);
    checkIdentity(group, { ...group.identity, source_generation: heartbeat.generation });
    const rows = await sql.rows(MEMBERS, identity);
    const own = rows.find((row) => row['member'] === member);
    if (own !== undefined && sequence < integerOf(own, 'sequence')) {
      refuse('conflict', 'A later heartbeat of this member has already arrived.', { field: '/sequence' });
    }
    const { others, hasExpired, nextEndMs } = await this.#expire(
      sql,
      identity,
      rows.filter((row) => row !== own),
    );
    if (others.length >= MEMBERS_MAX) {
      refuse('capacity_exhausted', `A group can have at most ${MEMBERS_MAX} members.`, { limit: MEMBERS_MAX });
    }

    const claimed = new Set(heartbeat.held);
    const held = new Set(heldIn(own).filter((id) => claimed.has(id)));
    const lost = [...claimed].filter((id) => !held.has(id));
    const self = { member, held: [...held] };
    const share = partitions === undefined ? self.held : assignPartitions(self, others, partitions, lost, hasExpired);
    for (const id of share) held.add(id);
    const stamp = randomUUID();
    await sql.run(SAVE_MEMBER, identity, member, sequence, stamp, lease_ms, JSON.stringify([...held]));
    this.#ageMs(identity, member, stamp);
    return {
      partitions: share,
      lost,
      heartbeat_ms: Math.ceil(Math.min(lease_ms / HEARTBEATS_PER_LEASE, HEARTBEAT_MS_MAX, nextEndMs)),
      ...(partitions === undefined ? {} : { partition_count: partitions.length }),
    };
  }

  /** See `Catalog.members`. */
  async live(sql: Sql, key: GroupKey): Promise<GroupMember[]> {
    const { identity } = await groupRow(sql, key);
    const rows = (await sql.rows(MEMBERS, identity)).filter((row) => this.#leftMs(identity, row) > 0);
    return rows.map((row) => ({ member_id: textOf(row, 'member'), partitions: heldIn(row) }));
  }

  /** Removes the members whose leases have run out. Returns the rest, and how soon the next lease could end. */
  async #expire(
    sql: Sql,
    identity: number,
    rows: readonly SqlRow[],
  ): Promise<{ others: Holder[]; hasExpired: boolean; nextEndMs: number }> {
    const others: Holder[] = [];
    let nextEndMs = Infinity;
    for (const row of rows) {
      const member = textOf(row, 'member');
      const leftMs = this.#leftMs(identity, row);
      if (leftMs > 0) {
        others.push({ member, held: heldIn(row) });
        nextEndMs = Math.min(nextEndMs, leftMs);
      } else await sql.run(DELETE_MEMBER, identity, member);
    }
    return { others, hasExpired: others.length < rows.length, nextEndMs };
  }

  #leftMs(identity: number, row: SqlRow): number {
    return integerOf(row, 'lease_ms') - this.#ageMs(identity, textOf(row, 'member'), textOf(row, 'stamp'));
  }

  /** Notes a member's stamp, and returns for how long this replica has known it. */
  #ageMs(identity: number, member: string, stamp: string): number {
    const key = `${identity}/${member}`;
    const seen = this.#seen.get(key);
    if (seen?.stamp === stamp) return this.#clock.nowMs() - seen.atMs;
    this.#seen.set(key, { stamp, atMs: this.#clock.nowMs() }, 0);
    return 0;
  }
}

/**
 * Returns the partitions that a member should read: those it has held longest, then free ones, up to an even share. The
 * members that hold most get the remainder, so that few partitions move. `lost` are partitions that the member still
 * claims but no longer holds. It can't get them back until it stops claiming them.
 *
 * After a lease ran out, the member takes all free partitions and passes the surplus on later. They have been idle for
 * a whole lease, and the members that should get them may be dead too.
 */
function assignPartitions(
  self: Holder,
  others: readonly Holder[],
  partitions: readonly number[],
  lost: readonly number[],
  hasExpired: boolean,
): number[] {
  const existing = new Set(partitions);
  const taken = new Set([...self.held, ...lost, ...others.flatMap(({ held }) => held)]);
  const available = [...self.held.filter((id) => existing.has(id)), ...partitions.filter((id) => !taken.has(id))];
  if (hasExpired) return available;
  const rank = others.filter(({ member, held }) =>
    held.length === self.held.length ? member < self.member : held.length > self.held.length,
  ).length;
  return available.slice(0, Math.ceil((partitions.length - rank) / (others.length + 1)));
}

/** See `Catalog.leave`. */
export async function removeMember(sql: Sql, key: GroupKey, member: string): Promise<void> {
  await sql.run(DELETE_MEMBER, (await groupRow(sql, key)).identity, member);
}

/** Throws `conflict` unless the member holds the partition. Call it in the transaction that stores the offset. */
export async function checkHolder(sql: Sql, identity: number, member: string, partitionId: number): Promise<void> {
  const [row] = await sql.rows('SELECT held FROM group_members WHERE identity = ? AND member = ?', identity, member);
  if (heldIn(row).includes(partitionId)) return;
  refuse(
    'conflict',
    `This member no longer holds partition ${partitionId}. Its next holder continues after the stored offset.`,
    { field: '/member' },
  );
}

function heldIn(row: SqlRow | undefined): number[] {
  return row === undefined ? [] : (JSON.parse(textOf(row, 'held')) as number[]);
}
