/**
 * Builds the pages of one filter. A pager is created only when its filter delivers a record, faults or stops.
 *
 * It keeps the records that the filter's `Output` delivers, closes pages and writes their continuations
 * (docs/contract/scan-protocol.md §1 "A page", docs/contract/scan-protocol.md §1 "Stops"). It never reads a segment.
 * Its counts are a row of the progress table, which `scan/active-filters.ts` updates before every call.
 *
 * Invariants:
 * - Every stop closes a page.
 * - The totals of the response are the sum over its pages.
 * - A record that stops a page isn't counted.
 * - The offsets and the token in a `FilterChange` belong to the last closed page.
 */
import { OVERHEAD_PER_RECORD } from '../../../core/limits/page-limits.js';
import { identityMembers, identityOfStamp } from '../../../core/log-identity.js';
import { kafkaIdentityAt } from '../../../core/same-log.js';
import {
  NO_REASON,
  type Outcome,
  type Reason,
  REASON_NAMES,
  SCHEMA_PENDING,
  TOO_LARGE,
} from '../../../core/record/verdict.js';
import type { BatchOrigin } from '../../segment/batch.js';
import type { Frame } from '../../segment/frame.js';
import { writeContinuation } from '../../../api/continuation.js';
import type { StopName } from '../../../core/stop-names.js';
import type { PageFault } from '../../../api/page.js';
import { bindingOf } from '../compile/binding.js';
import type { CompiledFilterEntry } from '../compile/compile.js';
import { runBytes } from './plain-page.js';
import { addTo } from '../counters.js';
import { faultMembers } from '../fault-detail.js';
import { Output } from '../output.js';
import { writePage } from './page-encode.js';
import { OpenPage, replyBytesOf } from './page.js';
import { type CountColumn, DROPPED, MATCHED, type ProgressTable, type Row, UNEVALUATED } from '../progress-table.js';
import type { ScanSpec } from '../plan/spec.js';
import type { Slice } from '../slice-state.js';
import type { FilterChange, OpenPageState } from '../task.js';

/** The location of the current frame. Continuations carry it as a hint. */
export interface FrameLocation {
  readonly segment: number;
  readonly position: number;
  /** The frame's fingerprint, if the log is identified by its records (`core/log-identity.ts`). */
  readonly fingerprint: number;
  readonly origin: BatchOrigin;
}

/** A stop and its details. `budget: pages` appears only in the end frame. */
export interface Ending {
  readonly stop: StopName;
  readonly budget?: 'examined' | 'examined_bytes' | 'pages';
  readonly filled_by?: 'count' | 'reply_bytes';
  readonly fault?: PageFault;
  readonly torn_bytes?: number;
}

/** `rejected`: the `Output` rejected the record after all. `pending`: it needs a schema. Neither changes the page. */
export type Taken = 'taken' | 'rejected' | 'pending';

export class FilterPager {
  private readonly row: Row;
  private readonly entry: CompiledFilterEntry;
  private readonly output: Output;
  private readonly slice: Slice;
  private readonly table: ProgressTable;
  private readonly change: { -readonly [K in keyof FilterChange]: FilterChange[K] };
  private isChanged = false;
  private readonly matchedBefore: number;
  private page: OpenPage | null;

  /** `row` is the filter's own. `page` is the non-empty page that an earlier slice left open, if any. */
  constructor(row: Row, entry: CompiledFilterEntry, slice: Slice, table: ProgressTable, page: OpenPageState | null) {
    this.row = row;
    this.entry = entry;
    this.output = new Output(entry, slice.faultFacts, slice.counter, slice.printer);
    this.slice = slice;
    this.table = table;
    this.change = { filter: table.filterOf(row) };
    this.matchedBefore = table.responseCount(row, MATCHED);
    this.page = this.openPage(page);
  }

  get isRunning(): boolean {
    return this.page !== null;
  }

  /** Returns what this slice changed about the filter, or null. */
  changed(): FilterChange | null {
    return this.isChanged ? this.change : null;
  }

  /** Returns the open page for the next slice, or null if it is empty. Don't use the pager afterwards. */
  save(): OpenPageState | null {
    this.endRun();
    return this.page === null || this.page.isEmpty ? null : this.page.save(this.change.filter);
  }

