/**
 * Reads from a Kafka partition's files where its log starts and ends, its high watermark and its topic id.
 *
 * If a file is unreadable and a guess could show a record that the broker hides, the read is refused with the file's
 * name.
 */
import { refuse } from '../../../../core/error-codes.js';
import { OFFSET_MAX } from '../../../../core/limits/limits.js';
import {
  type LeaderEpoch,
  readLeaderEpochs,
  readOffsetCheckpoint,
  readTopicId,
} from '../../../segment/kafka/side-files.js';
import type { FileFolder } from '../file-folder.js';
import type { BatchMark, PartitionName } from '../listed-partition.js';
import { fileNameOf } from '../segment-name.js';
import { type KafkaFiles, withBatchWalk } from './batch-walk.js';
import { locateBatchByMark, locateBatchByOffset } from './places.js';

/** The largest Kafka checkpoint file: enough for 40,000 partitions with names of 90 characters. */
const CHECKPOINT_BYTES_MAX = 4 * 1024 * 1024;

export interface LogFacts {
  /** 22 characters of base64url. Absent if the broker is older than such ids (Kafka 2.8). */
  readonly topicId?: string;
  /**
   * Lowest offset that exists. It is below the first segment if older ones are in tiered storage, and inside it if
   * records were deleted.
   */
  readonly start: number;
  /** The offset after the last complete batch, or the high watermark if the tail is broken. */
  readonly end: number;
  /** The length of the newest segment up to `end`. */
  readonly lastSegmentBytes: number;
  /** True if the broker has finished writing those bytes, so that a broken batch among them is damage. */
  readonly isLastFinished: boolean;
  /** The offset after the last record that all replicas have, as of a few seconds ago. */
  readonly highWatermark: number;
}

/** The result of one turn: a worker task that runs until `isOver` returns true. */
export interface FactsRead {
  /** Absent if the turn was over before the end of the log was found. */
  readonly facts?: LogFacts;
  /** The batch from which the next turn or request may continue to look for the end of the log. */
  readonly tail: BatchMark | undefined;
}

const UNREADABLE = 'is cut, damaged or of an unknown version';

/** `store` is the folder above the partitions. Refuses `source_corrupt` with the name of a file that can't be read. */
export function readLogFacts(
  files: KafkaFiles,
  store: FileFolder,
  { topic, partition }: PartitionName,
  seen: BatchMark | undefined,
  isOver: () => boolean,
): FactsRead {
  /** Undefined without the file, null if it doesn't name the partition. */
  const checkpoint = (name: string): number | null | undefined => {
    const text = store.readText(name, CHECKPOINT_BYTES_MAX);
    if (text === undefined) return undefined;
    // The broker creates each checkpoint as an empty file, and fills it up to half a minute later.
    if (text === '') return null;
    const offset = readOffsetCheckpoint(text, topic, partition);
    return offset === undefined ? store.refuseFile(name, UNREADABLE) : offset;
  };
  // Read this before the log, so that the log has every batch that it covers.
  const replicated = checkpoint('replication-offset-checkpoint');
  const deletedBelow = checkpoint('log-start-offset-checkpoint') ?? 0;
  const { tail, mark } = readTail(files, seen, isOver);
  if (tail === undefined) return { tail: mark };
  const replicatedEnd = replicated ?? 0;
  // A batch below the high watermark was completely written, so it can't be a write in progress.
  const isTailBroken = tail.wholeBytes < tail.fileBytes && tail.end < replicatedEnd;
  if (isTailBroken && tail.mayBeUnfinished) refuseShortTail(files, tail, replicatedEnd);
  // Without a checkpoint, as in a copied folder, the same holds for a last batch that ends exactly where its file ends.
  const isLastBroken = replicated === undefined && tail.wholeBytes < tail.fileBytes && !tail.mayBeUnfinished;
  const isDamaged = tail.isDamaged || isTailBroken || isLastBroken;
  const end = isTailBroken ? replicatedEnd : tail.end;
  const topicId = readPartitionTopicId(files);
  const facts = {
    ...(topicId === undefined ? {} : { topicId }),
    end,
    lastSegmentBytes: isDamaged ? tail.fileBytes : tail.wholeBytes,
    isLastFinished: isTailBroken || !tail.isDamaged,
    // No log starts after its end. Such a checkpoint entry belongs to a deleted topic with the same name.
    start: Math.max(deletedBelow > end ? 0 : deletedBelow, startByEpochs(files)),
    // Don't cap at a damaged tail: a scan must reach the damaged batch and report it, not take it for the log's end.
    highWatermark: Math.min(replicated === null ? 0 : (replicated ?? OFFSET_MAX), isDamaged ? OFFSET_MAX : tail.end),
  };
  return { facts, tail: mark };
}

