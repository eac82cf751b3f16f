/**
 * Decides which loop fetches a reader's next records, for one broker and isolation level: `TailFetcher` at the log's
 * end, or for older records a `Backlog`. Partitions that answer slowly, as from remote storage, have their own
 * `Backlog`.
 */
import type { FilteringOptions } from '../fetch-options.js';
import { Backlog } from './backlog.js';
import type { Base } from './base.js';
import type { BatchMemory } from './batch-memory.js';
import type { Filling } from './filling.js';
import type { FetchCache } from './fetch-cache.js';
import { LogFetcher } from './log-fetch.js';
import type { BrokerClient } from './broker-client.js';
import { TailFetcher } from './tail-fetcher.js';

export class BrokerLogs {
  readonly tailFetcher: TailFetcher;
  readonly #local: Backlog;
  readonly #remote: Backlog;
  readonly #filling: Filling;

  constructor(
    brokerClient: BrokerClient,
    isCommitted: boolean,
    filling: Filling,
    memory: BatchMemory,
    options: FilteringOptions,
  ) {
    const fetcher = new LogFetcher(brokerClient, isCommitted, memory, options.clock);
    this.tailFetcher = new TailFetcher(fetcher, filling, memory, options);
    this.#local = new Backlog(fetcher, 'local', filling, memory, options.clock);
    this.#remote = new Backlog(fetcher, 'remote', filling, memory, options.clock);
    this.#filling = filling;
  }

  /** Schedules fetching the cache's batches from offset `from`. With `needsPass`, cached batches are filtered too. */
  requestBatches(base: Base, cache: FetchCache, from: number, needsPass: boolean, nowMs: number): void {
    const missing = cache.firstMissing(from);
    if (needsPass && missing !== from) this.#filling.note(cache, from >= (cache.tail?.from ?? Infinity));
    if (missing === undefined) return;
    if (missing >= cache.backlogEnd) this.tailFetcher.follow(base, cache, nowMs);
    else (cache.pace.isSlowed ? this.#remote : this.#local).note(base, cache);
  }
}
