/**
 * The progress of all filters of a scan in one typed array. Each filter has a row with its start, its resume point, and
 * its counts for the response and for the open page (docs/contract/scan-protocol.md §1 "A page").
 *
 * This state crosses threads twice per slice. For 4,096 filters, cloning objects would take tens of milliseconds,
 * longer than the slice itself. The array is transferred without a copy. Only filters that deliver or stop also get an
 * object (`scan/pages/filter-pager.ts`).
 *
 * Invariants:
 * - In every row, examined = matched + rejected + unevaluated + dropped, for the response and for the page.
 * - Every value is exact in a double. That is why a start timestamp is split into two halves.
 */
import type { RecordStamp } from '../../core/log-identity.js';
import { type Reason, REASON_NAMES } from '../../core/record/verdict.js';
import type { ContinuationHint, ContinuationStart } from '../../api/continuation.js';
import type { LeftOut } from '../../api/page.js';
import { addTo } from './counters.js';
import type { FilterTotals } from './task.js';

/** 1 once the filter has left the pass. */
const STOPPED = 0;
/** Records below it are skipped; −1 while the last visible record is being located for this filter. */
const START_OFFSET = 1;
/** 1 until a record at or after the timestamp is met; until then everything is skipped. */
const WAITS = 2;
/** Microseconds of a timestamp start. */
const TIME_HIGH = 3;
const TIME_LOW = 4;
/** An index into START_KINDS: the start that a continuation carries until a record has been classified. */
const START_KIND = 5;
/** The offset at which a continuation resumes, or −1 until a record has been classified. */
const NEXT_OFFSET = 6;
/** The location of a frame at or just before that offset. The segment is −1 if none is known. */
const HINT_SEGMENT = 7;
const HINT_POSITION = 8;
const PAGES = 9;
/** The number of pages closed as `filled`. Pages that were flushed early don't count toward the `pages` budget. */
const FILLED_PAGES = 10;
/** `next_scan_offset` of the response so far; −1 if none. */
const SHOWN_NEXT = 11;
/** Last record classified on the open page; −1 if none. */
const PAGE_LAST = 12;
/** What the open page counts toward `max_reply_bytes`. */
const PAGE_REPLY_BYTES = 13;
/** Offsets that the open page stepped over because the broker had deleted them. */
const PAGE_SKIPPED = 14;
/** The stamp (`RecordStamp`) of the last classified record, to detect a replaced log. Offset −1 if there is none. */
const STAMP_OFFSET = 15;
const STAMP_POSITION = 16;
const STAMP_FINGERPRINT = 17;
const STAMP_TIMESTAMP = 18;
/** The proof for the position hint (`hint-proof.ts`), NO_PROOF, or MOVED if the hint changed since the last page. */
const HINT_PROOF = 19;
/** Torn bytes (partial writes left by a crash): those before records of the open page, and those after the last one. */
const PAGE_TORN = 20;
const TORN_AHEAD = 21;
/** The counts for the response, then the same for the open page: seven, and one for each reason to leave a record out. */
const COUNTS = 22;
const COUNTS_LENGTH = 7 + (REASON_NAMES.length - 1);
const PAGE_COUNTS = COUNTS + COUNTS_LENGTH;
const COLUMNS = PAGE_COUNTS + COUNTS_LENGTH;

const NO_PROOF = -1;
const MOVED = -2;

/** The column in which a classified record is counted. */
export const MATCHED = 1;
export const REJECTED_COUNT = 2;
export const UNEVALUATED = 3;
export const DROPPED = 4;
const EXAMINED = 0;
const EXAMINED_BYTES = 5;
const UNVALIDATED = 6;
/** The records left out for a reason are counted in column `LEFT_OUT + reason`. Reasons start at 1. */
const LEFT_OUT = 6;

export type CountColumn = typeof MATCHED | typeof REJECTED_COUNT | typeof UNEVALUATED | typeof DROPPED;

const START_KINDS = ['offset', 'first', 'last', 'timestamp'] as const;

/** A filter's start as a row holds it. */
export interface RowStart {
  readonly start: ContinuationStart;
  readonly hint: ContinuationHint | undefined;
  /** The record that identifies the log that the filter has been reading. */
  readonly stamp?: RecordStamp | undefined;
}

export class ProgressTable {
  readonly cells: Float64Array<ArrayBuffer>;
  readonly count: number;

  /** A table over cells that another slice filled. */
  constructor(cells: Float64Array<ArrayBuffer>) {
    this.cells = cells;
    this.count = cells.length / COLUMNS;
  }

