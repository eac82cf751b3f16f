/**
 * The part of one Fetch that is answered from view logs. It sleeps until they have enough.
 *
 * | A Fetch is due once no position is being checked, and                        | because                              |
 * |------------------------------------------------------------------------------|--------------------------------------|
 * | its matches have `fetch.min.bytes`                                           | the client asked for that            |
 * | a position is refused or outdated                                            | the client must hear it, or try anew |
 * | a log has records, and the reader's filter isn't known or may have changed   | only a due Fetch looks it up         |
 * | a position has come to an unusual filtered range, and its batches are there         | it runs a pass of its own            |
 * | a backlog has moved on, and the client takes any amount                      | its progress should show             |
 * | so many results wait for it that no more are made                            | it would wait in vain                |
 *
 * For its first 2 s, it also waits for a worker to finish the first fetched range of each partition, unless results have to
 * be taken first. So a busy worker's short turns don't cut a small log into many replies. In a backlog that hundreds
 * share, it gathers matches for up to 500 ms, for the same reason.
 *
 * Otherwise it ends with the client's wait. That wait is for new records, so it doesn't cut off an answer that the
 * broker or a worker owes, for up to `OWED_MS_MAX` more. One is owed while a position is being *checked* (the broker has
 * yet to accept its offset and epoch, and a client that seeks without pause waits for its turn), or while a log has
 * records that aren't fetched or filtered yet, no position can move, and Winnow's client isn't throttled.
 *
 * A Fetch also waits outside this file: for the broker's word on its rights, for partitions on the client's own connection
 * (../fetch/gather.ts), and for the catalog and its own passes once it is due. One whose topics are all closed, or whose
 * partitions are all paused, has no read and sits out a wait (../fetch/fetches.ts).
 *
 * A partition without news is *quiet*: its reply has only the log's offsets, and it skips the rest of the fetch path. So is
 * one with only a marker, if it has had one lately and the reply goes out for the matches of others, or its log has
 * hundreds of readers.
 *
 * Invariant: what the read returns was there before the caller checks the reader's right and filter again.
 */
import type { StoredView } from '../../../server/catalog/views/view.js';
import { FETCH_FILTER_MS_MAX } from '../../../core/limits/fetch-filter-limits.js';
import { END_DOUBTED_MS } from '../../../core/limits/fetch-limits.js';
import { type Marker, PROGRESS_BATCH_BYTES } from '../../../connectors/kafka/client/fetched-batches.js';
import type { FetchCall } from '../exchange.js';
import type { AskedPartition, FetchedPartition, FetchRequest, PartitionToServe } from '../fetch-messages.js';
import type { FilteringOptions } from '../fetch-options.js';
import type { FilteredRecords } from '../passes/filter-request.js';
import type { PlannedFilter } from '../passes/planned-filters.js';
import type { StallCause } from '../stall-causes.js';
import type { BatchMemory } from './batch-memory.js';
import type { FetchPosition, PositionFetch } from './fetch-position.js';
import type { FetchCache, FetchedRange } from './fetch-cache.js';
import {
  CROWD_MARKER_MS,
  CROWD_READERS_MIN,
  GATHER_BYTES,
  MARKER_MS,
  OWED_MS_MAX,
  ROUND_MS_PER_REPLY,
  ROUND_WAIT,
} from './limits.js';
import type { FetchReply } from './broker-client.js';
import type { ReplyQueue } from './reply-queue.js';
import type { Rounds } from './rounds.js';
import type { ViewReader } from './view-reader.js';

/** A partition of a view in a Fetch. */
export interface ViewPartition extends PartitionToServe {
  readonly view: StoredView;
}

/** What a view log has for one partition of a Fetch. */
export interface ViewAnswer extends ViewPartition {
  /** It has the base's records only if the reader must run a pass of its own over them. */
  readonly fetched: FetchedPartition;
  readonly leaderEpoch: number;
  /** When the broker last answered for the log. */
  readonly answeredAtMs: number;
  /** Present if the reader may be able to move on without a pass of its own. */
  readonly ready: ReadyRecords | undefined;
}

