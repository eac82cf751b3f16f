/** What a Fetch does with one record: deliver it, stop at it, or leave it out. With none of these, it is rejected. */
import type { NamedFault } from '../../core/record/fault-advice.js';
import type { ResolvedEntry } from '../../engine/scan/plan/plan-resolved.js';
import type { LogChunk } from '../../engine/source/log-chunk.js';

export type { LogChunk, ResolvedEntry };

export interface RecordFate {
  readonly isDelivered: boolean;
  /** Set if the partition waits there, unless the record is skipped. */
  readonly stop: NamedFault | undefined;
  /** One of `REASON_NAMES`. */
  readonly leftOut: string | undefined;
}

export interface FateFinder {
  /** `stored` must have a record at `offset`. */
  fateOf(stored: LogChunk, partition: number, offset: number, signal: AbortSignal): Promise<RecordFate>;
}
