/** Limits of the background check for schema drift (docs/operating/schema-drift.md). */

/** One fetch (a "window") adds at most these records and bytes to a partition's sample. Decoding takes a few ms. */
export const DRIFT_WINDOW_RECORDS = 64;
export const DRIFT_WINDOW_BYTES = 128 * 1024;

/** A larger record isn't sampled, so that even a sample of the fewest records is decoded in a fraction of a second. */
export const DRIFT_RECORD_BYTES_MAX = 256 * 1024;

/** A sample is thinned out beyond five windows, but never to fewer records than are needed to detect a drift. */
export const DRIFT_SAMPLE_RECORDS = { min: 16, max: 5 * DRIFT_WINDOW_RECORDS } as const;
export const DRIFT_SAMPLE_BYTES_MAX = 5 * DRIFT_WINDOW_BYTES;

/** The samples that a replica keeps, and their bytes. One that is dropped is read from the log again. */
export const DRIFT_SAMPLES_KEPT = 512;
export const DRIFT_SAMPLES_BYTES_MAX = 32 * 1024 * 1024;

/**
 * One round of checks ends after this many partitions, bytes or worker time. The remaining partitions go first in the
 * next. At the default interval that is 384 busy partitions a minute, 1.6 MiB a second, and 5 % of one worker.
 */
export const DRIFT_ROUND = { partitions: 64, bytes: 16 * 1024 * 1024, workerMs: 500 } as const;

/** If a round takes n times `workerMs`, the pause after it is n intervals, up to this many. */
export const DRIFT_PAUSE_INTERVALS_MAX = 4;

/** Steps of the binary search for the offset where a change began. They narrow 60 million offsets to one window. */
export const DRIFT_BISECTIONS_MAX = 20;

/** The fields that are watched on one source topic. Even thousands of tenants' views use only a few. */
export const DRIFT_FIELDS_MAX = 256;

/** The new filters that one round analyses for the fields that they read. Each takes a worker under a millisecond. */
export const DRIFT_NEW_FILTERS_MAX = 2048;

/** An unreadable source topic isn't retried for this long, so that a missing ACL doesn't flood the broker's log. */
export const DRIFT_RETRY_MS = 60_000;

/** A drift ends once only the old form has been seen for this long, because two producers may take turns. */
export const DRIFT_QUIET_MS = 600_000;

/**
 * What the catalog stores for one view or group. A drift takes under 1 KiB, and 50 bytes for each partition. A write
 * locks the catalog, so a drift of 1,000 tenants' views takes ten short ones.
 */
export const DRIFT_STORED = { drifts: 32, partitions: 32, successorLength: 1024, editsPerWrite: 100 } as const;

/** How often a replica with drift checks turned off reloads the stored drifts for its metrics. A status always does. */
export const DRIFT_REFRESH_MS = 10_000;
