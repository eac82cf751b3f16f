/**
 * Caches one partition of a base topic, as one broker returned it under one leader epoch: the partition's offsets, the
 * recently fetched batches, and the view logs that were filtered from those batches.
 *
 * For example, the fetched ranges may cover the offsets 0 to 40 and 80 to 120, with the tail at 120. The tail fetches
 * (tail-fetcher.ts) then continue from 120 on, and the backlog (backlog.ts) fetches from 40 once a reader has come that
 * far.
 *
 * Invariants:
 * - The fetched ranges are sorted by offset, and don't overlap.
 * - A cache serves both isolation levels only while the partition has shown no transaction.
 * - A closed cache gets no further batches. So no reader mixes results from before and after a log truncation.
 */
import { readableEnd } from '../../../connectors/kafka/client/fetch-ends.js';
import { FetchPace } from '../../../connectors/kafka/client/fetch-pace.js';
import type { FetchedBatches } from '../../../connectors/kafka/client/fetched-batches.js';
import { NO_BYTES } from '../../../connectors/kafka/protocol/fields.js';
import type { Compression } from '../../tasks/fetch/fetch-task.js';
import type { FetchedPartition } from '../fetch-messages.js';
import type { PlannedFilter } from '../passes/planned-filters.js';
import type { ResultMemory } from '../passes/result-memory.js';
import type { Block } from './batch-memory.js';
import { FETCHED_RANGES_AHEAD } from './limits.js';
import { ViewLog } from './view-log.js';
import { indexAfter } from '../../../core/binary-search.js';

/** The isolation levels of the readers that a cache serves. */
export type Isolation = 'both' | 'committed' | 'uncommitted';

/** The batches of one broker reply, for the offsets from `from` up to but not including `next`. */
export interface FetchedRange {
  readonly from: number;
  readonly next: number;
  readonly batches: FetchedBatches;
  /** The batches as the broker sent them, for a reader's own pass. Unlike `batches`, this includes a broken batch. */
  readonly records: FetchedPartition['records'];
  readonly aborted: FetchedPartition['aborted'];
  readonly block: Block;
}

/** A Fetch that is waiting for records. Between two Fetches of a reader, this is its last Fetch. */
export interface WaitingFetch {
  /** Checks whether the Fetch can be answered now. Call it when a cache has changed. */
  checkIfDue(): void;
}

/** What tail fetches, backlogs and filter passes need to know about a reader. `FetchPosition` implements it. */
export interface CacheReader {
  /** The view log that the reader reads. Undefined until the reader's filter is known. */
  readonly view: ViewLog | undefined;
  readonly waitingFetch: WaitingFetch;
  /** Shared by the reader's partitions of one view. `bytesAhead` sums their fetched but not yet filtered bytes. */
  readonly owner: { readonly viewName: string; bytesAhead(nowMs: number): number };
  /** The first offset that needs filtering. Undefined if the reader has enough results, or is at an `unusual` range. */
  readonly pendingFrom: number | undefined;
  /** The offset at which the reader needs the base's batches, to run its own filter pass. */
  readonly ownPassAt: number | undefined;
  /**
   * The most bytes to fetch at once while the reader is behind. For a reader that hasn't advanced since it started or
   * sought, this is 0 between its Fetches.
   */
  readonly windowBytes: number;
  /**
   * True if the reader's offset is in the part of the partition that tail fetches have brought, so it isn't in a
   * backlog.
   */
  readonly isLive: boolean;
  /** False if the reader has sent no Fetch lately. It still joins other readers' passes, but causes no work itself. */
  isActive(nowMs: number): boolean;
  /** Requests the fetching and filtering of the records that the reader needs next. */
  requestMore(nowMs: number): void;
  /** Detaches the reader. Called when the cache is closed, or the reader has sent no Fetch for a long time. */
  leave(): void;
  isAwaySince(thanMs: number): boolean;
}

/** `from` is the offset at which the tail fetches of the partition began, and `next` is where they continue. */
interface Tail {
  readonly from: number;
  readonly next: number;
}

export const NONE_ABORTED: FetchedPartition['aborted'] = [];

