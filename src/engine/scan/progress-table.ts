/**
 * The progress of all filters of a scan in one typed array. A row has a filter's start, its resume point, and its counts
 * for the response and for the open page (docs/contract/scan-protocol.md §1 "A page").
 *
 * Filters that start together and treat every record alike would have equal rows, so they share one. A filter gets a copy of
 * the shared row before anything happens to it alone, such as a match. So the table's size depends on the number of
 * such filters, and not on the length of the list.
 *
 * This state crosses threads twice per slice. For 4,096 rows, cloning objects would take tens of milliseconds, longer
 * than the slice itself. The array is transferred without a copy. Only filters that deliver or stop also get an object
 * (`scan/pages/filter-pager.ts`).
 *
 * Invariants:
 * - At most one row is shared. Its counts are those of each of its filters, not their sum.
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
/** The lowest index of the row's filters, and their number. */
const FILTER = 22;
const FILTER_COUNT = 23;
/** The counts for the response, then the same for the open page: seven, and one for each reason to leave a record out. */
const COUNTS = 24;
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

/** The index of a row. It has its own type, so that the index of a filter can't be passed in its place. */
export type Row = number & { readonly isRow: true };

export const FIRST_ROW = 0 as Row;

/** The filters of a row: the lowest index, and how many there are. */
export interface RowFilters {
  readonly filter: number;
  readonly filterCount: number;
}

/** The start of a row's filters. */
export interface RowStart extends RowFilters {
  readonly start: ContinuationStart;
  readonly hint: ContinuationHint | undefined;
  /** The record that identifies the log that the filter has been reading. */
  readonly stamp?: RecordStamp | undefined;
}

export class ProgressTable {
  /** The number of rows. */
  count: number;
  /** The number of filters in all rows. */
  readonly filterCount: number = 0;
  /** The row of all filters that have none of their own. Undefined if every filter has its own. */
  sharedRow: Row | undefined;
  /** It may have room for more rows. */
  private cells: Float64Array<ArrayBuffer>;
  /** By the index of the filter. */
  private readonly ownRows = new Map<number, Row>();

  /** A table over cells that another slice saved. Only the first `count` rows are in use. */
  constructor(cells: Float64Array<ArrayBuffer>, count: number = cells.length / COLUMNS) {
    this.cells = cells;
    this.count = count;
    for (let row = FIRST_ROW; row < count; row++) {
      this.filterCount += this.filterCountOf(row);
      if (this.filterCountOf(row) === 1) this.ownRows.set(this.filterOf(row), row);
      else this.sharedRow = row;
    }
  }

  /** A table of filters that have seen nothing yet. It takes the memory of `reusable` if that is large enough. */
  static startingAt(starts: readonly RowStart[], reusable?: Float64Array<ArrayBuffer>): ProgressTable {
    const length = starts.length * COLUMNS;
    const cells = reusable !== undefined && reusable.length >= length ? reusable : new Float64Array(length);
    const blank = new ProgressTable(cells.fill(0, 0, length), 0);
    for (let row = FIRST_ROW; row < starts.length; row++) blank.begin(row, starts[row]!);
    return new ProgressTable(cells, starts.length);
  }

  /** Returns the cells of the rows in use, without a copy. */
  save(): Float64Array<ArrayBuffer> {
    return this.cells.subarray(0, this.count * COLUMNS);
  }

  /** Returns all of the table's memory, for `startingAt`. The table must not be used afterwards. */
  release(): Float64Array<ArrayBuffer> {
    return this.cells;
  }

  /** Returns the row that says how far the filter has got. It may be the shared one. */
  rowOf(filter: number): Row {
    return this.ownRows.get(filter) ?? this.sharedRow!;
  }

  /** Returns the row's filter. For the shared row, that is the one with the lowest index. */
  filterOf(row: Row): number {
    return this.cells[row * COLUMNS + FILTER]! | 0;
  }

  filterCountOf(row: Row): number {
    return this.cells[row * COLUMNS + FILTER_COUNT]! | 0;
  }

  /** Returns the filters of the shared row apart from `filters`, which must all be in it. */
  findSharingExcept(filters: readonly number[]): number[] {
    if (filters.length === this.filterCountOf(this.sharedRow!)) return [];
    const isExcepted = new Uint8Array(this.filterCount);
    for (const filter of filters) isExcepted[filter] = 1;
    return isExcepted
      .keys()
      .filter((filter) => isExcepted[filter] === 0 && !this.ownRows.has(filter))
      .toArray();
  }

