/**
 * Makes sure that the listed segments of a Kafka partition have no hole.
 *
 * Compaction leaves gaps between offsets, so a scan can't tell that a whole file is missing. The other names in the
 * folder can. The broker replaces segments in three steps: it names the new files `*.swap`, names the old ones
 * `*.deleted`, and takes `.swap` off the new ones. Between the last two steps, no `.log` file holds their records.
 */
import { refuse } from '../../../core/error-codes.js';
import { fileNameOf, offsetsNamed } from '../segment-name.js';
import { type KafkaFiles, lengthOf, segmentAt } from './batch-walk.js';

/** Refuses with `unavailable` if the broker was replacing or deleting segments while the folder was listed. */
export function checkSettled({ folder, names, segments }: KafkaFiles): void {
  const swapped = names.find((name) => /^\d{20}\.(log|txnindex)\.swap$/.test(name));
  if (swapped !== undefined) {
    refuse('unavailable', `Kafka is replacing segments of this partition (${swapped}). Try again.`, {
      field: '/store',
    });
  }
  const gone = offsetsNamed(names, 'log').find((offset, at) => segments[at]?.baseOffset !== offset);
  if (gone !== undefined) folder.refuseGone(fileNameOf(gone));
}

/** Refuses with `source_corrupt` if a segment after the one at index `from` is lost, and only its `.index` is left. */
export function checkNoneLost(files: KafkaFiles, from: number): void {
  const { folder, names, segments } = files;
  const listed = new Set(segments.map(({ baseOffset }) => baseOffset));
  const [first, last] = [segments[from]!.baseOffset, segments.at(-1)!.baseOffset];
  const lost = offsetsNamed(names, 'index').find((offset) => offset > first && offset < last && !listed.has(offset));
  if (lost === undefined) return;
  // A next segment without an index of its own is this one under a wrong name, which the scan reports.
  if (!names.includes(fileNameOf(segments[segmentAt(files, lost) + 1]!.baseOffset, 'index'))) return;
  // A large folder is listed in several steps, so a file that was renamed meanwhile may be missing from the names.
  if (lengthOf(files, fileNameOf(lost)) !== undefined || lengthOf(files, fileNameOf(lost, 'index')) === undefined) {
    folder.refuseGone(fileNameOf(lost));
  }
  folder.refuseFile(fileNameOf(lost), 'is missing, although its index and the segments around it are there');
}

/**
 * Refuses a read from `start`, which lies below the first segment. Those records are in tiered storage, unless
 * retention has just deleted them: the broker renames the segment first, and writes the new log start a moment later.
 */
export function refuseBelowSegments({ names, segments }: KafkaFiles, start: number): never {
  const offsets = `Offsets ${start} to ${segments[0]!.baseOffset - 1} of this partition`;
  if (offsetsNamed(names, 'log.deleted').some((offset) => offset <= start)) {
    refuse('unavailable', `${offsets} were just deleted or moved to Kafka's tiered storage. Try again.`, {
      field: '/start',
    });
  }
  refuse(
    'unsupported',
    `${offsets} are in Kafka's tiered storage and not in its folder: read them through the broker.`,
    { field: '/start' },
  );
}
