/**
 * Tells whether a replica of 0.6.0 or earlier may still serve this catalog (docs/operating/upgrades/0.7.0.md).
 *
 * Those replicas don't announce themselves. But every two seconds, each closes the rows of `group_faults` whose group
 * has moved past the faulty record. So we insert such a row for a dummy group (the *probe*), which later releases leave
 * open. If the probe stays open, no earlier replica runs. That works on both databases, behind a connection pooler, and
 * after a rollback.
 */
import { EARLIER_REPLICAS_PROBE_MS, EARLIER_REPLICAS_QUIET_MS } from '../../../core/limits/start-limits.js';
import type { Database } from '../db/database.js';
import { integerOf } from '../rows.js';
import type { EarlierReplicas } from './start-note.js';

/** The row id of the dummy group. The ids of real groups begin at 1. */
export const PROBE_IDENTITY = 0;

const SELECT_PROBE = `SELECT f.is_open, f.fault_offset, f.at_micros FROM catalog_upgrades u
  LEFT JOIN group_faults f ON f.identity = ${PROBE_IDENTITY}`;
const ADD_GROUP = `INSERT INTO group_identities (identity, stream, topic, group_name, source_generation, group_id,
    is_current, policy_generation, partitions, changed_at)
  VALUES (${PROBE_IDENTITY}, '', '', 'winnow-upgrade-probe', '', 0, 0, 1, 0, 0) ON CONFLICT (identity) DO NOTHING`;
const OPEN_PROBE = `INSERT INTO group_faults (identity, partition_id, fault_offset, reason, at_micros, filter_id,
    revision, is_open, is_reset)
  VALUES (${PROBE_IDENTITY}, 0, 0, 'upgrade_probe', ?, 0, 0, 1, 1)
  ON CONFLICT (identity, partition_id) DO UPDATE SET is_open = 1, at_micros = excluded.at_micros, fault_offset = 0`;
/**
 * The probe's `fault_offset` counts the ms for which it has stayed open. The count grows only by successful writes,
 * because during a database outage an earlier replica couldn't close the probe.
 */
const ADD_QUIET_TIME = `UPDATE group_faults SET fault_offset = fault_offset + ?, at_micros = ?
  WHERE identity = ${PROBE_IDENTITY} AND at_micros = ?`;

/** Call this regularly, because it also reopens a probe that was closed. */
export async function probeEarlierReplicas(
  database: Pick<Database, 'read' | 'write'>,
  nowMs: number,
): Promise<EarlierReplicas> {
  const [probe] = await database.read((sql) => sql.rows(SELECT_PROBE));
  if (probe === undefined) return 'none';
  if (probe['is_open'] === 1) {
    if (integerOf(probe, 'fault_offset') >= EARLIER_REPLICAS_QUIET_MS) return 'gone';
    const lastMicros = integerOf(probe, 'at_micros');
    const quietMs = Math.min(nowMs - lastMicros / 1000, EARLIER_REPLICAS_PROBE_MS);
    if (quietMs > 0) await database.write((sql) => sql.run(ADD_QUIET_TIME, quietMs, nowMs * 1000, lastMicros));
    return 'possible';
  }
  await database.write(async (sql) => {
    await sql.run(ADD_GROUP);
    await sql.run(OPEN_PROBE, nowMs * 1000);
  });
  return 'possible';
}