  /** Moves a filter from the shared row to a copy of it, and returns the copy. The last filter keeps the original. */
  unshare(filter: number): Row {
    const shared = this.sharedRow!;
    const row = this.count++ as Row;
    const [from, to] = [shared * COLUMNS, row * COLUMNS];
    if (to === this.cells.length) this.grow();
    const { cells, ownRows } = this;
    cells.copyWithin(to, from, from + COLUMNS);
    cells[to + FILTER] = filter;
    cells[to + FILTER_COUNT] = 1;
    ownRows.set(filter, row);
    if (filter === this.filterOf(shared)) while (ownRows.has(this.filterOf(shared))) cells[from + FILTER]! += 1;
    cells[from + FILTER_COUNT]! -= 1;
    if (this.filterCountOf(shared) === 1) {
      ownRows.set(this.filterOf(shared), shared);
      this.sharedRow = undefined;
    }
    return row;
  }

  private grow(): void {
    const { cells } = this;
    this.cells = new Float64Array(Math.min(4 * this.count, this.filterCount) * COLUMNS);
    this.cells.set(cells);
  }

  private begin(row: Row, { filter, filterCount, start, hint, stamp }: RowStart): void {
    const { cells } = this;
    const at = row * COLUMNS;
    cells[at + FILTER] = filter;
    cells[at + FILTER_COUNT] = filterCount;
    cells[at + START_OFFSET] = start.at === 'offset' ? start.offset : start.at === 'last' ? -1 : 0;
    cells[at + START_KIND] = START_KINDS.indexOf(start.at);
    if (start.at === 'timestamp') {
      const micros = BigInt(start.timestamp);
      cells[at + WAITS] = 1;
      cells[at + TIME_HIGH] = Number(micros >> 32n);
      cells[at + TIME_LOW] = Number(micros & 0xffff_ffffn);
    }
    cells[at + NEXT_OFFSET] = -1;
    cells[at + SHOWN_NEXT] = -1;
    cells[at + HINT_SEGMENT] = hint?.segment ?? -1;
    cells[at + HINT_POSITION] = hint?.position ?? 0;
    cells[at + HINT_PROOF] = hint?.proof ?? NO_PROOF;
    cells[at + PAGE_LAST] = -1;
    if (stamp === undefined) cells[at + STAMP_OFFSET] = -1;
    else this.setStamp(row, stamp.offset, stamp.position, stamp.fingerprint, stamp.timestamp);
  }

  isRunning(row: Row): boolean {
    return this.cells[row * COLUMNS + STOPPED] === 0;
  }

  stop(row: Row): void {
    this.cells[row * COLUMNS + STOPPED] = 1;
  }

  /** True while the filter starts at the last visible record and that has not been found yet. */
  seeksLast(row: Row): boolean {
    return this.cells[row * COLUMNS + START_OFFSET]! < 0;
  }

  startAtLast(row: Row, offset: number): void {
    this.cells[row * COLUMNS + START_OFFSET] = offset;
  }

  /** Returns the lowest offset that the filter still needs: its start, or the one after its last classified record. */
  wantsFrom(row: Row): number {
    const at = row * COLUMNS;
    return Math.max(this.cells[at + START_OFFSET]!, this.cells[at + NEXT_OFFSET]!, 0);
  }

  /** True while the filter waits for a record at or after its timestamp. */
  waits(row: Row): boolean {
    return this.cells[row * COLUMNS + WAITS] === 1;
  }

  /** Starts the filter at `offset`, the first record at or after its timestamp. */
  endTimeWait(row: Row, offset: number): void {
    this.cells[row * COLUMNS + WAITS] = 0;
    this.cells[row * COLUMNS + START_OFFSET] = offset;
  }

  /** Returns the start timestamp in microseconds. */
  waitsUntilUs(row: Row): number {
    return this.timeHigh(row) * 2 ** 32 + this.timeLow(row);
  }

  timeHigh(row: Row): number {
    return this.cells[row * COLUMNS + TIME_HIGH]!;
  }

  timeLow(row: Row): number {
    return this.cells[row * COLUMNS + TIME_LOW]!;
  }

  /** Examined records and bytes of the response. */
  examined(row: Row): number {
    return this.cells[row * COLUMNS + COUNTS + EXAMINED]!;
  }

  examinedBytes(row: Row): number {
    return this.cells[row * COLUMNS + COUNTS + EXAMINED_BYTES]!;
  }

  /** Returns the count in `column` for the whole response. `pageCount` does the same for the open page. */
  responseCount(row: Row, column: CountColumn): number {
    return this.cells[row * COLUMNS + COUNTS + column]!;
  }

  pageCount(row: Row, column: CountColumn): number {
    return this.cells[row * COLUMNS + PAGE_COUNTS + column]!;
  }

