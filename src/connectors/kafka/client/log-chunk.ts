/** Turns a Fetch reply into a chunk for a scan: the complete batches, the log's bounds and the aborted transactions. */
import { BROKER_FIRST_CHUNK_BYTES } from '../../../core/limits/broker-limits.js';
import type { LogChunk } from '../../../engine/source/log-chunk.js';
import type { RemotePartition } from '../../remote/remote-log.js';
import { BrokerFault } from '../../remote/retries.js';
import { readableEnd } from './fetch-ends.js';
import { FetchedBatches } from './fetched-batches.js';
import type { Fetched } from './requests.js';

/** Each step of the search for the last record goes back this many times as far. */
const LOOK_BACK_GROWTH = 16;

/** Builds the chunk for a fetch from `fromOffset`. Throws a `BrokerFault` if the batches are invalid. */
export function buildChunk(fetched: Fetched, fromOffset: number, isCommitted: boolean): LogChunk {
  const { records, logStart, highWatermark } = fetched;
  const end = readableEnd(fetched, isCommitted);
  const batches = new FetchedBatches(records, fetched.aborted);
  const { bytes, isBroken, lastOffset, aborted } = batches;
  if (isBroken) throw new BrokerFault('sent a batch with an invalid length');
  if (records.length > 0 && lastOffset < fromOffset)
    throw new BrokerFault(`sends no batch at or after offset ${fromOffset}`);
  return {
    // SAFETY: the connection receives every reply into shared memory.
    bytes: bytes as Uint8Array<SharedArrayBuffer>,
    firstOffset: bytes.length === 0 ? fromOffset : batches.firstOffsetOf(0),
    mayOverlap: true,
    nextOffset: Math.max(fromOffset, lastOffset + 1),
    logStart,
    end,
    ...(end < highWatermark && { heldBack: highWatermark - end }),
    aborted,
    epochs: batches.epochs,
  };
}

/** Drops the batches that end before `offset`. The chunk must contain `offset`. */
export function restOfChunk(chunk: LogChunk, offset: number): LogChunk {
  const batches = new FetchedBatches(chunk.bytes, []);
  let at = 0;
  while (batches.lastOffsetOf(at) < offset) at = batches.endOf(at);
  return { ...chunk, bytes: chunk.bytes.subarray(at), firstOffset: batches.firstOffsetOf(at) };
}

/** Returns an offset at or before the last visible record, or the log's `start` if there is none. */
export async function findOffsetNearLast(
  log: Pick<RemotePartition, 'end' | 'read'>,
  start: number,
  signal: AbortSignal,
): Promise<number> {
  const end = await log.end(signal);
  let below = end;
  for (let distance = 1; below > start; distance *= LOOK_BACK_GROWTH) {
    const from = Math.max(end - distance, start);
    for (let at = from; at < below;) {
      const chunk = await log.read(at, BROKER_FIRST_CHUNK_BYTES, signal);
      if (hasRecordsBelow(chunk, below)) return from;
      if (chunk.nextOffset <= at) break;
      at = chunk.nextOffset;
    }
    below = from;
  }
  return start;
}

/** True if some batch of the chunk that begins below `end` has a visible record. */
function hasRecordsBelow({ bytes, aborted, logStart }: LogChunk, end: number): boolean {
  const batches = new FetchedBatches(bytes, aborted);
  for (let at = 0; at < bytes.length && batches.firstOffsetOf(at) < end; at = batches.endOf(at)) {
    if (batches.lastOffsetOf(at) >= logStart && batches.hasRecords(at)) return true;
  }
  return false;
}
