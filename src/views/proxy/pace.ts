/**
 * Rate-limits clients that seek or look up offsets in a tight loop, so that they can't saturate the main thread, the
 * workers or Winnow's own broker connections (docs/guides/kafka-listener.md "Limits").
 *
 * Each connection has a token bucket, called an *allowance*, for each partition. A request that exceeds an allowance
 * waits in one queue, the *line*, which the whole proxy shares. For example, a consumer that seeks 30 times in a row
 * waits 20 ms for each of the last 10 seeks. Five such consumers wait 100 ms each, so together they cost no more than
 * one.
 *
 * Invariants:
 * - A request within its allowance never waits, however long the line is.
 * - No request is refused, and none waits longer than `waitMsMax`.
 */
import { setTimeout as pause } from 'node:timers/promises';
import type { Clock } from '../../core/clock.js';
import { RecentlyUsed } from '../../core/recently-used.js';
import { PACE_LIMITS } from './limits.js';

const { refillMs, savedMsMax, slots, turnMs, partitionMs, waitMsMax, leftMax } = PACE_LIMITS;

/** Kafka's limit. */
const TOPIC_NAME_LENGTH_MAX = 249;

export type PacedKind = keyof typeof turnMs;

/** `topic` is a name or an id. */
export interface NamedPartition {
  readonly topic: string;
  readonly index: number;
}

/** Indexed by a hash of the partition: the time, in ms, at which its allowance will be full again. */
type Allowances = Float64Array;

export class Pace {
  readonly #clock: Clock;
  readonly #allowances = new WeakMap<AbortSignal, Allowances>();
  /** The allowances of each client's last closed connection. Its next one inherits them, so reconnecting is no gain. */
  readonly #left = new RecentlyUsed<Allowances>(leftMax, Infinity);
  #lineEndsAtMs = -Infinity;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Resolves when the request may go on, or its connection is `disconnected`. */
  async wait(
    disconnected: AbortSignal,
    client: string,
    kind: PacedKind,
    partitions: readonly NamedPartition[],
  ): Promise<void> {
    const waitMs = this.charge(disconnected, client, kind, partitions);
    if (waitMs > 0) await pause(waitMs, undefined, { signal: disconnected }).catch(() => undefined);
  }

  /** Counts a request, and returns how long it must wait. `client` is the same for the connections of one program. */
  charge(disconnected: AbortSignal, client: string, kind: PacedKind, partitions: readonly NamedPartition[]): number {
    const nowMs = this.#clock.nowMs();
    const allowances = this.#allowancesOf(disconnected, client);
    let isBeyond = false;
    for (const { topic, index } of partitions) {
      const slot = ((hashOf(topic) + index) >>> 0) % slots;
      const wholeAtMs = Math.max(allowances[slot]!, nowMs) + refillMs[kind];
      if (wholeAtMs > nowMs + savedMsMax) isBeyond = true;
      else allowances[slot] = wholeAtMs;
    }
    if (!isBeyond) return 0;
    const aheadMs = Math.max(this.#lineEndsAtMs - nowMs, 0);
    const waitMs = Math.min(aheadMs + turnMs[kind] + Math.floor(partitions.length * partitionMs), waitMsMax);
    this.#lineEndsAtMs = nowMs + waitMs;
    return waitMs;
  }

  #allowancesOf(disconnected: AbortSignal, client: string): Allowances {
    const known = this.#allowances.get(disconnected);
    if (known !== undefined) return known;
    const allowances = this.#left.get(client) ?? new Float64Array(slots);
    this.#left.delete(client);
    this.#allowances.set(disconnected, allowances);
    disconnected.addEventListener('abort', () => this.#left.set(client, allowances, 0));
    return allowances;
  }
}

/** FNV-1a, over at most the maximum length of a topic name. */
function hashOf(topic: string): number {
  let hash = 0x811c_9dc5;
  for (let at = 0; at < Math.min(topic.length, TOPIC_NAME_LENGTH_MAX); at++)
    hash = Math.imul(hash ^ topic.charCodeAt(at), 0x0100_0193);
  return hash;
}
