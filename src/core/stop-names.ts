/**
 * The reasons why a page ends, as named on the wire and in the metrics (docs/contract/scan-protocol.md §1 "Stops").
 */

/** All stops, in the order in which they are checked. The last one, `flushed`, never means that the filter is done. */
export const STOP_NAMES = [
  'cancelled',
  'deadline',
  'end_of_visible',
  'budget',
  'until',
  'fault',
  'oversized_record',
  'filled',
  'corrupt',
  'flushed',
] as const;

export type StopName = (typeof STOP_NAMES)[number];

/** The stops that recur if a reader simply continues from where the page ended. */
export const STUCK_STOPS = ['fault', 'oversized_record', 'corrupt'] as const satisfies readonly StopName[];

export function isStuckStop(stop: string): boolean {
  return (STUCK_STOPS as readonly string[]).includes(stop);
}
