/** Limits on the connections of the Kafka proxy, each with its reason. Others are settings in `[kafka]`. */

const KIB = 1024;

/**
 * Messages up to this size never wait for memory, so heartbeats and commits pass while fetches queue. It is also how
 * far a socket is read ahead, which is needed to notice that the socket has closed.
 */
export const SMALL_MESSAGE_BYTES = 32 * KIB;

/**
 * The most pipelined requests per connection, by kind (`pipeline.ts`). librdkafka sends a Produce for each partition
 * every 5 ms, so with 40 partitions and a broker 30 ms away, 240 are in flight. Offset lookups get a lower limit,
 * because the lookups for private views share one broker connection.
 */
export const PIPELINED_MAX = { relayed: 256, lookup: 32 } as const;

/**
 * A pipelined request may hold its buffer for a long time behind a slow request. So it gets memory only within this
 * share of `kafka.buffer_max`, and the rest stays free for other connections.
 */
export const PIPELINED_SHARE = 1 / 2;

/**
 * The largest offset lookup that is pipelined. Its reply is at most twice that. One partition takes about 100 bytes.
 */
export const LOOKUP_BYTES_MAX = KIB;

/**
 * While other connections wait for memory, a peer that holds some must transfer TRANSFER_STEP_BYTES in this time, in
 * ms. Any 2 Mbit/s link can. A client that has stopped reading is disconnected long before other requests time out.
 */
export const TRANSFER_STEP_MS_MAX = 2_000;
export const TRANSFER_STEP_BYTES = 512 * KIB;

/**
 * The timeout in ms for the first request on a broker connection (ApiVersions or a login), if another broker can be
 * tried instead. That request costs a broker nothing, and kcat gives up after 5 s.
 */
export const GREETING_MS_MAX = 2000;

/** Idle time before TCP sends keep-alive probes, in ms. It is below Kafka's session timeout of 45 s. */
export const KEEP_ALIVE_MS = 20_000;

/** Time for the requests in flight at shutdown, in ms. A commit takes a few ms, but a JoinGroup can take minutes. */
export const RELAY_DRAIN_MS_MAX = 2_000;

/** Time for a client to close its side after we have closed ours, in ms. It takes one round trip. */
export const LINGER_MS_MAX = 1_000;

/**
 * Requests pause while new connections are accepted (`arrivals.ts`), but for at most this many turns of the event loop
 * in a row. Otherwise a flood of connections would stop all requests.
 */
export const ARRIVAL_TURNS_MAX = 128;

/** How many TLS handshakes begin in one turn of the event loop. */
export const HANDSHAKE_LIMITS = {
  /**
   * The target duration of a turn, in ms. A login takes about ten turns, and clients allow it 5 s or more. Shorter
   * turns would slow the start of many consumers, because empty fetches of the first ones would take a larger share.
   */
  turnMs: 300,
  /** The minimum per turn. Running consumers alone can make turns exceed `turnMs`, and mustn't lock out new ones. */
  least: 4,
  /** The maximum per turn. An idle proxy completes this many within `turnMs`. */
  most: 48,
} as const;

/** The most brokers that get a port. Large clusters have a few hundred. */
export const BROKER_PORTS_MAX = 1_024;

/** The pause between two tries to learn the brokers' addresses doubles up to this, in ms. */
export const DISCOVERY_PAUSE_MS_MAX = 5_000;

/** The cache of topic names by id: most entries, and total name length. A miss costs one more Metadata request. */
export const TOPIC_NAMES_MAX = 200_000;
export const TOPIC_NAME_CHARACTERS_MAX = 16 * KIB * KIB;

/**
 * How long the topic id of a view's source topic is cached, in ms. Deleting a topic, creating it again and filling it
 * up to a consumer's offset takes longer. So a busy consumer that fetches by topic name costs ten Metadata requests a
 * second, not one per fetch.
 */
export const BASE_TRUSTED_MS = 100;

/** How long a connection's read permissions are cached, in ms. New data stops at most this long after a revocation. */
export const RIGHTS_TRUSTED_MS = 1_000;

export const RIGHTS_GUARD_LIMITS = {
  /**
   * How long a list of the cluster's ACLs is used, for each ACL in it. So a short list is always fresh, and a list of
   * 100,000 ACLs, which has several MB, is fetched only every 10 s.
   */
  trustedMsPerAcl: 0.1,
  /** How long the last list is used while no broker answers, so that a broker's restart disconnects nobody else. */
  outageMsMax: 30_000,
  /** How many refused clients `winnow kafka check` names. */
  refusalsKept: 64,
  /** How long it names each. Libraries connect again within 10 s. */
  refusalShownMs: 30_000,
} as const;

