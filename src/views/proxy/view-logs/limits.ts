/** Limits on fetching a base once for all its views, with Winnow's own Kafka client. Times are in ms. */

const KIB = 1024;
const MIB = 1024 * KIB;

/**
 * What Winnow's client asks for at once. The fixed cost of a fetch is then a few percent of the work. It is at most the
 * given share of the memory for batches, so that four replies fit with their headers.
 */
export const OWN_FETCH_BYTES = 8 * MIB;
export const OWN_FETCH_SHARE = 0.24;

/**
 * Slow filters on a backlog can hold all the memory for batches, and one more reply, for seconds. Tail fetches may
 * exceed that memory by this share, so that they don't wait for those filters.
 */
export const TAIL_EXTRA_SHARE = 2 * OWN_FETCH_SHARE;

/**
 * A throttled reply lowers what Winnow's client asks for, down to this. It is a few batches of a producer's default
 * size.
 */
export const THROTTLED_BYTES_MIN = 64 * KIB;

/** How long a broker counts bytes against a quota by default: 11 samples of a second, and the one that has begun. */
export const QUOTA_WINDOW_MS = 12_000;

/** How often the broker is asked for the quota while there is a backlog. A refusal leaves lines in its audit log. */
export const QUOTA_ASKED_MS = 60_000;

/** The warning about the quota names at most this many views. */
export const QUOTA_VIEWS_LOGGED = 5;

/**
 * The share of a quota that a budget begins with. The broker's window swings by a tenth, and tail fetches have peaks.
 */
export const BUDGET_SHARE = 0.8;

/** A budget doubles after this much waiting. It grows only 2 % a second near the quota, but tenfold within 90 s. */
export const BUDGET_DOUBLES_MS = 50_000;

/**
 * While the quota is unknown, the budget is this many bytes a second, plus this multiple of the recent rate. That
 * reaches 100 MB/s within a minute. Faster growth would overshoot the quota so far that tail fetches are throttled too.
 */
export const PROBE_RATE_MIN = 2_500_000;
export const PROBE_GROWTH = 1.25;

/** Throttling divides a budget in use by at most this, because its cause may be another client's short burst. */
export const BUDGET_CUT_MAX = 4;

/**
 * A shorter throttle time costs readers less than the delay between tail fetches, and isn't worth a minute of slow
 * backlogs.
 */
export const BUDGET_THROTTLE_MS_MIN = 5;

/** A backlog asks for this many seconds of the budget at once. Less would waste more on batches that are cut. */
export const BUDGET_FETCH_S = 0.25;

/**
 * Backlogs pay back at most this many seconds of overspent budget, so they resume soon after a peak of the tail
 * fetches.
 */
export const BUDGET_DEBT_S = 3;

/** How often a waiting backlog looks at the budget, which each tail fetch changes. */
export const BUDGET_POLL_MS = 25;

/**
 * Even with no budget left, a backlog gets a minimal fetch this often. After a large batch the interval grows, up to a
 * maximum that isn't yet reported as a stall.
 */
export const TRICKLE_MS = 1000;
export const TRICKLE_MS_MAX = 4000;

/** A view that has read less than the others gets priority for at most this many fetches' worth of bytes. */
export const LEAD_FETCHES_MAX = 2;

/** A view listed first in a fetch is charged at least this share of it, so one that gets nothing doesn't stay first. */
export const FIRST_ENTRY_SHARE = 1 / 4;

/**
 * The least that Winnow's client asks for from one partition, which is the clients' default. A broker cuts the last
 * batch, and that part is wasted.
 */
export const OWN_PARTITION_BYTES = MIB;

/**
 * Limits on one cycle of position-checks.ts, for each version of Fetch and isolation level. Each Fetch can bring a
 * batch, so few are allowed, or later checks would wait long. This many partitions take the main thread about 3 ms.
 */
export const CHECK_FETCHES_MAX = 4;
export const CHECK_PARTITIONS_MAX = 4096;

/**
 * After a start or seek, this much is prefetched per partition. It is multiplied each time the reader advances. So a
 * reader that only looks at a record and seeks again costs little, and any other is soon at full speed.
 */
export const FIRST_WINDOW_BYTES = 128 * KIB;
export const WINDOW_GROWTH = 4;

/** Missing offsets before cached batches are requested at this multiple of their estimated size, to need one fetch. */
export const GAP_MARGIN = 2;

/** How many fetched ranges are prefetched for a reader that is behind: one to filter, and one in flight. */
export const FETCHED_RANGES_AHEAD = 2;

/**
 * Readers of a backlog wait for a reader that is at most this many fetches behind them. Once they meet, they share each
 * fetch, while apart they get every second one.
 */
export const CATCH_UP_FETCHES = 32;

/** Readers that wait for such a reader still get a fetch after this time, the default of `fetch.max.wait.ms`. */
export const CATCH_UP_TURN_MS = 500;

/**
 * A large answer with several readers is filtered by several workers at once. Each gets at least this, about a slice.
 */
export const PART_BYTES = 768 * KIB;

/** Minimum input of a worker's task, if there is as much. Even before JIT optimisation, that fits one time slice. */
export const TASK_BYTES_MIN = 64 * KIB;

/** The most passes in one worker task. A tail fetch's passes have a few records each, so this is about a slice. */
export const TASK_PASSES_MAX = 512;

