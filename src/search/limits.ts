/** The limits of a search, each with its reason. */

const MIB = 1024 * 1024;

/**
 * The partitions and topics of one search. A continuation takes under 100 characters for each partition, or 170 with
 * `until`, and under 400 for each topic. So it fits the default of `http.json_body_max`.
 */
export const PARTITIONS_MAX = 32_768;
export const TOPICS_MAX = 2000;

/**
 * The tasks that a search runs at once: enough to fetch for some while workers judge others. A task reads one window, or
 * several small ones.
 */
export const TASKS_AT_ONCE = 4;

/** With more partitions than this, even their first windows are worth sharing requests. */
export const MANY_PARTITIONS = 64;

/** The offsets in a partition's first window. If 1 % match, it has a match nine times out of ten. */
export const FIRST_WINDOW_OFFSETS = 256;
export const WINDOW_GROWTH = 4;

/** A search without a limit reads its whole range, so small windows would spare it nothing. */
export const WINDOW_GROWTH_WITHOUT_LIMIT = 64;

/** The bounds of a search's largest fetch, and what it begins with. TASKS_AT_ONCE times that may be under way. */
export const FETCH_BYTES_MIN = MIB / 4;
export const FETCH_BYTES_FIRST = 2 * MIB;
export const FETCH_BYTES_MAX = 8 * MIB;

/** From a distant broker, the same bytes come in fetches of these sizes, so that they can fill many connections. */
export const DISTANT_FETCH_BYTES_MIN = MIB / 2;
export const DISTANT_FETCH_BYTES_MAX = MIB;

/** A search with a limit that has read this much without a match will probably read on, so it may fetch ahead. */
export const READ_IN_VAIN_BYTES = MIB / 2;

/**
 * A fetch is sized to take at most this long at the pace of the last one, with its wait behind others. So a slow link
 * still shows progress, and stays far from BROKER_ANSWER_MS_MAX.
 */
export const QUICK_FETCH_MS = 2500;

/** A search rules out 1 MiB in about a millisecond, so its slices may have this many times the records and bytes of others. */
export const SLICE_FACTOR = 16;

/**
 * A search's room (`room.ts`) when it is alone, and when memory is short. It bounds what one window examines, the
 * matches that wait for their turn, and the fetched chunks that are kept for the next window.
 */
export const ROOM_BYTES_MAX = 16 * MIB;
export const ROOM_BYTES_MIN = MIB / 2;

/** With less room than one fetch, a search takes that of stalled ones. */
export const ROOM_BYTES_AMPLE = 4 * MIB;

/** A reader that takes nothing for this long has stalled. To read its matches again costs little beside that. */
export const STALLED_MS = 2000;

/** Two rooms of matches, one of chunks, and five for the four tasks and the copy of one's matches. */
export const ROOMS_PER_SEARCH = 8;

/**
 * What all searches share. Two thirds of it give one search its full room. docs/operating/performance.md has the whole
 * sum.
 */
export const SEARCHES_BYTES_MAX = 192 * MIB;

/** A window holds at least one batch, which has up to 1 MiB by Kafka's default. A smaller room reads one at a time. */
export const WINDOW_BYTES_LEAST = MIB;

/** A window examines at most one record for so many bytes of room, since even an empty match takes memory. */
export const ROOM_BYTES_PER_RECORD = 128;

/** What a match takes in memory besides its bytes. Also the guess for a record's size, until one was read. */
export const RECORD_BYTES_GUESS = 256;

/**
 * A match doesn't wait for a partition once so many of its records in a row lie beyond the match's time. Times go back
 * by a few batches when producers retry or their clocks differ, and that is far less.
 */
export const STRETCH_RECORDS = 4096;

/**
 * A search looks past `until` for a stretch of records, or for so many bytes if that comes first: two batches of Kafka's
 * largest default size. It takes the least number of records in any case, so that one huge record doesn't end it.
 */
export const LOOK_AHEAD_BYTES = 2 * MIB;
export const LOOK_AHEAD_RECORDS_MIN = 16;

/**
 * The times of several producers interleave by the time that they batch and by the skew of their clocks, which is some
 * milliseconds. A step back of up to this much is no disorder, unless it crosses `until`.
 */
export const JITTER_US = 1_000_000;

/** How far a search looks past `until` once it has seen disorder. That takes about a second for each partition. */
export const DISORDER_RECORDS = 250_000;
export const DISORDER_BYTES = 64 * MIB;

/** How often a live search asks whether a transaction is open. Most end within a second, and then hide nothing. */
export const HELD_BACK_POLL_MS = 5000;

/** How often a live search looks for new topics. A listing has every partition of the cluster. */
export const NEW_TOPICS_POLL_MS = 2000;

/** How often one search asks a broker's time index. It pays for the first rare matches, and costs the broker CPU. */
export const TIME_LOOKUPS_MAX = 8;

/** The idle partitions whose last batch a live search fetches at once. Batches have up to 1 MiB by Kafka's default. */
export const MARKS_AT_ONCE = 16;

/** The size of a `records` event. A reader that stops after any of them has wasted little. */
export const EVENT_BYTES = MIB / 2;

/** How often a search tells its progress, and a live one looks for new records. People see no delay below this. */
export const PROGRESS_MS = 200;
export const POLL_MS = 200;

/** Each partition of a store is polled with a scan, which takes about 1 ms. This keeps an idle one at a tenth of a core. */
export const POLL_MS_PER_SCANNED_PARTITION = 10;

/** The same for each topic of a broker, whose ends take about 0.2 ms. */
export const POLL_MS_PER_TOPIC = 2;

/** The pause before a window is tried again, because the service was busy or a store's files were being replaced. */
export const RETRY_MS = 50;
export const FILE_RETRIES = 3;

/** How long a search that hasn't begun waits for a busy service. Longer, and the caller should hear of it. */
export const BUSY_START_MS_MAX = 2000;

/** The default of `grep --reconnect-timeout`. A VPN or a restart takes a few minutes. */
export const RECONNECT_TIMEOUT_MS_DEFAULT = 600_000;

/** Each try has retries of its own, so this only keeps one that fails at once from spinning. */
export const OUTAGE_PAUSE_MS = 250;
