/**
 * Computes the time to which a consumer group should rewind after a schema drift (a change in the records' structure).
 * The drift's status, `view change` and `apply` print this time.
 */
import { WALL_CLOCK } from './clock.js';

/** Partitions and producers don't all change at once, and their clocks differ, so a group goes back this much further. */
const MARGIN_MS = 3_600_000;

/**
 * `driftMs` is the timestamp of the first record in the new form. Returns undefined if that timestamp is missing or far
 * in the future, because the records' timestamps then don't say where the drift began.
 */
export function rewindTimeText(driftMs: number): string | undefined {
  const sinceMs = driftMs - MARGIN_MS;
  if (sinceMs <= 0 || sinceMs > WALL_CLOCK.unixMs()) return undefined;
  return new Date(sinceMs).toISOString().replace(/\.\d+/, '');
}
