/**
 * Limits on the cache of gaps: offset ranges in which a filter has no match (docs/contract/kafka-progress.md "Gaps").
 */

/** For one filter in one partition: the gap at the log's end, the one that was found last, and the two longest. */
export const GAPS_PER_PARTITION = 4;

/** Far more topics than one replica filters. */
export const GAP_TOPICS_MAX = 4096;

/** How long a Fetch or an assignment waits for the leader to confirm a gap. That allows for a new connection with TLS. */
export const GAP_CHECK_MS_MAX = 2000;

/**
 * After a leader has failed to answer, gaps in that partition aren't checked for this long, so consumers don't wait.
 */
export const GAP_CHECK_BACKOFF_MS = 30_000;

/** Warn if consumers disconnect inside a gap this often after starting at one offset. Once or twice may be restarts. */
export const GAP_DEPARTURES_WARNED = 3;

/** A disconnect this soon after a match isn't counted: the consumer may have got all that it wanted. */
export const GAP_DEPARTURE_IDLE_MS = 1000;

/** The start offsets whose disconnects are counted. Their keys take about 2 MiB. */
export const GAP_DEPARTURES_KEPT = 16_384;
