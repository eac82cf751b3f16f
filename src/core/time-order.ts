/** Measures how far record timestamps are out of order, for a search with `until`. Times are microseconds. */

/** A summary of consecutive records. Records without a timestamp are ignored. */
export interface TimeOrder {
  /** Infinity if there is no record. */
  lowestUs: number;
  /** 0 if there is no record. */
  highestUs: number;
  /** The largest lateness of any record, by {@link latenessOf}. */
  lateUs: number;
  /** The offset of the last record that is older than `until`, or −1. */
  lastOlder: number;
  /** True if the broker set the time of the last batch that was read: in Iggy always, in Kafka with LogAppendTime. */
  isBrokerTime: boolean;
}

/**
 * Returns how much older a record's `timeUs` is than `earlierUs`, the time of a record before it in the log. At most 0
 * if they are in order. Any step back across `until` returns the maximum, because then no offset splits the log into
 * records before and after `until`.
 */
export function latenessOf(earlierUs: number, timeUs: number, untilUs: number): number {
  return timeUs < untilUs && untilUs <= earlierUs ? Number.MAX_SAFE_INTEGER : earlierUs - timeUs;
}
