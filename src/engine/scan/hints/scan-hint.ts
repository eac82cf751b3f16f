/** The hints of a scan as they travel between threads. `sampler.ts` finds them. */

/** A probable mistake in a filter, found by trying the filter on the scan's first records. */
export interface ScanHint {
  readonly text: string;
  /** False if it only explains why nothing was selected. */
  readonly holdsWithMatches: boolean;
  /** True if it is about a field that may just be rare. It is only sent if the sample covers all requested records. */
  readonly mayBeRare: boolean;
  /** The size of the sample, for the audit log. */
  readonly records: number;
}

/** By the index of the filter. */
export type FilterHints = Map<number, readonly ScanHint[]>;
