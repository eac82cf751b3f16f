/**
 * Limits on reading by group or revision and on listing partitions in a store, each with its reason. Most other limits
 * are in `limits.ts`.
 */

/** The default and largest number of cached policies. At a few KiB each, they take about 10 MiB and 640 MiB. */
export const POLICIES_CACHED = 1024;
export const POLICIES_CACHED_MAX = 65_536;

/** The longest life of a kept policy, in ms. It is confirmed at every use; age only frees memory. */
export const POLICY_AGE_MS_MAX = 600_000;

/** Longest life of the answer that a group has no filter, by default and at most, in ms. */
export const UNBOUND_AGE_MS_MAX = 1_000;

/** The timeout for confirming the catalog's position, in ms. */
export const CATALOG_CONFIRM_MS_MAX = 1_000;

/** With `catalog.grace`: how often the catalog's position is confirmed without any reader, in ms. */
export const GRACE_CONFIRM_MS = 1_000;

/** How soon a change that this replica has seen is loaded, in ms. An outage before that finds no views to go on with. */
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
 * Pages of one group and partition whose log identity is remembered. An older page gets that of the oldest one kept.
 */
export const SENT_PAGES_KEPT = 8;
/** Pairs of a group and a partition for which that is done. At about 1.5 KiB each they take 24 MiB. */
export const SENT_PARTITIONS_KEPT = 16_384;
