/** The interface between the Kafka proxy's client connections (`relay.ts`) and the code that filters fetches. */
import type { BrokerAddress } from '../../config/broker-url.js';
import type { ConnectionAudit } from './connection-audit.js';
import type { FetchRequest, ReplyTopic } from './fetch-messages.js';
import type { ConnectionLoad } from './load/connection-load.js';
import type { NamedPartition } from './rate-limiter.js';

export type { BrokerAddress };

/** A view's base, the source topic that the view filters: its name, and its topic id when the view was created. */
export interface Base {
  readonly topic: string;
  readonly base_id: string;
}

/**
 * Whether a client may read a topic. `unreported`: the broker doesn't report authorized operations in Metadata. `no
 * topic`: the topic doesn't exist.
 */
export type ReadRight = 'granted' | 'denied' | 'unreported' | 'no topic';

/** Keyed by topic name. */
export type ReadRights = ReadonlyMap<string, ReadRight>;

/**
 * Who is fetching, as far as the proxy knows: a consumer `group`, a client `named` in the configuration, a client
 * whose group is `unknown`, or one that has named several groups (`unclear`).
 *
 * `otherwise` is the fallback from an entry of `kafka.clients` that matches the client id: a saved filter, or null for
 * all records. It applies to a topic on which the reader's group can't have a filter.
 *
 * `candidates` are the groups that the connection may read for, if nothing proves one. Such a reader gets no group's
 * filter, and waits on a topic where one of its candidates has a filter.
 */
export type Reader =
  | {
      readonly is: 'group';
      readonly group: string;
      readonly candidates?: readonly string[];
      readonly otherwise?: string | null;
    }
  /** The configuration names the client id, with a saved filter or with none. */
  | { readonly is: 'named'; readonly filter: string | null }
  | { readonly is: 'unknown'; readonly otherwise?: string | null }
  | {
      readonly is: 'unclear';
      readonly groups: readonly string[];
      readonly candidates?: readonly string[];
      readonly otherwise?: string | null;
    };

/** Observes a connection's fetches, so that its consumer group skips no match (`commits/`). */
export interface FollowsFetches {
  /** Call before serving the Fetch. May set a partition's fetch offset back to an offset that was out of range. */
  noteFetch(call: FetchCall, request: FetchRequest): Promise<void> | undefined;
  /** The partitions of that Fetch which must get no records, because they wait for a commit, by `keyOf`. */
  readonly held: ReadonlySet<string>;
  /** Call before sending the reply. `reply` lists the partitions in the request's order. May withhold an error. */
  noteReply(call: FetchCall, request: FetchRequest, reply: readonly ReplyTopic[]): Promise<void> | undefined;
}

/**
 * One Fetch or ShareFetch request. Bodies have neither the length prefix nor the header. `learnTopics`, `mayRead`,
 * `isBaseReplaced` and `forward` use the client's connection to the broker, so only one of them may run at a time.
 */
export interface FetchCall {
  readonly kind: 'Fetch' | 'ShareFetch';
  readonly version: number;
  readonly clientId: string;
  /** The client library's name, if it has given one on this connection (ApiVersions 3 and later). */
  readonly software: string | undefined;
  readonly body: Buffer;
  /** Aborts when the client's connection ends. */
  readonly disconnected: AbortSignal;
  /** Undefined if the audit log is turned off. */
  readonly audit: Pick<ConnectionAudit, 'noteRead' | 'noteForbidden'> | undefined;
  readonly load?: ConnectionLoad;
  readonly commits?: FollowsFetches | undefined;
  /** Who is fetching. The result can change while the broker waits for records. A ShareFetch names its own group. */
  reader(needsGroup?: boolean): Reader;
  /** `id` is 32 hex digits. */
  topicNamed(id: string): string | undefined;
  /** Asks the broker for the names of the topic ids that `topicNamed` doesn't know. */
  learnTopics(ids: readonly string[]): Promise<void>;
  /** Whether this connection may read each topic. Cached answers are at most `trustedMs` old, 1 s by default. */
  mayRead(names: readonly string[], trustedMs?: number): Promise<ReadRights>;
  /** Like `mayRead` for one topic, but only from the cache. Undefined if the broker would have to be asked. */
  knownRight(name: string, trustedMs: number): ReadRight | undefined;
  /** True if the connection's login has expired. The broker then closes it for any request but a new login. */
  hasLoginEnded(): boolean;
  /** Counts a first fetch or a seek in these partitions against the rate limit. Waits only if that is exceeded. */
  rateLimitSeeks(partitions: readonly NamedPartition[]): Promise<void>;
  /** The broker that this connection leads to. Undefined until the first request has been sent to a broker. */
  broker(): BrokerAddress | undefined;
  /**
   * True if the view's source topic was deleted, or deleted and created again. Call it after a fetch by topic name. The
   * buffer of that fetch's reply stays valid.
   */
  isBaseReplaced(view: Base): Promise<boolean>;
  /**
   * Returns the topics that were created as views but are missing from the catalog, for example after an older catalog
   * was restored. Also reports that the client is waiting for those views.
   */
  lostViews(names: readonly string[]): Promise<ReadonlySet<string>>;
  /**
   * Reserves memory for the filtered batches, waiting until `kafka.buffer_max` allows it. Returns the reserved bytes,
   * which for a Fetch can be fewer than `bytes`. The reservation lasts until the reply is sent, and a second call
   * returns the same one. While it is held, the reply to a `forward` can't wait for memory, so don't ask the broker for
   * more than the reserved bytes.
   */
  reserveMemory(bytes: number): Promise<number>;
  /** True while a reply of the broker waits for `kafka.buffer_max`. */
  isWaitingForMemory(): boolean;
  /**
   * Releases the reservation from `reserveMemory` and the buffer of the broker's last reply. The next `forward` and
   * `reserveMemory` then wait for memory again, as the first calls did.
   */
  release(): void;
  /**
   * For asking the broker for more data than the client did: returns how many of `bytes` the next `forward` may ask
   * for. Never waits, and returns 0 when others need the memory. Call it at most once for each `forward`.
   */
  spare(bytes: number): number;
  /** Returns the address under which clients reach that broker through the proxy. */
  advertised(nodeId: number, address: BrokerAddress): Promise<BrokerAddress>;
  /**
   * Sends a body to the broker with the header of the client's request. The reply is in a pooled shared buffer, valid
   * only until the next `forward`, or until the handler has returned and its reply is sent.
   */
  forward(body: Uint8Array): Promise<Buffer>;
}

/**
 * Serves one fetch, and returns the reply's body as a list of buffers. If it rejects, the connection is closed. If it
 * has called `reserveMemory`, the buffers are freed once they are sent. The promise must not settle while a worker
 * still reads the broker's reply, even if the client has disconnected.
 */
export interface FetchHandler {
  (call: FetchCall): Promise<readonly Uint8Array[]>;
  /** Closes the connections that the handler has opened itself. */
  close?(): void;
}