  /** Records delivered on the open page. */
  pageDelivered(row: Row): number {
    return this.pageCount(row, MATCHED) + this.pageCount(row, UNEVALUATED);
  }

  /** Counts records that this filter examined, all with one outcome; `lastOffset` is that of the last one. */
  classify(row: Row, column: CountColumn, records: number, bytes: number, lastOffset: number): void {
    const { cells } = this;
    const at = row * COLUMNS;
    cells[at + COUNTS + EXAMINED]! += records;
    cells[at + COUNTS + column]! += records;
    cells[at + COUNTS + EXAMINED_BYTES]! += bytes;
    cells[at + PAGE_COUNTS + EXAMINED]! += records;
    cells[at + PAGE_COUNTS + column]! += records;
    cells[at + PAGE_COUNTS + EXAMINED_BYTES]! += bytes;
    cells[at + PAGE_LAST] = lastOffset;
    cells[at + NEXT_OFFSET] = lastOffset + 1;
    cells[at + PAGE_TORN]! += cells[at + TORN_AHEAD]!;
    cells[at + TORN_AHEAD] = 0;
  }

  /** Notes bytes that a crash left just before `offset`, for the filters that have come that far. */
  passTorn(bytes: number, offset: number): void {
    for (let row = FIRST_ROW; row < this.count; row++) {
      if (!this.waits(row) && this.wantsFrom(row) <= offset) this.cells[row * COLUMNS + TORN_AHEAD]! += bytes;
    }
  }

  /** Returns the open page's torn bytes. Those after its last record count only if the page `endsPast` them. */
  pageTorn(row: Row, endsPast: boolean): number {
    return this.cells[row * COLUMNS + PAGE_TORN]! + (endsPast ? this.cells[row * COLUMNS + TORN_AHEAD]! : 0);
  }

  /** Notes why a record that counts as rejected or dropped was left out. */
  leaveOut(row: Row, reason: Reason): void {
    this.cells[row * COLUMNS + COUNTS + LEFT_OUT + reason]! += 1;
    this.cells[row * COLUMNS + PAGE_COUNTS + LEFT_OUT + reason]! += 1;
  }

  /** Notes that so many of the rejected records weren't validated. */
  countUnvalidated(row: Row, records: number): void {
    this.cells[row * COLUMNS + COUNTS + UNVALIDATED]! += records;
    this.cells[row * COLUMNS + PAGE_COUNTS + UNVALIDATED]! += records;
  }

  /** Returns the offset at which a continuation resumes, or −1. */
  nextOffset(row: Row): number {
    return this.cells[row * COLUMNS + NEXT_OFFSET]!;
  }

  setNextOffset(row: Row, offset: number): void {
    this.cells[row * COLUMNS + NEXT_OFFSET] = offset;
  }

  /** Notes a frame that a continuation can jump to. */
  setHint(row: Row, segment: number, position: number): void {
    this.cells[row * COLUMNS + HINT_SEGMENT] = segment;
    this.cells[row * COLUMNS + HINT_POSITION] = position;
    this.cells[row * COLUMNS + HINT_PROOF] = MOVED;
  }

  /** Recomputes the proof for the position hint (`hint-proof.ts`), if the hint has moved. */
  proveHint(row: Row, prove: (hint: ContinuationHint) => number | undefined): void {
    const cell = row * COLUMNS + HINT_PROOF;
    if (this.cells[cell] === MOVED) this.cells[cell] = prove(this.hint(row)) ?? NO_PROOF;
  }

  hint(row: Row): ContinuationHint {
    // PERF: `| 0` makes the index a small integer again. As a double, it would change the shape of the record loop.
    const at = row * COLUMNS;
    const hint = { segment: this.cells[at + HINT_SEGMENT]! | 0, position: this.cells[at + HINT_POSITION]! };
    const proof = this.cells[at + HINT_PROOF]!;
    return proof < 0 ? hint : { ...hint, proof };
  }

  /** Notes the stamp of the last classified record. */
  setStamp(row: Row, offset: number, position: number, fingerprint: number, timestamp: number): void {
    const { cells } = this;
    const at = row * COLUMNS;
    cells[at + STAMP_OFFSET] = offset;
    cells[at + STAMP_POSITION] = position;
    cells[at + STAMP_FINGERPRINT] = fingerprint;
    cells[at + STAMP_TIMESTAMP] = timestamp;
  }