  /** A table of filters that have seen nothing yet. It takes the memory of `reusable` if that is large enough. */
  static startingAt(starts: readonly RowStart[], reusable?: ArrayBuffer): ProgressTable {
    const length = starts.length * COLUMNS;
    const fits = reusable !== undefined && reusable.byteLength >= length * Float64Array.BYTES_PER_ELEMENT;
    const table = new ProgressTable(fits ? new Float64Array(reusable, 0, length).fill(0) : new Float64Array(length));
    for (let filter = 0; filter < starts.length; filter++) table.begin(filter, starts[filter]!);
    return table;
  }

  private begin(filter: number, { start, hint, stamp }: RowStart): void {
    const { cells } = this;
    const row = filter * COLUMNS;
    cells[row + START_OFFSET] = start.at === 'offset' ? start.offset : start.at === 'last' ? -1 : 0;
    cells[row + START_KIND] = START_KINDS.indexOf(start.at);
    if (start.at === 'timestamp') {
      const micros = BigInt(start.timestamp);
      cells[row + WAITS] = 1;
      cells[row + TIME_HIGH] = Number(micros >> 32n);
      cells[row + TIME_LOW] = Number(micros & 0xffff_ffffn);
    }
    cells[row + NEXT_OFFSET] = -1;
    cells[row + SHOWN_NEXT] = -1;
    cells[row + HINT_SEGMENT] = hint?.segment ?? -1;
    cells[row + HINT_POSITION] = hint?.position ?? 0;
    cells[row + HINT_PROOF] = hint?.proof ?? NO_PROOF;
    cells[row + PAGE_LAST] = -1;
    if (stamp === undefined) cells[row + STAMP_OFFSET] = -1;
    else this.setStamp(filter, stamp.offset, stamp.position, stamp.fingerprint, stamp.timestamp);
  }

  isRunning(filter: number): boolean {
    return this.cells[filter * COLUMNS + STOPPED] === 0;
  }

  stop(filter: number): void {
    this.cells[filter * COLUMNS + STOPPED] = 1;
  }

  /** True while the filter starts at the last visible record and that has not been found yet. */
  seeksLast(filter: number): boolean {
    return this.cells[filter * COLUMNS + START_OFFSET]! < 0;
  }

  startAtLast(filter: number, offset: number): void {
    this.cells[filter * COLUMNS + START_OFFSET] = offset;
  }

  /** Returns the lowest offset that the filter still needs: its start, or the one after its last classified record. */
  wantsFrom(filter: number): number {
    const row = filter * COLUMNS;
    return Math.max(this.cells[row + START_OFFSET]!, this.cells[row + NEXT_OFFSET]!, 0);
  }

  /** True while the filter waits for a record at or after its timestamp. */
  waits(filter: number): boolean {
    return this.cells[filter * COLUMNS + WAITS] === 1;
  }

  /** Starts the filter at `offset`, the first record at or after its timestamp. */
  endTimeWait(filter: number, offset: number): void {
    this.cells[filter * COLUMNS + WAITS] = 0;
    this.cells[filter * COLUMNS + START_OFFSET] = offset;
  }

  /** Returns the start timestamp in microseconds. */
  waitsUntilUs(filter: number): number {
    return this.timeHigh(filter) * 2 ** 32 + this.timeLow(filter);
  }

  timeHigh(filter: number): number {
    return this.cells[filter * COLUMNS + TIME_HIGH]!;
  }

  timeLow(filter: number): number {
    return this.cells[filter * COLUMNS + TIME_LOW]!;
  }

  /** Examined records and bytes of the response. */
  examined(filter: number): number {
    return this.cells[filter * COLUMNS + COUNTS + EXAMINED]!;
  }

  examinedBytes(filter: number): number {
    return this.cells[filter * COLUMNS + COUNTS + EXAMINED_BYTES]!;
  }

  /** Returns the count in `column` for the whole response. `pageCount` does the same for the open page. */
  responseCount(filter: number, column: CountColumn): number {
    return this.cells[filter * COLUMNS + COUNTS + column]!;
  }

  pageCount(filter: number, column: CountColumn): number {
    return this.cells[filter * COLUMNS + PAGE_COUNTS + column]!;
  }

  /** Records delivered on the open page. */
  pageDelivered(filter: number): number {
    return this.pageCount(filter, MATCHED) + this.pageCount(filter, UNEVALUATED);
  }

  /** Counts records that this filter examined, all with one outcome; `lastOffset` is that of the last one. */
  classify(filter: number, column: CountColumn, records: number, bytes: number, lastOffset: number): void {
    const { cells } = this;
    const row = filter * COLUMNS;
    cells[row + COUNTS + EXAMINED]! += records;
    cells[row + COUNTS + column]! += records;
    cells[row + COUNTS + EXAMINED_BYTES]! += bytes;
    cells[row + PAGE_COUNTS + EXAMINED]! += records;
    cells[row + PAGE_COUNTS + column]! += records;
    cells[row + PAGE_COUNTS + EXAMINED_BYTES]! += bytes;
    cells[row + PAGE_LAST] = lastOffset;
    cells[row + NEXT_OFFSET] = lastOffset + 1;
    cells[row + PAGE_TORN]! += cells[row + TORN_AHEAD]!;
    cells[row + TORN_AHEAD] = 0;
  }

