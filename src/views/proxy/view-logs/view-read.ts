/**
 * The part of one Fetch that is answered from view logs. It waits until the reply is due.
 *
 * The reply is due once no position is being checked, and one of these holds:
 * - The matches reach `fetch.min.bytes`, as the client asked.
 * - A position is refused or outdated. The reader needs the error, or another attempt.
 * - A cache has records, and the reader's filter is unknown or may have changed. Only a due Fetch looks the filter up.
 * - A position is at an `unusual` filtered range, whose batches are cached. The reader runs its own filter pass.
 * - A reader that is behind has advanced, and `fetch.min.bytes` is at most 1. The client should see the progress.
 * - The reader's unread results are so large that filtering has paused for it. Waiting would bring nothing more.
 *
 * Two rules delay a due Fetch, to avoid many small replies. For its first 2 s, a Fetch waits until a worker has
 * finished the first fetched range of each partition, unless result memory is short. In a backlog that hundreds of
 * readers share, a Fetch collects matches for up to 500 ms.
 *
 * A Fetch that isn't due ends after the client's maximum wait. That wait is meant for new records, so it is extended by
 * up to `OVERDUE_MS_MAX` while the broker or a worker still owes a result:
 * - A position is being checked: the broker has yet to accept its offset and epoch, or its seek is rate-limited.
 * - The partition has records that aren't fetched or filtered yet, no position can advance, and Winnow's client isn't
 *   throttled.
 *
 * A Fetch also waits outside this file: for the check of its rights, for partitions on the client's own connection
 * (../fetch/gather.ts), and, once it is due, for the catalog and its own passes. If all its topics are closed or all
 * its partitions are paused, it has no `ViewRead` and waits in ../fetch/fetches.ts.
 *
 * The reply for an unchanged partition has only offsets, and it skips the rest of the fetch path. A partition with only
 * a progress marker counts as unchanged too, if it has advanced recently and either the reply carries matches of other
 * partitions or its cache has hundreds of readers.
 *
 * Invariant: everything that a read returns was fetched before the caller checks the reader's right and filter again.
 */
import type { StoredView } from '../../../server/catalog/views/view.js';
import { FETCH_FILTER_MS_MAX } from '../../../core/limits/fetch-filter-limits.js';
import { LOG_END_CHECK_AFTER_MS } from '../../../core/limits/fetch-limits.js';
import { type Marker, PROGRESS_BATCH_BYTES } from '../../../connectors/kafka/client/fetched-batches.js';
import type { FetchCall } from '../exchange.js';
import type { RequestedPartition, FetchedPartition, FetchRequest, PartitionToServe } from '../fetch-messages.js';
import type { FilteringOptions } from '../fetch-options.js';
import type { FilteredRecords } from '../passes/filter-request.js';
import type { PlannedFilter } from '../passes/planned-filters.js';
import type { StallCause } from '../stall-causes.js';
import type { BatchMemory } from './batch-memory.js';
import type { FetchPosition, PositionFetch } from './fetch-position.js';
import type { FetchCache, FetchedRange } from './fetch-cache.js';
import {
  FAN_OUT_MARKER_MS,
  FAN_OUT_READERS_MIN,
  GATHER_BYTES,
  MARKER_MS,
  OVERDUE_MS_MAX,
  TAIL_MS_PER_REPLY,
  TAIL_WAIT,
} from './limits.js';
import type { FetchReply } from './broker-client.js';
import type { ReplyQueue } from './reply-queue.js';
import type { TailFetcher } from './tail-fetcher.js';
import type { ViewReader } from './view-reader.js';

/** A partition of a view in a Fetch. */
export interface ViewPartition extends PartitionToServe {
  readonly view: StoredView;
}

/** What a view log has for one partition of a Fetch. */
export interface ViewAnswer extends ViewPartition {
  /** The partition's offsets or error. Includes the base's records only if the reader must run its own filter pass. */
  readonly fetched: FetchedPartition;
  readonly leaderEpoch: number;
  /** When the broker last answered for the partition's fetch cache. */
  readonly answeredAtMs: number;
  /** Present if the reader may be able to move on without a pass of its own. */
  readonly ready: ReadyRecords | undefined;
}

export interface UnchangedPartition {
  readonly partition: ViewPartition;
  readonly offsets: FetchedPartition;
}

interface Member {
  readonly partition: ViewPartition;
  readonly reader: ViewReader;
  readonly position: FetchPosition;
}

