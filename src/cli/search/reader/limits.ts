/**
 * Limits on how `winnow scan` and `winnow grep` split a file of lines between threads. The file is cut at line starts,
 * about one "stride" apart. A "span" is a run of strides that one thread scans. Results come back in "pages".
 */

const MIB = 1024 * 1024;

/**
 * The length of a stride. It is half of the largest reply (8 MiB), so the distance between two neighbouring cuts
 * normally proves that no line between them is too long for a reply.
 */
export const CUT_STRIDE_BYTES = 4 * MIB;

/** Strides in a span. A span of 32 MiB takes about 50 ms, so the 2 ms that start its scan don't matter. */
export const SPAN_STRIDES = 8;

/**
 * `winnow grep` prints a span's matches only when the span is done, so it sizes spans to take about this long while the
 * other spans are scanned too.
 */
export const SPAN_MS = 400;

/**
 * The smallest size that SPAN_MS may lead to. A pause, such as waiting for a pager, makes the filter look slow, and
 * would otherwise shrink spans to a single line.
 */
export const SPAN_BYTES_MIN = 64 * 1024;

/** `winnow grep` keeps a span's matches in memory as objects, so it limits a stride to about this many lines. */
export const STRIDE_LINES = 8192;

/**
 * Records per page, and pages per span, in `winnow grep`. Pages are large because each costs 0.5 ms. The scan of a span
 * is abandoned at 32,768 x 16 matches, eight times the expected SPAN_STRIDES x STRIDE_LINES lines.
 */
export const SPAN_BUDGETS = { count: 32_768, pages: 16 } as const;

/**
 * Replaces some of SPAN_BUDGETS if workers print the lines. A worker reuses the buffer of a page of this size, whereas
 * larger ones cause full garbage collections. A span is abandoned if it prints four times its own 32 MiB.
 */
export const PRINT_BUDGETS = { max_reply_bytes: MIB, pages: 128 } as const;

/**
 * `winnow grep` sizes spans so that those in progress print at most about this much together. Holding more would start
 * full garbage collections, and smaller spans would add to the time for starting scans.
 */
export const SPANS_PRINTED_BYTES = 32 * MIB;

/** How many bytes are searched for a cut: few at first, then enough for two lines of the default payload limit. */
export const CUT_SEARCH_BYTES: readonly number[] = [4096, 64 * 1024, 2 * MIB];

/** A span that is read ahead stops once its pages take this much. That is enough to print all of its bytes as base64. */
export const HELD_PAGES_BYTES_MAX = 48 * MIB;

/** One more thread is started per this many bytes of input. Starting a thread costs as much as scanning them. */
export const BYTES_PER_THREAD = 64 * MIB;

/**
 * Replaces BYTES_PER_THREAD in `winnow grep` if the filter is cheap to evaluate. Starting and warming up a thread then
 * costs as much as scanning a third of this many bytes.
 */
export const BYTES_PER_THREAD_IF_QUICK = 1024 * MIB;

/**
 * The maximum number of threads. Eight read over 4 GB/s, which few disks deliver, and each may buffer a span's pages.
 */
export const SCAN_THREADS_MAX = 8;
