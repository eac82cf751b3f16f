/**
 * One partition of a base, as one broker gave it under one leader epoch: its offsets, the batches that were fetched
 * lately, and the view logs that are made of them.
 *
 * For example, its fetched ranges may cover 0 to 40 and 80 to 120, and its tail may be at 120. Rounds then fetch from 120 on,
 * and the backlog fetches from 40 for a reader that has come that far.
 *
 * Invariants:
 * - Its fetched ranges ascend, and don't overlap.
 * - A log that serves both isolation levels has shown no transaction.
 * - A log that has ended gets no further batches. So no reader ever takes results from two histories of a partition.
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

/** The readers that a log serves. */
export type Isolation = 'both' | 'committed' | 'uncommitted';

/** The batches of one answer, for the offsets from `from` up to `next`. */
export interface FetchedRange {
  readonly from: number;
  readonly next: number;
  readonly batches: FetchedBatches;
  /** The same as the broker sent them, for a reader's own pass. A broken batch is still among them. */
  readonly records: FetchedPartition['records'];
  readonly aborted: FetchedPartition['aborted'];
  readonly block: Block;
}

/** A Fetch that sleeps, or the last one of a reader. */
export interface Sleeper {
  /** Call it when a log has changed. */
  look(): void;
}

/** What those who fill a log have to know of a reader. `FetchPosition` is one. */
export interface CacheReader {
  /** Undefined until its filter is known. */
  readonly view: ViewLog | undefined;
  readonly sleeper: Sleeper;
  /** The same for all partitions of its view. It tells the fetched bytes that wait for a pass there. */
  readonly owner: { readonly viewName: string; bytesAhead(nowMs: number): number };
  /** The first offset that it wants a pass for. Undefined if it has enough for now, or has met something unusual. */
  readonly unjudged: number | undefined;
  /** The offset at which it waits for batches, to run a pass of its own. */
  readonly ownPassAt: number | undefined;
  /** The most to fetch for it at once while it is behind. It is 0 until a reader that has just come asks again. */
  readonly windowBytes: number;
  /** True if the rounds have brought it as far as it is. */
  readonly isLive: boolean;
  /** False if it has sent no Fetch lately. It then goes along with others, but nothing is done only for it. */
  isActive(nowMs: number): boolean;
  /** Has that fetched and filtered which it needs next. */
  askForMore(nowMs: number): void;
  /** Called when the log has ended, or the reader has been away for long. */
  leave(): void;
  isAwaySince(thanMs: number): boolean;
}

