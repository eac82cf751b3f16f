/** Bounds of the watch for schema drift (docs/operating/monitoring.md "Schema drift"). */

/** One fetch adds at most so many records to a partition's sample, and stops at these bytes. Decoding takes a few ms. */
export const DRIFT_WINDOW_RECORDS = 64;
export const DRIFT_WINDOW_BYTES = 128 * 1024;

/** A larger record isn't sampled, so that even a sample of the fewest records is decoded in a fraction of a second. */
export const DRIFT_RECORD_BYTES_MAX = 256 * 1024;

/** A sample is thinned out beyond five windows, but never to fewer records than a verdict needs. */
export const DRIFT_SAMPLE_RECORDS = { min: 16, max: 5 * DRIFT_WINDOW_RECORDS } as const;
export const DRIFT_SAMPLE_BYTES_MAX = 5 * DRIFT_WINDOW_BYTES;

/** The samples that a replica keeps, and their bytes. One that is dropped is read from the log again. */
export const DRIFT_SAMPLES_KEPT = 512;
export const DRIFT_SAMPLES_BYTES_MAX = 32 * 1024 * 1024;

/**
 * A round ends after so many partitions, bytes or worker time, and the others go first in the next. At the default
 * interval that is 384 busy partitions a minute, 1.6 MiB a second, and a twentieth of one worker.
 */
export const DRIFT_ROUND = { partitions: 64, bytes: 16 * 1024 * 1024, workerMs: 500 } as const;

/** A round that takes workers longer is followed by as many more rests, up to this number. */
export const DRIFT_RESTS_MAX = 4;

/** The halvings of one look for where a change began. They narrow 60 million offsets down to one window. */
export const DRIFT_BISECTIONS_MAX = 20;

/** The fields that are watched on one base. Thousands of tenants share a few. */
export const DRIFT_FIELDS_MAX = 256;

/** The new filters whose fields one round finds out. Each takes a worker under a millisecond. */
export const DRIFT_NEW_FILTERS_MAX = 2048;

/** A base that can't be read is left alone for this long, so a missing right doesn't fill the broker's log. */
export const DRIFT_RETRY_MS = 60_000;

/** A drift ends once only the old form has been seen for this long, because two producers may take turns. */
export const DRIFT_QUIET_MS = 600_000;

/**
 * What the catalog stores for one view or group. A drift takes under 1 KiB, and 50 bytes for each partition. A write
 * locks the catalog, so a drift of 1,000 tenants' views takes ten short ones.
 */
export const DRIFT_STORED = { drifts: 32, partitions: 32, successorLength: 1024, editsPerWrite: 100 } as const;

/** How often a replica whose watch is off reads the stored drifts for its gauges. A status always reads them. */
export const DRIFT_REFRESH_MS = 10_000;
