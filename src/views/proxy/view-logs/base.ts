/**
 * One base at one broker: its fetch caches, and whether Winnow's own Kafka client may fetch it once for all readers.
 *
 * Invariants:
 * - A cache is created from an answer of the broker for its leader epoch, and is closed by any error or a newer epoch.
 * - A failure of Winnow's client closes all caches. Ordinary views then fall back to fetching on their clients'
 *   connections. Private views can't, as their readers lack rights on the base, so they retry Winnow's client sooner.
 */
import type { Clock } from '../../../core/clock.js';
import { FetchedBatches } from '../../../connectors/kafka/client/fetched-batches.js';
import type { TopicOutline } from '../../../connectors/kafka/client/requests.js';
import { KAFKA_ERRORS } from '../../../connectors/kafka/protocol/error-codes.js';
import { BrokerFault } from '../../../connectors/remote/retries.js';
import type { Base as BaseName } from '../exchange.js';
import type { FetchedPartition } from '../fetch-messages.js';
import { type Isolation, FetchCache } from './fetch-cache.js';
import { BASE_KEPT_MS, FALLBACK_MS_MAX, FALLBACK_MS_MIN, LOG_KEPT_MS, RETRY_MS_MAX, UNCLAIMED_MS } from './limits.js';
import type { BrokerClient } from './broker-client.js';

export interface BaseOptions {
  readonly clock: Clock;
  /** Says why the views of a topic have fallen back, or with undefined that they no longer do. */
  onFallback(topic: string, detail: string | undefined): void;
  onFetched(topic: string, bytes: number): void;
  /** Gets what only a mistake in Winnow can throw. */
  onFault(fault: unknown): void;
}

const FORBIDDEN =
  'At its last try, the principal in kafka.broker lacked Read on this topic (with IAM, kafka-cluster:ReadData). ' +
  "Grant that if you haven't yet.";

const TOPIC_MISSING_ERRORS: readonly number[] = [
  KAFKA_ERRORS.none,
  KAFKA_ERRORS.unknownTopic,
  KAFKA_ERRORS.unknownTopicId,
];

export class Base {
  readonly topic: string;
  readonly id: string;
  readonly brokerClient: BrokerClient;
  /** By partition and isolation. */
  readonly caches = new Map<string, FetchCache>();
  /** True if the last failure was that the broker lacks a topic with this id. */
  isTopicMissing = false;
  readonly #options: BaseOptions;
  /** The partitions that have shown a transaction. Each has a cache for each isolation level. */
  readonly #transactional = new Set<number>();
  #usedAtMs: number;
  #fallbackMs = 0;
  #fallbackUntilMs = -Infinity;
  #retryAtMs = -Infinity;

  constructor({ topic, base_id }: BaseName, brokerClient: BrokerClient, options: BaseOptions) {
    this.topic = topic;
    this.id = base_id;
    this.brokerClient = brokerClient;
    this.#options = options;
    this.#usedAtMs = options.clock.nowMs();
  }