/**
 * Replaces RIGHTS_TRUSTED_MS for a connection whose Fetch replies have contained nothing new for this long. Such
 * replies disclose nothing, so the longer time only delays the authorization error.
 */
export const SILENT_RIGHTS_TRUSTED_MS = 10_000;

/**
 * The memory reserved for one fetch's filtered batches. It is at most this share of `kafka.buffer_max`, so that every
 * worker can have a fetch to filter. It is at least Kafka's default maximum record size, so that few records exceed it.
 */
export const RESERVATION_SHARE_MAX = 1 / 16;
export const RESERVATION_BYTES_MIN = KIB * KIB;

/**
 * Fetches that ask the broker for more than their clients did may fill only SPARE_SHARE of `kafka.buffer_max`, so that
 * no other reply waits for them. Each gets at most SPARE_PART of what is still free in that share, so that many fetches
 * get some. By default that is up to 8 MiB.
 */
export const SPARE_SHARE = 1 / 2;
export const SPARE_PART = 1 / 8;

/** How long Metadata waits for the catalog before using the last known views, in ms. It normally takes about 1 ms. */
export const VIEWS_CONFIRM_MS_MAX = 500;

/** For asking the broker whether a topic belongs to a view that is missing from the catalog. All are in ms. */
export const LOST_VIEW_LIMITS = {
  /** How long the result is cached. Consumers of an empty topic then cost one small request in that time. */
  trustedMs: 5_000,
  /** How long a denied check is cached. Longer, because the broker writes each denial to its audit log. */
  deniedTrustedMs: 60_000,
  /**
   * How long a reply that could move a consumer's position waits for the check. It is enough to open a new connection,
   * and is below all clients' timeouts.
   */
  longWaitMs: 3_000,
  /** How long other replies wait, and all replies while the checks keep failing. A healthy broker takes a few ms. */
  shortWaitMs: 500,
} as const;

/** For the requests that Winnow sends with its own login about the source topics of private views. All are in ms. */
export const PRIVATE_BASE_LIMITS = {
  /**
   * The timeout for Metadata. The other topics in the client's request wait this long too. It is enough to open a new
   * connection, and is below all clients' timeouts.
   */
  metadataMsMax: 3_000,
  /** The timeout for offset lookups, which may need remote storage. Most clients give up after 30 s. */
  offsetsMsMax: 20_000,
  /** After a failure, no such request is sent for this long. */
  restMs: 1_000,
} as const;

/**
 * The rate limit on seeks and offset lookups (`rate-limiter.ts`): token buckets per connection and partition. Times in
 * ms.
 */
export const RATE_LIMITS = {
  /**
   * A bucket gains one request in this time. For seeks, that is the clients' default wait for a Fetch. An offset lookup
   * costs a quarter of a seek, and `winnow grep --follow` sends one every 200 ms.
   */
  refillMs: { offsets: 125, seek: 500 },
  /** A bucket's capacity, which allows 20 seeks in a row. A start or a rebalance takes up to five requests. */
  savedMsMax: 10_000,
  /** Buckets per connection, 8 bytes each, shared by hash. So a lag exporter can look up 10,000 or so partitions. */
  slots: 1024,
  /** The delay that a request over the limit adds to the queue: about ten times its cost on the main thread. */
  delayMs: { offsets: 5, seek: 20 },
  partitionMs: 0.1,
  /** The longest wait in the queue. It is far below all clients' timeouts. */
  waitMsMax: 500,
  /** How many closed connections keep their buckets (2 MiB). A client in a reconnect loop is back within a few ms. */
  leftMax: 256,
} as const;

/**
 * How many consumer groups are remembered for a connection, and for a client's closed connections. Two groups are
 * enough to make it unclear whose filter applies.
 */
export const GROUPS_KEPT_MAX = 2;

/** The length kept of a client's user and library names. They only tell programs apart; real ones are under 100. */
export const SHOWN_BYTES_MAX = KIB;

/** Tagged fields in a request's header. Kafka defines none. */
export const HEADER_TAGS_MAX = 64;

/** A warning is repeated after this time at the earliest, in ms, because clients retry many times a second. */
export const WARNING_PAUSE_MS = 10_000;

/** How many different warnings are remembered for WARNING_PAUSE_MS. */
export const WARNINGS_KEPT_MAX = 256;
