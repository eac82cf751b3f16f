/** Limits on the buffers for pages, the batches of records in a scan's HTTP reply, each with its reason. */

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

/** Bytes reserved before a page's records, for its counts, its filter's identity and about 100 unevaluated records. */
export const PAGE_HEAD_BYTES = 4 * KIB;

/**
 * Bytes reserved after the records, for the continuation token and 1,000 numbers (such as offsets) of up to 23 bytes.
 */
export const PAGE_TAIL_BYTES = 24 * KIB;

/**
 * In a sparse reply, a record that filters couldn't evaluate (`left_out`) lists their ids only up to this many. No
 * filter can evaluate an empty message, and listing them all would make the reply grow with the number of filters.
 */
export const LEFT_OUT_IDS_MAX = 8;

/**
 * A scan's worker task ends once its finished pages have this many bytes, even if no other task is waiting. So a slow
 * receiver still pauses its scan within about one page of the default size.
 */
export const HELD_PAGES_BYTES_MAX = 512 * 1024;

/** Bytes that an `offsets` reply counts for each record. */
export const OFFSET_REPLY_BYTES = 8;

/** The memory that a record takes on an open page besides its bytes: its offset, its position and its fault reason. */
export const OVERHEAD_PER_RECORD = 64;

/** The memory that a filter takes besides its records: its row of the progress table, and a page without records. */
export const OVERHEAD_PER_FILTER = KIB;

/**
 * What a scan's pages may hold on top of one full page: for each filter, and at most. A slice reads about 1 MiB, so with
 * few filters this rarely ends a slice early. Offsets get more, so that a sparse reply can sum up 230,000 matches.
 */
export const DELIVERED_BYTES_PER_FILTER = MIB;
export const DELIVERED_BYTES_MAX = 4 * MIB;
export const DELIVERED_OFFSETS_BYTES_MAX = 16 * MIB;

/** The same limit for commands and searches, which have long slices and limit their memory themselves. */
export const PLAIN_PAGES_BYTES_MAX = 32 * MIB;

/** A scan whose open pages hold no more than this passes its reservation on. 80 scans then hold 20 MiB without one. */
export const UNCOUNTED_PAGES_BYTES_MAX = 256 * KIB;
