/** Limits on fetching a base once for all its views, each with its reason. Times are in ms. */

const KIB = 1024;
const MIB = 1024 * KIB;

/**
 * What Winnow's client asks for at once. The fixed cost of a fetch is then a few percent of the work. It is at most the
 * given share of the memory for batches, so that four replies fit with their headers.
 */
export const OWN_FETCH_BYTES = 8 * MIB;
export const OWN_FETCH_SHARE = 0.24;

/**
 * Slow filters on a backlog can hold all the memory for batches, and one more reply, for seconds. Rounds may exceed it
 * by this share, so that they don't wait for them.
 */
export const LOOP_EXTRA_SHARE = 2 * OWN_FETCH_SHARE;

/**
 * A throttled reply lowers what Winnow's client asks for, down to this. It is a few batches of a producer's default
 * size.
 */
export const THROTTLED_BYTES_MIN = 64 * KIB;

/** How long a broker counts bytes against a quota by default: 11 samples of a second, and the one that has begun. */
export const QUOTA_WINDOW_MS = 12_000;

/** How often the broker is asked for the quota while there is a backlog. A refusal leaves lines in its audit log. */
export const QUOTA_ASKED_MS = 60_000;

/** So many views fit a line of the log. */
export const QUOTA_VIEWS_LOGGED = 5;

/** The share of a quota that a budget begins with. The broker's window swings by a tenth, and rounds have peaks. */
export const BUDGET_SHARE = 0.8;

/**
 * A budget has doubled after this much waiting. It passes the quota at only 2 % a second, but is tenfold after 90 s.
 */
export const BUDGET_DOUBLES_MS = 50_000;

/**
 * A probe allows so many bytes a second, plus this multiple of the rate in the broker's window. That reaches 100 MB/s
 * within a minute. A faster one would pass the quota so steeply that rounds are throttled too.
 */
export const PROBE_RATE_MIN = 2_500_000;
export const PROBE_GROWTH = 1.25;

/** Throttling divides a budget in use by at most this, because its cause may be another client's short burst. */
export const BUDGET_CUT_MAX = 4;

/** A shorter throttle time costs readers less than a round's rest, and isn't worth a minute of slow backlogs. */
export const BUDGET_THROTTLE_MS_MIN = 5;

/** A backlog asks for this many seconds of the budget at once. Less would waste more on batches that are cut. */
export const BUDGET_FETCH_S = 0.25;

/** Backlogs make up for at most this many seconds of excess, so they go on soon after a peak of the rounds. */
export const BUDGET_DEBT_S = 3;

/** How often a waiting backlog looks at the budget, which each round changes. */
export const BUDGET_POLL_MS = 25;

/**
 * Without budget, backlogs get a smallest fetch this often. After a large batch it takes longer, but counts as no
 * stall.
 */
export const TRICKLE_MS = 1000;
export const TRICKLE_MS_MAX = 4000;

/** A view that has read less than the others comes first for at most so many fetches' bytes. It can't save up more. */
export const LEAD_FETCHES_MAX = 2;

/**
 * The first place in a fetch counts as at least this share of it, so that a view which gets nothing doesn't keep it.
 */
export const FIRST_PLACE_SHARE = 1 / 4;

/**
 * The least that Winnow's client asks for from one partition, which is the clients' default. A broker cuts the last
 * batch, and that part is wasted.
 */
export const OWN_PARTITION_BYTES = MIB;

/**
 * The position checks of one step, for each version of Fetch and isolation level. Each Fetch can bring a batch, so a
 * check that comes later waits for few. Its partitions take the main thread about 3 ms.
 */
export const CHECK_FETCHES_MAX = 4;
export const CHECK_PARTITIONS_MAX = 4096;

/**
 * A reader that starts or seeks has this much fetched at once from each partition, and so many times more after each of
 * its moves. One that only looks at a record and seeks again then costs little, and any other is soon at full speed.
 */
export const FIRST_WINDOW_BYTES = 128 * KIB;
export const WINDOW_GROWTH = 4;

/**
 * A gap before batches in memory is asked for with this many times its guessed size, so that one fetch mostly fills it.
 */
export const GAP_MARGIN = 2;

/**
 * A reader that is behind has this many fetched ranges fetched beyond its results: one to filter, and one on its way.
 */
export const FETCHED_RANGES_AHEAD = 2;

/**
 * Readers of a backlog wait for a reader that is at most this many fetches behind them. Once they meet, they share each
 * fetch, while apart they get every second one.
 */
export const CATCH_UP_FETCHES = 32;

/** The readers that wait get the next fetch after this time. It is the clients' default `fetch.max.wait.ms`. */
export const CATCH_UP_TURN_MS = 500;

/**
 * A large answer with several readers is filtered by several workers at once. Each gets at least this, about a slice.
 */
export const PART_BYTES = 768 * KIB;

