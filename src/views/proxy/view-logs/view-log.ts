/**
 * One partition of a view, as a short log of ready batches. It is for one filter, one compression and one kept log.
 *
 * For example, A reads at 40 and B at 90, and the stretches cover 80 to 120. B takes bytes. A waits until a pass has
 * filled 40 to 80, and the stretch from 80 to 90 stays only if A has come that far by then.
 *
 *   a pass is planned ──► filtering ──► ready ───► dropped, once no reader needs it or memory is short
 *                             ├───────► unusual ─► dropped
 *                             └───────► dropped, if the pass didn't get to it
 *
 * Invariant: its stretches ascend, and don't overlap.
 */
import { type Marker, PROGRESS_BATCH_BYTES } from '../../../connectors/kafka/client/fetched-batches.js';
import type { Compression } from '../../tasks/fetch/fetch-task.js';
import { discard } from '../discard.js';
import { SMALL_MESSAGE_BYTES } from '../limits.js';
import type { FilteredRecords } from '../passes/filter-request.js';
import type { PlannedFilter } from '../passes/planned-filters.js';
import { type Judged, noCounts, type ReadyBatches } from '../passes/ready-batches.js';
import type { KeptResult, ResultMemory } from '../passes/result-memory.js';
import { HOLDER_BYTES, STRETCH_BYTES } from './limits.js';

/** What a view log has to know of a reader. */
export interface ViewLogReader {
  /** The offset of its last Fetch, and the first one after that which isn't ready. */
  readonly offset: number;
  readonly reach: number;
  /** The first offset that it wants a pass for, if any. */
  readonly unjudged: number | undefined;
  /** Called when stretches at its reach have become ready. */
  advance(): void;
  /** Called when a stretch before its reach is gone. */
  recount(): void;
}

/** At an `unusual` stretch, such as a fault or a new schema, each reader runs a pass of its own. */
export type StretchContent = ReadyBatches | 'filtering' | 'unusual';

/** What a view log has for the offsets from `from` up to `next`. The views that keep nothing of a pass share one. */
export class Stretch implements KeptResult {
  readonly from: number;
  readonly next: number;
  readonly content: StretchContent;
  readonly bytes: number;
  readonly keptAtMs: number;
  /** The logs that it was made for, and how many of them have it. */
  readonly #logs: readonly ViewLog[];
  #holders = 0;

  constructor(logs: readonly ViewLog[], from: number, next: number, content: StretchContent, nowMs: number) {
    this.from = from;
    this.next = next;
    this.content = content;
    this.bytes = STRETCH_BYTES + HOLDER_BYTES * logs.length + (typeof content === 'string' ? 0 : content.memoryBytes);
    this.keptAtMs = nowMs;
    this.#logs = logs;
  }

