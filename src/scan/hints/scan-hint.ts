/** The hints of a scan as they travel between threads. `sampler.ts` finds them. */

/** What the first records say about a filter. */
export interface ScanHint {
  readonly text: string;
  /** False if it only explains why nothing was selected. */
  readonly holdsWithMatches: boolean;
}

/** By the index of the filter. */
export type FilterHints = Map<number, readonly ScanHint[]>;
