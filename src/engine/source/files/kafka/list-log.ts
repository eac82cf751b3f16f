/**
 * Lists the segments of a Kafka partition that a scan must read, and works out which records are visible.
 *
 * Every read ends at the high watermark. A read of committed records also ends at the last stable offset, and gets the
 * list of aborted transactions. Listing a large log may take several turns (worker tasks, each with a time limit).
 */
import { refuse } from '../../../../core/error-codes.js';
import { ABORTED_TRANSACTIONS_MAX } from '../../../../core/limits/read-limits.js';
import type { AbortedTransaction } from '../../../segment/frame.js';
import { AbortedBatches } from '../../../segment/kafka/transactions.js';
import type { FileFolder } from '../file-folder.js';
import type {
  BatchMark,
  ListedLog,
  ListedSegment,
  PartitionName,
  PartitionSeen,
  WantedRecords,
} from '../listed-partition.js';
import { fileNameOf, offsetsNamed } from '../segment-name.js';
import { readAborted, refuseTooManyAborted } from './aborted-transactions.js';
import { type BatchLocation, type BatchWalk, type KafkaFiles, lengthOf, segmentAt } from './batch-walk.js';
import { type LogFacts, readLogFacts } from './log-facts.js';
import { findOpenTransactions, refuseDamage } from './open-transactions.js';
import { locateLastBatch, locateBatchByOffset, locateBatchByTime } from './places.js';

export interface LogListing {
  readonly seen: PartitionSeen;
  /** Absent if the turn was over before everything was known. */
  readonly found?: { readonly log: ListedLog; readonly segments: readonly ListedSegment[] };
}

/**
 * Lists a log, continuing from `seen` until `isOver`. `store` is the folder above the partitions. Refuses with
 * `unsupported` if the start is only in tiered storage, `source_corrupt` if damage hides which records are visible, and
 * `unavailable` while the broker replaces or rebuilds files.
 */
export function listLog(
  files: KafkaFiles,
  store: FileFolder,
  name: PartitionName,
  wanted: WantedRecords,
  seen: PartitionSeen,
  isOver: () => boolean,
): LogListing {
  checkSettled(files);
  const { facts, tail } = readLogFacts(files, store, name, seen.tail, isOver);
  let known = tail === undefined ? seen : { ...seen, tail };
  if (facts === undefined) return { seen: known };
  let visibleEnd = facts.highWatermark;
  let unknownFrom: BatchLocation | undefined;
  let aborted: readonly AbortedTransaction[] = [];
  if (wanted.isolation === 'committed') {
    const { isDone, damage, ...transactions } = findOpenTransactions(files, visibleEnd, seen.transactions, isOver);
    known = { ...known, transactions };
    unknownFrom = damage;
    if (!isDone) return { seen: known };
    for (const { firstOffset } of transactions.open) visibleEnd = Math.min(visibleEnd, firstOffset);
    // The broker may forget a transaction whose records were deleted.
    const { lastAborted } = transactions;
    const lastMarker =
      lastAborted !== undefined && lastAborted.firstOffset >= facts.start ? lastAborted.lastOffset : -1;
    // Read these last: the broker lists an aborted transaction before it moves the stable offset past it.
    aborted = readAborted(files, lowestOffset(wanted), lastMarker);
  }
  visibleEnd = Math.max(visibleEnd, facts.start);
  const heldBack = Math.min(facts.highWatermark, facts.end) - visibleEnd;
  const log: ListedLog = {
    ...(facts.topicId === undefined ? {} : { topicId: facts.topicId }),
    start: facts.start,
    end: facts.end,
    visibleEnd,
    ...(heldBack > 0 && { heldBack }),
  };
  const startLocation = locateStart(files, log, wanted, aborted, seen.time, isOver);
  if ('checksum' in startLocation) return { seen: { ...known, time: startLocation } };
  // A scan that starts after the damage would never meet it, and would deliver records of open transactions.
  if (unknownFrom !== undefined && isBefore(unknownFrom, startLocation)) refuseDamage(files, unknownFrom);
  checkNoneLost(files, startLocation.segment);
  return { seen: known, found: { log, segments: segmentsFrom(files, startLocation, log, facts, aborted) } };
}

function isBefore(a: BatchLocation, b: BatchLocation): boolean {
  return (a.segment - b.segment || a.position - b.position) < 0;
}

/** No filter starts below this offset. One that starts by time or at the last record may start anywhere. */
function lowestOffset({ offset = 0, timestamp, isLast }: WantedRecords): number {
  return timestamp !== undefined || isLast === true ? 0 : offset;
}

