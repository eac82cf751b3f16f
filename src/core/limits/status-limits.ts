/**
 * The limits of the status and metrics of groups, each with its reason (docs/contract/catalog.md §8).
 *
 * A *round* measures all groups for a Prometheus scrape. The *match lag* counts from a group's first uncommitted match,
 * which must be searched for. A *note* is a fact about a group, such as a blocking record, to store in the catalog.
 */

/**
 * The sample used to estimate a group's matches. It takes about one worker task, and is accurate to 3 percentage
 * points.
 */
export const SAMPLE_RECORDS = 1000;
export const SAMPLE_BYTES = 1024 * 1024;

/** Sampling continues past a bad record, since a stuck group has one right ahead. Each one costs another scan. */
export const SAMPLE_SCANS_MAX = 4;

/** A page of the list takes no further group after this time, and one group gets as long. So clients don't time out. */
export const STATUS_LIST_MS = 5000;

/** How long the pages of a list of views share the groups' commits. That is twice Kafka's default between commits. */
export const LIST_COMMITS_AGE_MS_MAX = 10_000;

/** The paged lists whose commits are cached for the next page. Each can take megabytes; an evicted one is refetched. */
export const LISTS_FOLLOWED = 4;

/** How long a scrape waits for new figures. Prometheus gives up after 10 s by default. */
export const SCRAPE_WAIT_MS = 2000;

/** After a round, the service pauses this many times as long, so that measuring takes a tenth of one worker. */
export const SCRAPE_PAUSE_FACTOR = 9;

/**
 * That pause is based on a smoothed round time, which starts at ROUND_MS_MIN and grows by this factor per round at
 * most. So it takes 20 slow rounds in a row, and not one, to reach the 7 s that an unresponsive broker costs.
 */
export const ROUND_GROWTH = 1.25;
export const ROUND_MS_MIN = 100;

/** Metrics are withdrawn if a round takes this much over twice the last one. An unresponsive broker costs less. */
export const ROUND_LATE_MS = 10_000;

/** Metrics are withdrawn if the next round is this late. Prometheus treats a sample as current for as long. */
export const SCRAPE_OVERDUE_MS = 300_000;

/** The partitions of groups that get series. Each has up to five, so they add about 250 KB to a scrape. */
export const PARTITION_LABELS_MAX = 512;

/**
 * The groups whose match lag is measured, and their partitions: those of a full catalog, with 8 partitions each. So
 * many would add 1.6 MB to a scrape, and take about 80 MB.
 */
export const MATCH_GROUPS_MAX = 16_384;
export const MATCH_PARTITIONS_MAX = 131_072;

/** The first fetch of a search for a waiting match. A busy view has one among the first few records. */
export const MATCH_FIRST_FETCH_BYTES = 16 * 1024;

/** So many partitions are searched at a time. One is filtered while the others wait for their brokers. */
export const MATCH_FETCHES_AT_ONCE = 4;

/**
 * The filter jobs sent to a worker in one task. It gets through about as many small ones, and the rest is sent again.
 */
export const MATCH_PASSES_PER_TASK = 64;

/**
 * The search's unused byte and time budgets accumulate for this long, which is Prometheus's default scrape interval.
 */
export const MATCH_SAVED_MS_MAX = 60_000;

/**
 * The search's minimum time budget: half of what a scrape waits. If the last search took as long, a scrape doesn't wait
 * for the next. No more than this counts towards the pause after a round.
 */
export const MATCH_SEARCH_MS_MIN = SCRAPE_WAIT_MS / 2;

/** A waiting match, or a partition that failed, is read again after this time. So it costs one batch a minute. */
export const MATCH_RECHECK_MS = 60_000;

/** The oldest match lag that a view's status shows. It exceeds the pause between two rounds over thousands of views. */
export const MATCH_SHOWN_AGE_MS_MAX = 60_000;

/** How often the log says that a match lag is missing. The cause, such as a missing right, often stays. */
export const MATCH_WARNING_REPEAT_MS = 600_000;

/** How often a replica clears the faults that groups have moved past, and records again one that it still sees. */
export const FAULT_CHECK_MS = 2000;

/**
 * How often a replica records again which broker or store a group reads. That matters only after a restore or a move.
 */
export const SOURCE_NOTE_REPEAT_MS = 600_000;

/** The notes that a replica remembers or queues: four for each group of a full catalog. A dropped one comes again. */
export const NOTES_KEPT = 65_536;

/** The notes in one transaction. Acknowledgments wait behind it, so it must take only a few milliseconds. */
export const NOTES_PER_WRITE = 64;

/** The most faults that a group keeps, one for each partition. An inline scan can name any partition id. */
export const FAULTS_PER_GROUP_MAX = 4096;

/** The faults whose schema and detail a replica remembers, one for each view of a full catalog. A forgotten one comes again. */
export const FAULT_FACTS_KEPT = 16_384;

/** A partition no longer counts as waiting if nobody has asked for it in this time. Clients ask about once a second. */
export const WAIT_AGE_MS_MAX = 30_000;

/** A partition is stuck once a reader has waited at one offset for this long. A busy worker or registry takes less. */
export const WAIT_STUCK_MS = 10_000;

/** The most that the time between two requests adds to a wait. A client that waits asks again within about a second. */
export const WAIT_GAP_MS_MAX = 5000;

/** The partitions of a group or view whose waits are kept. A client can name partitions that don't exist. */
export const WAIT_PARTITIONS_MAX = 4096;

/** The offsets in one partition of a view whose waits are kept. Only the longest is shown, so a few are enough. */
export const WAIT_OFFSETS_MAX = 8;

/** The share of records that a filter can't evaluate is a moving average over about this many, to ignore outliers. */
export const LEFT_OUT_RECENT_RECORDS = 1000;

/** From the high share on, "nearly all" records are left out. The log says so again only after the share was low. */
export const LEFT_OUT_SHARE_HIGH = 0.9;
export const LEFT_OUT_SHARE_LOW = 0.5;

/** How often the log repeats a group's counts. A topic that mixes codecs on purpose leaves records out for ever. */
export const LEFT_OUT_REPEAT_MS = 600_000;

/** How long a list or scrape retries a broker, and waits for one answer. It goes on without that broker then. */
export const LOOKUP_RETRY_MS_MAX = 2000;
export const LOOKUP_ANSWER_MS_MAX = 5000;

/** The groups whose commits one request asks for. With 1,000 partitions each, the reply has 2 MB. */
export const GROUPS_PER_REQUEST = 100;

/** How many such requests go to a broker at once. In a busy service, each round trip costs a long event loop turn. */
export const GROUP_REQUESTS_AT_ONCE = 8;