export interface QuietPartition {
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
  /** What they take in a reply, at most. */
  readonly bytes: number;
  /** The offset behind them. */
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

  /** Takes the filter that the catalog has just confirmed. Returns false, and outdates the read, if they are another's. */
  confirm(filter: PlannedFilter, nowMs: number): boolean {
    this.#member.reader.confirm(filter, this.#view, nowMs);
    if (filter === this.#filter) return true;
    this.#read.noteOutdated();
    return false;
  }

  /** Call `confirm` first. `isWholeRoom` is true if no later Fetch would have more room for them. */
  take(room: number, isWholeRoom: boolean, marker: Marker | null): FilteredRecords | undefined {
    const taken = this.#member.position.take(this.reach, room, isWholeRoom, marker);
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
  /** The same by partition. Only a read that stalls needs it. */
  #positions: Map<AskedPartition, FetchPosition> | undefined;
  #phase: 'opening' | 'sleeping' | 'due' | 'answered' = 'opening';
  /** True while the broker or a worker is about to bring the reader something. */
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

  /** True if the same Fetch would get further if it started anew, as after the end of a log or a change of filter. */
  get isOutdated(): boolean {
    return this.#isOutdated;
  }

  get endedAtMs(): number {
    return this.#endedAtMs;
  }

  /** The brokers that a refusal has named. */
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
    this.look();
  }

  noteOutdated(): void {
    this.#isOutdated = true;
  }

  /** Its client has gone. */
  noteGone(): void {
    this.#isGone = true;
    this.look();
  }

  /** Sees what the logs have now. */
  look(): void {
    if (this.#phase !== 'sleeping' && this.#phase !== 'due') return;
    const { policies, settings } = this.#options;
    const catalog = policies.lastKafkaTopics(settings.stream);
    let bytes = 0;
    // The most readers of any partition in which this Fetch is behind.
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
        if (position.ownPassAt !== undefined) hasNews = this.#hold(cache, offset) || hasNews;
        else if (position.view === undefined) hasNews = true;
        else if (reach > offset)
          hasNews ||= position.isStopped || position.isHeldBack || reader.isOlderThan(catalog, partition.view);
      }
    }
    hasNews ||= (hasProgress || bytes >= Math.max(this.#bytesMin, 1)) && !this.#gathers(readers, bytes);
    const isHeld = isChecking || (isFiltering && this.#mayWaitForWorker());
    this.#isOwed = isHeld || (isBehind && !hasMoved);
    this.#phase = (hasNews && !isHeld) || this.#isGone ? 'due' : 'sleeping';
    this.#resume?.();
  }

  /** Says what a partition's next records are waiting for. Returns undefined if it isn't one of this read. */
  causeOf(asked: AskedPartition): StallCause | undefined {
    this.#positions ??= new Map(this.#members.map(({ partition, position }) => [partition.asked, position]));
    const position = this.#positions.get(asked);
    if (position === undefined) return undefined;
    const { state, reach, base } = position;
    const cache = state.is === 'reading' ? state.cache : undefined;
    if (cache?.fetchedRangeAt(reach) !== undefined)
      return this.#options.fetchFilter.memory.needsRest ? 'result memory' : 'filtering';
    if (base.brokerClient.isThrottled || base.brokerClient.holdsBacklogs) return 'login throttled';
    if (cache === undefined) return state.is === 'checking' ? 'checking offset' : 'login failed';
    if (this.#memory.isFull) return 'batch memory';
    return cache.pace.isSlowed ? 'storage' : 'fetching';
  }

  /**
   * Resolves when the Fetch is due, or the client's wait has ended at `endsAtMs`. What is owed gets more time, and a
   * second call waits only for that.
   */
  wait(endsAtMs: number, owedMsMax = OWED_MS_MAX): Promise<void> {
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
        // A fetched range may have come that isn't filtered yet.
        this.look();
        if (this.#resume !== undefined && this.#isOwed)
          timer = setTimeout(() => this.#queue.add(end, false), owedMsMax);
      };
      let timer = setTimeout(onLate, Math.max(endsAtMs - clock.nowMs(), 0));
      this.#resume = () => void ((this.isDue || (isLate && !this.#isOwed)) && this.#queue.add(end, this.isDue));
      this.#resume();
    });
  }

  /** Ends the wait. A partition that is left out gets nothing. */
  answers(): { answers: ViewAnswer[]; quiet: QuietPartition[] } {
    const { policies, settings, clock } = this.#options;
    const catalog = policies.lastKafkaTopics(settings.stream);
    const nowMs = clock.nowMs();
    const hasMatches = this.#members.some(({ position }) => position.matchBytes > 0);
    const markerMs = hasMatches ? this.#markerMs : -Infinity;
    const answers: ViewAnswer[] = [];
    const quiet: QuietPartition[] = [];
    let rounds: Rounds | undefined;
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
      const markedSinceMs = nowMs - (cache.readers.size >= CROWD_READERS_MIN ? CROWD_MARKER_MS : markerMs);
      const hasNoNews =
        offset >= cache.end ||
        (reach > offset && member.position.mayDeferMarker(markedSinceMs) && !member.reader.isOlderThan(catalog, view));
      // A log that hasn't heard from the broker proves nothing, and a rejected range that the connection remembers needs a check.
      if (hasNoNews && nowMs - answeredAtMs < END_DOUBTED_MS && sent === asked) {
        quiet.push({ partition: member.partition, offsets });
        continue;
      }
      const hasOwnPass = ownPassAt !== undefined && this.#hold(cache, offset);
      const own = hasOwnPass ? cache.fetchedRangeAt(offset) : undefined;
      const fetched = own === undefined ? offsets : { ...offsets, records: own.records, aborted: own.aborted };
      const mayMove =
        ownPassAt === undefined && (reach > offset || (member.position.view === undefined && offset < cache.end));
      if (mayMove) rounds ??= state.source.rounds;
      const ready = mayMove ? new ReadyRecords(this, member, cache, catalog?.viewNamed(view.name)) : undefined;
      answers.push({ key, asked, sent, view, fetched, leaderEpoch, answeredAtMs, ready });
    }
    if (hasMatches) rounds?.noteReply(this.#call.disconnected, this.#members.length);
    return { answers, quiet };
  }

  /** Call it once the reply is made, or never will be. */
  end(): void {
    this.#phase = 'answered';
    this.#endedAtMs = this.#options.clock.nowMs();
    for (const { block } of this.#held ?? []) this.#memory.release(block);
    this.#held = undefined;
    clearTimeout(this.#gatherTimer);
  }

  /** True while it waits for more matches of a backlog that so many readers share. */
  #gathers(readers: number, bytes: number): boolean {
    if (readers < CROWD_READERS_MIN || bytes >= GATHER_BYTES || this.#hasGathered) return false;
    if (this.#options.fetchFilter.memory.needsRest) return false;
    const end = (): void => {
      this.#hasGathered = true;
      this.look();
    };
    this.#gatherTimer ??= setTimeout(end, Math.min(readers * ROUND_MS_PER_REPLY, ROUND_WAIT.waitMs));
    return true;
  }

  #mayWaitForWorker(): boolean {
    const { clock, fetchFilter } = this.#options;
    return clock.nowMs() - this.#startedAtMs < FETCH_FILTER_MS_MAX && !fetchFilter.memory.needsRest;
  }

  /** Keeps the batches for a pass of the reader's own. Returns false if they aren't there. */
  #hold(cache: FetchCache, offset: number): boolean {
    const fetchedRange = cache.fetchedRangeAt(offset);
    if (fetchedRange === undefined || this.#held?.has(fetchedRange)) return fetchedRange !== undefined;
    (this.#held ??= new Set()).add(fetchedRange);
    this.#memory.hold(fetchedRange.block);
    return true;
  }
}
