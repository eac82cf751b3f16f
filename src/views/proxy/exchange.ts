/** What the listener's connections hand to the code that filters fetches. */
import type { BrokerAddress } from '../../config/broker-url.js';
import type { ConnectionAudit } from './connection-audit.js';
import type { FetchRequest, ReplyTopic } from './fetch-messages.js';
import type { ConnectionLoad } from './load/connection-load.js';
import type { NamedPartition } from './pace.js';

export type { BrokerAddress };

/** A view's base topic: its name, and the id that it had when the view was made. */
export interface Base {
  readonly topic: string;
  readonly base_id: string;
}

/** `untold` if the broker doesn't tell operations, and `no topic` if it doesn't have the topic. */
export type ReadRight = 'granted' | 'denied' | 'untold' | 'no topic';

/** By topic. */
export type ReadRights = ReadonlyMap<string, ReadRight>;

/**
 * Who is reading, as far as the listener knows. `otherwise` comes from a pattern in `kafka.clients`: a saved filter, or
 * null for all records. It applies to a topic on which the reader's group can't have a filter.
 */
export type Reader =
  | { readonly is: 'group'; readonly group: string; readonly otherwise?: string | null }
  /** The configuration names the client id, with a saved filter or with none. */
  | { readonly is: 'named'; readonly filter: string | null }
  | { readonly is: 'unknown'; readonly otherwise?: string | null }
  | { readonly is: 'unclear'; readonly groups: readonly string[]; readonly otherwise?: string | null };

/** Sees a connection's fetches, to keep its group's place (`floors/`). */
export interface FollowsFetches {
  /** Call it before the Fetch is served. It may put a partition's offset back to one that was out of range. */
  noteFetch(call: FetchCall, request: FetchRequest): Promise<void> | undefined;
  /** Call it before the reply is sent. That has the partitions in the order of the request, and they may be replaced. */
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
  /** Absent if it is turned off. */
  readonly audit: Pick<ConnectionAudit, 'noteRead' | 'noteForbidden'> | undefined;
  readonly load?: ConnectionLoad;
  /** Absent without `kafka.keep_place`. */
  readonly places?: FollowsFetches | undefined;
  /** The answer can change while the broker waits for records. A ShareFetch names its group itself. */
  reader(needsGroup?: boolean): Reader;
  /** `id` is 32 hex digits. */
  topicNamed(id: string): string | undefined;
  /** Asks the broker for those ids that `topicNamed` doesn't know. */
  learnTopics(ids: readonly string[]): Promise<void>;
  /** What the broker lets this connection read, as of `trustedMs` ago at most. The default is a second. */
  mayRead(names: readonly string[], trustedMs?: number): Promise<ReadRights>;
  /** The same for one topic, or undefined if the broker would have to be asked. */
  knownRight(name: string, trustedMs: number): ReadRight | undefined;
  /** True if the connection's login has expired. The broker then closes it for any request but a new login. */
  hasLoginEnded(): boolean;
  /** Counts a start or a seek in these partitions. Resolves at once, unless the client does that without pause. */
  paceSeeks(partitions: readonly NamedPartition[]): Promise<void>;
  /** The broker that this connection leads to. Undefined until it has been asked something. */
  broker(): BrokerAddress | undefined;
  /** True if the base is gone, or its name is now another topic's. Ask after a fetch by name, whose reply stays valid. */
  isBaseReplaced(view: Base): Promise<boolean>;
  /** Returns those of the topics that are views which the catalog has lost, and reports that the client waits for them. */
  lostViews(names: readonly string[]): Promise<ReadonlySet<string>>;
  /**
   * Waits until `kafka.buffer_max` has room for filtered batches, and returns how many bytes they may have, which for a
   * Fetch can be less than was asked for. The room is held until the reply is sent, and a second call returns the same room. The
   * reply to a later `forward` can't wait for memory, so ask for no more than the room there.
   */
  room(bytes: number): Promise<number>;
  /** True while a reply of the broker waits for `kafka.buffer_max`. */
  isWaitingForMemory(): boolean;
  /** Gives back the room and the broker's last reply, so that the next `forward` and `room` wait for memory as the first did. */
  release(): void;
  /**
   * Returns how many of these bytes the next `forward` may ask for although the client hasn't. It never waits, and is 0
   * when others need the memory. Call it at most once for each `forward`.
   */
  spare(bytes: number): number;
  /** Returns the address under which clients reach that broker through the listener. */
  advertised(nodeId: number, address: BrokerAddress): Promise<BrokerAddress>;
  /**
   * Sends a body to the broker under the request's header. The reply is in shared memory, which is used again after
   * the next `forward`, or once the handler has returned and its parts are sent.
   */
  forward(body: Uint8Array): Promise<Buffer>;
}

/**
 * Returns the reply's body in parts. If it rejects, the connection is closed. If it has asked for `room`, the parts are
 * discarded once they are sent.
 * It must not settle while a worker still reads the broker's reply, even if the client is gone.
 */
export interface FetchHandler {
  (call: FetchCall): Promise<readonly Uint8Array[]>;
  /** Ends its own connections. */
  close?(): void;
}