export class FetchCache {
  readonly topic: string;
  readonly index: number;
  readonly leaderEpoch: number;
  readonly isolation: Isolation;
  readonly pace = new FetchPace();
  /**
   * When a tail fetch and a backlog last gave the cache its turn: it got batches, or was the first in the request to
   * get none. The times are separate so that new records at the end don't cost the backlog a turn.
   */
  readonly turnsAtMs = { tail: -Infinity, backlog: -Infinity };
  readonly #readers = new Set<CacheReader>();
  #views: ViewLog[] = [];
  readonly #fetchedRanges: FetchedRange[] = [];
  #offsets!: FetchedPartition;
  #start = -1;
  #end = 0;
  #abortedEnd = 0;
  #answeredAtMs = -Infinity;
  #tail: Tail | undefined;
  #hasEnded = false;

  constructor(topic: string, index: number, leaderEpoch: number, isolation: Isolation) {
    this.topic = topic;
    this.index = index;
    this.leaderEpoch = leaderEpoch;
    this.isolation = isolation;
  }

  get readers(): ReadonlySet<CacheReader> {
    return this.#readers;
  }

  /** Sorted by filter serial number, so that passes with the same filters list them in the same order. */
  get views(): readonly ViewLog[] {
    return this.#views;
  }

  /** The broker's offsets, as a reader gets them. */
  get offsets(): FetchedPartition {
    return this.#offsets;
  }

  /** The first offset that the broker still has, or −1 if it doesn't say. */
  get start(): number {
    return this.#start;
  }

  /** The first offset that can't be read yet. */
  get end(): number {
    return this.#end;
  }

  /** No fetched range from this offset on has contained an aborted transaction. */
  get abortedEnd(): number {
    return this.#abortedEnd;
  }

  /** When the broker last answered for this partition. */
  get answeredAtMs(): number {
    return this.#answeredAtMs;
  }

  /** Undefined while the tail fetches leave out this partition. */
  get tail(): Tail | undefined {
    return this.#tail;
  }

  /** The offset at which backlogs stop fetching. From there on, records come only from tail fetches. */
  get backlogEnd(): number {
    return this.#tail?.next ?? this.#end;
  }

  get hasEnded(): boolean {
    return this.#hasEnded;
  }

  /**
   * Updates the offsets from a broker's answer that is neither an error nor blank. `next` is the offset after the
   * answer's batches, if any. Offsets never decrease, because replies on two connections can arrive out of order.
   */
  noteAnswer(answer: FetchedPartition, next: number, nowMs: number): void {
    this.#answeredAtMs = nowMs;
    if (next <= 0 && this.#offsets !== undefined && hasSameOffsets(answer, this.#offsets)) return;
    const before = this.#offsets ?? answer;
    // A broker reads its offsets before its batches, so the batches can reach beyond the reported offsets.
    const reached = BigInt(next);
    const highWatermark = highest(answer.highWatermark, before.highWatermark, reached);
    const stable = highest(
      readableEnd(answer, true),
      readableEnd(before, true),
      this.isolation === 'uncommitted' ? -1n : reached,
    );
    this.#offsets = {
      topic: answer.topic,
      index: this.index,
      error: answer.error,
      highWatermark,
      lastStableOffset: stable,
      logStart: highest(answer.logStart, before.logStart, -1n),
      aborted: NONE_ABORTED,
      preferredReplica: -1,
      records: NO_BYTES,
    };
    this.#start = Number(this.#offsets.logStart);
    this.#end = Number(this.isolation === 'committed' ? stable : highWatermark);
  }

  noteTurn(isTail: boolean, nowMs: number): void {
    this.turnsAtMs[isTail ? 'tail' : 'backlog'] = nowMs;
  }

