/**
 * Finds where to start in a Kafka partition, so that a scan needn't read a segment from its beginning.
 *
 * The broker keeps two big-endian indexes per segment. They end in zeros while the segment is being written:
 *
 *     .index      8 bytes an entry    offset − base offset i32, position i32 of a batch with that offset or lower ones
 *     .timeindex  12 bytes an entry   highest timestamp so far i64 (ms), offset − base offset i32 of a record that has it
 *
 * An index can be damaged, so an entry is used only if its batch exists, is intact and agrees with it. The result is
 * never after the first wanted record. A missing or wrong entry costs time, but loses no record.
 */
import { readLong } from '../../../segment/kafka/layout.js';
import type { BatchMark } from '../listed-partition.js';
import { fileNameOf } from '../segment-name.js';
import { type BatchLocation, type BatchWalk, type KafkaFiles, segmentAt, withBatchWalk } from './batch-walk.js';
import { findFirstIndex } from '../../../../core/binary-search.js';

const INDEX_ENTRY_BYTES = 8;
const TIME_ENTRY_BYTES = 12;

/** Returns a batch location such that all earlier records are below `offset`. */
export function locateBatchByOffset(files: KafkaFiles, offset: number): BatchLocation {
  const segment = segmentAt(files, offset);
  const { baseOffset } = files.segments[segment]!;
  const entry = lastEntry(files, fileNameOf(baseOffset, 'index'), INDEX_ENTRY_BYTES, (view) => {
    const relative = view.getInt32(0);
    return relative > 0 && baseOffset + relative <= offset;
  });
  const batchLocation = { segment, position: Math.max(entry?.getInt32(4) ?? 0, 0) };
  const isRight = withBatchWalk(files, batchLocation, (walk) => {
    if (!walk.step() || walk.segment !== segment || walk.firstOffset > offset || !walk.hasRightChecksum()) return false;
    // No checksum covers the batch's offset. The entry or the next batch has to confirm it.
    const { lastOffset } = walk;
    if (lastOffset === baseOffset + (entry?.getInt32(0) ?? 0)) return true;
    return walk.step() && walk.firstOffset === lastOffset + 1;
  });
  return isRight ? batchLocation : { segment, position: 0 };
}

/** Returns the location of a batch that was seen earlier, or undefined if that batch is no longer there. */
export function locateBatchByMark(
  files: KafkaFiles,
  { baseOffset, position, checksum }: BatchMark,
): BatchLocation | undefined {
  const batchLocation = { segment: segmentAt(files, baseOffset), position };
  if (files.segments[batchLocation.segment]!.baseOffset !== baseOffset) return undefined;
  const isThere = withBatchWalk(
    files,
    batchLocation,
    (walk) => walk.step() && walk.position === position && walk.checksum === checksum,
  );
  return isThere ? batchLocation : undefined;
}

/**
 * Returns a batch location such that all earlier records are older than `timestamp` (ms). If the time is up first
 * (`isOver`), returns the last batch read, to pass as `seen` next time.
 */
export function locateBatchByTime(
  files: KafkaFiles,
  timestamp: number,
  seen: BatchMark | undefined,
  isOver: () => boolean,
): BatchLocation | BatchMark {
  let batchLocation =
    (seen === undefined ? undefined : locateBatchByMark(files, seen)) ?? locateByTimeIndex(files, 0, timestamp);
  for (;;) {
    const from = batchLocation.segment;
    const found = withBatchWalk(files, batchLocation, (walk) => {
      while (walk.step()) {
        if (walk.maxTimestamp >= timestamp) return { segment: walk.segment, position: walk.position };
        // The next segment has an index of its own.
        if (walk.segment > from) return walk.segment;
        if (walk.isCheckDue && isOver()) return walk.mark;
      }
      return { segment: walk.segment, position: walk.next };
    });
    if (typeof found !== 'number') return found;
    batchLocation = locateByTimeIndex(files, found, timestamp);
  }
}

/**
 * Returns a batch location at or before the last visible record below `end`. Returns undefined if there is none, or if
 * the time is up (`isOver`) while skipping markers and aborted batches.
 */
export function locateLastBatch(
  files: KafkaFiles,
  end: number,
  isVisible: (walk: BatchWalk) => boolean,
  isOver: () => boolean,
): BatchLocation | undefined {
  let below = end;
  while (below > files.segments[0]!.baseOffset && !isOver()) {
    const from = locateBatchByOffset(files, below - 1);
    const found = withBatchWalk(files, from, (walk) => {
      let visible: BatchLocation | undefined;
      let lowest = from.position === 0 ? files.segments[from.segment]!.baseOffset : below;
      while (walk.step() && walk.firstOffset < below) {
        lowest = Math.min(lowest, walk.firstOffset);
        if (isVisible(walk)) visible = { segment: walk.segment, position: walk.position };
        if (walk.isCheckDue && isOver()) break;
      }
      return visible ?? lowest;
    });
    if (typeof found !== 'number') return found;
    below = found;
  }
  return undefined;
}

/** Uses a segment's time index to find a batch location such that all earlier records are older than `timestamp`. */
function locateByTimeIndex(files: KafkaFiles, segment: number, timestamp: number): BatchLocation {
  const { baseOffset } = files.segments[segment]!;
  const beginning = { segment, position: 0 };
  const entry = lastEntry(files, fileNameOf(baseOffset, 'timeindex'), TIME_ENTRY_BYTES, (view) => {
    const time = readLong(view, 0);
    return time > 0 && time < timestamp;
  });
  if (entry === undefined) return beginning;
  const offset = baseOffset + entry.getInt32(8);
  return withBatchWalk(files, locateBatchByOffset(files, offset), (walk) => {
    while (walk.step() && walk.lastOffset < offset);
    const isRight = walk.segment === segment && walk.firstOffset <= offset && walk.maxTimestamp === readLong(entry, 0);
    return isRight ? { segment, position: walk.position } : beginning;
  });
}

/**
 * True if a segment's `.index` ends in zeros. The broker cuts them off when it has finished writing or recovering the
 * segment.
 */
export function hasPreallocatedIndex(files: KafkaFiles, baseOffset: number): boolean {
  const last = lastEntry(files, fileNameOf(baseOffset, 'index'), INDEX_ENTRY_BYTES, () => true);
  return last?.getBigInt64(0) === 0n;
}

/** Finds the last index entry that satisfies `fits`, by binary search. All such entries must come first. */
function lastEntry(
  { folder }: KafkaFiles,
  name: string,
  entryBytes: number,
  fits: (entry: DataView) => boolean,
): DataView | undefined {
  using index = folder.open(name);
  if (index === undefined) return undefined;
  const bytes = new Uint8Array(entryBytes);
  const entry = new DataView(bytes.buffer);
  const isFitting = (at: number): boolean =>
    index.read(at * entryBytes, bytes, 0, entryBytes) === entryBytes && fits(entry);
  const fitting = findFirstIndex(Math.floor(index.length / entryBytes), (at) => !isFitting(at));
  return fitting > 0 && isFitting(fitting - 1) ? entry : undefined;
}