  /** Handles a match or a fault for the record at `frameLocation`. Rejections never get here. */
  take(outcome: Outcome, bytes: Uint8Array, frame: Frame, frameLocation: FrameLocation): Taken {
    const fate = this.output.take(outcome, bytes, frame);
    const { reason } = this.output;
    if (reason === SCHEMA_PENDING) return 'pending';
    if (fate === 'reject') return 'rejected';
    if (fate === 'stop') {
      this.countFault(REASON_NAMES[reason]);
      const fault = {
        offset: frame.offset,
        reason: REASON_NAMES[reason],
        ...faultMembers(this.output.describeFault()),
      };
      this.stopAt(frame, frameLocation, { stop: 'fault', fault });
    } else if (fate === 'drop') {
      countDropped(this.slice, this.table, this.row, reason, frame, frameLocation);
      this.slice.sparse?.noteLeftOut(this.change.filter, frame.offset, reason);
      if (reason === TOO_LARGE) (this.page!.tooLargeOffsets ??= []).push(frame.offset);
    } else if (this.output.isCounted) {
      this.noteCounted(frame, frameLocation);
    } else {
      this.endRun();
      this.deliver(frame, frameLocation);
    }
    return 'taken';
  }

  /** Closes the page with this stop and takes the filter out of the scan. */
  stop(ending: Ending): void {
    this.close(ending, -1);
    this.leave(ending);
  }

  /** Takes the filter out of the scan without a page. Used if the scan breaks off before its first record. */
  abandon(ending: Ending): void {
    this.leave(ending);
  }

  /** True if the first match of the response was found in this slice and its page is still open. */
  get holdsFirstMatch(): boolean {
    const { page, table, row } = this;
    const matched = table.responseCount(row, MATCHED);
    return page !== null && this.matchedBefore === 0 && matched > 0 && table.pageCount(row, MATCHED) === matched;
  }

  /** The offsets of the records on the open page. */
  offsets(): number[] {
    return this.page!.offsets();
  }

  get openRuns(): number {
    return this.page?.runs.length ?? 0;
  }

  /** Closes the open page before it is full and opens the next one. */
  flush(): void {
    this.close({ stop: 'flushed' }, -1);
    this.page = this.openPage(null);
  }

  /** Opens a new page, or reopens the one that an earlier slice left open. */
  private openPage(state: OpenPageState | null): OpenPage {
    const { spec, buffers, batches } = this.slice;
    return new OpenPage(spec.reply, state, buffers, batches);
  }

  /** For a match that was counted, not delivered. The counts of one run use the page's budgets like one record. */
  private noteCounted(stored: Frame, frameLocation: FrameLocation): void {
    const { counter, counters, budgets } = this.slice;
    this.classify(MATCHED, stored, frameLocation);
    counters.matched += 1;
    if (counter!.isFull) this.endRun();
    if (this.delivered >= budgets.count) this.fill('count');
    else if (this.table.pageReplyBytes(this.row) >= budgets.replyBytes) this.fill('reply_bytes');
  }

  /** Moves the counter's open run to the page. */
  private endRun(): void {
    const run = this.slice.counter?.endRun();
    if (run === undefined) return;
    this.page!.runs.push(run);
    this.table.addReplyBytes(this.row, runBytes(run));
    this.slice.countDelivered(runBytes(run) + OVERHEAD_PER_RECORD);
  }

  /** How much of the budget `count` the open page has used. */
  private get delivered(): number {
    if (this.slice.counter === undefined) return this.table.pageDelivered(this.row);
    return this.page!.recordCount + this.page!.runs.length;
  }

