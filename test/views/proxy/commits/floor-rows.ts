/** Writes a row of `group_starts` as releases 0.6.0 to 0.9.0 did. */
import type { Sql } from '../../../../src/server/catalog/db/database.js';

export interface FloorRow {
  readonly owner: string;
  readonly topic: string;
  readonly partition?: number;
  readonly client: string;
  readonly software: string;
  readonly state: string;
  readonly floor: number;
  /** Undefined for 0.6.0, which has no column `facts`. */
  readonly evidence?: string;
  readonly resumes?: boolean;
  /** False until the member's OffsetFetch has reached that release. */
  readonly isAsked?: boolean;
  readonly untilMs?: number;
  readonly openMs?: number;
}

export async function insertFloorRow(sql: Sql, row: FloorRow): Promise<void> {
  const { owner, topic, partition = 0, client, software, state, floor, evidence, untilMs = 0, openMs = 0 } = row;
  const facts = { start: 0, evidence, recovery: 'reset', asksForEnd: 'second', noted: `assignment ${state}` };
  const values = [owner, topic, partition, client, software, state, floor, floor];
  const flagsAndTimes = [Number(row.resumes ?? false), Number(row.isAsked ?? true), untilMs, openMs];
  await sql.run(
    `INSERT INTO group_starts (owner, topic, partition_id, id, client, software, state, floor_offset, end_offset, is_hint,
      is_asked, until_ms, open_ms, facts) VALUES (?, ?, ?, 'assignment', ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)`,
    ...values,
    ...flagsAndTimes,
    evidence === undefined ? null : JSON.stringify(facts),
  );
}
