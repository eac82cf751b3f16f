/** A window is the offset range of one partition that a search reads with one scan. */
import type { Cursor } from '../cursor/cursor.js';
import type { Span } from '../cursor/span.js';

/** An offset range with the limits of its scan, which ends after about `offsets` offsets or at one of the limits. */
export interface Window extends Span {
  readonly cursor: Cursor;
  readonly offsets: number;
  /** The most records to examine, and the most bytes. */
  readonly examined: number;
  readonly bytes: number;
  /** The scan ends after this many findings (matches and problems). Undefined for no limit. */
  readonly findings: number | undefined;
  /** The search's memory allowance (`../room.ts`) when the window was planned. */
  readonly roomBytes: number;
  /** The width of the histogram's buckets, if the search has one. */
  readonly bucketUs: number | undefined;
}

/**
 * A window that the search is sure to read, so its records can be prefetched. It spans about `offsets` offsets. `to`
 * may lie far beyond those, if later windows are sure to read that far.
 */
export type UpcomingWindow = Pick<Window, 'cursor' | 'kind' | 'offsets' | 'from' | 'to'>;
