/** Limits on the gaps that a replica remembers (docs/contract/kafka-progress.md "Gaps"). */

/** For one filter in one partition: the gap at the log's end, the one that was found last, and the two longest. */
export const GAPS_PER_PARTITION = 4;

/** Far more topics than one replica filters. */
export const GAP_TOPICS_MAX = 4096;

/** How long a Fetch or an assignment waits for the leader to confirm a gap. That allows for a new connection with TLS. */
export const GAP_CHECK_MS_MAX = 2000;

/** A partition whose leader hasn't answered isn't asked about for this long, so that its readers rarely wait in vain. */
export const GAP_CHECK_REST_MS = 30_000;

/** A restart or two can interrupt any reader. This many departures from one offset get a warning. */
export const GAP_DEPARTURES_WARNED = 3;

/** A reader that leaves this soon after a match may have got all that it came for. */
export const GAP_DEPARTURE_IDLE_MS = 1000;

/** The offsets whose departures are counted. Their keys take about 2 MiB. */
export const GAP_DEPARTURES_KEPT = 16_384;
