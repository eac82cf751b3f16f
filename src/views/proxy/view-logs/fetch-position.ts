/**
 * Where one connection reads one partition of a view, and what is ready for it there.
 *
 *   a Fetch starts, seeks back ──► checking ──► reading ───► outdated    its cache has ended, or it stayed away
 *   or names another epoch            ├───────► refused ───► outdated    the reader has got the broker's error
 *                                     └───────► outdated                 Winnow's client has failed
 *
 * The next Fetch replaces a position that is outdated. For example, one that reads at 40 while the filtered ranges 40
 * to 55 and 55 to 70 are ready has its reach at 70.
 */
import type { Marker } from '../../../connectors/kafka/client/fetched-batches.js';
import type { Compression } from '../../tasks/fetch/fetch-task.js';
import type { RequestedPartition, FetchedPartition } from '../fetch-messages.js';
import type { FilteredRecords } from '../passes/filter-request.js';
import type { PlannedFilter } from '../passes/planned-filters.js';
import type { ResultMemory } from '../passes/result-memory.js';
import type { Base } from './base.js';
import type { BrokerLogs } from './broker-logs.js';
import type { FetchCache, CacheReader, WaitingFetch } from './fetch-cache.js';
import { FIRST_WINDOW_BYTES, LOG_TRUSTED_MS, OWN_FETCH_BYTES, READER_ACTIVE_MS, WINDOW_GROWTH } from './limits.js';
import type { FetchReply } from './broker-client.js';
import type { ViewLog, ViewLogReader } from './view-log.js';

export type PositionState =
  /** Until the broker has answered the reader's own offset and epoch. */
  | { readonly is: 'checking' }
  | { readonly is: 'reading'; readonly cache: FetchCache; readonly source: BrokerLogs }
  | { readonly is: 'refused'; readonly answer: FetchedPartition; readonly endpoints: FetchReply['endpoints'] }
  | { readonly is: 'outdated' };

/** The Fetch that named a position last. */
export interface PositionFetch extends WaitingFetch {
  /** Infinity while it lasts. */
  readonly endedAtMs: number;
}

/** What the positions of one connection in one view share. `ViewReader` is one. */
export interface PositionOwner {
  readonly viewName: string;
  /** Undefined until a Fetch has looked it up. */
  readonly filter: PlannedFilter | undefined;
  readonly compression: Compression;
  readonly memory: ResultMemory;
  /** True if so many results wait for it that it should take them before more are made. */
  readonly isFull: boolean;
  noteWaiting(bytes: number): void;
  bytesAhead(nowMs: number): number;
  sourceOf(cache: FetchCache): BrokerLogs;
}

const CHECKING: PositionState = { is: 'checking' };
const OUTDATED: PositionState = { is: 'outdated' };

export class FetchPosition implements CacheReader, ViewLogReader {
  readonly base: Base;
  readonly isCommitted: boolean;
  readonly owner: PositionOwner;
  #state = CHECKING;
  #asked: RequestedPartition;
  #fetch: PositionFetch;
  #view: ViewLog | undefined;
  #offset: number;
  #reach: number;
  /** The matches from `offset` to `reach`, and the memory of their filtered ranges. */
  #matchBytes = 0;
  #waitingBytes = 0;
  /** True if the filtered range at `reach` is unusual. */
  #isStopped = false;
  /** The offset at which the ready batches didn't fit the reader's limits, or began before it. */
  #unfitAt = -1;
  /** The last match that the reader has got. */
  #lastKept = -1;
  /** The offset behind the ready batches that it has got. Its reach no longer tells that once they are dropped. */
  #takenNext = 0;
  /** When a reply last moved it on, since it started or sought. */
  #movedAtMs = -Infinity;
  #windowBytes = FIRST_WINDOW_BYTES;

  constructor(owner: PositionOwner, base: Base, asked: RequestedPartition, isCommitted: boolean, fetch: PositionFetch) {
    this.base = base;
    this.isCommitted = isCommitted;
    this.owner = owner;
    this.#asked = asked;
    this.#fetch = fetch;
    this.#reach = this.#offset = Number(asked.offset);
  }

  get state(): PositionState {
    return this.#state;
  }

  /** As its last Fetch has it. */
  get asked(): RequestedPartition {
    return this.#asked;
  }

  get waitingFetch(): WaitingFetch {
    return this.#fetch;
  }

  get view(): ViewLog | undefined {
    return this.#view;
  }

  get offset(): number {
    return this.#offset;
  }