  /** Includes the partition in the tail fetches, from `next` on. */
  setTail(next: number): void {
    if (next !== this.#tail?.next) this.#tail = { from: this.#tail?.from ?? next, next };
  }

  endTail(): void {
    this.#tail = undefined;
  }

  addReader(reader: CacheReader): void {
    this.#readers.add(reader);
  }

  removeReader(reader: CacheReader): void {
    this.#readers.delete(reader);
  }

  openViewLog(filter: PlannedFilter, compression: Compression, memory: ResultMemory): ViewLog {
    let view = this.#views.find((one) => one.filter === filter && one.compression === compression);
    if (view !== undefined) return view;
    view = new ViewLog(filter, compression, memory);
    this.#views.splice(this.#views.findLastIndex((one) => one.filter.serial <= filter.serial) + 1, 0, view);
    return view;
  }

  fetchedRangeAt(offset: number): FetchedRange | undefined {
    const index = indexAfter(this.#fetchedRanges, offset);
    const fetchedRange = index === 0 ? undefined : this.#fetchedRanges[index - 1]!;
    return fetchedRange !== undefined && offset < fetchedRange.next ? fetchedRange : undefined;
  }

  /** Returns the start of the first fetched range that begins after `offset`, or Infinity. */
  nextRangeStart(offset: number): number {
    return this.#fetchedRanges[indexAfter(this.#fetchedRanges, offset)]?.from ?? Infinity;
  }

  /**
   * Returns the first uncached offset from `offset` on. Returns undefined if `rangesMax` ranges are cached from there
   * and end before `backlogEnd`: enough has then been fetched ahead.
   */
  firstMissing(offset: number, rangesMax: number = FETCHED_RANGES_AHEAD): number | undefined {
    let next = offset;
    for (let count = 0; count < rangesMax; count++) {
      const fetchedRange = this.fetchedRangeAt(next);
      if (fetchedRange === undefined) return next;
      next = fetchedRange.next;
    }
    return next >= this.backlogEnd ? next : undefined;
  }

  /**
   * Estimates the bytes from `offset` to the next fetched range, from that range's bytes per offset. Adds one batch,
   * because a batch can span the boundary. Returns Infinity if there is no range to estimate from.
   */
  estimateGapBytes(offset: number): number {
    const fetchedRange = this.#fetchedRanges[indexAfter(this.#fetchedRanges, offset)];
    if (fetchedRange === undefined || fetchedRange.batches.isBroken) return Infinity;
    const { from, next, batches } = fetchedRange;
    return Math.ceil(((from - offset) * batches.bytes.length) / (next - from)) + batches.endOf(0);
  }

  add(fetchedRange: FetchedRange): void {
    if (fetchedRange.aborted.length > 0)
      this.#abortedEnd = Math.max(this.#abortedEnd, fetchedRange.batches.lastOffset + 1, fetchedRange.next);
    const index = indexAfter(this.#fetchedRanges, fetchedRange.from);
    if (index === this.#fetchedRanges.length) this.#fetchedRanges.push(fetchedRange);
    else this.#fetchedRanges.splice(index, 0, fetchedRange);
  }

  remove(fetchedRange: FetchedRange): void {
    const index = indexAfter(this.#fetchedRanges, fetchedRange.from) - 1;
    if (this.#fetchedRanges[index] !== fetchedRange) return;
    if (index === 0) this.#fetchedRanges.shift();
    else this.#fetchedRanges.splice(index, 1);
  }

  /** Detaches readers with no Fetch since `readersThanMs`, and drops unclaimed results from before `resultsThanMs`. */
  sweep(readersThanMs: number, resultsThanMs: number): void {
    for (const reader of this.#readers) if (reader.isAwaySince(readersThanMs)) reader.leave();
    this.#views = this.#views.filter((view) => !view.sweep(resultsThanMs));
  }

  /** Drops all results and detaches all readers. The broker then checks each reader's offset and epoch again. */
  close(): void {
    this.#hasEnded = true;
    this.#tail = undefined;
    const waitingFetches = listWaitingFetches([this]);
    for (const reader of this.#readers) reader.leave();
    for (const view of this.#views.splice(0)) view.clear();
    for (const waitingFetch of waitingFetches) waitingFetch.checkIfDue();
  }
}

/** Makes each Fetch that reads any of these caches check, once, whether it can be answered. */
export function wakeFetches(caches: Iterable<FetchCache>): void {
  for (const waitingFetch of listWaitingFetches(caches)) waitingFetch.checkIfDue();
}

function listWaitingFetches(caches: Iterable<FetchCache>): Set<WaitingFetch> {
  const waitingFetches = new Set<WaitingFetch>();
  for (const cache of caches) for (const { waitingFetch } of cache.readers) waitingFetches.add(waitingFetch);
  return waitingFetches;
}

function hasSameOffsets(one: FetchedPartition, other: FetchedPartition): boolean {
  return (
    one.highWatermark === other.highWatermark &&
    one.lastStableOffset === other.lastStableOffset &&
    one.logStart === other.logStart
  );
}

function highest(first: bigint, second: bigint, third: bigint): bigint {
  const higher = first > second ? first : second;
  return higher > third ? higher : third;
}
