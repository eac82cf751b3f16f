/**
 * The limits of a search, each with its reason. Terms used below:
 * - A *window* is the offset range of one partition that one scan reads.
 * - A *room* is a search's memory allowance (`room.ts`).
 * - A *continuation* is the token with which a later request resumes the search.
 * - A *live* search is one with `follow`, which keeps waiting for new records.
 */

const MIB = 1024 * 1024;

/**
 * The partitions and topics of one search. A continuation takes under 100 characters for each partition, or 170 with
 * `until`, and under 400 for each topic. So it fits the default of `http.json_body_max`.
 */
export const PARTITIONS_MAX = 32_768;
export const TOPICS_MAX = 2000;

/**
 * How many tasks a search runs at once: enough for some to fetch while workers filter for others. A task reads one
 * window, or several small ones.
 */
export const TASKS_AT_ONCE = 4;

/** With more partitions than this, even their first windows are prefetched, so that they share requests. */
export const MANY_PARTITIONS = 64;

/** The offsets in a partition's first window. If 1 % match, it has a match nine times out of ten. */
export const FIRST_WINDOW_OFFSETS = 256;
export const WINDOW_GROWTH = 4;

/** A search without a limit reads its whole range, so small windows would spare it nothing. */
export const WINDOW_GROWTH_WITHOUT_LIMIT = 64;

/** The minimum, initial and maximum cap on one fetch's size. TASKS_AT_ONCE times the cap may be in flight. */
export const FETCH_BYTES_MIN = MIB / 4;
export const FETCH_BYTES_FIRST = 2 * MIB;
export const FETCH_BYTES_MAX = 8 * MIB;

/** On a high-latency link, fetches are capped within these sizes, so that they can fill many connections. */
export const DISTANT_FETCH_BYTES_MIN = MIB / 2;
export const DISTANT_FETCH_BYTES_MAX = MIB;

/** A search with a limit that has read this much without a match will probably read on, so it may fetch ahead. */
export const READ_IN_VAIN_BYTES = MIB / 2;

/**
 * A fetch is sized to take at most this long at the speed of the previous fetch, including time spent queued. So a
 * search on a slow link still shows progress, and stays far below the timeout BROKER_ANSWER_MS_MAX.
 */
export const QUICK_FETCH_MS = 2500;

/**
 * A slice is the part of a scan that a worker runs without a break. A search rules out 1 MiB in about a millisecond, so
 * its slices may have this many times the records and bytes of other scans' slices.
 */
export const SLICE_FACTOR = 16;

/**
 * A search's room (`room.ts`) when it is alone, and when memory is short. It bounds what one window examines, the
 * matches that wait for their turn, and the fetched chunks that are kept for the next window.
 */
export const ROOM_BYTES_MAX = 16 * MIB;
export const ROOM_BYTES_MIN = MIB / 2;

/** A search that would get less room than this, about one fetch, takes memory back from stalled searches. */
export const ROOM_BYTES_AMPLE = 4 * MIB;

/** A client that reads no event for this long has stalled. Finding its matches again is cheap by comparison. */
export const STALLED_MS = 2000;

/** A search claims this many rooms: two for matches, one for fetched data, four for tasks, one to copy matches. */
export const ROOMS_PER_SEARCH = 8;

/**
 * The memory that all searches of the process share. Two thirds of it give one search its full room.
 * docs/operating/sizing.md has the whole sum.
 */
export const SEARCHES_BYTES_MAX = 192 * MIB;

/** A window holds at least one batch, up to 1 MiB by Kafka's default. With less room, only one task runs. */
export const WINDOW_BYTES_LEAST = MIB;

/** A window examines at most one record for so many bytes of room, since even an empty match takes memory. */
export const ROOM_BYTES_PER_RECORD = 128;

/** What a match takes in memory besides its bytes. Also the guess for a record's size, until one was read. */
export const RECORD_BYTES_GUESS = 256;

/**
 * Results are merged by timestamp. A match stops waiting for another partition once this many consecutive records of
 * that partition (a *stretch*) lie beyond the match's time. Timestamps step back by a few batches when producers retry
 * or their clocks differ, and that is far less.
 */
export const STRETCH_RECORDS = 4096;

/**
 * A search that needn't read to the end reads past `until` for STRETCH_RECORDS records, or for this many bytes if
 * that comes first: two batches of Kafka's largest default size. It always reads LOOK_AHEAD_RECORDS_MIN records, so
 * that one huge record doesn't end the check.
 */
export const LOOK_AHEAD_BYTES = 2 * MIB;
export const LOOK_AHEAD_RECORDS_MIN = 16;

/**
 * The timestamps of several producers interleave by some milliseconds, because of batching and clock skew. A step back
 * of up to this much doesn't count as out of order, unless it crosses `until`.
 */
export const JITTER_US = 1_000_000;

/** How far a quick search reads past `until` once it has seen out-of-order times: about a second per partition. */
export const DISORDER_RECORDS = 250_000;
export const DISORDER_BYTES = 64 * MIB;

/**
 * How long a search or `winnow scan` waits for open transactions. Kafka Streams commits every 100 ms, and most other
 * producers within a second. A stuck transaction stays open for a minute or more, which is too long to wait.
 */
export const TRANSACTION_WAIT_MS = 3000;

/** How often a live search asks whether a transaction is open. Most end within a second, and then hide nothing. */
export const HELD_BACK_POLL_MS = 5000;

/** How often a live search looks for new topics. A listing has every partition of the cluster. */
export const NEW_TOPICS_POLL_MS = 2000;

/**
 * The most offset lookups by timestamp that one search makes to deliver matches sooner. They help with the first few
 * rare matches, and cost the broker CPU.
 */
export const TIME_LOOKUPS_MAX = 8;

/**
 * A live search fetches the last batch of each idle partition, so that it can detect a truncation later. It does so for
 * this many partitions at once. Batches have up to 1 MiB by Kafka's default.
 */
export const MARKS_AT_ONCE = 16;

/** The size of a `records` event. It is small, so little work is wasted if the client stops after any event. */
export const EVENT_BYTES = MIB / 2;

/** How often a search tells its progress, and a live one looks for new records. People see no delay below this. */
export const PROGRESS_MS = 200;
export const POLL_MS = 200;

/** Each partition of a store is polled with a scan of about 1 ms. This keeps an idle search at a tenth of a core. */
export const POLL_MS_PER_SCANNED_PARTITION = 10;

/** The poll interval per topic of a broker. Looking up a topic's end offsets takes about 0.2 ms. */
export const POLL_MS_PER_TOPIC = 2;

/** The pause before a window is tried again, because the service was busy or a store's files were being replaced. */
export const RETRY_MS = 50;
export const FILE_RETRIES = 3;

/** How long a search that hasn't begun waits for a busy service. Longer, and the caller should hear of it. */
export const BUSY_START_MS_MAX = 2000;

/** The default of `grep --reconnect-timeout`. A VPN or a restart takes a few minutes. */
export const RECONNECT_TIMEOUT_MS_DEFAULT = 600_000;

/** The pause between probes of an unreachable cluster. Each probe has its own retries, so this only avoids a spin. */
export const OUTAGE_PAUSE_MS = 250;