  hold(memory: ResultMemory): void {
    if (this.#holders++ > 0) return;
    memory.add(this);
    if (typeof this.content !== 'string') this.content.marks.hold(memory, this.keptAtMs);
  }

  release(memory: ResultMemory): void {
    if (this.#holders === 0 || --this.#holders > 0) return;
    memory.remove(this);
    if (typeof this.content === 'string') return;
    this.content.marks.release();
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
  readonly #stretches: Stretch[] = [];
  readonly #memory: ResultMemory;
  /** For the stretches that are its own. */
  readonly #alone: readonly ViewLog[] = [this];

  constructor(filter: PlannedFilter, compression: Compression, memory: ResultMemory) {
    this.filter = filter;
    this.compression = compression;
    this.#memory = memory;
  }

  addReader(reader: ViewLogReader): void {
    this.#readers.add(reader);
  }

  /** Its stretches stay until the next `sweep`, because a reader that is checked again comes back to them. */
  removeReader(reader: ViewLogReader): void {
    this.#readers.delete(reader);
  }

  stretchAt(offset: number): Stretch | undefined {
    const index = this.#indexAfter(offset);
    const stretch = index === 0 ? undefined : this.#stretches[index - 1]!;
    return stretch !== undefined && offset < stretch.next ? stretch : undefined;
  }

  /** Returns the first offset from `offset` on that no pass has or will have judged. Undefined if an unusual one comes first. */
  firstUnjudged(offset: number): number | undefined {
    let next = offset;
    for (let stretch = this.stretchAt(next); stretch !== undefined; stretch = this.stretchAt(next)) {
      if (stretch.content === 'unusual') return undefined;
      next = stretch.next;
    }
    return next;
  }

  /** Returns the lowest offset from `from` up to `next` for which a reader wants a pass. */
  firstWanted(from: number, next: number): number | undefined {
    let first = next;
    for (const { unjudged } of this.#readers)
      if (unjudged !== undefined && unjudged >= from && unjudged < first) first = unjudged;
    return first < next ? first : undefined;
  }

  /**
   * Notes that a pass will judge the offsets from `from` on, up to the end of `whole` or the next stretch. Call `settle`
   * after it. PERF: most views of a pass need all its offsets, and share `whole`.
   */
  reserve(from: number, whole: Stretch): Stretch {
    const index = this.#indexAfter(from);
    const isLast = index === this.#stretches.length;
    const next = isLast ? whole.next : Math.min(whole.next, this.#stretches[index]!.from);
    const stretch = from === whole.from && next === whole.next ? whole : new Stretch([], from, next, 'filtering', 0);
    if (isLast) this.#stretches.push(stretch);
    else this.#stretches.splice(index, 0, stretch);
    return stretch;
  }

  /** Replaces what was reserved by the batches that are ready. With `isStopped`, the rest of it is unusual. */
  settle(reserved: Stretch, batches: ReadyBatches | undefined, isStopped: boolean, nowMs: number): void {
    const { from, next } = reserved;
    const readyEnd = Math.max(Math.min((batches?.lastOffset ?? -1) + 1, next), from);
    const made: Stretch[] = [];
    if (readyEnd > from) made.push(new Stretch(this.#alone, from, readyEnd, batches!, nowMs));
    if (isStopped && readyEnd < next) made.push(new Stretch(this.#alone, readyEnd, next, 'unusual', nowMs));
    this.replace(reserved, made);
  }

  /** Puts these stretches in the place of what was reserved, unless the log was cleared meanwhile. */
  replace(reserved: Stretch, made: readonly Stretch[]): void {
    const { from, next } = reserved;
    const index = this.#indexAfter(from) - 1;
    if (this.#stretches[index] !== reserved) return;
    if (made.length === 1) this.#stretches[index] = made[0]!;
    else this.#stretches.splice(index, 1, ...made);
    for (const stretch of made) stretch.hold(this.#memory);
    for (const reader of this.#readers) if (reader.reach >= from && reader.reach < next) reader.advance();
  }

  /**
   * Returns the ready batches from `from` up to `next`, as far as they fit `room`. Returns `unfit` if the first of them
   * doesn't fit, or begins before `from`.
   */
  take(from: number, next: number, room: number, marker: Marker | null): FilteredRecords | 'unfit' | undefined {
    const counts = noCounts();
    const parts: Uint8Array[] = [];
    let roomLeft = room - (marker === null ? 0 : PROGRESS_BATCH_BYTES);
    let last: Judged | undefined;
    let lastKept = -1;
    for (let at = from; at < next;) {
      const stretch = this.stretchAt(at);
      if (stretch === undefined || typeof stretch.content === 'string') break;
      const judged = stretch.content.take(at, Math.min(next, stretch.next) - 1, roomLeft, counts);
      if (judged === undefined && last === undefined) return 'unfit';
      if (judged === undefined) break;
      last = judged;
      at = judged.lastOffset + 1;
      if (judged.bytes.length === 0) continue;
      parts.push(judged.bytes);
      roomLeft -= judged.bytes.length;
      lastKept = judged.lastKept;
    }
    if (last === undefined) return undefined;
    const { lastOffset, leaderEpoch } = last;
    const progress = marker !== null && lastKept < lastOffset ? last.marks.markerAfter(last, marker) : undefined;
    if (progress !== undefined) parts.push(progress);
    // Large bytes are freed with their stretch, and those of a reply once it is sent. So only small ones may be shared.
    const records =
      parts.length === 1 && parts[0]!.buffer.byteLength <= SMALL_MESSAGE_BYTES ? parts[0]! : Buffer.concat(parts);
    return { records, lastOffset, lastKept, leaderEpoch, counts };
  }

  /** A reader has moved from `from` to `to`. Drops what it has passed, unless another needs that. */
  notePassed(from: number, to: number): void {
    const stretches = this.#stretches;
    const first = Math.max(this.#indexAfter(from) - 1, 0);
    let kept = first;
    let index = first;
    for (; index < stretches.length && stretches[index]!.next <= to; index++) {
      const stretch = stretches[index]!;
      if (this.#isNeeded(stretch)) stretches[kept++] = stretch;
      else stretch.release(this.#memory);
    }
    if (kept === index) return;
    for (; index < stretches.length; index++) stretches[kept++] = stretches[index]!;
    stretches.length = kept;
  }

  drop(stretch: Stretch): void {
    const index = this.#indexAfter(stretch.from) - 1;
    if (this.#stretches[index] !== stretch) return;
    stretch.release(this.#memory);
    this.#stretches.splice(index, 1);
    for (const reader of this.#readers)
      if (reader.offset < stretch.next && stretch.from < reader.reach) reader.recount();
  }

  /** Drops the stretches from before `thanMs` that no reader has come to. Returns true if it is of no more use. */
  sweep(thanMs: number): boolean {
    for (const stretch of this.#stretches.filter((one) => one.keptAtMs < thanMs && !this.#isNeeded(one)))
      this.drop(stretch);
    return this.#readers.size === 0 && this.#stretches.length === 0;
  }

  /** Call it once its readers have left. */
  clear(): void {
    for (const stretch of this.#stretches.splice(0)) stretch.release(this.#memory);
  }

  #isNeeded({ from, next, content }: Stretch): boolean {
    if (content === 'filtering') return true;
    for (const { offset, reach } of this.#readers) if (offset < next && from <= reach) return true;
    return false;
  }

  #indexAfter(offset: number): number {
    const stretches = this.#stretches;
    // PERF: most questions are about the end.
    if (stretches.length === 0 || stretches[stretches.length - 1]!.from <= offset) return stretches.length;
    let low = 0;
    for (let high = stretches.length; low < high;) {
      const middle = (low + high) >>> 1;
      if (stretches[middle]!.from <= offset) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