/** The batches that were ready for a position when the wait ended. */
export class ReadyRecords {
  /** The most bytes that the batches take in a reply. */
  readonly bytes: number;
  /** The first offset after the batches. */
  readonly reach: number;
  /** From this offset on, no aborted record was passed over. */
  readonly abortedEnd: number;
  readonly #read: ViewRead;
  readonly #member: Member;
  readonly #filter: PlannedFilter | undefined;
  /** The view as it was before the filter was looked up. */
  readonly #view: StoredView | undefined;

  constructor(read: ViewRead, member: Member, cache: FetchCache, view: StoredView | undefined) {
    this.bytes = member.position.matchBytes + PROGRESS_BATCH_BYTES;
    this.#read = read;
    this.#member = member;
    this.#filter = member.position.view?.filter;
    this.reach = member.position.reach;
    this.abortedEnd = cache.abortedEnd;
    this.#view = view;
  }

  /**
   * Gives the reader the filter that the catalog has just confirmed. If a different filter made the batches, returns
   * false and marks the read as outdated.
   */
  confirm(filter: PlannedFilter, nowMs: number): boolean {
    this.#member.reader.confirm(filter, this.#view, nowMs);
    if (filter === this.#filter) return true;
    this.#read.noteOutdated();
    return false;
  }

  /**
   * Returns the batches that fit in `bytesMax` bytes. Call `confirm` first. `isFullLimit` is true if no later Fetch
   * would have a higher limit; if nothing fits even then, the read becomes outdated and the reader runs its own pass.
   */
  take(bytesMax: number, isFullLimit: boolean, marker: Marker | null): FilteredRecords | undefined {
    const taken = this.#member.position.take(this.reach, bytesMax, isFullLimit, marker);
    if (taken !== 'unfit') return taken;
    this.#read.noteOutdated();
    return undefined;
  }
}

export class ViewRead implements PositionFetch {
  readonly #call: FetchCall;
  readonly #bytesMin: number;
  readonly #markerMs: number;
  readonly #memory: BatchMemory;
  readonly #queue: ReplyQueue;
  readonly #options: FilteringOptions;
  readonly #members: Member[] = [];
  /** The members' positions by partition. Built only when a stall has to be explained. */
  #positions: Map<RequestedPartition, FetchPosition> | undefined;
  #phase: 'opening' | 'sleeping' | 'due' | 'answered' = 'opening';
  /** True while the broker or a worker owes a result, as the top of this file defines it. */
  #isOwed = false;
  #isOutdated = false;
  #hasWaited = false;
  #isGone = false;
  readonly #startedAtMs: number;
  #endedAtMs = Infinity;
  #endpoints: FetchReply['endpoints'];
  #resume: (() => void) | undefined;
  #gatherTimer: NodeJS.Timeout | undefined;
  #hasGathered = false;
  #held: Set<FetchedRange> | undefined;

  constructor(
    call: FetchCall,
    { bytesMin, waitMs }: FetchRequest,
    memory: BatchMemory,
    queue: ReplyQueue,
    options: FilteringOptions,
  ) {
    this.#call = call;
    this.#bytesMin = bytesMin;
    this.#markerMs = Math.min(waitMs, MARKER_MS);
    this.#memory = memory;
    this.#queue = queue;
    this.#options = options;
    this.#startedAtMs = options.clock.nowMs();
  }

  get isDue(): boolean {
    return this.#phase === 'due';
  }

  /** True if another attempt would get further, for example after a cache was closed or the filter has changed. */
  get isOutdated(): boolean {
    return this.#isOutdated;
  }

  get endedAtMs(): number {
    return this.#endedAtMs;
  }

  /** The addresses of the new leaders that the broker sent with an error. */
  get endpoints(): FetchReply['endpoints'] {
    return this.#endpoints;
  }

  get size(): number {
    return this.#members.length;
  }

  add(partition: ViewPartition, reader: ViewReader, position: FetchPosition): void {
    this.#members.push({ partition, reader, position });
  }

  /** Call it once all partitions are added. */
  start(): void {
    this.#phase = 'sleeping';
    this.checkIfDue();
  }

  noteOutdated(): void {
    this.#isOutdated = true;
  }

  /** Ends the wait, because the client has disconnected. */
  noteDisconnected(): void {
    this.#isGone = true;
    this.checkIfDue();
  }