/**
 * A task is planned with at least this, if there is as much. Even code that isn't optimised yet gets through it in a
 * turn.
 */
export const TASK_BYTES_MIN = 64 * KIB;

/** One task has no more passes. Those of a round have a few records each, so this is about a slice. */
export const TASK_PASSES_MAX = 512;

/** How long a round lets the broker wait for records. It is the clients' default. */
export const ROUND_WAIT = { waitMs: 500, bytesMin: 1 } as const;

/**
 * A reply costs the main thread about a third of this. So with many readers rounds get rarer, and replies don't fill
 * it.
 */
export const ROUND_MS_PER_REPLY = 0.4;

/**
 * So many replies share a turn of the event loop, which then takes about 5 ms. At least some are for Fetches without
 * news.
 */
export const REPLIES_PER_TURN = 32;
export const EMPTY_REPLIES_PER_TURN_MIN = 4;

/**
 * `kafka.tail_interval` is for a round whose Fetch and replies list up to this many partitions, which then cost about
 * as much as the rest of it. Beyond that, the rest grows with their square root, so that CPU time and delay share the
 * load.
 */
export const ROUND_PARTITIONS = 100;

/** `kafka.tail_interval = "auto"` under load. A round then has enough records to be worth its fixed cost. */
export const AUTO_INTERVAL_MS = 20;

/**
 * With fewer records and fewer replies a second than this, `auto` is shorter in proportion. That allows at most about
 * 110 rounds a second. Unlike the main thread's load, it means the same on a slow machine.
 */
export const AUTO_FULL_RATE = 250;

/**
 * Rounds take their whole rest if the main thread is busy for this share of the time. What remains is for bursts and
 * backlogs.
 */
export const ROUND_FULL_LOAD = 0.8;

/**
 * The same for the rest that many readers need. Their replies queue up, so beyond this load more rounds only add
 * latency.
 */
export const READERS_FULL_LOAD = 0.4;

/** That share is measured over at least this time, which holds several rounds. */
export const LOAD_SAMPLE_MS = 250;

/** A wait at the broker can't be cut short. So a partition that joins meanwhile gets a second connection. */
export const ROUND_CONNECTIONS = 2;

/**
 * How long records are fetched and filtered for a reader that has sent no new Fetch. A busy consumer sends one sooner.
 */
export const READER_ACTIVE_MS = 2000;

/** How often the rounds ask whether a reader still waits for the end of a log. */
export const TAIL_IDLE_MS = 1000;

/** How long the broker's last word on a log holds, outside the rounds. The log may be cut or trimmed since. */
export const LOG_TRUSTED_MS = 1000;

/** How long batches are kept, and a fetch cache that nobody reads. Readers that start together come within seconds. */
export const BATCHES_KEPT_MS = 10_000;
export const LOG_KEPT_MS = 30_000;

/** The same for a base. It spans several tries after a fallback, so a reader's pause doesn't have that logged again. */
export const BASE_KEPT_MS = 300_000;

/** How often those are looked for. */
export const SWEEP_MS = 1000;

/** A reply counts as at least this, which bounds the objects that go with the batches. */
export const BLOCK_BYTES_MIN = 4 * KIB;

/**
 * No more results are made for a reader whose own take this share of their memory, so that it can't crowd the others
 * out.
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

/** A partition with at least this many readers has a *crowd*. Most of them have no match in a round. */
export const CROWD_READERS_MIN = 256;

/** Rounds rest this long for each reader in a crowd, because a pass visits them all, with or without a match. */
export const ROUND_MS_PER_READER = 0.05;

/**
 * A pass over a backlog gives each reader in a crowd only a few records. So they gather their matches, for as long as a
 * round with a reply for each would rest. With this many bytes, a reply's fixed cost is small enough.
 */
export const GATHER_BYTES = 128 * KIB;

/** A marker costs as much as a match, so a reader in a crowd gets one only this often. Consumers commit every 5 s. */
export const CROWD_MARKER_MS = 2000;

/** How long a result is kept that no reader has come to. One whose position is checked again is back by then. */
export const UNCLAIMED_MS = 2000;

/**
 * How long a Fetch waits for an answer that the broker owes, beyond the client's own wait. Clients allow 30 s or more.
 */
export const OWED_MS_MAX = 5000;

/** A wait on the client's connection can't be cut short, so a Fetch that also needs it waits there in such steps. */
export const MIXED_WAIT_MS = 25;

/** The pause after an answer that brought nothing, although it should have. Without it we would spin. */
export const EMPTY_PAUSE_MS = 50;

/**
 * How long a base's views use the clients' connections after a failure. It doubles with each, and a refusal gets the
 * most.
 */
export const FALLBACK_MS_MIN = 1000;
export const FALLBACK_MS_MAX = 60_000;

/** The readers of a private view wait meanwhile, so Winnow's client is tried again after this at the latest. */
export const RETRY_MS_MAX = 2000;
