/**
 * Rate-limits clients that seek or look up offsets in a tight loop, so that they can't saturate the main thread, the
 * workers or Winnow's own broker connections (docs/guides/kafka-listener.md "Limits").
 *
 * Each connection has a token bucket for each partition. A request that finds its bucket empty waits in one queue,
 * which the whole proxy shares. For example, a consumer that seeks 30 times in a row waits 20 ms for each of the last
 * 10 seeks. Five such consumers wait 100 ms each, so together they cost no more than one.
 *
 * Invariants:
 * - A request whose buckets have tokens never waits, however long the queue is.
 * - No request is refused, and none waits longer than `waitMsMax`.
 */
import { setTimeout as pause } from 'node:timers/promises';
import type { Clock } from '../../core/clock.js';
import { RecentlyUsed } from '../../core/recently-used.js';
import { RATE_LIMITS } from './limits.js';

const { refillMs, savedMsMax, slots, delayMs, partitionMs, waitMsMax, leftMax } = RATE_LIMITS;

/** Kafka's limit. */
const TOPIC_NAME_LENGTH_MAX = 249;

export type RateLimitedKind = keyof typeof delayMs;

/** `topic` is a name or an id. */
export interface NamedPartition {
  readonly topic: string;
  readonly index: number;
}

/** Indexed by a hash of the partition: the time, in ms, at which its bucket will be full again. */
type TokenBuckets = Float64Array;

export class RateLimiter {
  readonly #clock: Clock;
  readonly #buckets = new WeakMap<AbortSignal, TokenBuckets>();
  /** The buckets of each client's last closed connection. Its next one inherits them, so reconnecting is no gain. */
  readonly #left = new RecentlyUsed<TokenBuckets>(leftMax, Infinity);
  #queueEndsAtMs = -Infinity;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Resolves when the request may go on, or its connection is `disconnected`. */
  async wait(
    disconnected: AbortSignal,
    client: string,
    kind: RateLimitedKind,
    partitions: readonly NamedPartition[],
  ): Promise<void> {
    const waitMs = this.charge(disconnected, client, kind, partitions);
    if (waitMs > 0) await pause(waitMs, undefined, { signal: disconnected }).catch(() => undefined);
  }

  /** Counts a request, and returns how long it must wait. `client` is the same for the connections of one program. */
  charge(
    disconnected: AbortSignal,
    client: string,
    kind: RateLimitedKind,
    partitions: readonly NamedPartition[],
  ): number {
    const nowMs = this.#clock.nowMs();
    const buckets = this.#bucketsOf(disconnected, client);
    let isBeyond = false;
    for (const { topic, index } of partitions) {
      const slot = ((hashOf(topic) + index) >>> 0) % slots;
      const wholeAtMs = Math.max(buckets[slot]!, nowMs) + refillMs[kind];
      if (wholeAtMs > nowMs + savedMsMax) isBeyond = true;
      else buckets[slot] = wholeAtMs;
    }
    if (!isBeyond) return 0;
    const aheadMs = Math.max(this.#queueEndsAtMs - nowMs, 0);
    const waitMs = Math.min(aheadMs + delayMs[kind] + Math.floor(partitions.length * partitionMs), waitMsMax);
    this.#queueEndsAtMs = nowMs + waitMs;
    return waitMs;
  }

  #bucketsOf(disconnected: AbortSignal, client: string): TokenBuckets {
    const known = this.#buckets.get(disconnected);
    if (known !== undefined) return known;
    const buckets = this.#left.get(client) ?? new Float64Array(slots);
    this.#left.delete(client);
    this.#buckets.set(disconnected, buckets);
    disconnected.addEventListener('abort', () => this.#left.set(client, buckets, 0));
    return buckets;
  }
}

/** FNV-1a, over at most the maximum length of a topic name. */
function hashOf(topic: string): number {
  let hash = 0x811c_9dc5;
  for (let at = 0; at < Math.min(topic.length, TOPIC_NAME_LENGTH_MAX); at++)
    hash = Math.imul(hash ^ topic.charCodeAt(at), 0x0100_0193);
  return hash;
}
