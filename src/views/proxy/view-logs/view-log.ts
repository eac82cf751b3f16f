/**
 * Caches the filtered batches of one partition of a view, for one filter, one compression and one fetch cache.
 *
 * For example, A reads at 40 and B at 90, and the filtered ranges cover 80 to 120. B is served at once. A waits until a
 * pass has filled 40 to 80, and the filtered range from 80 to 90 stays only if A has come that far by then.
 *
 *   a pass is planned ──► filtering ──► ready ───► dropped, once no reader needs it or memory is short
 *                             ├───────► unusual ─► dropped
 *                             └───────► dropped, if the pass didn't get to it
 *
 * Invariant: its filtered ranges ascend, and don't overlap.
 */
import { type Marker, PROGRESS_BATCH_BYTES } from '../../../connectors/kafka/client/fetched-batches.js';
import type { Compression } from '../../tasks/fetch/fetch-task.js';
import { discard } from '../discard.js';
import { SMALL_MESSAGE_BYTES } from '../limits.js';
import type { FilteredRecords } from '../passes/filter-request.js';
import type { PlannedFilter } from '../passes/planned-filters.js';
import { type EvaluatedRange, noCounts, type ReadyBatches } from '../passes/ready-batches.js';
import type { KeptResult, ResultMemory } from '../passes/result-memory.js';
import { HOLDER_BYTES, FILTERED_RANGE_BYTES } from './limits.js';
import { indexAfter } from '../../../core/binary-search.js';

/** What a view log has to know of a reader. */
export interface ViewLogReader {
  /** `offset` is that of the reader's last Fetch. `reach` is the first offset from there on that isn't ready. */
  readonly offset: number;
  readonly reach: number;
  /** The first offset that it wants a pass for, if any. */
  readonly pendingFrom: number | undefined;
  /** Called when filtered ranges at its reach have become ready. */
  advance(): void;
  /** Called when a filtered range before its reach has been dropped. */
  recount(): void;
}

/** At an `unusual` filtered range, such as a fault or a new schema, each reader runs a pass of its own. */
export type FilteredRangeContent = ReadyBatches | 'filtering' | 'unusual';

/** What a view log has for the offsets from `from` up to `next`. The views that keep nothing of a pass share one. */
export class FilteredRange implements KeptResult {
  readonly from: number;
  readonly next: number;
  readonly content: FilteredRangeContent;
  readonly bytes: number;
  readonly keptAtMs: number;
  /** The view logs that this range was made for, and how many of them still hold it. */
  readonly #logs: readonly ViewLog[];
  #holders = 0;

  constructor(logs: readonly ViewLog[], from: number, next: number, content: FilteredRangeContent, nowMs: number) {
    this.from = from;
    this.next = next;
    this.content = content;
    this.bytes =
      FILTERED_RANGE_BYTES + HOLDER_BYTES * logs.length + (typeof content === 'string' ? 0 : content.memoryBytes);
    this.keptAtMs = nowMs;
    this.#logs = logs;
  }

