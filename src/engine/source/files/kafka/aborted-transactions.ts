/**
 * Reads the aborted transactions of a Kafka partition from its `.txnindex` files.
 *
 * A missing entry would deliver aborted records, and the files are not always complete: after a crash the broker
 * empties those of its newest segments and fills them again. So a read is refused while a file is known to lack
 * entries.
 */
import { refuse } from '../../../../core/error-codes.js';
import { ABORTED_TRANSACTIONS_MAX } from '../../../../core/limits/read-limits.js';
import type { AbortedTransaction } from '../../../segment/frame.js';
import { readTransactionIndex, TRANSACTION_BYTES } from '../../../segment/kafka/transactions.js';
import { fileNameOf, offsetsNamed } from '../segment-name.js';
import { type KafkaFiles, lengthOf, segmentAt } from './batch-walk.js';
import { hasPreallocatedIndex } from './places.js';

/**
 * Returns the aborted transactions that end at or after `offset`. Each is listed with the segment of its marker.
 * `lastMarker` is the offset of the newest abort marker seen in the log, or −1.
 */
export function readAborted(files: KafkaFiles, offset: number, lastMarker: number): AbortedTransaction[] {
  const { folder, names, segments } = files;
  const listed = new Set(offsetsNamed(names, 'txnindex'));
  const newest = segments.at(-1)!.baseOffset;
  const aborted: AbortedTransaction[] = [];
  for (const { baseOffset } of segments.slice(segmentAt(files, offset))) {
    const name = fileNameOf(baseOffset, 'txnindex');
    // The first abort in a segment creates the file, which may have happened after the folder was listed.
    const bytes = folder.read(name, ABORTED_TRANSACTIONS_MAX * TRANSACTION_BYTES);
    if (bytes === undefined) {
      if (listed.has(baseOffset)) folder.refuseGone(name);
      continue;
    }
    const isSealed = baseOffset < newest;
    // A changed length reveals a recovery that ended just after the file was read.
    if (isSealed && (hasPreallocatedIndex(files, baseOffset) || lengthOf(files, name) !== bytes.length)) {
      refuseIncomplete(name);
    }
    const read = isSealed && bytes.length % TRANSACTION_BYTES !== 0 ? undefined : readTransactionIndex(bytes);
    for (const one of read ?? folder.refuseFile(name, 'is cut, damaged or of an unknown version')) {
      if (one.lastOffset >= offset) aborted.push(one);
    }
    if (aborted.length > ABORTED_TRANSACTIONS_MAX) refuseTooManyAborted();
  }
  // Only the newest segment must have the entry: compaction removes entries of the others, together with their records.
  if (lastMarker >= Math.max(offset, newest) && lastMarker > (aborted.at(-1)?.lastOffset ?? -1)) {
    refuseIncomplete(fileNameOf(newest, 'txnindex'));
  }
  return aborted;
}

/** Refuses with `too_large` because there are more than ABORTED_TRANSACTIONS_MAX. */
export function refuseTooManyAborted(): never {
  refuse(
    'too_large',
    'Too many transactions were aborted after the start offset. Start later, or read through the broker.',
    {
      field: '/start',
      limit: ABORTED_TRANSACTIONS_MAX,
    },
  );
}

function refuseIncomplete(name: string): never {
  refuse(
    'unavailable',
    `The file ${name} of this partition doesn't list all aborted transactions yet. Kafka rebuilds it after a crash. Try again.`,
    { field: '/store' },
  );
}
