/**
 * Fetches for the readers that are behind, at one broker and for one isolation level. The broker is asked for the next
 * offset that each cache lacks, and waits only for remote storage (`kafka/client/fetch-pace.ts`).
 *
 * For example, A reads at 40 and B at 9,000. Their partition is fetched at 40 and at 9,000 in turns. If B is
 * only a few fetches ahead, A gets longer turns, so that they meet and share all further fetches.
 *
 * Partitions take turns, because many brokers read only one remote partition for each Fetch.
 *
 * Invariants:
 * - The view that has got the fewest bytes comes first, so more partitions or consumers buy a view no more.
 * - Nothing is fetched that no reader has lately asked for.
 * - While one answer is filtered, only the next one is fetched.
 */
import { setTimeout as pause } from 'node:timers/promises';
import type { Clock } from '../../../core/clock.js';
import type { Base } from './base.js';
import type { BatchMemory } from './batch-memory.js';
import type { Filling } from './filling.js';
import { type FetchCache, type CacheReader, wakeFetches } from './fetch-cache.js';
import {
  CATCH_UP_FETCHES,
  CATCH_UP_TURN_MS,
  EMPTY_PAUSE_MS,
  FIRST_ENTRY_SHARE,
  LEAD_FETCHES_MAX,
  FETCHED_RANGES_AHEAD,
} from './limits.js';
import type { FetchResult, LogFetcher, WantedCache } from './log-fetch.js';

interface Behind {
  readonly base: Base;
  /** The offset that was asked for last. */
  from: number;
  /** The offsets that the last fetch with batches has brought. */
  offsetsPerFetch: number;
  turnBeganAtMs: number;
}

/** Where one reader lacks batches. */
interface MissingRange {
  readonly reader: CacheReader;
  readonly from: number;
}

interface BacklogEntry extends WantedCache {
  /** The readers at that offset. The turn is the first one's, and the others go along. */
  readonly readers: readonly CacheReader[];
}

export class Backlog {
  readonly #fetcher: LogFetcher;
  /** `remote` is for the caches that wait for remote storage, so that they hold up no other. */
  readonly #kind: 'local' | 'remote';
  readonly #filling: Filling;
  readonly #memory: BatchMemory;
  readonly #clock: Clock;
  readonly #behind = new Map<FetchCache, Behind>();
  /** By view: the bytes that it has got more than others. A view without a lead has no entry. */
  readonly #leads = new Map<string, number>();
  /** The number of the fetch in which a reader last had its turn, or before which it came. */
  readonly #lastTurns = new WeakMap<CacheReader, number>();
  #fetches = 0;
  #isRunning = false;

  constructor(fetcher: LogFetcher, kind: 'local' | 'remote', filling: Filling, memory: BatchMemory, clock: Clock) {
    this.#fetcher = fetcher;
    this.#kind = kind;
    this.#filling = filling;
    this.#memory = memory;
    this.#clock = clock;
  }