  stamp(row: Row): RecordStamp | undefined {
    const { cells } = this;
    const at = row * COLUMNS;
    if (cells[at + STAMP_OFFSET]! < 0) return undefined;
    return {
      offset: cells[at + STAMP_OFFSET]!,
      position: cells[at + STAMP_POSITION]!,
      fingerprint: cells[at + STAMP_FINGERPRINT]! >>> 0,
      timestamp: cells[at + STAMP_TIMESTAMP]!,
    };
  }

  /** Moves the filters that want a deleted offset to the log's start, and counts what they miss. */
  skipDeleted(logStart: number): void {
    for (let row = FIRST_ROW; row < this.count; row++) {
      const missed = logStart - this.wantsFrom(row);
      // A filter that starts at the first record, the last one or a time has asked for no offset.
      if (missed <= 0 || !this.isRunning(row) || this.continuationStart(row).at !== 'offset') continue;
      this.cells[row * COLUMNS + PAGE_SKIPPED]! += missed;
      this.classify(row, REJECTED_COUNT, 0, 0, logStart - 1);
    }
  }

  pageSkipped(row: Row): number {
    return this.cells[row * COLUMNS + PAGE_SKIPPED]!;
  }

  /** Returns the start to put in a continuation: the next offset, or the original start if nothing was classified. */
  continuationStart(row: Row): ContinuationStart {
    const next = this.nextOffset(row);
    if (next >= 0) return { at: 'offset', offset: next };
    const kind = START_KINDS[this.cells[row * COLUMNS + START_KIND]!]!;
    if (kind === 'offset') return { at: kind, offset: this.wantsFrom(row) };
    if (kind !== 'timestamp') return { at: kind };
    return { at: kind, timestamp: String((BigInt(this.timeHigh(row)) << 32n) | BigInt(this.timeLow(row))) };
  }

  pageLast(row: Row): number {
    return this.cells[row * COLUMNS + PAGE_LAST]!;
  }

  pageReplyBytes(row: Row): number {
    return this.cells[row * COLUMNS + PAGE_REPLY_BYTES]!;
  }

  addReplyBytes(row: Row, bytes: number): void {
    this.cells[row * COLUMNS + PAGE_REPLY_BYTES]! += bytes;
  }

  /** True if the filter has had no page yet, and has met no deleted offset, torn byte or unevaluated record. */
  hasOnlyVerdicts(row: Row): boolean {
    const { cells } = this;
    const at = row * COLUMNS;
    const unevaluated = cells[at + COUNTS + UNEVALUATED]!;
    return cells[at + PAGES]! + cells[at + PAGE_SKIPPED]! + this.pageTorn(row, true) + unevaluated === 0;
  }

  /** Adds the records that each of the row's filters left out to `sum.leftOut`, which stays absent if there are none. */
  addLeftOutTo(sum: { leftOut?: LeftOut }, row: Row): void {
    for (let reason = 1; reason < REASON_NAMES.length; reason++) {
      const count = this.cells[row * COLUMNS + COUNTS + LEFT_OUT + reason]!;
      if (count > 0) addTo((sum.leftOut ??= {}), REASON_NAMES[reason]!, count * this.filterCountOf(row));
    }
  }

  /** Counts of the open page in wire spelling. */
  pageCounts(row: Row): Omit<FilterTotals, 'pages'> {
    return this.counts(row * COLUMNS + PAGE_COUNTS);
  }

  totals(row: Row): FilterTotals {
    return { pages: this.cells[row * COLUMNS + PAGES]!, ...this.counts(row * COLUMNS + COUNTS) };
  }

  /** Counts a closed page and resets the page's cells. `next` is its `next_scan_offset`, or −1 if it has none. */
  closePage(row: Row, next: number): void {
    const at = row * COLUMNS;
    this.cells[at + PAGES]! += 1;
    if (next >= 0) this.cells[at + SHOWN_NEXT] = next;
    this.cells.fill(0, at + PAGE_COUNTS, at + COLUMNS);
    this.cells[at + PAGE_LAST] = -1;
    this.cells[at + PAGE_REPLY_BYTES] = 0;
    this.cells[at + PAGE_SKIPPED] = 0;
    this.cells[at + PAGE_TORN] = 0;
  }

  /** Counts a filled page and returns the new total. */
  countFilled(row: Row): number {
    return (this.cells[row * COLUMNS + FILLED_PAGES]! += 1);
  }

  /**
   * Returns the offset that the filter has reached, or −1. It never moves past a record that is still on an open page,
   * so a client that resumes there loses nothing.
   */
  reached(row: Row): number {
    const at = row * COLUMNS;
    const isSent = !this.isRunning(row) || this.pageDelivered(row) === 0;
    return isSent && this.nextOffset(row) >= 0 ? this.nextOffset(row) : this.cells[at + SHOWN_NEXT]!;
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
