/**
 * Follows the ends of all bases of one broker, for one isolation level. A *round* is one Fetch for all their tails, at
 * which the broker may wait, and the passes over what it brings.
 *
 * For example, 50 bases of 6 partitions take one Fetch of 300 partitions. If 40 have news, one task has 40 passes.
 *
 * Invariants:
 * - A log is left out once no reader has come to its end for a while, or a round hasn't emptied it. It is then a backlog.
 * - The number of connections doesn't depend on the bases.
 */
import { setTimeout as pause } from 'node:timers/promises';
import type { FilteringOptions } from '../fetch-options.js';
import type { Base } from './base.js';
import type { BatchMemory } from './batch-memory.js';
import type { Filling } from './filling.js';
import { type FetchCache, type FetchedRange, wake } from './fetch-cache.js';
import { CROWD_READERS_MIN, ROUND_CONNECTIONS, TAIL_IDLE_MS } from './limits.js';
import type { LogFetcher, WantedCache } from './log-fetch.js';
import { RoundRest, type RoundSize } from './round-rest.js';

interface Followed {
  readonly base: Base;
  /** When a reader last came to the end. */
  awaitedAtMs: number;
  /** True while a round has it. */
  isBusy: boolean;
}

export class Rounds {
  readonly #fetcher: LogFetcher;
  readonly #filling: Filling;
  readonly #memory: BatchMemory;
  readonly #options: FilteringOptions;
  readonly #followed = new Map<FetchCache, Followed>();
  /** The connections that are free, and how many of the others are resting, or have their answer filtered. */
  readonly #free = Array.from({ length: ROUND_CONNECTIONS }, (_, at) => ROUND_CONNECTIONS - at);
  #resting = 0;
  #filtering = 0;
  readonly #rest = new RoundRest();
  #dueAtMs = -Infinity;
  /** The partitions of each connection that got matches since the last round. One that never pauses counts once. */
  readonly #replied = new Map<object, number>();
  /** The catalog's views, as the last round saw them. */
  #topics: unknown;

  constructor(fetcher: LogFetcher, filling: Filling, memory: BatchMemory, options: FilteringOptions) {
    this.#fetcher = fetcher;
    this.#filling = filling;
    this.#memory = memory;
    this.#options = options;
  }

  /** Has the rounds fetch the end of a log, for some time from now. */
  follow(base: Base, cache: FetchCache, nowMs: number): void {
    const followed = this.#followed.get(cache);
    if (followed === undefined) this.#followed.set(cache, { base, awaitedAtMs: nowMs, isBusy: false });
    else followed.awaitedAtMs = nowMs;
    if (cache.tail !== undefined) return;
    cache.setTail(cache.end);
    if (this.#resting === 0 && this.#free.length > 0) void this.#loop(this.#free.pop()!);
  }

  noteReply(connection: object, partitions: number): void {
    // Only a round empties the list, and none runs while all readers are behind.
    if (this.#followed.size > 0) this.#replied.set(connection, partitions);
  }

  async #loop(connection: number): Promise<void> {
    const { clock } = this.#options;
    const { brokerClient } = this.#fetcher;
    for (;;) {
      this.#resting += 1;
      const restMs = this.#dueAtMs - clock.nowMs();
      if (restMs > 0) await pause(restMs);
      if (brokerClient.isThrottled) await this.#fetcher.ready(`end ${connection}`);
      await this.#memory.reserve(0);
      this.#resting -= 1;
      const wanted = this.#takeTails();
      if (wanted.length === 0) break;
      await this.#round(wanted, connection);
      // The other connection is about to ask again, and takes these logs along.
      if (this.#resting + this.#filtering > 0) break;
    }
    this.#free.push(connection);
  }

  async #round(wanted: readonly WantedCache[], connection: number): Promise<void> {
    const { clock } = this.#options;
    const size = this.#takeSize(wanted.length);
    this.#beginRest(size);
    const { block, fetchedRanges } = await this.#fetcher.fetch(wanted, `end ${connection}`, true);
    // An empty answer has had its rest at the broker.
    if (fetchedRanges.size > 0) {
      this.#rest.noteTraffic(offsetsIn(fetchedRanges.values()), size.replies);
      this.#beginRest({ ...size, crowdReaders: crowdReadersOf(fetchedRanges.keys()) });
      this.#filtering += 1;
      await this.#filling.fillRound(fetchedRanges);
      this.#filtering -= 1;
      void this.#watchCatalog();
    }
    const behind: FetchCache[] = [];
    for (const { cache } of wanted) {
      this.#followed.get(cache)!.isBusy = false;
      if (cache.tail === undefined) behind.push(cache);
    }
    askForMore(behind, clock.nowMs());
    wake(behind);
    if (block !== undefined) this.#memory.release(block);
  }

  /** Returns the size of a round that fetches so many partitions, by the replies since the last one. */
  #takeSize(fetched: number): RoundSize {
    const replies = this.#replied.size;
    let partitions = fetched;
    for (const count of this.#replied.values()) partitions += count;
    this.#replied.clear();
    return { replies, partitions, crowdReaders: 0 };
  }

  #beginRest(size: RoundSize): void {
    const { clock, settings } = this.#options;
    this.#dueAtMs = clock.nowMs() + this.#rest.msAfter(size, settings.tail_interval);
  }

  /** A reader that sleeps must learn that its filter has changed. If the catalog is down, its own Fetch reports that. */
  async #watchCatalog(): Promise<void> {
    const { policies, settings } = this.#options;
    const topics = await policies.kafkaTopics(settings.stream).catch(() => undefined);
    if (topics === this.#topics) return;
    this.#topics = topics;
    wake(this.#followed.keys());
  }

  #takeTails(): WantedCache[] {
    const nowMs = this.#options.clock.nowMs();
    const wanted: WantedCache[] = [];
    for (const [cache, followed] of this.#followed) {
      if (followed.isBusy) continue;
      if (cache.tail !== undefined && nowMs - followed.awaitedAtMs > TAIL_IDLE_MS) {
        // A reader that still waits for the end says so now.
        askForMore([cache], nowMs);
        if (followed.awaitedAtMs < nowMs) cache.endTail();
      }
      if (cache.tail === undefined) {
        this.#followed.delete(cache);
        continue;
      }
      followed.isBusy = true;
      wanted.push({ base: followed.base, cache, from: cache.tail.next });
    }
    // A throttled connection asks for less, and the same logs must not always be the ones that get it.
    if (this.#fetcher.brokerClient.budget.isOverdrawn)
      wanted.sort((one, other) => one.cache.turnsAtMs.round - other.cache.turnsAtMs.round || 0);
    return wanted;
  }
}

function offsetsIn(fetchedRanges: Iterable<FetchedRange>): number {
  let offsets = 0;
  for (const { from, next } of fetchedRanges) offsets += next - from;
  return offsets;
}

function crowdReadersOf(caches: Iterable<FetchCache>): number {
  let readers = 0;
  for (const cache of caches) if (cache.readers.size >= CROWD_READERS_MIN) readers += cache.readers.size;
  return readers;
}

function askForMore(caches: readonly FetchCache[], nowMs: number): void {
  for (const cache of caches) for (const reader of cache.readers) reader.askForMore(nowMs);
}
