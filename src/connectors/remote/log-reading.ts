/**
 * Reads a broker's partition for one scan. It finds the start and then fetches chunks on demand.
 *
 * Invariants: the first reply fixes the end of the log, so a busy producer can't keep a scan going forever. Chunks
 * start at BROKER_FIRST_CHUNK_BYTES and grow, but exceed what the scan can use by at most one batch.
 */
import { BROKER_FIRST_CHUNK_BYTES, BROKER_CHUNK_BYTES, BROKER_CHUNK_GROWTH } from '../../core/limits/broker-limits.js';
import type { LogState } from '../../core/same-log.js';
import type { LogChunk, ChunkWanted } from '../../engine/source/log-chunk.js';
import type { RemotePartition } from './remote-log.js';

/** What a scan needs of a partition. */
type Log = Omit<RemotePartition, 'stateFor'>;

/** A partition whose chunks are fetched as the scan needs them. */
export interface FetchedLog {
  readonly reading: Pick<LogReading, 'next'>;
  readonly state: LogState;
}

export class LogReading {
  private readonly log: Log;
  private bytesMax = BROKER_FIRST_CHUNK_BYTES;
  /** The log's end, as the first reply reported it. */
  private ending: Pick<LogChunk, 'end' | 'heldBack'> = { end: Infinity };

  constructor(log: Log) {
    this.log = log;
  }

  /** Fetches the next chunk, which is empty past the end of the log. Refuses like `RemotePartition.read`. */
  async next(wanted: ChunkWanted, signal: AbortSignal): Promise<LogChunk> {
    const from = await this.findStartOffset(wanted, signal);
    const { end } = this.ending;
    if (from >= end) return { ...emptyChunk(from), ...this.ending };
    const bytesMax = Math.min(this.bytesMax, Math.max(BROKER_FIRST_CHUNK_BYTES, Math.ceil(wanted.bytesMax)));
    const chunk = await this.log.read(from, bytesMax, signal);
    this.bytesMax = Math.min(this.bytesMax * BROKER_CHUNK_GROWTH, BROKER_CHUNK_BYTES);
    // A new leader may report a lower end for a while. Records that were already read stay valid.
    if (end === Infinity || (chunk.bytes.length === 0 && chunk.end < end))
      this.ending = { end: chunk.end, heldBack: chunk.heldBack };
    return { ...chunk, ...this.ending, isExclusive: true };
  }

  private async findStartOffset({ offset, timestamp, isLast }: ChunkWanted, signal: AbortSignal): Promise<number> {
    if (isLast === true) return this.log.nearLast(signal);
    if (timestamp === undefined) return offset;
    // The end is asked for first, so that a record which arrives between the two answers isn't skipped.
    const end = await this.log.end(signal);
    const found = await this.log.offsetAt(timestamp, signal);
    // If all records are older, start at the end.
    return Math.min(offset, found < 0 ? end : found);
  }
}

/** Hides the records from offset `end` on, if that is given. */
export function readingUpTo(end: number | undefined, reading: Pick<LogReading, 'next'>): Pick<LogReading, 'next'> {
  if (end === undefined) return reading;
  return {
    async next(wanted, signal) {
      const chunk = await reading.next(wanted, signal);
      return { ...chunk, end: Math.min(chunk.end, end) };
    },
  };
}

function emptyChunk(from: number): Omit<LogChunk, 'end'> {
  const bytes = new Uint8Array(new SharedArrayBuffer(0));
  return { bytes, firstOffset: from, nextOffset: from, logStart: 0, aborted: [] };
}
