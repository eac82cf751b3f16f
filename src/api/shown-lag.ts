/** The lag that the commands and the console show for a view's group. */

interface MeasuredGroup {
  readonly lag?: number;
  readonly match_lag?: number;
}

/** Returns the match lag, or undefined if it wasn't measured. A plain lag of 0 implies a match lag of 0. */
export function shownLag({ lag, match_lag }: MeasuredGroup): number | undefined {
  return match_lag ?? (lag === 0 ? 0 : undefined);
}
