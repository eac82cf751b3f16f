/**
 * Winnow's own Kafka client for one broker, which logs in as the principal in `kafka.broker`. It keeps backlogs within
 * a budget, so that quota remains for tail fetches.
 *
 * A broker mutes only the connection that it has throttled, and doesn't count the reply that it has held back. So each
 * connection obeys its own throttle time, and a tail fetch may well fit in the quota where a backlog didn't.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { addressText, type BrokerAddress } from '../../../config/broker-url.js';
import type { Clock } from '../../../core/clock.js';
import { JointRequests } from '../../../core/joint-requests.js';
import { BROKER_THROTTLE_MS_MAX, JOINT_TOPICS_MAX } from '../../../core/limits/broker-limits.js';
import type { Cluster } from '../../../connectors/kafka/client/cluster.js';
import { isBlank } from '../../../connectors/kafka/client/fetch-ends.js';
import { fetchOwnQuota } from '../../../connectors/kafka/client/own-quota.js';
import { METADATA_WITH_IDS, type TopicOutline, topicsNamed } from '../../../connectors/kafka/client/requests.js';
import { KAFKA_ERRORS } from '../../../connectors/kafka/protocol/error-codes.js';
import { FETCH, FETCH_TOPIC_IDS_FROM } from '../../../connectors/kafka/protocol/messages.js';
import type { ReplyMemory } from '../../../connectors/remote/reply-socket.js';
import { BrokerFault } from '../../../connectors/remote/retries.js';
import { type OwnFetch, readFetchReply, writeFetchRequest } from '../fetch-messages.js';
import type { FilteringOptions } from '../fetch-options.js';
import { BUDGET_POLL_MS, EMPTY_PAUSE_MS, OWN_FETCH_BYTES, QUOTA_ASKED_MS, THROTTLED_BYTES_MIN } from './limits.js';
import { QuotaBudget } from './quota-budget.js';
import { QuotaReport } from './quota-report.js';

export type FetchReply = ReturnType<typeof readFetchReply>;

/** By the newest version that may be used. */
const FETCH_APIS: (typeof FETCH.api)[] = [];

/** One connection. */
interface ConnectionState {
  throttledUntilMs: number;
  /** The most that a Fetch asks for. */
  bytesMax: number;
}

export class BrokerClient {
  readonly budget: QuotaBudget;
  readonly report: QuotaReport;
  readonly #options: FilteringOptions;
  readonly #cluster: Cluster;
  readonly #broker: BrokerAddress;
  readonly #clock: Clock;
  readonly #stopped: AbortSignal;
  readonly #topics = new JointRequests<string, TopicOutline>((names) => names.length < JOINT_TOPICS_MAX);
  /** By name. Their number doesn't depend on readers or bases. */
  readonly #states = new Map<string, ConnectionState>();
  #throttledUntilMs = -Infinity;
  #quotaDueAtMs = -Infinity;
  /** The last promise that `allowance` returned. The next call waits for it. */
  #lastAllowance = Promise.resolve(0);
  #holdsBacklogs = false;
  #namesReplicas = false;

  constructor(cluster: Cluster, broker: BrokerAddress, options: FilteringOptions, stopped: AbortSignal) {
    this.budget = new QuotaBudget(options.clock);
    this.report = new QuotaReport(addressText(broker), options);
    this.#options = options;
    this.#cluster = cluster;
    this.#broker = broker;
    this.#clock = options.clock;
    this.#stopped = stopped;
    const { quota } = options.settings;
    if (quota !== 'auto') this.budget.noteQuota(quota === 'none' ? Infinity : quota);
  }

  /** True while a backlog waits for its budget. */
  get holdsBacklogs(): boolean {
    return this.#holdsBacklogs;
  }

  /** True while the broker mutes any of the connections. */
  get isThrottled(): boolean {
    return this.#clock.nowMs() < this.#throttledUntilMs;
  }

  /** True once the broker has named a preferred replica in place of records. */
  get namesReplicas(): boolean {
    return this.#namesReplicas;
  }

  /** Resolves when a connection may be used again. Throws a {@link BrokerFault} if the proxy has stopped. */
  async ready(connection = ''): Promise<void> {
    const signal = this.#stopped;
    const leftMs = this.#stateOf(connection).throttledUntilMs - this.#clock.nowMs();
    if (leftMs > 0) await pause(Math.ceil(leftMs), undefined, { signal }).catch(() => undefined);
    if (signal.aborted) throw new BrokerFault('was disconnected by Winnow');
  }

