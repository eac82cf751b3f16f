/**
 * Hints for users who read a single segment file. Without its partition's folder, a command can't know whether the
 * broker is still writing to the file.
 *
 * The readers are imported on demand, because most commands end without a hint.
 */
import { problemOf, Refusal } from '../../core/error-codes.js';
import { openFile } from '../../engine/source/files/stored-file.js';
import type { SegmentArguments } from './segment-argument.js';
import { formatOf } from './segment-format.js';

/** Returns a line that suggests `--unsealed`, if the damage at `position` looks like a write in progress. */
export async function unsealedHints(
  file: string,
  options: SegmentArguments,
  position: number | undefined,
): Promise<string[]> {
  if (position === undefined || options.unsealed === true) return [];
  const { looksUnfinishedAt, UNSEALED_HINT } = await import('../inspect/segment-report.js');
  using source = openFile(file);
  return looksUnfinishedAt(source, formatOf(file, source, options.format), position) ? [UNSEALED_HINT] : [];
}

/**
 * Rethrows an error with {@link unsealedHints} added. Damage before the first examined record is thrown as a refusal.
 */
export async function rethrowWithHints(thrown: unknown, file: string, options: SegmentArguments): Promise<never> {
  const problem = problemOf(thrown);
  const hints = await unsealedHints(file, options, problem.position);
  throw hints.length === 0 ? thrown : new Refusal({ ...problem, detail: [problem.detail, ...hints].join('\n') });
}
