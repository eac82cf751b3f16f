/**
 * Hints for users who read a single segment file. Without its partition's folder, a command can't know whether the
 * broker is still writing to the file, or which transactions were aborted.
 *
 * The readers are imported on demand, because most commands end without a hint.
 */
import { problemOf, Refusal, refuse } from '../../core/error-codes.js';
import { openFile } from '../../engine/source/files/stored-file.js';
import type { SegmentArguments } from './segment-argument.js';
import { formatOf } from './segment-format.js';

const TRANSACTIONS_NOTE =
  'note: This Kafka file has transactions, and a scan of one file includes aborted and uncommitted records. ' +
  'For committed records only, scan kafka://HOST:PORT/TOPIC/PARTITION.';

/** Returns a line that suggests `--unsealed`, if the damage at `position` looks like a write in progress. */
export async function unsealedHints(
  file: string,
  options: SegmentArguments,
  position: number | undefined,
): Promise<string[]> {
  if (position === undefined || options.unsealed === true) return [];
  const { looksUnfinishedAt, UNSEALED_HINT } = await import('../inspect/segment-report.js');
  const source = openFile(file);
  try {
    return looksUnfinishedAt(source, formatOf(file, source, options.format), position) ? [UNSEALED_HINT] : [];
  } finally {
    source.close();
  }
}

/**
 * Rethrows an error with {@link unsealedHints} added. Damage before the first examined record is thrown as a refusal.
 */
export async function rethrowWithHints(thrown: unknown, file: string, options: SegmentArguments): Promise<never> {
  const problem = problemOf(thrown);
  const hints = await unsealedHints(file, options, problem.position);
  throw hints.length === 0 ? thrown : new Refusal({ ...problem, detail: [problem.detail, ...hints].join('\n') });
}

/** Returns a note if a Kafka file has transactional records at the offsets `[from, end)`. Reads only batch headers. */
export async function transactionNotes(file: string, from: number, end: number): Promise<string[]> {
  const { withBatchWalk } = await import('../../engine/source/files/kafka/batch-walk.js');
  const folder = { open: () => openFile(file), refuseGone: () => refuse('not_found', `${file} was deleted.`) };
  return withBatchWalk({ folder, segments: [{ baseOffset: 0 }] }, { segment: 0, position: 0 }, (walk) => {
    while (walk.step() && walk.firstOffset < end) {
      if (walk.isTransactional && !walk.isControl && walk.lastOffset >= from) return [TRANSACTIONS_NOTE];
    }
    return [];
  });
}