  /** Decides from the current state of all positions whether the Fetch is due, and if so ends its wait. */
  checkIfDue(): void {
    if (this.#phase !== 'sleeping' && this.#phase !== 'due') return;
    const { policies, settings } = this.#options;
    const catalog = policies.lastKafkaTopics(settings.stream);
    let bytes = 0;
    // The highest number of readers among the partitions in which this Fetch is behind.
    let readers = 0;
    let hasProgress = false;
    let [hasNews, hasMoved, isChecking, isBehind, isFiltering] = [false, false, false, false, false];
    for (const { partition, reader, position } of this.#members) {
      const { state, offset, reach } = position;
      if (state.is === 'checking') isChecking = true;
      else if (state.is !== 'reading') hasNews = true;
      else if (offset < state.cache.end) {
        const { cache } = state;
        bytes += position.matchBytes;
        hasMoved ||= reach > offset;
        isFiltering ||= reach < cache.end && position.isInFirstFetchedRange;
        isBehind ||= reach < cache.end && !position.base.brokerClient.isThrottled;
        if (!position.isLive) {
          hasProgress ||= reach > offset && this.#bytesMin <= 1;
          if (reach < cache.end) readers = Math.max(readers, cache.readers.size);
        }
        if (position.ownPassAt !== undefined) hasNews = this.#holdFetchedRange(cache, offset) || hasNews;
        else if (position.view === undefined) hasNews = true;
        else if (reach > offset)
          hasNews ||= position.isStopped || position.isHeldBack || reader.isOlderThan(catalog, partition.view);
      }
    }
    hasNews ||= (hasProgress || bytes >= Math.max(this.#bytesMin, 1)) && !this.#waitsForMoreMatches(readers, bytes);
    const isHeld = isChecking || (isFiltering && this.#mayWaitForWorker());
    this.#isOwed = isHeld || (isBehind && !hasMoved);
    this.#phase = (hasNews && !isHeld) || this.#isGone ? 'due' : 'sleeping';
    this.#resume?.();
  }

  /** Returns what a partition's next records are waiting for, or undefined if the partition isn't part of this read. */
  findStallCause(asked: RequestedPartition): StallCause | undefined {
    this.#positions ??= new Map(this.#members.map(({ partition, position }) => [partition.asked, position]));
    const position = this.#positions.get(asked);
    if (position === undefined) return undefined;
    const { state, reach, base } = position;
    const cache = state.is === 'reading' ? state.cache : undefined;
    if (cache?.fetchedRangeAt(reach) !== undefined)
      return this.#options.fetchFilter.memory.hasBackpressure ? 'result memory' : 'filtering';
    if (base.brokerClient.isThrottled || base.brokerClient.holdsBacklogs) return 'login throttled';
    if (cache === undefined) return state.is === 'checking' ? 'checking offset' : 'login failed';
    if (this.#memory.isFull) return 'batch memory';
    return cache.pace.isSlowed ? 'storage' : 'fetching';
  }

  /**
   * Resolves when the Fetch is due, or at `endsAtMs`, when the client's wait ends. An owed result extends the wait by
   * up to `owedMsMax`. A second call returns at once unless a result is owed.
   */
  wait(endsAtMs: number, owedMsMax = OVERDUE_MS_MAX): Promise<void> {
    const { clock } = this.#options;
    if (this.#hasWaited && (this.isDue || !this.#isOwed)) return Promise.resolve();
    this.#hasWaited = true;
    return new Promise((resolve) => {
      let isLate = false;
      const end = (): void => {
        clearTimeout(timer);
        this.#resume = undefined;
        resolve();
      };
      const onLate = (): void => {
        isLate = true;
        // A range may have been fetched but not filtered yet, in which case a result is owed.
        this.checkIfDue();
        if (this.#resume !== undefined && this.#isOwed)
          timer = setTimeout(() => this.#queue.add(end, false), owedMsMax);
      };
      let timer = setTimeout(onLate, Math.max(endsAtMs - clock.nowMs(), 0));
      const resume = (): void => void ((this.isDue || (isLate && !this.#isOwed)) && this.#queue.add(end, this.isDue));
      this.#resume = resume;
      resume();
    });
  }

  /** Ends the wait and returns the results. A partition that is in neither list gets neither records nor offsets. */
  answers(): { answers: ViewAnswer[]; unchanged: UnchangedPartition[] } {
    const { policies, settings, clock } = this.#options;
    const catalog = policies.lastKafkaTopics(settings.stream);
    const nowMs = clock.nowMs();
    const hasMatches = this.#members.some(({ position }) => position.matchBytes > 0);
    const markerMs = hasMatches ? this.#markerMs : -Infinity;
    const answers: ViewAnswer[] = [];
    const unchanged: UnchangedPartition[] = [];
    let tailFetcher: TailFetcher | undefined;
    this.#phase = 'answered';
    for (const member of this.#members) {
      const { key, asked, sent, view } = member.partition;
      const { state, offset, reach, ownPassAt } = member.position;
      if (state.is === 'refused') {
        member.position.leave();
        this.#endpoints ??= state.endpoints;
        answers.push({
          key,
          asked,
          sent,
          view,
          fetched: state.answer,
          leaderEpoch: -1,
          answeredAtMs: Infinity,
          ready: undefined,
        });
      }
      if (state.is === 'outdated') this.#isOutdated = true;
      if (state.is !== 'reading') continue;
      const { cache } = state;
      const { offsets, leaderEpoch, answeredAtMs } = cache;
      const markedSinceMs = nowMs - (cache.readers.size >= FAN_OUT_READERS_MIN ? FAN_OUT_MARKER_MS : markerMs);
      const hasNoNews =
        offset >= cache.end ||
        (reach > offset && member.position.mayDeferMarker(markedSinceMs) && !member.reader.isOlderThan(catalog, view));
      // A partition isn't unchanged if the cache's offsets are stale, or if the connection skipped a rejected range
      // (`sent !== asked`), which `FetchServing` has to confirm.
      if (hasNoNews && nowMs - answeredAtMs < LOG_END_CHECK_AFTER_MS && sent === asked) {
        unchanged.push({ partition: member.partition, offsets });
        continue;
      }
      const hasOwnPass = ownPassAt !== undefined && this.#holdFetchedRange(cache, offset);
      const own = hasOwnPass ? cache.fetchedRangeAt(offset) : undefined;
      const fetched = own === undefined ? offsets : { ...offsets, records: own.records, aborted: own.aborted };
      const mayMove =
        ownPassAt === undefined && (reach > offset || (member.position.view === undefined && offset < cache.end));
      if (mayMove) tailFetcher ??= state.source.tailFetcher;
      const ready = mayMove ? new ReadyRecords(this, member, cache, catalog?.viewNamed(view.name)) : undefined;
      answers.push({ key, asked, sent, view, fetched, leaderEpoch, answeredAtMs, ready });
    }
    if (hasMatches) tailFetcher?.noteReply(this.#call.disconnected, this.#members.length);
    return { answers, unchanged };
  }

  /** Releases the held batches. Call it once the reply is built or abandoned. */
  end(): void {
    this.#phase = 'answered';
    this.#endedAtMs = this.#options.clock.nowMs();
    for (const { block } of this.#held ?? []) this.#memory.release(block);
    this.#held = undefined;
    clearTimeout(this.#gatherTimer);
  }

  /**
   * True while the Fetch should collect more matches, because `readers` are many and share a backlog. Starts a timer.
   */
  #waitsForMoreMatches(readers: number, bytes: number): boolean {
    if (readers < FAN_OUT_READERS_MIN || bytes >= GATHER_BYTES || this.#hasGathered) return false;
    if (this.#options.fetchFilter.memory.hasBackpressure) return false;
    const end = (): void => {
      this.#hasGathered = true;
      this.checkIfDue();
    };
    this.#gatherTimer ??= setTimeout(end, Math.min(readers * TAIL_MS_PER_REPLY, TAIL_WAIT.waitMs));
    return true;
  }

  #mayWaitForWorker(): boolean {
    const { clock, fetchFilter } = this.#options;
    return clock.nowMs() - this.#startedAtMs < FETCH_FILTER_MS_MAX && !fetchFilter.memory.hasBackpressure;
  }

  /** Keeps the batches at `offset` in memory for the reader's own pass. Returns false if they aren't cached. */
  #holdFetchedRange(cache: FetchCache, offset: number): boolean {
    const fetchedRange = cache.fetchedRangeAt(offset);
    if (fetchedRange === undefined || this.#held?.has(fetchedRange)) return fetchedRange !== undefined;
    (this.#held ??= new Set()).add(fetchedRange);
    this.#memory.hold(fetchedRange.block);
    return true;
  }
}