  hold(memory: ResultMemory): void {
    if (this.#holders++ > 0) return;
    memory.add(this);
    if (typeof this.content !== 'string') this.content.checkpoints.hold(memory, this.keptAtMs);
  }

  release(memory: ResultMemory): void {
    if (this.#holders === 0 || --this.#holders > 0) return;
    memory.remove(this);
    if (typeof this.content === 'string') return;
    this.content.checkpoints.release();
    discard(this.content.bytes);
  }

  drop(): void {
    for (const log of this.#logs) log.drop(this);
  }
}

export class ViewLog {
  readonly filter: PlannedFilter;
  readonly compression: Compression;
  readonly #readers = new Set<ViewLogReader>();
  readonly #filteredRanges: FilteredRange[] = [];
  readonly #memory: ResultMemory;
  /** The list of holders for the filtered ranges that this log shares with no other. */
  readonly #onlyThisLog: readonly ViewLog[] = [this];

  constructor(filter: PlannedFilter, compression: Compression, memory: ResultMemory) {
    this.filter = filter;
    this.compression = compression;
    this.#memory = memory;
  }

  addReader(reader: ViewLogReader): void {
    this.#readers.add(reader);
  }

  /** Its filtered ranges stay until the next `sweep`, because a reader that is checked again comes back to them. */
  removeReader(reader: ViewLogReader): void {
    this.#readers.delete(reader);
  }

  filteredRangeAt(offset: number): FilteredRange | undefined {
    const index = indexAfter(this.#filteredRanges, offset);
    const filteredRange = index === 0 ? undefined : this.#filteredRanges[index - 1]!;
    return filteredRange !== undefined && offset < filteredRange.next ? filteredRange : undefined;
  }

  /**
   * Returns the first offset from `offset` on outside all filtered ranges. Undefined if an `unusual` range comes first.
   */
  firstPending(offset: number): number | undefined {
    let next = offset;
    for (
      let filteredRange = this.filteredRangeAt(next);
      filteredRange !== undefined;
      filteredRange = this.filteredRangeAt(next)
    ) {
      if (filteredRange.content === 'unusual') return undefined;
      next = filteredRange.next;
    }
    return next;
  }

  /** Returns the lowest offset from `from` up to `next` for which a reader wants a pass. */
  firstWanted(from: number, next: number): number | undefined {
    let first = next;
    for (const { pendingFrom } of this.#readers)
      if (pendingFrom !== undefined && pendingFrom >= from && pendingFrom < first) first = pendingFrom;
    return first < next ? first : undefined;
  }

  /**
   * Notes that a pass will evaluate the offsets from `from` on, up to the end of `whole` or the next filtered range.
   * Call `settle` after it. PERF: most views of a pass need all its offsets, and share `whole`.
   */
  reserve(from: number, whole: FilteredRange): FilteredRange {
    const index = indexAfter(this.#filteredRanges, from);
    const isLast = index === this.#filteredRanges.length;
    const next = isLast ? whole.next : Math.min(whole.next, this.#filteredRanges[index]!.from);
    const filteredRange =
      from === whole.from && next === whole.next ? whole : new FilteredRange([], from, next, 'filtering', 0);
    if (isLast) this.#filteredRanges.push(filteredRange);
    else this.#filteredRanges.splice(index, 0, filteredRange);
    return filteredRange;
  }

  /** Replaces what was reserved by the batches that are ready. With `isStopped`, the rest of it is unusual. */
  settle(reserved: FilteredRange, batches: ReadyBatches | undefined, isStopped: boolean, nowMs: number): void {
    const { from, next } = reserved;
    const readyEnd = Math.max(Math.min((batches?.lastOffset ?? -1) + 1, next), from);
    const made: FilteredRange[] = [];
    if (readyEnd > from) made.push(new FilteredRange(this.#onlyThisLog, from, readyEnd, batches!, nowMs));
    if (isStopped && readyEnd < next) made.push(new FilteredRange(this.#onlyThisLog, readyEnd, next, 'unusual', nowMs));
    this.replace(reserved, made);
  }

  /** Puts these filtered ranges in the place of what was reserved, unless the log was cleared meanwhile. */
  replace(reserved: FilteredRange, made: readonly FilteredRange[]): void {
    const { from, next } = reserved;
    const index = indexAfter(this.#filteredRanges, from) - 1;
    if (this.#filteredRanges[index] !== reserved) return;
    if (made.length === 1) this.#filteredRanges[index] = made[0]!;
    else this.#filteredRanges.splice(index, 1, ...made);
    for (const filteredRange of made) filteredRange.hold(this.#memory);
    for (const reader of this.#readers) if (reader.reach >= from && reader.reach < next) reader.advance();
  }

  /**
   * Returns the ready batches from `from` up to `next`, as far as they fit `bytesMax`. Returns `unfit` if the first of
   * them doesn't fit, or begins before `from`.
   */
  take(from: number, next: number, bytesMax: number, marker: Marker | null): FilteredRecords | 'unfit' | undefined {
    const counts = noCounts();
    const parts: Uint8Array[] = [];
    let bytesLeft = bytesMax - (marker === null ? 0 : PROGRESS_BATCH_BYTES);
    let last: EvaluatedRange | undefined;
    let lastKept = -1;
    for (let at = from; at < next;) {
      const filteredRange = this.filteredRangeAt(at);
      if (filteredRange === undefined || typeof filteredRange.content === 'string') break;
      const evaluated = filteredRange.content.take(at, Math.min(next, filteredRange.next) - 1, bytesLeft, counts);
      if (evaluated === undefined && last === undefined) return 'unfit';
      if (evaluated === undefined) break;
      last = evaluated;
      at = evaluated.lastOffset + 1;
      if (evaluated.bytes.length === 0) continue;
      parts.push(evaluated.bytes);
      bytesLeft -= evaluated.bytes.length;
      lastKept = evaluated.lastKept;
    }
    if (last === undefined) return undefined;
    const { lastOffset, leaderEpoch } = last;
    const progress = marker !== null && lastKept < lastOffset ? last.checkpoints.markerAfter(last, marker) : undefined;
    if (progress !== undefined) parts.push(progress);
    // Large bytes are freed with their filtered range, and those of a reply once it is sent. So only small ones may be
    // shared.
    const records =
      parts.length === 1 && parts[0]!.buffer.byteLength <= SMALL_MESSAGE_BYTES ? parts[0]! : Buffer.concat(parts);
    return { records, lastOffset, lastKept, leaderEpoch, counts };
  }

  /** A reader has moved from `from` to `to`. Drops what it has passed, unless another needs that. */
  notePassed(from: number, to: number): void {
    const filteredRanges = this.#filteredRanges;
    const first = Math.max(indexAfter(this.#filteredRanges, from) - 1, 0);
    let kept = first;
    let index = first;
    for (; index < filteredRanges.length && filteredRanges[index]!.next <= to; index++) {
      const filteredRange = filteredRanges[index]!;
      if (this.#isNeeded(filteredRange)) filteredRanges[kept++] = filteredRange;
      else filteredRange.release(this.#memory);
    }
    if (kept === index) return;
    for (; index < filteredRanges.length; index++) filteredRanges[kept++] = filteredRanges[index]!;
    filteredRanges.length = kept;
  }

  drop(filteredRange: FilteredRange): void {
    const index = indexAfter(this.#filteredRanges, filteredRange.from) - 1;
    if (this.#filteredRanges[index] !== filteredRange) return;
    filteredRange.release(this.#memory);
    this.#filteredRanges.splice(index, 1);
    for (const reader of this.#readers)
      if (reader.offset < filteredRange.next && filteredRange.from < reader.reach) reader.recount();
  }

  /**
   * Drops the ranges older than `thanMs` that no reader needs. Returns true if the log has no readers or ranges left.
   */
  sweep(thanMs: number): boolean {
    for (const filteredRange of this.#filteredRanges.filter((one) => one.keptAtMs < thanMs && !this.#isNeeded(one)))
      this.drop(filteredRange);
    return this.#readers.size === 0 && this.#filteredRanges.length === 0;
  }

  /** Call it once its readers have left. */
  clear(): void {
    for (const filteredRange of this.#filteredRanges.splice(0)) filteredRange.release(this.#memory);
  }

  #isNeeded({ from, next, content }: FilteredRange): boolean {
    if (content === 'filtering') return true;
    for (const { offset, reach } of this.#readers) if (offset < next && from <= reach) return true;
    return false;
  }
}