  /** Resolves with the most bytes that a backlog may ask for. Backlogs get them in turn. It never rejects. */
  allowance(): Promise<number> {
    if (this.#options.settings.quota === 'auto') void this.#refreshQuota();
    return (this.#lastAllowance = this.#lastAllowance.then(() => this.#waitForBudget()));
  }

  /** Topics that are asked for together share a request. Throws a {@link BrokerFault}. */
  topic(name: string): Promise<TopicOutline> {
    return this.#topics.request('', name, async (names) => {
      await this.ready();
      return this.#cluster.send(this.#broker, topicsNamed(names, METADATA_WITH_IDS));
    });
  }

  /**
   * Sends a Fetch in this version, or in the broker's newest if a reader has named a later one. One that may take long
   * names a `connection` of its own. A throttled reply may lack partitions. Throws a {@link BrokerFault}.
   */
  async fetch(
    request: OwnFetch,
    newest: number,
    connection = '',
    memory?: ReplyMemory,
    isBacklog = false,
  ): Promise<FetchReply> {
    await this.ready(connection);
    const state = this.#stateOf(connection);
    const brokerRequest = {
      api: (FETCH_APIS[newest] ??= { ...FETCH.api, oldest: Math.min(newest, FETCH_TOPIC_IDS_FROM), newest }),
      write: (version: number) => writeFetchRequest(request, version, state.bytesMax),
      read: (body: Buffer, version: number, onThrottle?: (ms: number) => void) => {
        const reply = readFetchReply(body, version);
        this.budget.noteReply(body.length, reply.throttleMs, isBacklog);
        if (reply.throttleMs > 0) onThrottle?.(reply.throttleMs);
        return reply;
      },
      memory,
    };
    const reply = await this.#cluster.send(this.#broker, brokerRequest, connection);
    resize(state, reply);
    this.#namesReplicas ||= reply.partitions.some(({ preferredReplica }) => preferredReplica >= 0);
    if (reply.throttleMs > 0) this.#noteThrottle(state, reply.throttleMs);
    else if (reply.error !== KAFKA_ERRORS.none || reply.partitions.length !== request.partitions.length)
      throw new BrokerFault(`doesn't answer a Fetch for all its partitions (error ${reply.error})`);
    if (reply.partitions.length > 0 && reply.partitions.every(isBlank)) await pause(EMPTY_PAUSE_MS);
    return reply;
  }

  #stateOf(connection: string): ConnectionState {
    if (!this.#states.has(connection))
      this.#states.set(connection, { throttledUntilMs: -Infinity, bytesMax: OWN_FETCH_BYTES });
    return this.#states.get(connection)!;
  }

  #noteThrottle(state: ConnectionState, throttleMs: number): void {
    state.throttledUntilMs = this.#clock.nowMs() + Math.min(throttleMs, BROKER_THROTTLE_MS_MAX);
    this.#throttledUntilMs = Math.max(this.#throttledUntilMs, state.throttledUntilMs);
    this.report.warn(throttleMs);
  }

  async #waitForBudget(): Promise<number> {
    for (;;) {
      const bytes = this.budget.allowance();
      this.#holdsBacklogs = bytes === 0 && !this.budget.isProbing;
      if (bytes > 0 || this.#stopped.aborted) return bytes;
      await pause(BUDGET_POLL_MS);
      this.budget.noteWait(BUDGET_POLL_MS);
      this.#options.metrics.fetches.recordBacklogWait(BUDGET_POLL_MS);
      if (this.#holdsBacklogs) this.report.warn(0);
      else this.report.noteProbing(BUDGET_POLL_MS);
    }
  }

  /** Reads Winnow's quota from the broker. If that fails, the budget estimates the quota from throttled replies. */
  async #refreshQuota(): Promise<void> {
    if (this.#clock.nowMs() < this.#quotaDueAtMs) return;
    this.#quotaDueAtMs = this.#clock.nowMs() + QUOTA_ASKED_MS;
    try {
      const quota = await fetchOwnQuota(this.#options.settings.broker, async (request) => {
        await this.ready('quota');
        return this.#cluster.send(this.#broker, request, 'quota');
      });
      if (quota !== undefined && quota > 0) this.budget.noteQuota(quota);
    } catch (thrown) {
      if (!(thrown instanceof BrokerFault)) this.#options.onFault(thrown);
    }
  }
}

/**
 * Shrinks the fetch size after throttling, and doubles it after a reply with records. A broker sends nothing of a reply
 * that would exceed the quota, so a Fetch that stayed too large would never be answered.
 */
function resize(state: ConnectionState, { throttleMs, partitions }: FetchReply): void {
  if (throttleMs > 0) state.bytesMax = Math.max(state.bytesMax / 4, THROTTLED_BYTES_MIN);
  else if (partitions.some(({ records }) => records.length > 0))
    state.bytesMax = Math.min(2 * state.bytesMax, OWN_FETCH_BYTES);
}
