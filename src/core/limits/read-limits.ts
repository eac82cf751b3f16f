/**
 * Limits on reading by group or revision and on listing partitions in a store, each with its reason. Most other limits
 * are in `limits.ts`.
 */

/** The default and largest number of cached policies (a group's resolved filter). They take about 10 and 640 MiB. */
export const POLICIES_CACHED = 1024;
export const POLICIES_CACHED_MAX = 65_536;

/** How long a policy stays cached, in ms. It is revalidated at every use, so expiry only frees memory. */
export const POLICY_AGE_MS_MAX = 600_000;

/** How long it is cached that a group has no filter, by default and at most, in ms. */
export const UNBOUND_AGE_MS_MAX = 1_000;

/** The timeout for reading the catalog's position (its version), which revalidates the cache, in ms. */
export const CATALOG_CONFIRM_MS_MAX = 1_000;

/** With `catalog.grace` (views keep running in a catalog outage): how often the position is read anyway, in ms. */
export const GRACE_CONFIRM_MS = 1_000;

/** With `catalog.grace`: how often to reload the views after a change, in ms. An outage before that stops them. */
export const GRACE_LOOK_MS = 100;

/** The timeout for a lookup, in ms. It is half of a scan's default deadline, so a refusal still arrives in time. */
export const CATALOG_ANSWER_MS_MAX = 5_000;

/**
 * The most entries in a partition's folder: sixteen per segment that a scan may have, to allow for index files and for
 * segments before its start. Listing them takes about 10 ms.
 */
export const PARTITION_ENTRIES_MAX = 16_384;

/**
 * The most aborted transactions in a scan, counted once per segment that they touch. Each adds about 40 bytes to the
 * spec that goes to the workers.
 */
export const ABORTED_TRANSACTIONS_MAX = 50_000;

/** How many partitions have their transaction state cached, at a few hundred bytes each. */
export const PARTITIONS_SEEN = 4096;

/**
 * For each group and partition, the last pages sent, each with the identity of the log that it was read from. An older
 * page is assumed to be from the same log as the oldest one kept.
 */
export const SENT_PAGES_KEPT = 8;
/** The pairs of a group and a partition whose pages are remembered. At about 1.5 KiB each they take 24 MiB. */
export const SENT_PARTITIONS_KEPT = 16_384;
