/** The lag that the commands and the console show for a view's group. */

interface MeasuredGroup {
  readonly lag?: number;
  readonly match_lag?: number;
  readonly partitions: readonly { readonly floor?: number }[];
}

/**
 * Returns the match lag, or undefined if it wasn't measured. A plain lag of 0 implies a match lag of 0, unless a
 * partition has only a floor (the offset at which a group without a commit began): matches may lie below a floor.
 */
export function shownLag({ lag, match_lag, partitions }: MeasuredGroup): number | undefined {
  return match_lag ?? (lag === 0 && partitions.every(({ floor }) => floor === undefined) ? 0 : undefined);
}
