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
 * A record in a sparse reply's `left_out` frame has the ids of its filters if there are at most this many. One empty
 * message is left out by every filter, and listing them all would make the reply grow with the filters again.
 */
export const LEFT_OUT_IDS_MAX = 8;

/**
 * A slice ends once its finished pages have this many bytes, even if no other task waits for the worker. So a slow
 * receiver still pauses its scan within about one page of the default size.
 */
export const HELD_PAGES_BYTES_MAX = 512 * 1024;
