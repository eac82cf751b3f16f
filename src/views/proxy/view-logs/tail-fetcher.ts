/**
 * Fetches the new records of all base topics at one broker, for one isolation level. One long-polling Fetch asks for
 * the ends of all their partitions, and the filter passes over its reply follow.
 *
 * For example, 50 bases of 6 partitions take one Fetch of 300 partitions. If 40 partitions have new records, one worker
 * task runs 40 passes.
 *
 * Invariants:
 * - A fetch cache leaves the tail fetches if no reader has reached its end for `TAIL_IDLE_MS`, or if one Fetch couldn't
 *   bring all of its new records. A backlog (backlog.ts) then fetches for its readers.
 * - The number of broker connections doesn't depend on the number of bases.
 */
import { setTimeout as pause } from 'node:timers/promises';
import type { FilteringOptions } from '../fetch-options.js';
import type { Base } from './base.js';
import type { BatchMemory } from './batch-memory.js';
import type { Filling } from './filling.js';
import { type FetchCache, type FetchedRange, wakeFetches } from './fetch-cache.js';
import { FAN_OUT_READERS_MIN, TAIL_CONNECTIONS, TAIL_IDLE_MS } from './limits.js';
import type { LogFetcher, WantedCache } from './log-fetch.js';
import { TailDelay, type TailFetchSize } from './tail-delay.js';

interface Followed {
  readonly base: Base;
  /** When a reader last reached the end of the partition. */
  awaitedAtMs: number;
  /** True while the partition is being fetched or filtered. */
  isBusy: boolean;
}

export class TailFetcher {
  readonly #fetcher: LogFetcher;
  readonly #filling: Filling;
  readonly #memory: BatchMemory;
  readonly #options: FilteringOptions;
  readonly #followed = new Map<FetchCache, Followed>();
  /**
   * The numbers of the unused connections. The next two fields count those that wait for a tail fetch, or for
   * filtering.
   */
  readonly #free = Array.from({ length: TAIL_CONNECTIONS }, (_, at) => TAIL_CONNECTIONS - at);
  #delayed = 0;
  #filtering = 0;
  readonly #delay = new TailDelay();
  #dueAtMs = -Infinity;
  /**
   * For each client connection that got matches since the last tail fetch, the number of partitions in its Fetch. A
   * connection that got several replies counts once.
   */
  readonly #replied = new Map<object, number>();
  /** The catalog's views, as the last tail fetch saw them. */
  #topics: unknown;

  constructor(fetcher: LogFetcher, filling: Filling, memory: BatchMemory, options: FilteringOptions) {
    this.#fetcher = fetcher;
    this.#filling = filling;
    this.#memory = memory;
    this.#options = options;
  }

