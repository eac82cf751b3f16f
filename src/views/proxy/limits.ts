/** Limits on the connections of the Kafka listener, each with its reason. Others are settings in `[kafka]`. */

const KIB = 1024;

/**
 * Messages up to this size never wait for memory, so heartbeats and commits pass while fetches queue. It is also how
 * far a socket is read ahead, which is needed to notice that it has closed.
 */
export const SMALL_MESSAGE_BYTES = 32 * KIB;

/**
 * The requests of one connection that overlap. librdkafka sends a Produce for each partition every 5 ms, so 40 partitions
 * have 240 on their way to a broker 30 ms away. Lookups are fewer, because those of private views share a connection.
 */
export const OVERLAPPING_MAX = { relayed: 256, lookup: 32 } as const;

/**
 * A request that overlaps may wait long behind a slow one. So it gets memory only within this share of
 * `kafka.buffer_max`, and the rest stays for other connections.
 */
export const OVERLAPPING_SHARE = 1 / 2;

/** The largest request for offsets that overlaps. Its reply is at most twice that. One for a partition has about 100. */
export const LOOKUP_BYTES_MAX = KIB;

/**
 * While others wait for memory, a peer that holds some must move TRANSFER_STEP_BYTES in this time, in ms. Any link of 2
 * Mbit/s does. A client that has stopped reading is disconnected long before the others' requests time out.
 */
export const TRANSFER_STEP_MS_MAX = 2_000;
export const TRANSFER_STEP_BYTES = 512 * KIB;

/**
 * How long a broker may take for a client's first question, if another one can be asked instead, in ms. That question
 * costs a broker nothing, and kcat gives up after 5 s.
 */
export const GREETING_MS_MAX = 2000;

/** Silence after which TCP checks that the peer still exists, in ms. It is below Kafka's session timeout of 45 s. */
export const KEEP_ALIVE_MS = 20_000;

/** Time for the requests in flight at shutdown, in ms. A commit takes a few ms, but a JoinGroup can take minutes. */
export const RELAY_DRAIN_MS_MAX = 2_000;

/** Time for a client to close its side after we have closed ours, in ms. It takes one round trip. */
export const LINGER_MS_MAX = 1_000;

/** Requests pause for this many new connections in a row. The bound keeps a flood of connections from stopping them. */
export const ARRIVAL_TURNS_MAX = 128;

/** How many TLS handshakes begin in one turn of the event loop. */
export const HANDSHAKE_LIMITS = {
  /**
   * As many as keep a turn this short, in ms. A login takes about ten turns, and clients allow it 5 s or more. Shorter
   * turns would slow a crowd's start, because the empty fetches of its first consumers would fill more of them.
   */
  turnMs: 300,
  /** Running consumers can make turns longer than that, and mustn't lock new ones out. */
  least: 4,
  /** An idle listener gets through these within that time. */
  most: 48,
} as const;

/** The most brokers that get a port. Large clusters have a few hundred. */
export const BROKER_PORTS_MAX = 1_024;

/** The pause between two tries to learn the brokers' addresses doubles up to this, in ms. */
export const DISCOVERY_PAUSE_MS_MAX = 5_000;

/** Topic names kept by id, and their total length. A forgotten name costs one more Metadata request. */
export const TOPIC_NAMES_MAX = 200_000;
export const TOPIC_NAME_CHARACTERS_MAX = 16 * KIB * KIB;

/**
 * How long a broker's word that a topic has an id holds, in ms. Deleting a topic, creating it again and filling it up to
 * a consumer's offset takes longer. So a busy reader by name costs ten Metadata requests a second, not one per fetch.
 */
export const BASE_TRUSTED_MS = 100;

/** How long the broker's word on a connection's rights holds, in ms. After a revocation, nothing new leaves later than this. */
export const RIGHTS_TRUSTED_MS = 1_000;

/** The same for a connection whose replies have told nothing new for this long. It only delays the error. */
export const SILENT_RIGHTS_TRUSTED_MS = 10_000;

/**
 * The room for one fetch's filtered batches is at most this share of `kafka.buffer_max`, so that all workers have a fetch
 * to filter. It is at least Kafka's default for the largest record, so that only unusual records exceed it.
 */
export const ROOM_SHARE_MAX = 1 / 16;
export const ROOM_BYTES_MIN = KIB * KIB;

/**
 * Fetches that ask the broker for more than their clients did may fill this share of `kafka.buffer_max`, so that no other
 * reply waits for them. Each gets at most a part of what is left of it, so that many get some: 8 MiB by default.
 */
export const SPARE_SHARE = 1 / 2;
export const SPARE_PART = 1 / 8;

/** How long Metadata waits for the catalog before it uses the last known views, in ms. A sound catalog takes about 1. */
export const VIEWS_CONFIRM_MS_MAX = 500;

/** For the question whether a topic is a view that the catalog has lost. All are in ms. */
export const LOST_VIEW_LIMITS = {
  /** How long an answer holds. Readers of an empty topic then cost one small request in that time. */
  trustedMs: 5_000,
  /** The same for a refusal, because the broker writes each to its audit log. */
  deniedTrustedMs: 60_000,
  /** How long an answer that can move a position waits. It covers a new connection, and is below all clients' timeouts. */
  longWaitMs: 3_000,
  /** How long any other waits, and all of them while Winnow's client keeps failing. A sound broker takes a few ms. */
  shortWaitMs: 500,
} as const;

/** For Winnow's client's questions about the bases of private views. All are in ms. */
export const PRIVATE_BASE_LIMITS = {
  /** The request's other topics wait this long too. It covers a new connection, and is below all clients' timeouts. */
  metadataMsMax: 3_000,
  /** A broker may have to look in remote storage. Most clients give up after 30 s. */
  offsetsMsMax: 20_000,
  /** How long Winnow's client isn't tried after a failure. */
  restMs: 1_000,
} as const;

/** For clients that seek or ask for offsets without pause. Times are in ms. */
export const PACE_LIMITS = {
  /**
   * A connection may ask about a partition once in this time. For a seek it is the clients' default wait for a Fetch.
   * Offsets cost a quarter of that, and `winnow grep --follow` asks for them every 200 ms.
   */
  refillMs: { offsets: 125, seek: 500 },
  /** It saves up this much, which is 20 seeks in a row. A start or a rebalance takes up to five requests. */
  savedMsMax: 10_000,
  /** Partitions share this many allowances, of 8 bytes each. So a lag exporter may ask about some 10,000 at once. */
  slots: 1024,
  /** How long a request beyond that takes in the line. It is about ten times what it costs the main thread. */
  turnMs: { offsets: 5, seek: 20 },
  partitionMs: 0.1,
  /** The longest wait in the line. It is far below all clients' timeouts. */
  waitMsMax: 500,
  /** The closed connections whose allowances are kept: 2 MiB. One that reconnects in a loop is back within a few ms. */
  leftMax: 256,
} as const;

/** Groups kept for a connection, and for the closed connections of a client. Two already make it unclear. */
export const GROUPS_KEPT_MAX = 2;

/** How much is kept of a client's user and library. They only tell programs apart, and real ones are under 100. */
export const SHOWN_BYTES_MAX = KIB;

/** Tagged fields in a request's header. Kafka defines none. */
export const HEADER_TAGS_MAX = 64;

/** A warning is repeated after this time at the earliest, in ms, because clients retry many times a second. */
export const WARNING_PAUSE_MS = 10_000;

/** Warnings remembered for that purpose. */
export const WARNINGS_KEPT_MAX = 256;
