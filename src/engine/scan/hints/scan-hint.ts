/** The hints of a scan as they travel between threads. `sampler.ts` finds them. */

/** What the first records say about a filter. */
export interface ScanHint {
  readonly text: string;
  /** False if it only explains why nothing was selected. */
  readonly holdsWithMatches: boolean;
  /** True if it is about a field that may just be rare. It is told only if the sample has all records that were asked for. */
  readonly mayBeRare: boolean;
  /** The size of the sample, for the audit log. */
  readonly records: number;
}

/** By the index of the filter. */
export type FilterHints = Map<number, readonly ScanHint[]>;