  /** A reader of this cache lacks batches before its end. */
  note(base: Base, cache: FetchCache): void {
    if (!this.#behind.has(cache)) this.#behind.set(cache, { base, from: -1, offsetsPerFetch: 0, turnBeganAtMs: 0 });
    if (!this.#isRunning) void this.#loop();
  }

  async #loop(): Promise<void> {
    const { brokerClient } = this.#fetcher;
    let filtered: Promise<void> | undefined;
    this.#isRunning = true;
    while (this.#behind.size > 0) {
      await this.#fetcher.ready(this.#kind);
      const bytesMax = Math.min(await brokerClient.allowance(), this.#fetcher.bytesMax);
      await this.#memory.reserve(bytesMax);
      const wanted = this.#takeMissing();
      const result = wanted.length === 0 ? undefined : await this.#fetcher.fetch(wanted, this.#kind, false, bytesMax);
      this.#memory.unreserve(bytesMax);
      if (result === undefined) continue;
      this.#charge(wanted, result, bytesMax);
      if (result.fetchedRanges.size === 0) await pause(EMPTY_PAUSE_MS);
      const before = filtered;
      filtered = this.#filter(wanted, result, before);
      await before;
    }
    this.#isRunning = false;
  }

  async #filter(
    wanted: readonly WantedCache[],
    { block, fetchedRanges }: FetchResult,
    before?: Promise<void>,
  ): Promise<void> {
    const caches = wanted.map(({ cache }) => cache);
    const filled = this.#filling.fillBacklog(fetchedRanges, before);
    wakeFetches(caches);
    await filled;
    const nowMs = this.#clock.nowMs();
    for (const cache of caches) for (const reader of cache.readers) reader.requestMore(nowMs);
    wakeFetches(caches);
    if (block !== undefined) this.#memory.release(block);
  }

  /**
   * Among equal views, the cache that has waited longest comes first. Many brokers read only one from remote storage.
   */
  #takeMissing(): BacklogEntry[] {
    const nowMs = this.#clock.nowMs();
    const bytesAhead = new Map<CacheReader['owner'], number>();
    const hasEnough = ({ owner }: CacheReader): boolean => {
      if (!bytesAhead.has(owner)) bytesAhead.set(owner, owner.bytesAhead(nowMs));
      return bytesAhead.get(owner)! >= FETCHED_RANGES_AHEAD * this.#fetcher.bytesMax;
    };
    const turns: BacklogEntry[] = [];
    const logsByView = new Map<string, number>();
    for (const [cache, behind] of this.#behind) {
      const gaps = cache.pace.isSlowed === (this.#kind === 'remote') ? gapsOf(cache, nowMs, hasEnough) : [];
      for (const { reader } of gaps) if (!this.#lastTurns.has(reader)) this.#lastTurns.set(reader, this.#fetches - 1);
      gaps.sort(
        (one, other) =>
          this.#byLead(one.reader, other.reader) ||
          this.#lastTurns.get(one.reader)! - this.#lastTurns.get(other.reader)! ||
          one.from - other.from,
      );
      const gap = takeTurn(cache, gaps, behind, nowMs);
      if (gap === undefined) {
        this.#behind.delete(cache);
        continue;
      }
      const readers = gaps.filter(({ from }) => from === gap.from).map(({ reader }) => reader);
      const windowBytes = readers.reduce((most, reader) => Math.max(most, reader.windowBytes), 0);
      turns.push({ base: behind.base, cache, from: (behind.from = gap.from), windowBytes, readers });
      addTo(logsByView, gap.reader.owner.viewName, 1);
    }
    return turns
      .map((turn) => ({ ...turn, share: 1 / logsByView.size / logsByView.get(turn.readers[0]!.owner.viewName)! }))
      .sort(
        (one, other) =>
          this.#byLead(one.readers[0]!, other.readers[0]!) ||
          one.cache.turnsAtMs.backlog - other.cache.turnsAtMs.backlog ||
          0,
      );
  }

  #byLead(one: CacheReader, other: CacheReader): number {
    return (this.#leads.get(one.owner.viewName) ?? 0) - (this.#leads.get(other.owner.viewName) ?? 0);
  }

  /** Counts what each view has got of a fetch for `bytesMax`. */
  #charge(turns: readonly BacklogEntry[], { fetchedRanges }: FetchResult, bytesMax: number): void {
    const bytesByView = new Map<string, number>();
    this.#fetches += 1;
    for (const [place, { cache, readers }] of turns.entries()) {
      const bytes = fetchedRanges.get(cache)?.records.length ?? 0;
      if (bytes === 0 && place > 0) continue;
      for (const reader of readers) this.#lastTurns.set(reader, this.#fetches);
      for (const view of new Set(readers.map(({ owner }) => owner.viewName))) addTo(bytesByView, view, bytes);
    }
    const firstView = turns[0]!.readers[0]!.owner.viewName;
    let excess = 0;
    for (const [view, bytes] of bytesByView) {
      this.#fetcher.brokerClient.report.noteBacklog(view, bytes);
      addTo(this.#leads, view, view === firstView ? Math.max(bytes, FIRST_ENTRY_SHARE * bytesMax) : bytes);
      excess = Math.max(excess, this.#leads.get(view)! - LEAD_FETCHES_MAX * bytesMax);
    }
    for (const [view, lead] of this.#leads) {
      if (lead > excess) this.#leads.set(view, lead - excess);
      else this.#leads.delete(view);
    }
  }
}

function addTo(sums: Map<string, number>, key: string, amount: number): void {
  sums.set(key, (sums.get(key) ?? 0) + amount);
}

/** A broker answers only one entry for a partition, so its gaps take turns. The first of `gaps` has the best claim. */
function takeTurn(
  cache: FetchCache,
  gaps: readonly MissingRange[],
  behind: Behind,
  nowMs: number,
): MissingRange | undefined {
  const fetched = cache.fetchedRangeAt(behind.from);
  if (fetched !== undefined) behind.offsetsPerFetch = fetched.next - fetched.from;
  // The gap that has the turn has moved on to here.
  const reached = cache.firstMissing(behind.from, Infinity)!;
  const current = gaps.find(({ from }) => from === reached);
  // The readers of one view don't meet at the cost of other views.
  const ofOthers = gaps.filter(({ reader }) => reader.owner.viewName !== current?.reader.owner.viewName);
  const nearEnd = reached + CATCH_UP_FETCHES * behind.offsetsPerFetch;
  const isNear = (ofOthers.length > 0 ? ofOthers : gaps).some(({ from }) => from > reached && from <= nearEnd);
  if (current !== undefined && isNear && nowMs - behind.turnBeganAtMs < CATCH_UP_TURN_MS) return current;
  behind.turnBeganAtMs = nowMs;
  return gaps[0];
}

function gapsOf(cache: FetchCache, nowMs: number, hasEnough: (reader: CacheReader) => boolean): MissingRange[] {
  const gaps: MissingRange[] = [];
  for (const reader of cache.readers) {
    const { ownPassAt, pendingFrom, windowBytes } = reader;
    if (windowBytes === 0) continue;
    let from: number | undefined;
    if (ownPassAt !== undefined && cache.fetchedRangeAt(ownPassAt) === undefined) from = ownPassAt;
    else if (pendingFrom !== undefined && reader.isActive(nowMs) && !hasEnough(reader))
      from = cache.firstMissing(pendingFrom);
    if (from !== undefined && from < cache.backlogEnd) gaps.push({ reader, from });
  }
  return gaps;
}
