/**
 * The interface for iterating over the records of a decompressed batch. `batch-records.ts` implements it for magic 2,
 * and `message-set.ts` for magic 0 and 1.
 */
import type { FrameFault } from '../frame.js';
import type { StoredRecord } from './stored-record.js';

export interface RecordSet {
  /** Reads the next record at or after `fromOffset`. Returns false at the end, or on invalid bytes with `fault` set. */
  next(record: StoredRecord, fromOffset: number): boolean;
  readonly fault: FrameFault;
}