  /** Notes bytes that a crash left just before `offset`, for the filters that have come that far. */
  passTorn(bytes: number, offset: number): void {
    for (let filter = 0; filter < this.count; filter++) {
      if (!this.waits(filter) && this.wantsFrom(filter) <= offset) this.cells[filter * COLUMNS + TORN_AHEAD]! += bytes;
    }
  }

  /** Returns the open page's torn bytes. Those after its last record count only if the page `endsPast` them. */
  pageTorn(filter: number, endsPast: boolean): number {
    return this.cells[filter * COLUMNS + PAGE_TORN]! + (endsPast ? this.cells[filter * COLUMNS + TORN_AHEAD]! : 0);
  }

  /** Notes why a record that counts as rejected or dropped was left out. */
  leaveOut(filter: number, reason: Reason): void {
    this.cells[filter * COLUMNS + COUNTS + LEFT_OUT + reason]! += 1;
    this.cells[filter * COLUMNS + PAGE_COUNTS + LEFT_OUT + reason]! += 1;
  }

  /** Notes that so many of the rejected records weren't validated. */
  countUnvalidated(filter: number, records: number): void {
    this.cells[filter * COLUMNS + COUNTS + UNVALIDATED]! += records;
    this.cells[filter * COLUMNS + PAGE_COUNTS + UNVALIDATED]! += records;
  }

  /** Returns the offset at which a continuation resumes, or −1. */
  nextOffset(filter: number): number {
    return this.cells[filter * COLUMNS + NEXT_OFFSET]!;
  }

  setNextOffset(filter: number, offset: number): void {
    this.cells[filter * COLUMNS + NEXT_OFFSET] = offset;
  }

  /** Notes a frame that a continuation can jump to. */
  setHint(filter: number, segment: number, position: number): void {
    this.cells[filter * COLUMNS + HINT_SEGMENT] = segment;
    this.cells[filter * COLUMNS + HINT_POSITION] = position;
    this.cells[filter * COLUMNS + HINT_PROOF] = MOVED;
  }

  /** Recomputes the proof for the position hint (`hint-proof.ts`), if the hint has moved. */
  proveHint(filter: number, prove: (hint: ContinuationHint) => number | undefined): void {
    const cell = filter * COLUMNS + HINT_PROOF;
    if (this.cells[cell] === MOVED) this.cells[cell] = prove(this.hint(filter)) ?? NO_PROOF;
  }

  hint(filter: number): ContinuationHint {
    const row = filter * COLUMNS;
    const hint = { segment: this.cells[row + HINT_SEGMENT]!, position: this.cells[row + HINT_POSITION]! };
    const proof = this.cells[row + HINT_PROOF]!;
    return proof < 0 ? hint : { ...hint, proof };
  }

  /** Notes the stamp of the last classified record. */
  setStamp(filter: number, offset: number, position: number, fingerprint: number, timestamp: number): void {
    const { cells } = this;
    const row = filter * COLUMNS;
    cells[row + STAMP_OFFSET] = offset;
    cells[row + STAMP_POSITION] = position;
    cells[row + STAMP_FINGERPRINT] = fingerprint;
    cells[row + STAMP_TIMESTAMP] = timestamp;
  }

  stamp(filter: number): RecordStamp | undefined {
    const { cells } = this;
    const row = filter * COLUMNS;
    if (cells[row + STAMP_OFFSET]! < 0) return undefined;
    return {
      offset: cells[row + STAMP_OFFSET]!,
      position: cells[row + STAMP_POSITION]!,
      fingerprint: cells[row + STAMP_FINGERPRINT]! >>> 0,
      timestamp: cells[row + STAMP_TIMESTAMP]!,
    };
  }

  /** Moves the filters that want a deleted offset to the log's start, and counts what they miss. */
  skipDeleted(logStart: number): void {
    for (let filter = 0; filter < this.count; filter++) {
      const missed = logStart - this.wantsFrom(filter);
      // A filter that starts at the first record, the last one or a time has asked for no offset.
      if (missed <= 0 || !this.isRunning(filter) || this.continuationStart(filter).at !== 'offset') continue;
      this.cells[filter * COLUMNS + PAGE_SKIPPED]! += missed;
      this.classify(filter, REJECTED_COUNT, 0, 0, logStart - 1);
    }
  }