/**
 * The checkpoint names topics without their ids. For a few seconds, a re-created topic has the high watermark of the
 * old one.
 */
function refuseShortTail({ segments }: KafkaFiles, { end, wholeBytes }: Tail, highWatermark: number): never {
  refuse(
    'unavailable',
    `The file ${fileNameOf(segments.at(-1)!.baseOffset)} of this partition has no whole batch at byte ${wholeBytes} ` +
      `(offset ${end}), but the high watermark is ${highWatermark}. If this lasts for more than a few seconds, the file is damaged.`,
    { field: '/store' },
  );
}

function readPartitionTopicId({ folder }: KafkaFiles): string | undefined {
  const text = folder.readText('partition.metadata', CHECKPOINT_BYTES_MAX);
  return text === undefined ? undefined : (readTopicId(text) ?? folder.refuseFile('partition.metadata', UNREADABLE));
}

/**
 * Derives the log start from the leader epochs. After records are deleted, that file is updated within seconds, a
 * minute before `log-start-offset-checkpoint`.
 */
function startByEpochs(files: KafkaFiles): number {
  const { folder, segments } = files;
  const first = segments[0]!.baseOffset;
  const text = folder.readText('leader-epoch-checkpoint', CHECKPOINT_BYTES_MAX);
  if (text === undefined || text === '') return first;
  const [earliest] = readLeaderEpochs(text) ?? folder.refuseFile('leader-epoch-checkpoint', UNREADABLE);
  if (earliest === undefined) return first;
  return earliest.startOffset < first || isCutAt(files, earliest) ? earliest.startOffset : first;
}

/**
 * True if the earliest epoch also has batches below its start offset, which means that records were deleted. Batches
 * with no epoch or another one weren't deleted: the log was started by a broker without leader epochs.
 */
function isCutAt(files: KafkaFiles, { epoch, startOffset }: LeaderEpoch): boolean {
  if (startOffset <= files.segments[0]!.baseOffset) return false;
  return withBatchWalk(files, locateBatchByOffset(files, startOffset - 1), (walk) => {
    let epochBelow = -1;
    while (walk.step() && walk.firstOffset < startOffset) epochBelow = walk.leaderEpoch;
    return epochBelow === epoch;
  });
}

interface Tail {
  /** The offset and the position after the last whole batch. */
  readonly end: number;
  readonly wholeBytes: number;
  readonly fileBytes: number;
  /** True if what follows can't be the beginning of a batch. */
  readonly isDamaged: boolean;
  /** True if what follows looks like a write in progress: a part of a batch, or the rest of a preallocated file. */
  readonly mayBeUnfinished: boolean;
}

/**
 * Finds the end of the newest segment. The last batch's checksum is verified, because it may have its full length
 * before all its bytes are written.
 *
 * Without an index, the whole segment must be walked, so the walk can pause and later continue from `seen`. The
 * returned `mark` is always a batch that has another batch after it, so it is complete.
 */
function readTail(
  files: KafkaFiles,
  seen: BatchMark | undefined,
  isOver: () => boolean,
): { readonly tail?: Tail; readonly mark: BatchMark | undefined } {
  const last = files.segments.at(-1)!;
  const indexed = locateBatchByOffset(files, OFFSET_MAX);
  const isAhead = seen?.baseOffset === last.baseOffset && seen.position > indexed.position;
  const marked = isAhead ? locateBatchByMark(files, seen) : undefined;
  return withBatchWalk(files, marked ?? indexed, (walk) => {
    let mark = marked && seen;
    let nextMark: BatchMark | undefined;
    let end = last.baseOffset;
    let whole = { end, wholeBytes: 0 };
    let isFound = false;
    while (walk.step()) {
      // No checksum covers a batch's offset, and one that is too low would be mistaken for the end of the log.
      if (walk.firstOffset < end) {
        return { tail: { ...whole, fileBytes: walk.fileBytes, isDamaged: true, mayBeUnfinished: false }, mark };
      }
      mark = nextMark ?? mark;
      if (nextMark !== undefined && isOver()) return { mark };
      nextMark = walk.isCheckDue ? walk.mark : undefined;
      // The previous batch is complete, because this batch follows it.
      whole = { end, wholeBytes: walk.position };
      end = walk.lastOffset + 1;
      isFound = true;
    }
    if (isFound && walk.hasRightChecksum()) whole = { end, wholeBytes: walk.next };
    const { fileBytes, isDamaged } = walk;
    return { tail: { ...whole, fileBytes, isDamaged, mayBeUnfinished: !isDamaged && walk.next < fileBytes }, mark };
  });
}
