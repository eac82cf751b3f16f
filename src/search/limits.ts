/** The limits of a search, each with its reason. */

const MIB = 1024 * 1024;

/** The partitions of one search. A continuation takes under 100 characters for each. */
export const PARTITIONS_MAX = 16_384;

/** The windows that are read at once: enough to fetch some while workers judge others. */
export const WINDOWS_AT_ONCE = 4;

/** The offsets in a partition's first window. If 1 % match, it has a match nine times out of ten. */
export const FIRST_WINDOW_OFFSETS = 256;
export const WINDOW_GROWTH = 4;

/** The most that one window examines. It bounds the matches in memory before they are cut down to their room. */
export const WINDOW_BYTES_MAX = 16 * MIB;
export const WINDOW_RECORDS_MAX = 2 ** 17;

/** The room for matches that wait for their turn, in all partitions together. The others are read again. */
export const HELD_BYTES_MAX = 16 * MIB;

/** What a match takes in memory besides its texts. Also the guess for a record's size, until one was read. */
export const RECORD_BYTES_GUESS = 256;

/** The fetched chunks that are kept because the next window needs a part of them, in all partitions together. */
export const KEPT_CHUNKS_BYTES_MAX = 16 * MIB;

/**
 * A match doesn't wait for a partition once so many of its records in a row lie beyond the match's time. Times go back
 * by a few batches when producers retry or their clocks differ, and that is far less.
 */
export const STRETCH_RECORDS = 4096;

/** How often one search asks a broker's time index. It pays for the first rare matches, and costs the broker CPU. */
export const TIME_LOOKUPS_MAX = 8;

/** The size of a `records` event. A reader that stops after any of them has wasted little. */
export const EVENT_BYTES = MIB / 2;

/** How often a search tells its progress, and a live one looks for new records. People see no delay below this. */
export const PROGRESS_MS = 200;
export const POLL_MS = 200;

/** Each partition of a store is polled with a scan, which takes about 1 ms. This keeps an idle one at a tenth of a core. */
export const POLL_MS_PER_STORED_PARTITION = 10;

/** The pause before a window is tried again, because the service was busy or a store's files were being replaced. */
export const RETRY_MS = 50;
export const FILE_RETRIES = 3;

/** How long a search that hasn't begun waits for a busy service. Longer, and the caller should hear of it. */
export const BUSY_START_MS_MAX = 2000;
