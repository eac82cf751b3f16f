/**
 * Finds the open transactions of a Kafka partition. The first record of the oldest one is the last stable offset, where
 * reads of committed records end.
 *
 * The newest `.snapshot` lists the transactions that were open at its offset, and the headers of later batches give the
 * rest. That may be a gigabyte, so a search can pause and continue in any thread. The next request also continues where
 * the last one ended.
 */
import { refuse } from '../../../../core/error-codes.js';
import { readOpenTransactions } from '../../../segment/kafka/side-files.js';
import type { TransactionsSeen } from '../listed-partition.js';
import { fileNameOf, offsetsNamed } from '../segment-name.js';
import { type BatchLocation, type BatchWalk, type KafkaFiles, withBatchWalk } from './batch-walk.js';
import { locateBatchByMark, locateBatchByOffset } from './places.js';

/** The largest `.snapshot` file. It has 46 bytes for each producer of the last day, so this allows a million. */
const PRODUCER_SNAPSHOT_BYTES_MAX = 46 * 1024 * 1024;

/** How many snapshots are tried, newest first, before all batches are read instead. */
const SNAPSHOTS_TRIED = 3;

/** The most open transactions in a partition. They cross threads with each listing, at about a microsecond each. */
const OPEN_TRANSACTIONS_MAX = 10_000;

/** The state from which the next search continues. */
interface TransactionsFound extends TransactionsSeen {
  /** The newest transaction that was seen to end in an abort marker. */
  readonly lastAborted?: { readonly firstOffset: number; readonly lastOffset: number };
}

/** The first batch of an open transaction. `batchLocation` is set if the current search found it. */
interface Opening {
  readonly firstOffset: number;
  readonly batchLocation?: BatchLocation;
}

/**
 * Reads the batches below `end`, continuing from `seen` if that is still valid. Stops early only at the end of the log
 * or when `isOver` says that the time is up. Refuses with `source_corrupt` if damage hides a transaction's outcome. If
 * it meets damage while no transaction is open, it returns the location as `damage`, and earlier records may be read.
 */
export function findOpenTransactions(
  files: KafkaFiles,
  end: number,
  seen: TransactionsFound | undefined,
  isOver: () => boolean,
): TransactionsFound & { readonly isDone: boolean; readonly damage?: BatchLocation } {
  const known = seen?.mark === undefined || seen.nextOffset > end ? undefined : locateBatchByMark(files, seen.mark);
  const from = known === undefined ? snapshotBelow(files, end) : seen!;
  const open = new Map<bigint, Opening>(from.open.map(({ producerId, firstOffset }) => [producerId, { firstOffset }]));
  return withBatchWalk(files, known ?? locateBatchByOffset(files, from.nextOffset), (walk) => {
    let { mark, nextOffset, lastAborted } = from;
    const answer = (isDone: boolean) => {
      for (const { batchLocation } of open.values())
        if (batchLocation !== undefined) checkOpening(files, batchLocation);
      return {
        isDone,
        ...(mark === undefined ? {} : { mark }),
        ...(lastAborted === undefined ? {} : { lastAborted }),
        nextOffset,
        open: [...open].map(([producerId, { firstOffset }]) => ({ producerId, firstOffset })),
      };
    };
    while (walk.step()) {
      // Skip batches that the snapshot or an earlier search already covers.
      if (mark === from.mark && walk.lastOffset < nextOffset) continue;
      if (walk.firstOffset < nextOffset || jumpsOver(files, walk, nextOffset, end)) refuseDamage(files, walk);
      if (walk.firstOffset >= end) return answer(true);
      const ended = trackTransaction(open, walk);
      if (ended !== undefined && walk.isAbort)
        lastAborted = { firstOffset: ended.firstOffset, lastOffset: walk.lastOffset };
      // A damaged marker ends nothing, and its transaction would hold back all readers for ever.
      if ((walk.isAbort || (ended === undefined && open.size > 0)) && walk.mayBeMarker && !walk.hasRightChecksum())
        refuseDamage(files, walk);
      mark = walk.mark;
      nextOffset = walk.lastOffset + 1;
      if (walk.isCheckDue && isOver()) return answer(false);
    }
    const isStuck = nextOffset < end && walk.next < walk.fileBytes;
    if (!isStuck) return answer(true);
    const damage = { segment: walk.segment, position: walk.next };
    if (open.size > 0) refuseDamage(files, damage);
    return { ...answer(true), damage };
  });
}

/** Opens or ends the transaction of the batch. Returns the one that it ended. */
function trackTransaction(open: Map<bigint, Opening>, walk: BatchWalk): Opening | undefined {
  if (!walk.isTransactional) return undefined;
  const { producerId, firstOffset, segment, position } = walk;
  const opening = open.get(producerId);
  if (walk.isControl) {
    open.delete(producerId);
    return opening;
  }
  if (opening === undefined) open.set(producerId, { firstOffset, batchLocation: { segment, position } });
  if (open.size <= OPEN_TRANSACTIONS_MAX) return undefined;
  return refuse('too_large', 'Too many transactions are open in the partition; read it through the broker.', {
    limit: OPEN_TRANSACTIONS_MAX,
  });
}

/**
 * True if the batch leaves a gap after `nextOffset` and reaches past `end`, inside the newest segment, which is never
 * compacted. No checksum covers a batch's offset, and one that is too high would be mistaken for the end of what may be
 * seen.
 */
function jumpsOver({ segments }: KafkaFiles, walk: BatchWalk, nextOffset: number, end: number): boolean {
  const expected = Math.max(nextOffset, segments.at(-1)!.baseOffset);
  return expected < end && walk.firstOffset > expected && walk.lastOffset >= end;
}

/** A damaged header can seem to open a transaction, which no marker would ever end. */
function checkOpening(files: KafkaFiles, batchLocation: BatchLocation): void {
  if (!withBatchWalk(files, batchLocation, (walk) => walk.step() && walk.hasRightChecksum()))
    refuseDamage(files, batchLocation);
}

export function refuseDamage({ folder, segments }: KafkaFiles, { segment, position }: BatchLocation): never {
  const name = fileNameOf(segments[segment]!.baseOffset);
  return folder.refuseFile(
    name,
    `is damaged near byte ${position}, so Winnow can't tell which records are committed. Check it with winnow inspect`,
  );
}

/** Reads the newest usable snapshot at or below `end`. Without one, the search starts at the first batch. */
function snapshotBelow({ folder, names, segments }: KafkaFiles, end: number): TransactionsFound {
  const newestFirst = offsetsNamed(names, 'snapshot').reverse();
  for (const nextOffset of newestFirst.filter((offset) => offset <= end).slice(0, SNAPSHOTS_TRIED)) {
    const bytes = folder.read(fileNameOf(nextOffset, 'snapshot'), PRODUCER_SNAPSHOT_BYTES_MAX);
    const open = bytes === undefined ? undefined : readOpenTransactions(bytes);
    if (open !== undefined) return { nextOffset, open };
  }
  return { nextOffset: segments[0]!.baseOffset, open: [] };
}
