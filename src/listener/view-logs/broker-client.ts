/** Asks one broker with the principal in `kafka.broker`, and obeys its throttle time on all connections. */
import { setTimeout as pause } from 'node:timers/promises';
import type { BrokerAddress } from '../../config/broker-url.js';
import type { Clock } from '../../core/clock.js';
import { JointRequests } from '../../core/joint-requests.js';
import { BROKER_THROTTLE_MS_MAX, JOINT_TOPICS_MAX } from '../../core/limits/broker-limits.js';
import type { Cluster } from '../../kafka/client/cluster.js';
import { isBlank } from '../../kafka/client/fetch-ends.js';
import { METADATA_WITH_IDS, type TopicOutline, topicsNamed } from '../../kafka/client/questions.js';
import { KAFKA_ERRORS } from '../../kafka/protocol/error-codes.js';
import { FETCH, FETCH_TOPIC_IDS_FROM } from '../../kafka/protocol/messages.js';
import type { ReplyMemory } from '../../source/remote/reply-socket.js';
import { BrokerFault } from '../../source/remote/retries.js';
import { type OwnFetch, readFetchReply, writeFetchRequest } from '../fetch-messages.js';
import { EMPTY_PAUSE_MS, OWN_FETCH_BYTES, THROTTLED_BYTES_MIN } from './limits.js';

export type FetchReply = ReturnType<typeof readFetchReply>;

/** By the newest version that may be used. */
const FETCH_APIS: (typeof FETCH.api)[] = [];

export class BrokerClient {
  readonly #cluster: Cluster;
  readonly #broker: BrokerAddress;
  readonly #clock: Clock;
  readonly #stopped: AbortSignal;
  readonly #topics = new JointRequests<string, TopicOutline>((names) => names.length < JOINT_TOPICS_MAX);
  #throttledUntilMs = -Infinity;
  /** The most that a Fetch asks for. */
  #bytesMax = OWN_FETCH_BYTES;
  #namesReplicas = false;

  constructor(cluster: Cluster, broker: BrokerAddress, clock: Clock, stopped: AbortSignal) {
    this.#cluster = cluster;
    this.#broker = broker;
    this.#clock = clock;
    this.#stopped = stopped;
  }

  get isThrottled(): boolean {
    return this.#clock.nowMs() < this.#throttledUntilMs;
  }

  /** True once the broker has named a preferred replica in place of records. */
  get namesReplicas(): boolean {
    return this.#namesReplicas;
  }

  /** Resolves when the broker may be asked again. Throws a {@link BrokerFault} if the listener has stopped. */
  async ready(): Promise<void> {
    const signal = this.#stopped;
    const leftMs = this.#throttledUntilMs - this.#clock.nowMs();
    if (leftMs > 0) await pause(Math.ceil(leftMs), undefined, { signal }).catch(() => undefined);
    if (signal.aborted) throw new BrokerFault('was disconnected by Winnow');
  }

  /** Topics that are asked for together share a request. Throws a {@link BrokerFault}. */
  topic(name: string): Promise<TopicOutline> {
    return this.#topics.ask('', name, async (names) => {
      await this.ready();
      return this.#cluster.ask(this.#broker, topicsNamed(names, METADATA_WITH_IDS));
    });
  }

  /**
   * Sends a Fetch in this version, or in the broker's newest if a reader has named a later one. One that may take long
   * names a `connection` of its own. A throttled reply may lack partitions. Throws a {@link BrokerFault}.
   */
  async fetch(request: OwnFetch, newest: number, connection?: string, memory?: ReplyMemory): Promise<FetchReply> {
    await this.ready();
    const question = {
      api: (FETCH_APIS[newest] ??= { ...FETCH.api, oldest: Math.min(newest, FETCH_TOPIC_IDS_FROM), newest }),
      write: (version: number) => writeFetchRequest(request, version, this.#bytesMax),
      read: (body: Buffer, version: number, onThrottle?: (ms: number) => void) => {
        const reply = readFetchReply(body, version);
        if (reply.throttleMs > 0) onThrottle?.(reply.throttleMs);
        return reply;
      },
      memory,
    };
    const reply = await this.#cluster.ask(this.#broker, question, connection);
    this.#resize(reply);
    this.#namesReplicas ||= reply.partitions.some(({ preferredReplica }) => preferredReplica >= 0);
    if (reply.throttleMs > 0)
      this.#throttledUntilMs = this.#clock.nowMs() + Math.min(reply.throttleMs, BROKER_THROTTLE_MS_MAX);
    else if (reply.error !== KAFKA_ERRORS.none || reply.partitions.length !== request.partitions.length)
      throw new BrokerFault(`doesn't answer a Fetch for all its partitions (error ${reply.error})`);
    if (reply.partitions.length > 0 && reply.partitions.every(isBlank)) await pause(EMPTY_PAUSE_MS);
    return reply;
  }

  /** A broker sends nothing of a reply that would exceed the quota. So a Fetch that stays too large would never be answered. */
  #resize({ throttleMs, partitions }: FetchReply): void {
    if (throttleMs > 0) this.#bytesMax = Math.max(this.#bytesMax / 4, THROTTLED_BYTES_MIN);
    else if (2 * partitions.reduce((sum, { records }) => sum + records.length, 0) >= this.#bytesMax)
      this.#bytesMax = Math.min(2 * this.#bytesMax, OWN_FETCH_BYTES);
  }
}