  /**
   * Marks the base as used. Returns false while a private or ordinary view (`isPrivate`) must avoid Winnow's client.
   */
  use(nowMs: number, isPrivate = false): boolean {
    this.#usedAtMs = nowMs;
    return nowMs >= (isPrivate ? this.#retryAtMs : this.#fallbackUntilMs);
  }

  /**
   * Asks whether the base's name still has its id. If not, or if Winnow's client fails, it falls back and returns
   * undefined.
   */
  async confirm(): Promise<TopicOutline | undefined> {
    try {
      const outline = await this.brokerClient.topic(this.topic);
      if (outline.error === KAFKA_ERRORS.none && outline.id === this.id) return outline;
      this.failWith(outline.error);
    } catch (thrown) {
      this.fail(thrown);
    }
    return undefined;
  }

  /**
   * Returns the cache for a reader that the broker has just answered without an error, unless that answer is outdated.
   */
  openCache(answer: FetchedPartition, leaderEpoch: number, isCommitted: boolean): FetchCache | undefined {
    const { index } = answer;
    const nowMs = this.#options.clock.nowMs();
    if (nowMs < this.#retryAtMs) return undefined;
    for (const cache of this.cachesOf(index)) {
      if (cache.leaderEpoch > leaderEpoch) return undefined;
      if (cache.leaderEpoch < leaderEpoch) this.end(cache);
    }
    this.noteTransactions(answer, new FetchedBatches(answer.records, []));
    const own = isCommitted ? 'committed' : 'uncommitted';
    const isolation = this.#transactional.has(index) ? own : 'both';
    let cache = this.caches.get(keyOf(index, isolation));
    if (cache === undefined)
      this.caches.set(keyOf(index, isolation), (cache = new FetchCache(this.topic, index, leaderEpoch, isolation)));
    cache.noteAnswer(answer, 0, nowMs);
    return cache;
  }

  /** The first transaction of a partition ends the cache that served both isolation levels. */
  noteTransactions({ index, lastStableOffset, highWatermark }: FetchedPartition, batches?: FetchedBatches): void {
    const isOpen = lastStableOffset >= 0n && lastStableOffset < highWatermark;
    if (!isOpen && !batches?.hasTransactions) return;
    this.#transactional.add(index);
    const cache = this.caches.get(keyOf(index, 'both'));
    if (cache !== undefined) this.end(cache);
  }

  noteFetched(bytes: number): void {
    if (bytes > 0) this.#options.onFetched(this.topic, bytes);
  }

  /** Winnow's client has read the base. */
  noteSuccess(): void {
    if (this.#fallbackMs === 0 || this.#options.clock.nowMs() < this.#retryAtMs) return;
    this.#fallbackMs = 0;
    this.#fallbackUntilMs = -Infinity;
    this.#options.onFallback(this.topic, undefined);
  }

  end(cache: FetchCache): void {
    if (cache.hasEnded) return;
    this.caches.delete(keyOf(cache.index, cache.isolation));
    cache.close();
  }

  /**
   * Falls back after an error code that Winnow's client got, which the readers' own logins might not get. Error code 0
   * means that the topic's name now has another id.
   */
  failWith(error: number): void {
    if (error === KAFKA_ERRORS.topicForbidden) this.fallBack(FORBIDDEN, true);
    else this.fallBack(undefined, false);
    this.isTopicMissing = TOPIC_MISSING_ERRORS.includes(error);
  }

  fail(thrown: unknown): void {
    if (thrown instanceof BrokerFault)
      return this.fallBack(`The broker of kafka.broker ${thrown.message}.`, thrown.isFinal);
    this.#options.onFault(thrown);
    this.fallBack(undefined, false);
  }

  /**
   * Closes the caches, and stops using Winnow's client for a while. Only lasting failures are reported, because a
   * broker that restarts fails once or twice. Without `detail`, reporting is left to the readers.
   */
  fallBack(detail: string | undefined, isFinal: boolean): void {
    const nowMs = this.#options.clock.nowMs();
    // Requests that fail together count once.
    if (nowMs < this.#retryAtMs) return;
    this.isTopicMissing = false;
    const isLasting = isFinal || this.#fallbackMs > FALLBACK_MS_MIN;
    this.#fallbackMs = isFinal ? FALLBACK_MS_MAX : Math.min(2 * this.#fallbackMs || FALLBACK_MS_MIN, FALLBACK_MS_MAX);
    this.#fallbackUntilMs = nowMs + this.#fallbackMs;
    this.#retryAtMs = nowMs + Math.min(this.#fallbackMs, RETRY_MS_MAX);
    if (isLasting && detail !== undefined) this.#options.onFallback(this.topic, detail);
    for (const cache of this.caches.values()) this.end(cache);
  }

  /** Ends the caches that nobody reads. Returns true if nobody reads the base either. */
  sweep(nowMs: number): boolean {
    for (const cache of this.caches.values()) {
      cache.sweep(nowMs - LOG_KEPT_MS, nowMs - UNCLAIMED_MS);
      if (cache.readers.size === 0 && nowMs - cache.answeredAtMs > LOG_KEPT_MS) this.end(cache);
    }
    const isUnused = this.caches.size === 0 && nowMs - this.#usedAtMs > BASE_KEPT_MS;
    if (isUnused && this.#fallbackMs > 0) this.#options.onFallback(this.topic, undefined);
    return isUnused;
  }

  cachesOf(index: number): FetchCache[] {
    return (['both', 'committed', 'uncommitted'] as const).flatMap((one) => this.caches.get(keyOf(index, one)) ?? []);
  }
}

function keyOf(index: number, isolation: Isolation): string {
  return `${index} ${isolation}`;
}