/** Where rounds began to fetch a log, and what they fetch next. */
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
  /** When it last got batches, or was the first to get none. New records at its end mustn't cost its backlog a turn. */
  readonly turnsAtMs = { round: -Infinity, backlog: -Infinity };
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

  /** By their filters' serial numbers, so that passes with the same filters list them alike. */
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

  /** No fetched range has had an aborted transaction from this offset on. */
  get abortedEnd(): number {
    return this.#abortedEnd;
  }

  /** When the broker last answered for it. */
  get answeredAtMs(): number {
    return this.#answeredAtMs;
  }

  /** Undefined while rounds leave this log out. */
  get tail(): Tail | undefined {
    return this.#tail;
  }

  /** From here on, only rounds fetch. */
  get backlogEnd(): number {
    return this.#tail?.next ?? this.#end;
  }

  get hasEnded(): boolean {
    return this.#hasEnded;
  }

  /** Takes the offsets of an answer that is neither an error nor blank. Answers on two connections can overtake each other. */
  noteAnswer(answer: FetchedPartition, next: number, nowMs: number): void {
    this.#answeredAtMs = nowMs;
    if (next <= 0 && this.#offsets !== undefined && hasSameOffsets(answer, this.#offsets)) return;
    const before = this.#offsets ?? answer;
    // A broker reads its offsets first, so its batches can go further.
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

  noteTurn(isRound: boolean, nowMs: number): void {
    this.turnsAtMs[isRound ? 'round' : 'backlog'] = nowMs;
  }

  /** Rounds fetch it from `next` on. */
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

  viewLogOf(filter: PlannedFilter, compression: Compression, memory: ResultMemory): ViewLog {
    let view = this.#views.find((one) => one.filter === filter && one.compression === compression);
    if (view !== undefined) return view;
    view = new ViewLog(filter, compression, memory);
    this.#views.splice(this.#views.findLastIndex((one) => one.filter.serial <= filter.serial) + 1, 0, view);
    return view;
  }

  fetchedRangeAt(offset: number): FetchedRange | undefined {
    const index = this.#indexAfter(offset);
    const fetchedRange = index === 0 ? undefined : this.#fetchedRanges[index - 1]!;
    return fetchedRange !== undefined && offset < fetchedRange.next ? fetchedRange : undefined;
  }

  /** Where the next fetched range behind this offset begins. */
  nextFrom(offset: number): number {
    return this.#fetchedRanges[this.#indexAfter(offset)]?.from ?? Infinity;
  }

  /** Returns the first offset from `offset` on that has no fetched range, or undefined if that is more than `rangesMax` away. */
  firstMissing(offset: number, rangesMax: number = FETCHED_RANGES_AHEAD): number | undefined {
    let next = offset;
    for (let count = 0; count < rangesMax; count++) {
      const fetchedRange = this.fetchedRangeAt(next);
      if (fetchedRange === undefined) return next;
      next = fetchedRange.next;
    }
    return next >= this.backlogEnd ? next : undefined;
  }

  /** Guesses the bytes from this offset to the next fetched range, by the size of that fetched range's records. A batch can span both. */
  gapBytes(offset: number): number {
    const fetchedRange = this.#fetchedRanges[this.#indexAfter(offset)];
    if (fetchedRange === undefined || fetchedRange.batches.isBroken) return Infinity;
    const { from, next, batches } = fetchedRange;
    return Math.ceil(((from - offset) * batches.bytes.length) / (next - from)) + batches.endOf(0);
  }

  add(fetchedRange: FetchedRange): void {
    if (fetchedRange.aborted.length > 0)
      this.#abortedEnd = Math.max(this.#abortedEnd, fetchedRange.batches.lastOffset + 1, fetchedRange.next);
    const index = this.#indexAfter(fetchedRange.from);
    if (index === this.#fetchedRanges.length) this.#fetchedRanges.push(fetchedRange);
    else this.#fetchedRanges.splice(index, 0, fetchedRange);
  }

  remove(fetchedRange: FetchedRange): void {
    const index = this.#indexAfter(fetchedRange.from) - 1;
    if (this.#fetchedRanges[index] !== fetchedRange) return;
    if (index === 0) this.#fetchedRanges.shift();
    else this.#fetchedRanges.splice(index, 1);
  }

  /** Lets go of the readers that have been away since `readersThanMs`, and of the results that nobody has come to. */
  sweep(readersThanMs: number, resultsThanMs: number): void {
    for (const reader of this.#readers) if (reader.isAwaySince(readersThanMs)) reader.leave();
    this.#views = this.#views.filter((view) => !view.sweep(resultsThanMs));
  }

  /** Drops its results. Its readers ask the broker again, each with its own epoch and offset. */
  close(): void {
    this.#hasEnded = true;
    this.#tail = undefined;
    const sleepers = sleepersOf([this]);
    for (const reader of this.#readers) reader.leave();
    for (const view of this.#views.splice(0)) view.clear();
    for (const sleeper of sleepers) sleeper.look();
  }

  #indexAfter(offset: number): number {
    const fetchedRanges = this.#fetchedRanges;
    // PERF: most questions are about the end.
    if (fetchedRanges.length === 0 || fetchedRanges[fetchedRanges.length - 1]!.from <= offset)
      return fetchedRanges.length;
    let low = 0;
    for (let high = fetchedRanges.length; low < high;) {
      const middle = (low + high) >>> 1;
      if (fetchedRanges[middle]!.from <= offset) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

/** Calls each Fetch that reads these logs once. */
export function wake(caches: Iterable<FetchCache>): void {
  for (const sleeper of sleepersOf(caches)) sleeper.look();
}

function sleepersOf(caches: Iterable<FetchCache>): Set<Sleeper> {
  const sleepers = new Set<Sleeper>();
  for (const cache of caches) for (const { sleeper } of cache.readers) sleepers.add(sleeper);
  return sleepers;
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