  /** Includes the cache in the tail fetches for at least `TAIL_IDLE_MS`, and starts one if none is about to start. */
  follow(base: Base, cache: FetchCache, nowMs: number): void {
    const followed = this.#followed.get(cache);
    if (followed === undefined) this.#followed.set(cache, { base, awaitedAtMs: nowMs, isBusy: false });
    else followed.awaitedAtMs = nowMs;
    if (cache.tail !== undefined) return;
    cache.setTail(cache.end);
    if (this.#delayed === 0 && this.#free.length > 0) void this.#runLoop(this.#free.pop()!);
  }

  noteReply(connection: object, partitions: number): void {
    // Only a tail fetch clears `#replied`, and none runs while all readers are behind. The map would then only
    // grow.
    if (this.#followed.size > 0) this.#replied.set(connection, partitions);
  }

  async #runLoop(connection: number): Promise<void> {
    const { clock } = this.#options;
    const { brokerClient } = this.#fetcher;
    for (;;) {
      this.#delayed += 1;
      const delayMs = this.#dueAtMs - clock.nowMs();
      if (delayMs > 0) await pause(delayMs);
      if (brokerClient.isThrottled) await this.#fetcher.ready(`end ${connection}`);
      await this.#memory.reserve(0);
      this.#delayed -= 1;
      const wanted = this.#claimTails();
      if (wanted.length === 0) break;
      await this.#fetchOnce(wanted, connection);
      // The other connection is about to start a tail fetch, which will include these caches.
      if (this.#delayed + this.#filtering > 0) break;
    }
    this.#free.push(connection);
  }

  async #fetchOnce(wanted: readonly WantedCache[], connection: number): Promise<void> {
    const { clock } = this.#options;
    const size = this.#takeFetchSize(wanted.length);
    this.#scheduleNextFetch(size);
    const { block, fetchedRanges } = await this.#fetcher.fetch(wanted, `end ${connection}`, true);
    // After an empty reply the delay isn't restarted, because the Fetch has already waited at the broker.
    if (fetchedRanges.size > 0) {
      this.#delay.noteTraffic(countOffsets(fetchedRanges.values()), size.replies);
      this.#scheduleNextFetch({ ...size, fanOutReaders: countFanOutReaders(fetchedRanges.keys()) });
      this.#filtering += 1;
      await this.#filling.fillTail(fetchedRanges);
      this.#filtering -= 1;
      void this.#wakeIfCatalogChanged();
    }
    const behind: FetchCache[] = [];
    for (const { cache } of wanted) {
      this.#followed.get(cache)!.isBusy = false;
      if (cache.tail === undefined) behind.push(cache);
    }
    requestMore(behind, clock.nowMs());
    wakeFetches(behind);
    if (block !== undefined) this.#memory.release(block);
  }

  /**
   * Returns the size of a tail fetch of `fetched` partitions, including the client replies since the last tail fetch.
   */
  #takeFetchSize(fetched: number): TailFetchSize {
    const replies = this.#replied.size;
    let partitions = fetched;
    for (const count of this.#replied.values()) partitions += count;
    this.#replied.clear();
    return { replies, partitions, fanOutReaders: 0 };
  }

  #scheduleNextFetch(size: TailFetchSize): void {
    const { clock, settings } = this.#options;
    this.#dueAtMs = clock.nowMs() + this.#delay.msAfter(size, settings.tail_interval);
  }

  /**
   * Wakes the waiting Fetches if the views have changed, so that they look up their filters again. A catalog failure is
   * ignored here, because each reader's own Fetch reports it.
   */
  async #wakeIfCatalogChanged(): Promise<void> {
    const { policies, settings } = this.#options;
    const topics = await policies.kafkaTopics(settings.stream).catch(() => undefined);
    if (topics === this.#topics) return;
    this.#topics = topics;
    wakeFetches(this.#followed.keys());
  }

  /**
   * Returns the caches for the next tail fetch, and marks them as busy. Stops following caches that no reader waits
   * for.
   */
  #claimTails(): WantedCache[] {
    const nowMs = this.#options.clock.nowMs();
    const wanted: WantedCache[] = [];
    for (const [cache, followed] of this.#followed) {
      if (followed.isBusy) continue;
      if (cache.tail !== undefined && nowMs - followed.awaitedAtMs > TAIL_IDLE_MS) {
        // A reader that still waits at the end calls `follow` here, which updates `awaitedAtMs`.
        requestMore([cache], nowMs);
        if (followed.awaitedAtMs < nowMs) cache.endTail();
      }
      if (cache.tail === undefined) {
        this.#followed.delete(cache);
        continue;
      }
      followed.isBusy = true;
      wanted.push({ base: followed.base, cache, from: cache.tail.next });
    }
    // Over its quota, the client fetches less. The caches that have waited longest go first, so that none starves.
    if (this.#fetcher.brokerClient.budget.isOverdrawn)
      wanted.sort((one, other) => one.cache.turnsAtMs.tail - other.cache.turnsAtMs.tail || 0);
    return wanted;
  }
}

function countOffsets(fetchedRanges: Iterable<FetchedRange>): number {
  let offsets = 0;
  for (const { from, next } of fetchedRanges) offsets += next - from;
  return offsets;
}

function countFanOutReaders(caches: Iterable<FetchCache>): number {
  let readers = 0;
  for (const cache of caches) if (cache.readers.size >= FAN_OUT_READERS_MIN) readers += cache.readers.size;
  return readers;
}

function requestMore(caches: readonly FetchCache[], nowMs: number): void {
  for (const cache of caches) for (const reader of cache.readers) reader.requestMore(nowMs);
}
