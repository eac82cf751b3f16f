/** The lag that the commands and the console show for a view's group. */

interface MeasuredGroup {
  readonly lag?: number;
  readonly match_lag?: number;
  readonly partitions: readonly { readonly floor?: number }[];
}

/** Undefined if it isn't measured. Commits at the log's end need no measurement, but a floor may have matches below it. */
export function shownLag({ lag, match_lag, partitions }: MeasuredGroup): number | undefined {
  return match_lag ?? (lag === 0 && partitions.every(({ floor }) => floor === undefined) ? 0 : undefined);
}
