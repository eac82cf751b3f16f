/** The limits of fetches through the Kafka proxy, each with its reason. */

/** How long a partition that can't be served is omitted from fetches. Each retry costs a lookup and a broker read. */
export const PAUSE_MS = 1000;

/** The paused partitions and recent warnings that are remembered. An evicted one is only retried or logged early. */
export const PAUSES_KEPT = 65_536;

/** The total length of the names in those entries. Clients choose the names, and one can have 32 KiB. */
export const PAUSE_NAME_CHARS_KEPT = 8 * 1024 * 1024;

/** How often the log repeats why a client gets no records. The client asks again about twice a second. */
export const WARNING_REPEAT_MS = 60_000;

/** How often a group that isn't stuck here rereads the catalog, to clear a fault that another replica recorded. */
export const STOPS_AGE_MS_MAX = 60_000;

/**
 * How often a Fetch is reported while its records are neither filtered nor refused. A healthy one takes at most 2 s.
 */
export const STALL_REPORT_MS = 5000;

/**
 * After this long without a reply from the broker, its log end offset is queried. It normally answers a Fetch in 0.5 s.
 */
export const LOG_END_CHECK_AFTER_MS = 3000;

/** The minimum time between two such queries for one topic, however many consumers wait. */
export const LOG_END_REPEAT_MS = 1000;

/** The topics whose end offsets are cached. */
export const LOG_ENDS_KEPT = 1024;

/** How long a view's consumer counts as blocked at a record after its last Fetch. It retries about once a second. */
export const VIEW_STOP_HELD_MS = 10_000;

/** The groups whose blocking records and counters are kept in memory: those of a full catalog. */
export const PROXY_GROUPS_KEPT = 16_384;

/** The groups that get their own metric series. Each has six, so they add about 150 KB to a scrape. */
export const PROXY_GROUP_LABELS_MAX = 256;

/** The skipped records that a group remembers. If it reads an older one again, it stops there again. */
export const SKIPS_PER_GROUP_MAX = 1024;

/**
 * The most records that the filter can't evaluate which one partition of a ShareFetch steps over. Each costs another
 * pass over the records, but a good record that is withheld can be lost. So this is Kafka 4.4's default in flight.
 */
export const SHARE_FAULTS_MAX = 2000;

/**
 * The filtered records of one reply. A client may ask for 2 GiB, and a few compressed MiB can expand to that. Records
 * cut off from a ShareFetch use up a delivery attempt, so this is far above any usual reply.
 */
export const FILTERED_BYTES_MAX = 64 * 1024 * 1024;

/** Records kept to test when a share group's failed filter works again: 1 MiB for each of 32 groups. */
export const SHARE_CHECK_BYTES_KEPT = 32 * 1024 * 1024;

/** Kafka's own limit. The name is part of the key of each of the topic's partitions. */
export const TOPIC_NAME_CHARS_MAX = 249;
