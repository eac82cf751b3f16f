/**
 * Limits on requests to brokers and on their replies, each with its reason. Most other limits are in `limits.ts`.
 */
import { BATCH_BYTES_MAX } from './limits.js';

const MIB = 1024 * 1024;

/**
 * Bytes fetched from a partition at a time, which takes a broker about 3 ms. All running scans together hold at most
 * `scans_total` chunks, 256 MiB by default.
 */
export const BROKER_CHUNK_BYTES = 4 * MIB;

/**
 * Fetches of up to this size share one request. Above it, copying a partition out of the reply costs more than a
 * request.
 */
export const JOINT_FETCH_BYTES_MAX = MIB;

/**
 * The most connections for searches' fetches: to one high-latency broker, and to its whole cluster. Each costs a login.
 * A search has 32 fetches in flight, and two keep a connection busy.
 */
export const FETCH_CONNECTIONS_MAX = 16;
export const CLUSTER_FETCH_CONNECTIONS_MAX = 32;

/** The most topics that share a request for metadata or offsets. The reply then stays short, and comes in time. */
export const JOINT_TOPICS_MAX = 32;

/**
 * The size of a scan's first chunk. Each further chunk is four times larger, up to BROKER_CHUNK_BYTES. Most scans
 * follow the end of a log and want only a few records; a long scan reaches full size after 1.3 MiB.
 */
export const BROKER_FIRST_CHUNK_BYTES = 64 * 1024;
export const BROKER_CHUNK_GROWTH = 4;

/**
 * Bytes fetched at a time from a view's source topic, as a consumer does by default. It is fixed, so that a reader
 * can't vary a request's byte limits to infer the sizes of stored records.
 */
export const VIEW_FETCH_BYTES = MIB;

/**
 * One read of a view, by a scan or search, ends after this many records that the filter can't evaluate (about 1 MiB).
 */
export const VIEW_FAULTS_MAX = 4096;

/**
 * Largest reply that a broker may announce. It sends the first batch whole, however few bytes were asked for, and a
 * batch that is larger than BATCH_BYTES_MAX couldn't be unpacked anyway. Metadata of a topic with 100,000 partitions
 * has 6 MB.
 */
export const BROKER_REPLY_BYTES_MAX = BATCH_BYTES_MAX + BROKER_CHUNK_BYTES;

/**
 * The items of all lists and the tagged fields in one request. A broker leads a few thousand partitions, and this many
 * items take the main thread about 50 ms.
 */
export const REQUEST_ITEMS_MAX = 65_536;

/** The array items in one reply. A broker sends at most 55 MiB, which can hold 850,000 aborted transactions. */
export const REPLY_ITEMS_MAX = 1_048_576;

/** Groups read from one request. Consumers name one, and a list of millions would block the main thread. */
export const GROUPS_READ_MAX = 16;

/** The timeout for connecting, including TLS and login, in ms. */
export const BROKER_CONNECT_MS_MAX = 5_000;

/** The timeout for a broker's reply, in ms: half of a scan's longest deadline. */
export const BROKER_ANSWER_MS_MAX = 30_000;

/**
 * The timeout for a lookup by time, in ms. Kafka may have to read remote storage, and by default it gives up after 30 s
 * (`remote.list.offsets.request.timeout.ms`). Its answer must come first, because it has the other partitions' offsets.
 */
export const TIME_LOOKUP_MS_MAX = 35_000;

/**
 * The most partitions in one lookup by time. Each may be a task for the broker's readers of remote storage. By default
 * their queue takes 100, and the rest get error −1. Half of it stays free for consumers.
 */
export const TIME_LOOKUP_PARTITIONS_MAX = 50;

/** How long to wait for one bootstrap broker before also trying the next, in ms. A distant login takes half of it. */
export const NEXT_BROKER_DELAY_MS = 1_000;

/** Brokers remembered from metadata, in case the configured ones die. A cluster rarely survives losing over two. */
export const FALLBACK_BROKERS_MAX = 3;

/** Silence after which TCP checks that a broker still exists, in ms. That also keeps gateways from dropping the connection. */
export const BROKER_KEEP_ALIVE_MS = 20_000;

/** A connection that was idle for this long is replaced, in ms. Azure drops one after 240 s, and tells neither side. */
export const BROKER_IDLE_MS_MAX = 180_000;

/** The longest `throttle_time_ms` that is obeyed. Kafka measures quotas over 11 s, and a client then simply retries. */
export const BROKER_THROTTLE_MS_MAX = 300_000;

/** The timeout for a reply from `kafka.broker`. Our client gives up after 30 s, and would then blame the service, not the broker. */
export const ADMIN_ANSWER_MS_MAX = 12_000;

/**
 * How long to retry an unreachable broker or a partition without a leader, in ms. An election takes well under a
 * second, and a restarting broker hands over its partitions first.
 */
export const BROKER_RETRY_MS_MAX = 5_000;

/**
 * How long a search waits for a new leader, in ms. A cluster notices a dead broker after 9 s, or 18 s with ZooKeeper,
 * and an unresponsive one costs BROKER_ANSWER_MS_MAX. The wait must end before the search's scan times out, at 60 s.
 */
export const LEADER_WAIT_MS_MAX = 45_000;

/** First and longest pause between two tries, in ms; each is twice the one before it. */
export const BROKER_PAUSE_MS_MIN = 50;
export const BROKER_PAUSE_MS_MAX = 1_000;

/**
 * Metadata lists all partitions of a topic, at about 40 bytes each. Up to this many (2.5 KB), every scan requests it.
 * For a wider topic it is cached for RECENT_TOPIC_MS_MAX, or scanning all n partitions would transfer n² entries.
 */
export const NARROW_TOPIC_PARTITIONS_MAX = 64;
export const RECENT_TOPIC_MS_MAX = 1_000;

/** The topics whose metadata is cached for each cluster. */
export const RECENT_TOPICS_KEPT = 256;

/** Kafka accepts 4,096 to 16,384 iterations. Fewer would make the password easy to crack; 100,000 take 50 ms. */
export const SCRAM_ITERATIONS_MIN = 4_096;
export const SCRAM_ITERATIONS_MAX = 100_000;
