/** Limits on what is kept from one page to the next, each with its reason. */

const KIB = 1024;
const MIB = 1024 * KIB;

/**
 * The shared page buffers of a process, smallest first: 64 MiB, of which the system maps only what is written. The
 * sizes fit 100 records of a kilobyte, the default `max_reply_bytes` and the largest one, even as base64.
 */
export const SHARED_PAGE_BUFFERS = [
  { bytes: 256 * KIB, count: 32 },
  { bytes: 2 * MIB, count: 16 },
  { bytes: 12 * MIB, count: 2 },
] as const;

/** A smaller page is cheap to allocate, and a scan with thousands of them shouldn't take every shared buffer. */
export const SHARED_PAGE_BYTES_MIN = 8 * KIB;

/** Room in front of a page's records, for its counts, its policy and about 100 unevaluated records. */
export const PAGE_HEAD_BYTES = 4 * KIB;

/** Room behind them, for the continuation and for 1,000 positions, offsets and timestamps of at most 23 bytes. */
export const PAGE_TAIL_BYTES = 24 * KIB;

/**
 * The scans whose next page a worker is prepared for, and the total length of their descriptions. That covers 1,024
 * pairs of a group and a partition, with filters of about a kilobyte.
 */
export const PREPARED_SCANS_MAX = 1024;
export const PREPARED_TEXTS_MAX = 2 * MIB;

/** The largest payload whose fault gets a `detail` in a scan. Decoding it takes up to 40 ms, on every retry. */
export const FAULT_DETAIL_BYTES_MAX = 128 * 1024;
