/** The limits of fetches through the Kafka listener, each with its reason. */

/** How long a partition that can't be served is left out. Each new try costs a lookup and a read at the broker. */
export const PAUSE_MS = 1000;

/** The paused partitions and recent warnings that are remembered. One that is forgotten is only tried or logged early. */
export const PAUSES_KEPT = 65_536;

/** The characters in their names. Clients choose those, and one can have 32 KiB. */
export const PAUSE_NAME_CHARS_KEPT = 8 * 1024 * 1024;

/** How often the log repeats why a client gets no records. The client asks again about twice a second. */
export const WARNING_REPEAT_MS = 60_000;

/** How often a group that isn't stuck here is checked for a fault that another replica noted and it has passed. */
export const STOPS_AGE_MS_MAX = 60_000;

/** How often a fetch is reported while its records are neither filtered nor refused. A sound one takes at most 2 s. */
export const STALL_REPORT_MS = 5000;

/** After this time without word from the broker, it is asked where a reader's log ends. It answers a fetch in 0.5 s. */
export const END_DOUBTED_MS = 3000;

/** How often it is asked that for one topic, however many readers wait. */
export const LOG_END_REPEAT_MS = 1000;

/** The topics whose ends are kept. One that is forgotten is only asked for again. */
export const LOG_ENDS_KEPT = 1024;

/** How long a view's reader counts as waiting at a record. One that is still there tries again about once a second. */
export const VIEW_STOP_HELD_MS = 10_000;

/** The groups whose stops and counts are kept in memory: those of a full catalog. */
export const LISTENER_GROUPS_KEPT = 16_384;

/** The groups that get series. Each has six, so they add about 150 KB to a scrape. */
export const LISTENER_GROUP_LABELS_MAX = 256;

/** The skips that a group keeps. An older one matters only if the group reads that record again, and then it stops. */
export const SKIPS_PER_GROUP_MAX = 1024;

/**
 * The faults that one partition of a ShareFetch steps over. Each costs another pass over its records, but a good record
 * that is withheld can be lost. So this is as many records as Kafka 4.4 has in flight by default.
 */
export const SHARE_FAULTS_MAX = 2000;

/**
 * The filtered records of one reply. A client may ask for 2 GiB, and a few compressed MiB can unpack to that. What is cut
 * off a ShareFetch loses a delivery, so this is far above any usual reply.
 */
export const FILTERED_BYTES_MAX = 64 * 1024 * 1024;

/** The records that are kept to find out when a share group's filter runs again: 1 MiB for each of 32 groups. */
export const SHARE_CHECK_BYTES_KEPT = 32 * 1024 * 1024;

/** Kafka's own limit. The name is part of the key of each of the topic's partitions. */
export const TOPIC_NAME_CHARS_MAX = 249;
