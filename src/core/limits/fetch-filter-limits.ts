/** Bounds on filtering fetched batches for the Kafka listener, and on sharing that work between readers. */

const KIB = 1024;
const MIB = 1024 * KIB;

/** After this time a fetch is answered with what was judged so far. Clients give up on a request after 30 s or more. */
export const FETCH_FILTER_MS_MAX = 2000;

/** One task takes no more partitions, or fetched bytes, than this. A turn rarely gets further. */
export const FETCH_FILTER_JOBS_MAX = 64;
export const FETCH_TASK_BYTES = 4 * MIB;

/** With `keep`, fewer bytes aren't compressed, because they would hardly shrink. */
export const PACKED_BYTES_MIN = 256;

/** The same for `auto`. A round has hundreds of smaller batches, and a codec's fixed cost for each would add latency. */
export const AUTO_PACKED_BYTES_MIN = 2 * KIB;

/**
 * A batch with this many plain bytes takes no matches of further fetched batches. A larger one would compress only a few
 * percent better, and fit fewer fetch sizes.
 */
export const JOINED_BYTES_MAX = 64 * KIB;

/** A fetched batch that matches whole isn't joined if it has this many plain bytes, and so needn't be compressed again. */
export const WHOLE_BATCH_BYTES_MIN = 8 * KIB;

/**
 * Over clients' connections, a joined batch spans no more fetched bytes. A sharer whose fetch ends inside it fetches that
 * part again, which is then at most a quarter of the clients' default size.
 */
export const JOINED_SPAN_BYTES_MAX = 256 * KIB;

/** The memory that a worker keeps for writing filtered batches. It is as much as one pass writes for its sharers. */
export const SPARE_BATCH_BYTES_MAX = 8 * MIB;

/** A smaller result is copied between threads, which is then cheaper than to transfer it. */
export const FETCH_TRANSFER_BYTES_MIN = 16 * KIB;

/** How many planned filters are kept: those of a full catalog. One that was forgotten is planned again. */
export const FETCH_FILTERS_MAX = 16_384;
export const FETCH_FILTERS_BYTES_MAX = 64 * MIB;

/** A program is full with this many filters, or bytes of their texts and schemas. Further filters share another. */
export const SHARED_FILTERS_MAX = 4096;
export const SHARED_FILTERS_BYTES_MAX = 4 * MIB;

/**
 * `winnow apply` warns if the filters of all views have more text. At 40 bytes of memory for each character, as in a list
 * of ids, that fills most of PROGRAMS_BYTES_MAX. A full program must leave room.
 */
export const FETCH_TEXTS_CACHED_MAX = 1.5 * SHARED_FILTERS_BYTES_MAX;

/**
 * A program of at least this many filters rests after it was compiled, and takes no new one. Linking costs a worker about
 * 20 µs for each filter, so filters that keep arriving take a fiftieth of its time.
 */
export const PROGRAM_REST_FILTERS_MIN = 64;
export const PROGRAM_REST_MS_PER_FILTER = 1;

/**
 * This many new filters of a topic are tried alone in each period, and the others together. A program that fails is split
 * into as many trials, so three failures find one filter among 4,096.
 */
export const TRIALS_MAX = 16;
export const TRIALS_PERIOD_MS = 1000;

/**
 * A pass has a fixed cost for each filter, however few records it reads. So a turn that fills view logs gets the bounds of
 * one slice for so many filters, up to a limit.
 */
export const FILTERS_PER_SLICE = 128;
export const TURN_SLICES_MAX = 8;

/** How many topics, partitions and readers of a partition are remembered. To forget one only costs some sharing. */
export const SHARED_TOPICS_MAX = 1024;
export const SHARED_PARTITIONS_MAX = 4096;
export const SHARED_READERS_MAX = 4096;

/** A reader is expected soon if it was seen in this time, and is behind by no more than these bytes or two fetches. */
export const SHARED_LAG_MS_MAX = 2000;
export const SHARED_LAG_BYTES_MAX = 4 * MIB;

/** The size of old results is added up at most this often, because each of a thousand readers may ask for it after a pass. */
export const RESULTS_AGED_MS = 10;

/** Passes wait while readers take results from a crowded memory. Busy readers take one within this time. */
export const RESULTS_STILL_MS = 250;

/** The most bytes that one pass writes for all readers that haven't asked yet, also as a share of their memory. */
export const SHARED_PASS_BYTES_MAX = 8 * MIB;
export const SHARED_PASS_SHARE = 1 / 8;

/** The share of `kafka.cache_max` for results that wait for their readers. The rest is for the batches of fetch caches. */
export const CACHE_RESULTS_SHARE = 1 / 2;

/** The size of the objects of a kept pass, and of those for each of its sharers. */
export const SHARED_PASS_BYTES = KIB;
export const SHARED_SHARER_BYTES = 96;

/**
 * A filter's pass is slow if it takes longer than this, for the bytes that it reads and writes. That is 20 MB/s, and
 * ordinary filters are about ten times as fast.
 */
export const SLOW_PASS_MS = 2;
export const SLOW_PASS_BYTES_PER_MS = 20_000;

/**
 * A filter runs alone, so that it delays only its own readers, once its slow passes add up to this. They are forgiven at
 * this share of the time. A busy machine makes any filter wait some milliseconds now and then, and to take filters apart
 * for that would make it busier still.
 */
export const SLOW_MS_MAX = 50;
export const SLOW_SHARE_FORGIVEN = 0.05;

/** A busy machine doesn't explain this much. Such a filter may be slow for few records, so a fast pass proves nothing. */
export const VERY_SLOW_PASS_MS = 250;

/** How long a very slow filter runs alone, and a topic's filters after they failed together, which may cost a worker. */
export const SHARING_PAUSE_MS = 60_000;

/** How many fetches may ask for a turn at once. The other half of ADMISSION_QUEUE_MAX is left to other tasks. */
export const FETCH_FILTER_TURNS_MAX = 128;

/**
 * Clients retry for ever, so a filter that keeps losing its worker on a partition must rest, or it would keep one worker
 * busy. The rest begins with the second loss in a row, and doubles with each one.
 */
export const FETCH_FILTER_REST_MS_MIN = 4000;
export const FETCH_FILTER_REST_MS_MAX = 60_000;

/** How long a fetch waits for the schema registry. Clients are used to that: it is their default wait for records. */
export const SCHEMA_WAIT_MS = 500;

/** The partitions that wait for the registry and are remembered. For one that is forgotten, a fetch asks anew. */
export const SCHEMA_QUESTIONS_KEPT = 4096;