  pageSkipped(filter: number): number {
    return this.cells[filter * COLUMNS + PAGE_SKIPPED]!;
  }

  /** Returns the start to put in a continuation: the next offset, or the original start if nothing was classified. */
  continuationStart(filter: number): ContinuationStart {
    const next = this.nextOffset(filter);
    if (next >= 0) return { at: 'offset', offset: next };
    const kind = START_KINDS[this.cells[filter * COLUMNS + START_KIND]!]!;
    if (kind === 'offset') return { at: kind, offset: this.wantsFrom(filter) };
    if (kind !== 'timestamp') return { at: kind };
    return { at: kind, timestamp: String((BigInt(this.timeHigh(filter)) << 32n) | BigInt(this.timeLow(filter))) };
  }

  pageLast(filter: number): number {
    return this.cells[filter * COLUMNS + PAGE_LAST]!;
  }

  pageReplyBytes(filter: number): number {
    return this.cells[filter * COLUMNS + PAGE_REPLY_BYTES]!;
  }

  addReplyBytes(filter: number, bytes: number): void {
    this.cells[filter * COLUMNS + PAGE_REPLY_BYTES]! += bytes;
  }

  /** True if the filter has had no page yet, and has met no deleted offset, torn byte or unevaluated record. */
  hasOnlyVerdicts(filter: number): boolean {
    const { cells } = this;
    const row = filter * COLUMNS;
    const unevaluated = cells[row + COUNTS + UNEVALUATED]!;
    return cells[row + PAGES]! + cells[row + PAGE_SKIPPED]! + this.pageTorn(filter, true) + unevaluated === 0;
  }

  /** Adds the filter's counts of records that were left out to `sum.leftOut`, which stays absent if there are none. */
  addLeftOutTo(sum: { leftOut?: LeftOut }, filter: number): void {
    for (let reason = 1; reason < REASON_NAMES.length; reason++) {
      const count = this.cells[filter * COLUMNS + COUNTS + LEFT_OUT + reason]!;
      if (count > 0) addTo((sum.leftOut ??= {}), REASON_NAMES[reason]!, count);
    }
  }

  /** Counts of the open page in wire spelling. */
  pageCounts(filter: number): Omit<FilterTotals, 'pages'> {
    return this.counts(filter * COLUMNS + PAGE_COUNTS);
  }

  totals(filter: number): FilterTotals {
    return { pages: this.cells[filter * COLUMNS + PAGES]!, ...this.counts(filter * COLUMNS + COUNTS) };
  }

  /** Counts a closed page and resets the page's cells. `next` is its `next_scan_offset`, or −1 if it has none. */
  closePage(filter: number, next: number): void {
    const row = filter * COLUMNS;
    this.cells[row + PAGES]! += 1;
    if (next >= 0) this.cells[row + SHOWN_NEXT] = next;
    this.cells.fill(0, row + PAGE_COUNTS, row + COLUMNS);
    this.cells[row + PAGE_LAST] = -1;
    this.cells[row + PAGE_REPLY_BYTES] = 0;
    this.cells[row + PAGE_SKIPPED] = 0;
    this.cells[row + PAGE_TORN] = 0;
  }

  /** Counts a filled page and returns the new total. */
  countFilled(filter: number): number {
    return (this.cells[filter * COLUMNS + FILLED_PAGES]! += 1);
  }

  /**
   * Returns the offset that the filter has reached, or −1. It never moves past a record that is still on an open page,
   * so a client that resumes there loses nothing.
   */
  reached(filter: number): number {
    const row = filter * COLUMNS;
    const isSent = !this.isRunning(filter) || this.pageDelivered(filter) === 0;
    return isSent && this.nextOffset(filter) >= 0 ? this.nextOffset(filter) : this.cells[row + SHOWN_NEXT]!;
  }

  private counts(at: number): Omit<FilterTotals, 'pages'> {
    const { cells } = this;
    let leftOut: LeftOut | undefined;
    for (let reason = 1; reason < REASON_NAMES.length; reason++) {
      const count = cells[at + LEFT_OUT + reason]!;
      if (count > 0) addTo((leftOut ??= {}), REASON_NAMES[reason]!, count);
    }
    return {
      examined: cells[at + EXAMINED]!,
      matched: cells[at + MATCHED]!,
      rejected: cells[at + REJECTED_COUNT]!,
      unevaluated_count: cells[at + UNEVALUATED]!,
      dropped: cells[at + DROPPED]!,
      ...(leftOut && { left_out: leftOut }),
      ...(cells[at + UNVALIDATED]! > 0 && { unvalidated: cells[at + UNVALIDATED]! }),
      examined_bytes: cells[at + EXAMINED_BYTES]!,
    };
  }
}