  /** Puts the output's record on the page. `stored` is the frame that was read for it. */
  private deliver(stored: Frame, frameLocation: FrameLocation): void {
    const { slice, table, row, output } = this;
    const { frame, reason } = output;
    const { spec, counters, budgets } = slice;
    const { offset } = frame;
    const replyBytes = replyBytesOf(spec.reply, frame);
    // The batch overhead that the record would have alone on a page.
    const batchBytes = slice.batches === 'none' ? 0 : slice.batches.writer.moreBytes;
    const isLarge = replyBytes + batchBytes > budgets.replyBytes;
    if (isLarge && !this.mayExceedPage(frame)) {
      const fault = { offset, reason: 'oversized_record', bytes: frame.frameEnd - frame.frameStart + batchBytes };
      this.stopAt(stored, frameLocation, { stop: 'oversized_record', fault });
      return;
    }
    const pageBytes = table.pageReplyBytes(row) + replyBytes + this.page!.batchBytes(frame, frameLocation.origin);
    if (pageBytes > budgets.replyBytes && table.pageDelivered(row) > 0 && !this.fill('reply_bytes')) return;
    const page = this.page!;
    this.classify(reason === NO_REASON ? MATCHED : UNEVALUATED, stored, frameLocation);
    table.addReplyBytes(row, replyBytes + page.keep(output.bytes, frame, frameLocation.origin));
    if (!output.isInReadBuffer) page.catchUp();
    if (spec.lines !== undefined && !output.isPrinted) (page.unprinted ??= []).push(page.recordCount - 1);
    slice.countDelivered(replyBytes + OVERHEAD_PER_RECORD);
    if (reason === NO_REASON) {
      counters.matched += 1;
    } else {
      counters.unevaluated += 1;
      page.noteUnevaluated(offset, reason);
      this.countFault(REASON_NAMES[reason]);
    }
    if (spec.reply === 'records' || spec.reply === 'headers') counters.bytesReturned += replyBytes;
    if (this.delivered >= budgets.count) this.fill('count');
    else if (isLarge) this.fill('reply_bytes');
  }

  /** True if a record that exceeds `max_reply_bytes` gets a page to itself. */
  private mayExceedPage({ payloadStart, payloadEnd }: Frame): boolean {
    const { spec, limits } = this.slice;
    return spec.largeRecords === true && payloadEnd - payloadStart <= limits.maxPayloadBytes;
  }

  /** Counts a stopped or passed record for the metrics. */
  private countFault(reason: string): void {
    addTo(this.slice.counters.faults, reason, 1);
  }

  /** Closes a full page and opens the next one. Returns false if the filter has used up its pages. */
  private fill(filledBy: 'count' | 'reply_bytes'): boolean {
    const { budgets } = this.slice;
    this.close({ stop: 'filled', filled_by: filledBy }, -1);
    if (this.table.countFilled(this.row) < budgets.pages) {
      this.page = this.openPage(null);
      return true;
    }
    this.change.filled_by = filledBy;
    this.leave({ stop: 'budget', budget: 'pages' });
    return false;
  }

  /** Stops before a record without counting it. A continuation will stop at the same record again. */
  private stopAt(frame: Frame, frameLocation: FrameLocation, ending: Ending): void {
    this.table.setNextOffset(this.row, frame.offset);
    this.table.setHint(this.row, frameLocation.segment, frameLocation.position);
    this.close(ending, frame.offset);
    this.leave(ending);
  }

  private classify(column: CountColumn, frame: Frame, frameLocation: FrameLocation): void {
    countRecord(this.slice, this.table, this.row, column, frame, frameLocation);
  }

  /** Writes the page. `stoppedAt` is the offset of the record that stopped it, −1 where none did. */
  private close(ending: Ending, stoppedAt: number): void {
    const { slice, change, table, row, entry } = this;
    const { spec, frontier, heldBack, counters } = slice;
    const startedAtMs = slice.clock.nowMs();
    this.endRun();
    const { stop, budget, torn_bytes: unfinishedBytes = 0, ...rest } = ending;
    const tornBytes = unfinishedBytes + table.pageTorn(row, stoppedAt >= 0 || ending.stop === 'end_of_visible');
    const last = table.pageLast(row);
    const nextScanOffset = stoppedAt >= 0 ? stoppedAt : last + 1;
    const offsets: { next_scan_offset?: number; safe_ack_offset?: number } = {};
    if (stoppedAt >= 0 || last >= 0) offsets.next_scan_offset = nextScanOffset;
    if (last >= 0 && !spec.diagnostic) offsets.safe_ack_offset = last;
    table.proveHint(row, (hint) => slice.proofOf(hint, Math.max(stoppedAt, last)));
    const continuation = buildContinuation(spec, table, row, entry, slice.signingKey);
    const logIdentity = offsets.safe_ack_offset === undefined ? undefined : logIdentityOf(spec, table, row);
    const skipped = table.pageSkipped(row);
    const torn = tornBytes === 0 ? {} : { torn_bytes: tornBytes };
    Object.assign(change, offsets, torn, { continuation });
    this.isChanged = true;
    const counts = table.pageCounts(row);
    // Columns jump over a file's batches without reading their epochs, and a wrong epoch would look like a truncation.
    const epoch = spec.segments.some(({ place }) => 'store' in place) ? -1 : slice.leaderEpoch;
    if (last >= 0) this.page!.markProgress(last, epoch, slice.budgets.replyBytes);
    const written = writePage(slice, entry, slice.frameFormat, this.page!, counts, {
      stop,
      ...rest,
      ...torn,
      ...(budget === undefined || budget === 'pages' ? {} : { budget }),
      ...offsets,
      ...identityMembers(logIdentity),
      ...(skipped === 0 ? {} : { skipped_offsets: skipped }),
      ...(frontier < 0 ? {} : { frontier }),
      ...(heldBack === undefined ? {} : { held_back: heldBack }),
      ...slice.warningsOf(change.filter),
      continuation,
    });
    table.closePage(row, offsets.next_scan_offset ?? -1);
    const end = logIdentity === undefined ? {} : { end: { offset: last, logIdentity } };
    const { examined, unvalidated, left_out: leftOut } = counts;
    const tally = { examined, ...(unvalidated && { unvalidated }), ...(leftOut && { leftOut }) };
    const delivered = counts.matched + counts.unevaluated_count;
    const { fault } = ending;
    slice.pages.push({ filter: change.filter, ...written, stop, fault, delivered, counts: tally, ...end });
    counters.stagesMs.encode += slice.clock.nowMs() - startedAtMs;
  }

