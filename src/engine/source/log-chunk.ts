/**
 * A scan reads a broker's log in chunks, and each is fetched when the previous one is used up.
 *
 * The worker asks with a `ChunkWanted`, and the thread that talks to the broker answers with a `LogChunk`. For example,
 * a scan from offset 500 asks for `{offset: 500}`, gets the batches 480–620, and then asks for `{offset: 621}`.
 */
import type { EpochRun } from '../../core/log-identity.js';
import type { AbortedTransaction } from '../segment/frame.js';

/** What a scan needs next of a log. */
export interface ChunkWanted {
  /** From this offset on. Infinity if only a time or the last record is wanted. */
  readonly offset: number;
  /** Or from the first record at or after this time (microseconds), if that comes earlier. */
  readonly timestamp?: number;
  /** Start at or before the last visible record instead. */
  readonly isLast?: boolean;
  /** The most stored bytes that the scan will examine. Infinity if unknown. */
  readonly bytesMax: number;
}

export interface LogChunk {
  /** One segment in the log's format, in shared memory that no other chunk uses. It may be empty. */
  readonly bytes: Uint8Array<SharedArrayBuffer>;
  /** Where the bytes begin, which may be below the offset that was asked for; `nextOffset` if there is nothing. */
  readonly firstOffset: number;
  /** True if a scan may use this chunk even though the previous chunk already had records of its first batch. */
  readonly mayOverlap?: true;
  /** True if the chunk was fetched for one scan alone, which may free the chunk's memory after reading it. */
  readonly isExclusive?: true;
  /** Where the next chunk begins; the offset that was asked for if there is nothing. */
  readonly nextOffset: number;
  /** Lowest offset that exists. */
  readonly logStart: number;
  /** Past the last visible record. */
  readonly end: number;
  /** How many offsets after the log's last visible record an open transaction hides. Absent if none. */
  readonly heldBack?: number | undefined;
  /** Transactions to leave out, as far as they lie in this chunk. */
  readonly aborted: readonly AbortedTransaction[];
  /** The leader epochs of this chunk, and of what was read before it. */
  readonly epochs?: readonly EpochRun[];
  /** Only for a view: the records that it couldn't evaluate, by ascending offset. They aren't in `bytes`. */
  readonly faults?: readonly RecordFault[];
  /** Only for a view: the cost of filtering and rewriting the records. */
  readonly work?: number;
}

export interface RecordFault {
  readonly offset: number;
  /** One of `REASON_NAMES`. */
  readonly reason: string;
}