/** Returns a location at or before the first wanted record, or the search's progress if the turn ended first. */
function locateStart(
  files: KafkaFiles,
  { start, visibleEnd }: ListedLog,
  wanted: WantedRecords,
  aborted: readonly AbortedTransaction[],
  time: BatchMark | undefined,
  isOver: () => boolean,
): BatchLocation | BatchMark {
  const first = files.segments[0]!.baseOffset;
  const isInTiers = start < first;
  const offset = wanted.offset === undefined ? undefined : Math.max(wanted.offset, start);
  // Timestamps needn't ascend, so a search by time may also need the records that are only in tiered storage.
  if (isInTiers && (wanted.timestamp !== undefined || (offset ?? first) < first)) refuseBelowSegments(files, start);
  const candidates = offset === undefined ? [] : [locateBatchByOffset(files, offset)];
  if (wanted.isLast === true) {
    const abortedBatches = new AbortedBatches(aborted);
    const isVisible = (walk: BatchWalk): boolean =>
      walk.recordCount > 0 &&
      !walk.isControl &&
      walk.lastOffset >= start &&
      !(walk.isTransactional && abortedBatches.has(walk.producerId, walk.firstOffset));
    const last = locateLastBatch(files, visibleEnd, isVisible, isOver);
    if (last === undefined && isInTiers) refuseBelowSegments(files, start);
    candidates.push(last ?? { segment: 0, position: 0 });
  }
  if (wanted.timestamp !== undefined) {
    const found = locateBatchByTime(files, wanted.timestamp, time, isOver);
    if ('checksum' in found) return found;
    candidates.push(found);
  }
  return candidates.reduce((a, b) => (isBefore(b, a) ? b : a));
}

/**
 * Returns the segments from `startLocation` to the visible end. The first is always included, as it shows how far the log goes.
 */
function segmentsFrom(
  { segments }: KafkaFiles,
  startLocation: BatchLocation,
  { visibleEnd }: ListedLog,
  { lastSegmentBytes, isLastFinished }: LogFacts,
  aborted: readonly AbortedTransaction[],
): ListedSegment[] {
  let abortedCount = 0;
  const listed: ListedSegment[] = [];
  for (let at = startLocation.segment; at < segments.length; at += 1) {
    const file = segments[at]!;
    const { baseOffset } = file;
    if (at > startLocation.segment && baseOffset >= visibleEnd) break;
    const next = segments[at + 1];
    const touching = aborted.filter(
      ({ firstOffset, lastOffset }) => lastOffset >= baseOffset && firstOffset < (next?.baseOffset ?? Infinity),
    );
    abortedCount += touching.length;
    if (abortedCount > ABORTED_TRANSACTIONS_MAX) refuseTooManyAborted();
    listed.push({
      ...file,
      length: next === undefined ? lastSegmentBytes : file.length,
      // A scan takes a broken batch for damage in a sealed file, and for an unfinished write in any other.
      isSealed: next !== undefined || isLastFinished,
      ...(next === undefined ? {} : { endsBefore: next.baseOffset }),
      ...(at === startLocation.segment && startLocation.position > 0 ? { startsAt: startLocation.position } : {}),
      ...(touching.length === 0 ? {} : { aborted: touching }),
    });
  }
  return listed;
}

/**
 * Refuses with `unavailable` if the broker was replacing or deleting segments while the folder was listed.
 *
 * Compaction leaves gaps between offsets, so a scan can't tell that a whole file is missing. The other names in the
 * folder can. The broker replaces segments in three steps: it names the new files `*.swap`, names the old ones
 * `*.deleted`, and takes `.swap` off the new ones. Between the last two steps, no `.log` file has their records.
 */
function checkSettled({ folder, names, segments }: KafkaFiles): void {
  const swapped = names.find((name) => /^\d{20}\.(log|txnindex)\.swap$/.test(name));
  if (swapped !== undefined) {
    refuse('unavailable', `Kafka is replacing segments of this partition (${swapped}). Try again.`, {
      field: '/store',
    });
  }
  const deletedOffset = offsetsNamed(names, 'log').find((offset, at) => segments[at]?.baseOffset !== offset);
  if (deletedOffset !== undefined) folder.refuseGone(fileNameOf(deletedOffset));
}

/** Refuses with `source_corrupt` if a segment after the one at index `from` is lost, and only its `.index` is left. */
function checkNoneLost(files: KafkaFiles, from: number): void {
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
function refuseBelowSegments({ names, segments }: KafkaFiles, start: number): never {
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