  get reach(): number {
    return this.#reach;
  }

  get matchBytes(): number {
    return this.#matchBytes;
  }

  get isStopped(): boolean {
    return this.#isStopped;
  }

  get pendingFrom(): number | undefined {
    if (this.#view === undefined || this.#isStopped || this.isHeldBack) return undefined;
    return this.#view.firstPending(this.#reach);
  }

  /** True if it must take its results before more are made. Whatever waits elsewhere, one that has none must get on. */
  get isHeldBack(): boolean {
    return this.#reach > this.#offset && (this.owner.isFull || this.owner.memory.isStalled);
  }

  /** True if the tail fetches have brought it as far as it is. */
  get isLive(): boolean {
    const tail = this.#state.is === 'reading' ? this.#state.cache.tail : undefined;
    return tail !== undefined && this.#offset >= tail.from;
  }

  /** True while a worker has yet to finish the fetched range in which its reply begins. */
  get isInFirstFetchedRange(): boolean {
    if (this.#state.is !== 'reading' || this.#view === undefined || this.#isStopped || this.isHeldBack) return false;
    return this.#reach < (this.#state.cache.fetchedRangeAt(this.#offset)?.next ?? 0);
  }

  get windowBytes(): number {
    return this.#movedAtMs === -Infinity && this.#fetch.endedAtMs < Infinity ? 0 : this.#windowBytes;
  }

  get ownPassAt(): number | undefined {
    const needsOwn = (this.#isStopped && this.#reach === this.#offset) || this.#unfitAt === this.#offset;
    return needsOwn && this.#fetch.endedAtMs === Infinity ? this.#offset : undefined;
  }

  /** True if all that is ready for it is a marker, which can wait because it has had one since `sinceMs`. */
  mayDeferMarker(sinceMs: number): boolean {
    return this.#matchBytes === 0 && this.#movedAtMs > sinceMs && !this.#isStopped && !this.isHeldBack && this.isLive;
  }

  isActive(nowMs: number): boolean {
    return !this.isAwaySince(nowMs - READER_ACTIVE_MS);
  }

  isAwaySince(thanMs: number): boolean {
    return this.#fetch.endedAtMs < thanMs;
  }

  /** True if a Fetch begins before the last one, or asks again for a match that it has got. */
  isSoughtBack({ offset }: RequestedPartition): boolean {
    return offset < this.#asked.offset || Number(offset) <= this.#lastKept;
  }

  /** True if a Fetch goes on from here, so that the broker would have nothing new to say about its offset and epoch. */
  goesOnWith(base: Base, asked: RequestedPartition, isCommitted: boolean, nowMs: number): boolean {
    const state = this.#state;
    if (base !== this.base || isCommitted !== this.isCommitted || state.is === 'outdated') return false;
    if (state.is !== 'reading')
      return asked.offset === this.#asked.offset && asked.leaderEpoch === this.#asked.leaderEpoch;
    const { cache } = state;
    if (asked.leaderEpoch >= 0 && asked.leaderEpoch !== cache.leaderEpoch) return false;
    const isRecent =
      cache.tail !== undefined || nowMs - cache.answeredAtMs < LOG_TRUSTED_MS || base.brokerClient.isThrottled;
    // PERF: most partitions haven't moved, and to compare bigints by size takes longer than all else here.
    if (asked.offset === this.#asked.offset)
      return isRecent && this.#offset >= Math.max(cache.start, this.#lastKept + 1);
    const { logStart, highWatermark } = cache.offsets;
    return isRecent && !this.isSoughtBack(asked) && asked.offset >= logStart && asked.offset <= highWatermark;
  }

  /** Call it at the start of each Fetch that goes on from here. */
  begin(asked: RequestedPartition, fetch: PositionFetch, nowMs: number): void {
    const cache = this.#state.is === 'reading' ? this.#state.cache : undefined;
    const hasMoved = asked.offset !== this.#asked.offset;
    this.#asked = asked;
    this.#fetch = fetch;
    if (hasMoved) {
      const before = this.#offset;
      const offset = Number(asked.offset);
      this.#noteMove(this.#isSeekTo(offset), nowMs);
      this.#offset = offset;
      this.recount();
      this.#view?.notePassed(before, this.#offset);
    }
    // PERF: the tail fetches go on by themselves for a reader that has all that they have brought.
    const tail = cache?.tail;
    if (tail === undefined || this.#reach < tail.next || this.#unfitAt === this.#offset) this.requestMore(nowMs);
  }

  /** Goes on with the window of a position that only has to be checked again, as after a pause of its reader. */
  takeOver(before: FetchPosition, nowMs: number): void {
    this.#movedAtMs = before.#movedAtMs;
    this.#windowBytes = before.#windowBytes;
    if (this.#offset !== before.#offset) this.#noteMove(before.#isSeekTo(this.#offset), nowMs);
  }

  /** Ends its check. Without a cache, it is worth asking again. */
  join(cache: FetchCache | undefined, nowMs: number): void {
    if (this.#state.is !== 'checking') return;
    if (cache === undefined) return this.leave();
    this.#state = { is: 'reading', cache, source: this.owner.sourceOf(cache) };
    cache.addReader(this);
    this.followFilter(nowMs);
  }

  /** Ends its check with the broker's own error. */
  refuse(answer: FetchedPartition, endpoints: FetchReply['endpoints']): void {
    if (this.#state.is === 'checking') this.#state = { is: 'refused', answer, endpoints };
  }

  /** Moves to the view log of its owner's filter. */
  followFilter(nowMs: number): void {
    const { filter, compression, memory } = this.owner;
    if (this.#state.is !== 'reading' || filter === undefined) return this.requestMore(nowMs);
    this.#view?.removeReader(this);
    this.#view = this.#state.cache.openViewLog(filter, compression, memory);
    this.#view.addReader(this);
    this.#unfitAt = -1;
    this.recount();
    this.requestMore(nowMs);
  }

  leave(): void {
    if (this.#state.is === 'reading') this.#state.cache.removeReader(this);
    this.#state = OUTDATED;
    this.#view?.removeReader(this);
    this.#view = undefined;
    this.recount();
  }

  requestMore(nowMs: number): void {
    const state = this.#state;
    if (state.is !== 'reading' || !this.isActive(nowMs)) return;
    const { cache, source } = state;
    const { pendingFrom, ownPassAt } = this;
    if (ownPassAt !== undefined) source.requestBatches(this.base, cache, ownPassAt, false, nowMs);
    if (pendingFrom !== undefined) source.requestBatches(this.base, cache, pendingFrom, true, nowMs);
    else if (this.#reach >= cache.backlogEnd) source.tailFetcher.follow(this.base, cache, nowMs);
  }

  advance(): void {
    const view = this.#view;
    let filteredRange = view?.filteredRangeAt(this.#reach);
    let bytes = 0;
    for (
      ;
      filteredRange !== undefined && typeof filteredRange.content !== 'string';
      filteredRange = view!.filteredRangeAt(this.#reach)
    ) {
      this.#matchBytes += filteredRange.content.bytes.length;
      this.#reach = filteredRange.next;
      bytes += filteredRange.bytes;
    }
    this.#isStopped = filteredRange?.content === 'unusual';
    this.#waitingBytes += bytes;
    this.owner.noteWaiting(bytes);
  }

  recount(): void {
    this.owner.noteWaiting(-this.#waitingBytes);
    this.#reach = this.#offset;
    this.#matchBytes = this.#waitingBytes = 0;
    this.advance();
  }

  /**
   * Returns the ready batches up to `next`, as far as they fit `bytesMax`. If they don't although `bytesMax` is all
   * that the reader can ever offer, it returns `unfit`, and the reader's next try gets a pass of its own.
   */
  take(
    next: number,
    bytesMax: number,
    isFullLimit: boolean,
    marker: Marker | null,
  ): FilteredRecords | 'unfit' | undefined {
    const taken = this.#view?.take(this.#offset, next, bytesMax, marker);
    if (typeof taken === 'object') {
      this.#lastKept = taken.lastKept;
      this.#takenNext = taken.lastOffset + 1;
    }
    if (taken !== 'unfit') return taken;
    if (!isFullLimit) return undefined;
    this.#unfitAt = this.#offset;
    return taken;
  }

  /** No reply can have taken it beyond what was ready, or beyond the fetched range of a pass of its own. */
  #isSeekTo(offset: number): boolean {
    if (offset <= this.#reach || offset <= this.#takenNext) return false;
    return this.#state.is !== 'reading' || offset > (this.#state.cache.fetchedRangeAt(this.#offset)?.next ?? 0);
  }

  #noteMove(isSeek: boolean, nowMs: number): void {
    this.#movedAtMs = isSeek ? -Infinity : nowMs;
    this.#windowBytes = isSeek ? FIRST_WINDOW_BYTES : Math.min(this.#windowBytes * WINDOW_GROWTH, OWN_FETCH_BYTES);
  }
}