/** How long a tail fetch lets the broker wait for records. It is the clients' default. */
export const TAIL_WAIT = { waitMs: 500, bytesMin: 1 } as const;

/**
 * The next tail fetch is delayed this long for each reply to a client, three times a reply's CPU time. So replies can't
 * saturate the thread.
 */
export const TAIL_MS_PER_REPLY = 0.4;

/** Replies per turn of the event loop, which then takes about 5 ms. A few are reserved for Fetches without records. */
export const REPLIES_PER_TURN = 32;
export const EMPTY_REPLIES_PER_TURN_MIN = 4;

/**
 * `kafka.tail_interval` is the delay after a tail fetch whose request and client replies list up to this many
 * partitions. Those cost about as much as the tail fetch's fixed work. Beyond that, the delay grows with the square
 * root of their number, as a compromise between CPU time and latency.
 */
export const TAIL_PARTITIONS = 100;

/** `kafka.tail_interval = "auto"` under load. A tail fetch then has enough records to be worth its fixed cost. */
export const AUTO_INTERVAL_MS = 20;

/**
 * With fewer records and fewer replies a second than this, `auto` is shorter in proportion. That allows at most about
 * 110 tail fetches a second. Unlike the main thread's load, it means the same on a slow machine.
 */
export const AUTO_FULL_RATE = 250;

/**
 * Tail fetches get their whole delay if the main thread is busy for this share of the time. What remains is for bursts
 * and backlogs.
 */
export const TAIL_FULL_LOAD = 0.8;

/**
 * Like `TAIL_FULL_LOAD`, for the delay that depends on the number of readers. Their replies queue up, so beyond this
 * load more tail fetches only add latency.
 */
export const READERS_FULL_LOAD = 0.4;

/** The main thread's load is measured over at least this time, which spans several tail fetches. */
export const LOAD_SAMPLE_MS = 250;

/** A wait at the broker can't be cut short. So a partition that joins meanwhile gets a second connection. */
export const TAIL_CONNECTIONS = 2;

/**
 * How long records are fetched and filtered for a reader that has sent no new Fetch. A busy consumer sends one sooner.
 */
export const READER_ACTIVE_MS = 2000;

/** How often the tail fetches ask whether a reader still waits for the end of a log. */
export const TAIL_IDLE_MS = 1000;

/**
 * How long a log's offsets from the broker are trusted outside the tail fetches. Truncation or retention may change
 * them.
 */
export const LOG_TRUSTED_MS = 1000;

/** How long batches are kept, and a fetch cache that nobody reads. Readers that start together come within seconds. */
export const BATCHES_KEPT_MS = 10_000;
export const LOG_KEPT_MS = 30_000;

/**
 * How long an unread base is kept. It spans several retries, so a reader's pause doesn't get a failure logged again.
 */
export const BASE_KEPT_MS = 300_000;

/** How often expired batches, caches and bases are removed. */
export const SWEEP_MS = 1000;

/** A reply counts as at least this, which bounds the objects that go with the batches. */
export const BLOCK_BYTES_MIN = 4 * KIB;

/**
 * Filtering for a reader pauses while its unsent results take this share of the result memory, to leave some for
 * others.
 */
export const READER_SHARE_MAX = 1 / 4;

/** The size of the objects of a filtered range, and of the references for each view log that has it. */
export const FILTERED_RANGE_BYTES = 320;
export const HOLDER_BYTES = 16;

/**
 * A reader that gets matches from some partitions gets a marker in the others at most this often, or once in its own
 * wait. It is the clients' default wait, so such a partition moves as it does when no other has a match.
 */
export const MARKER_MS = 500;

/**
 * A partition with at least this many readers has a high fan-out. Most of its readers have no match in a tail fetch.
 */
export const FAN_OUT_READERS_MIN = 256;

/**
 * At a high fan-out, the next tail fetch is delayed this long for each reader, because a pass visits them all, with or
 * without a match.
 */
export const TAIL_MS_PER_READER = 0.05;

/**
 * At a high fan-out, a pass over a backlog gives each reader only a few records. So their replies are delayed to
 * collect matches: as long as the delay after a tail fetch with a reply for each, or until this many bytes justify a
 * reply's fixed cost.
 */
export const GATHER_BYTES = 128 * KIB;

/**
 * A marker costs as much as a match, so at a high fan-out a reader gets one only this often. Consumers commit every 5
 * s.
 */
export const FAN_OUT_MARKER_MS = 2000;

/**
 * How long a filter result is kept that no reader has reached. A reader whose position is rechecked is back by then.
 */
export const UNCLAIMED_MS = 2000;

/** How long a Fetch waits for an overdue answer of the broker, beyond the client's wait. Clients allow 30 s or more. */
export const OVERDUE_MS_MAX = 5000;

/** A Fetch that waits on both the cache and the client's connection polls the broker at this interval. */
export const MIXED_WAIT_MS = 25;

/** The pause after an answer that brought nothing, although it should have. Without it we would spin. */
export const EMPTY_PAUSE_MS = 50;

/**
 * How long views fall back to the clients' connections after Winnow's client fails. It doubles with each failure. A
 * permanent error, such as a missing ACL, gets the maximum.
 */
export const FALLBACK_MS_MIN = 1000;
export const FALLBACK_MS_MAX = 60_000;

/** Readers of a private view can't fall back, so Winnow's client is retried for them after this time at the latest. */
export const RETRY_MS_MAX = 2000;
