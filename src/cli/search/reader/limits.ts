/** Limits on how `winnow scan` and `winnow grep` share a file of lines between threads, each with its reason. */

const MIB = 1024 * 1024;

/** A place to cut is looked for this often. It is half of the largest reply, so two cuts rule out a longer line. */
export const CUT_STRIDE_BYTES = 4 * MIB;

/** Strides in a span. A span of 32 MiB takes about 50 ms, so the 2 ms that start its scan don't matter. */
export const SPAN_STRIDES = 8;

/** `winnow grep` shows nothing of a span before its end. So it cuts spans that take about this long, beside the others. */
export const SPAN_MS = 400;

/** A pause, as for a pager, says nothing about the filter, and must not leave spans of one line. */
export const SPAN_BYTES_MIN = 64 * 1024;

/** `winnow grep` holds a span's matches as objects. So short lines get a stride of about this many lines. */
export const STRIDE_LINES = 8192;

/** Its pages are long, because each costs 0.5 ms. It gives up a span with eight times as many matches as expected lines. */
export const SPAN_BUDGETS = { count: 32_768, pages: 16 } as const;

/** How many bytes are searched for a cut: few at first, then enough for two lines of the default payload limit. */
export const CUT_SEARCH_BYTES: readonly number[] = [4096, 64 * 1024, 2 * MIB];

/** A span that is read ahead stops once its pages take this much. That is enough to print all of its bytes as base64. */
export const HELD_PAGES_BYTES_MAX = 48 * MIB;

/** A file gets one more thread for each of these. Starting a thread costs as much as scanning that many bytes. */
export const BYTES_PER_THREAD = 64 * MIB;

/** The same for `winnow grep` with a quick expression. A thread's start and warm-up cost as much as a third of them. */
export const BYTES_PER_THREAD_IF_QUICK = 1024 * MIB;

/** Most threads. Eight read over 4 GB/s, which few disks deliver, and each may hold the pages of a span. */
export const SCAN_THREADS_MAX = 8;