  private leave(ending: Ending): void {
    const { change, slice } = this;
    this.page = null;
    this.isChanged = true;
    this.table.stop(this.row);
    change.stop = ending.stop;
    if (ending.budget !== undefined) change.budget = ending.budget;
    if (ending.fault !== undefined) change.fault = ending.fault;
    if (slice.frontier >= 0) change.frontier = slice.frontier;
    if (slice.heldBack !== undefined) change.held_back = slice.heldBack;
  }
}

/** Counts a record that each of the row's filters drops. */
export function countDropped(
  slice: Slice,
  table: ProgressTable,
  row: Row,
  reason: Reason,
  frame: Frame,
  frameLocation: FrameLocation,
): void {
  const { counters } = slice;
  const filterCount = table.filterCountOf(row);
  countRecord(slice, table, row, DROPPED, frame, frameLocation);
  table.leaveOut(row, reason);
  counters.dropped += filterCount;
  addTo(counters.faults, REASON_NAMES[reason], filterCount);
  addTo(counters.leftOut, REASON_NAMES[reason], filterCount);
}

function countRecord(
  { counters }: Slice,
  table: ProgressTable,
  row: Row,
  column: CountColumn,
  frame: Frame,
  frameLocation: FrameLocation,
): void {
  const frameBytes = frame.frameEnd - frame.frameStart;
  table.classify(row, column, 1, frameBytes, frame.offset);
  table.setHint(row, frameLocation.segment, frameLocation.position);
  const timestamp = frame.timestampHigh * 2 ** 32 + frame.timestampLow;
  table.setStamp(row, frame.offset, frameLocation.position, frameLocation.fingerprint, timestamp);
  counters.bytesExamined += frameBytes * table.filterCountOf(row);
}

/** Returns the token from which a filter resumes. If it hasn't classified a record yet, that is its original start. */
export function buildContinuation(
  spec: ScanSpec,
  table: ProgressTable,
  row: Row,
  entry: CompiledFilterEntry,
  signingKey: Uint8Array,
): string {
  if (spec.search?.resumesByOffset === true) return '';
  const start = table.continuationStart(row);
  const hint = table.hint(row);
  return writeContinuation(signingKey, bindingOf(spec, entry), {
    start,
    hint: hint.segment < 0 ? undefined : hint,
    logIdentity: logIdentityOf(spec, table, row),
  });
}

/** Returns the identity of the log as far as a filter has read it. Segments named in a request have none. */
function logIdentityOf({ log }: ScanSpec, table: ProgressTable, row: Row): string | undefined {
  if (log?.stamps === undefined) {
    const start = table.continuationStart(row);
    return log && kafkaIdentityAt(log, start.at === 'offset' ? start.offset - 1 : -1);
  }
  const stamp = table.stamp(row);
  return stamp === undefined ? undefined : identityOfStamp(stamp);
}
