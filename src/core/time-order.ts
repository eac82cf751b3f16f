/** How well the times of some records are in order, as a search with `until` judges it. Times are microseconds. */

/** Of consecutive records. Those without a time don't count. */
export interface TimeOrder {
  /** Infinity if there is no record. */
  lowestUs: number;
  /** 0 if there is no record. */
  highestUs: number;
  /** The most that one of them is late, by {@link latenessOf}. */
  lateUs: number;
  /** The offset of the last one that is older than `until`, or −1. */
  lastOlder: number;
}

/**
 * Returns how late a record of `timeUs` is behind one of `earlierUs`, or a number up to 0 if they are in order. A step
 * back across `until` counts as the largest, however small it is: it shows that no offset divides the log at that time.
 */
export function latenessOf(earlierUs: number, timeUs: number, untilUs: number): number {
  return timeUs < untilUs && untilUs <= earlierUs ? Number.MAX_SAFE_INTEGER : earlierUs - timeUs;
}
