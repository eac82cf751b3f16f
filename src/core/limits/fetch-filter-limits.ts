/** Limits on filtering fetched batches in the Kafka proxy, and on sharing that work between consumers. */

const KIB = 1024;
const MIB = 1024 * KIB;

/**
 * After this time a Fetch is answered with what was filtered so far. Clients give up on a request after 30 s or more.
 */
export const FETCH_FILTER_MS_MAX = 2000;

/** The most partitions and fetched bytes in one worker task. A task rarely gets through more. */
export const FETCH_FILTER_JOBS_MAX = 64;
export const FETCH_TASK_BYTES = 4 * MIB;

/**
 * If output batches keep the topic's compression (`keep`), smaller ones aren't compressed: they would hardly shrink.
 */
export const PACKED_BYTES_MIN = 256;

/** The same for the compression mode `auto`. Compressing hundreds of smaller batches in a row would add latency. */
export const AUTO_PACKED_BYTES_MIN = 2 * KIB;

/**
 * The matches of several fetched batches are joined into one output batch, up to this uncompressed size. A larger batch
 * would compress only a few percent better, and exceed more clients' fetch sizes.
 */
export const JOINED_BYTES_MAX = 64 * KIB;

/** A batch whose records all match is passed on as it is from this uncompressed size on, to avoid recompressing it. */
export const WHOLE_BATCH_BYTES_MIN = 8 * KIB;

/**
 * For batches fetched over a client's own connection, a joined batch covers at most this many fetched bytes. A sharer
 * whose Fetch ends inside it must fetch that part again, which is then at most a quarter of the default fetch size.
 */
export const JOINED_SPAN_BYTES_MAX = 256 * KIB;

/** The memory that a worker keeps for writing filtered batches. It is as much as one pass writes for its sharers. */
export const BATCH_BUFFER_BYTES_KEPT = 8 * MIB;

/** A smaller result is copied between threads, which is then cheaper than to transfer it. */
export const FETCH_TRANSFER_BYTES_MIN = 16 * KIB;

/** The cache of parsed filters holds those of a full catalog. An evicted one is parsed again. */
export const FETCH_FILTERS_MAX = 16_384;
export const FETCH_FILTERS_BYTES_MAX = 64 * MIB;

/** A program is full with this many filters, or bytes of their texts and schemas. Further filters share another. */
export const SHARED_FILTERS_MAX = 4096;
export const SHARED_FILTERS_BYTES_MAX = 4 * MIB;

/**
 * `winnow apply` warns if the filters of all views have more text. At 40 bytes of memory for each character, as in a
 * list of ids, that fills most of PROGRAMS_BYTES_MAX. It is above the size of one full program.
 */
export const FETCH_TEXTS_CACHED_MAX = 1.5 * SHARED_FILTERS_BYTES_MAX;

/**
 * After a program of at least this many filters is compiled, it accepts no new filter for 1 ms per filter. Linking
 * costs a worker about 20 µs per filter, so a steady stream of new filters takes 2 % of its time.
 */
export const PROGRAM_COOLDOWN_FILTERS_MIN = 64;
export const PROGRAM_COOLDOWN_MS_PER_FILTER = 1;

/**
 * A new filter first runs in a quarantine program, in case it crashes the worker. In each period, this many new filters
 * of a topic get their own, and the rest share one. A failed program is split into this many, so three failures isolate
 * one filter among 4,096.
 */
export const QUARANTINES_MAX = 16;
export const QUARANTINE_PERIOD_MS = 1000;

/**
 * A pass has a fixed cost for each filter, however few records it reads. So a task that fills view logs gets one
 * slice's limits (records, bytes, time) for every FILTERS_PER_SLICE filters, up to TASK_SLICES_MAX times.
 */
export const FILTERS_PER_SLICE = 128;
export const TASK_SLICES_MAX = 8;

/** How many topics, partitions and readers of a partition are remembered. To forget one only costs some sharing. */
export const SHARED_TOPICS_MAX = 1024;
export const SHARED_PARTITIONS_MAX = 4096;
export const SHARED_READERS_MAX = 4096;

/** A consumer counts as a sharer if it fetched within this time, and lags by at most these bytes or two fetches. */
export const SHARED_LAG_MS_MAX = 2000;
export const SHARED_LAG_BYTES_MAX = 4 * MIB;

/** The size of old cached results is recomputed at most this often. A thousand consumers may need it after a pass. */
export const RESULTS_AGED_MS = 10;

/** While the result cache is nearly full, passes wait as long as consumers take a result at least this often. */
export const RESULTS_STALLED_MS = 250;

/** The most that one pass writes for sharers that haven't fetched yet: in bytes, and as a share of the result cache. */
export const SHARED_PASS_BYTES_MAX = 8 * MIB;
export const SHARED_PASS_SHARE = 1 / 8;

/**
 * The share of `kafka.cache_max` for results that wait for their readers. The rest is for the batches of fetch caches.
 */
export const CACHE_RESULTS_SHARE = 1 / 2;

/** The estimated memory overhead of one cached pass, and of each of its sharers. */
export const SHARED_PASS_BYTES = KIB;
export const SHARED_SHARER_BYTES = 96;

/**
 * A filter's pass is slow if it takes longer than this, for the bytes that it reads and writes. That is 20 MB/s, and
 * ordinary filters are about ten times as fast.
 */
export const SLOW_PASS_MS = 2;
export const SLOW_PASS_BYTES_PER_MS = 20_000;

/**
 * A filter runs alone, so that it delays only its own consumers, once its slow passes add up to SLOW_MS_MAX. That sum
 * decays at SLOW_SHARE_FORGIVEN of the elapsed time: a busy machine stalls any filter now and then, and separating
 * filters for that would make it busier still.
 */
export const SLOW_MS_MAX = 50;
export const SLOW_SHARE_FORGIVEN = 0.05;

/**
 * Load doesn't explain a pass this slow. The filter may be slow only on rare records, so fast passes don't clear it.
 */
export const VERY_SLOW_PASS_MS = 250;

/** How long a very slow filter runs alone. Also applies to filters that failed together, which may crash a worker. */
export const SHARING_PAUSE_MS = 60_000;

/** How many fetches may queue for a worker at once. The other half of ADMISSION_QUEUE_MAX is left to other tasks. */
export const FETCH_FILTER_TASKS_MAX = 128;

/**
 * Backoff for a filter that keeps crashing its worker on a partition. Clients retry for ever, so it would otherwise
 * occupy one worker. It begins with the second crash in a row, and doubles with each further one.
 */
export const FETCH_FILTER_BACKOFF_MS_MIN = 4000;
export const FETCH_FILTER_BACKOFF_MS_MAX = 60_000;

/** How long a Fetch waits for the schema registry. It equals the clients' default `fetch.max.wait.ms`. */
export const SCHEMA_WAIT_MS = 500;

/** The partitions whose pending schema lookup is remembered. For an evicted one, the next Fetch starts a new lookup. */
export const SCHEMA_LOOKUPS_KEPT = 4096;
