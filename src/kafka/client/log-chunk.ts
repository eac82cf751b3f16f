/** Turns a Fetch reply into a chunk for a scan: the complete batches, the log's bounds and the aborted transactions. */
import type { LogChunk } from '../../source/log-chunk.js';
import { BrokerFault } from './broker-fault.js';
import { FetchedBatches } from './fetched-batches.js';
import type { Fetched } from './questions.js';

/** Builds the chunk for a fetch from `fromOffset`. Throws a `BrokerFault` if the batches are invalid. */
export function chunkOf(fetched: Fetched, fromOffset: number, isCommitted: boolean): LogChunk {
  const { records, logStart, highWatermark, lastStableOffset } = fetched;
  const batches = new FetchedBatches(records, fetched.aborted);
  const { bytes, isBroken, lastOffset, aborted } = batches;
  if (isBroken) throw new BrokerFault('sent a batch with an invalid length');
  if (records.length > 0 && lastOffset < fromOffset)
    throw new BrokerFault(`sends no batch at or after offset ${fromOffset}`);
  return {
    // SAFETY: the connection receives every reply into shared memory.
    bytes: bytes as Uint8Array<SharedArrayBuffer>,
    nextOffset: Math.max(fromOffset, lastOffset + 1),
    logStart,
    end: isCommitted ? lastStableOffset : highWatermark,
    aborted,
    epochs: batches.epochs(),
  };
}

/** True if some batch of the chunk that begins below `end` has a visible record. */
export function hasRecordsBelow({ bytes, aborted, logStart }: LogChunk, end: number): boolean {
  const batches = new FetchedBatches(bytes, aborted);
  for (let at = 0; at < bytes.length && batches.firstOffsetOf(at) < end; at = batches.endOf(at)) {
    if (batches.lastOffsetOf(at) >= logStart && batches.hasRecords(at)) return true;
  }
  return false;
}
