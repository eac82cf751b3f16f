/**
 * Receives the pages of `winnow scan`. It prints the records, adds up the counts and keeps the last frame.
 *
 * Invariant: the report's counts are the sums over all pages, so examined = matched + rejected + unevaluated + dropped.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { type Problem, Refusal } from '../../../core/error-codes.js';
import { brokenOf } from '../../../core/record/fault-advice.js';
import type { FilterEnd, ScanStatus } from '../../../server/run/sink.js';
import { splitDeliveredRecord } from '../../../engine/scan/describe/record-decoder.js';
import { type PlainPage, recordsOf } from '../../../engine/scan/pages/plain-page.js';
import type { ScanQuery } from '../../../engine/scan/plan/query.js';
import { POLL_MS, TRANSACTION_WAIT_MS } from '../../../search/limits.js';
import type { LeftOut } from '../../../api/page.js';
import {
  addLeftOut,
  type Adviser,
  leftOutLines,
  schemaText,
  SERVICE_ADVISER,
  tornText,
  withAdvice,
} from '../../faults.js';
import type { LocalEngine } from '../../local-engine.js';
import { EVERYTHING, NORMAL_STOPS, readAll, type ReadSink } from '../reader/read.js';
import type { Found, Payloads } from '../payloads.js';
import type { Decodings, RecordPrinter } from './print.js';
import type { ProgressLine } from '../progress-line.js';
import { figure } from '../../terminal-text.js';

/** The totals of one filter's scan over all requests. */
export class ScanReport {
  examined = 0;
  matched = 0;
  rejected = 0;
  unevaluated = 0;
  dropped = 0;
  readonly leftOut: LeftOut = {};
  unvalidated = 0;
  examinedBytes = 0;
  nextScanOffset: number | undefined;
  tornBytes = 0;
  /** The offsets that were deleted before they were read. */
  deleted = 0;
  /** Why the scan failed. Undefined if it reached the end or `--limit`. */
  failureText: string | undefined;
  /** The record that stopped the filter, if any. */
  fault: FilterEnd['fault'];
  /** Byte position of the damage that ended the scan, if any. */
  damagePosition: number | undefined;

  /** True if matches may be missing. */
  get isIncomplete(): boolean {
    return this.failureText !== undefined || this.deleted > 0;
  }

  /** Returns the summary. Its first line accounts for every examined record. */
  summaryLines(advise: Adviser = SERVICE_ADVISER): string[] {
    const lines = [
      `examined ${figure(this.examined)} = ${figure(this.matched)} matched + ${figure(this.rejected)} rejected + ` +
        `${figure(this.unevaluated)} unevaluated + ${figure(this.dropped)} dropped, ` +
        bytesText(this.examinedBytes) +
        (this.nextScanOffset === undefined ? '' : `, next offset ${this.nextScanOffset}`),
      ...leftOutLines(this.leftOut, advise),
    ];
    if (this.dropped > 0)
      lines.push('  With the fault policy stop, the scan says what is wrong with the first dropped record.');
    // Only with `validate: candidates` can a malformed record count as rejected instead of dropped.
    if (brokenOf(this.leftOut) > this.dropped)
      lines.push('  The codec may be wrong. With --validate all and the fault policy stop, the scan says why.');
    if (this.unvalidated > 0) lines.push(`${figure(this.unvalidated)} of the rejected records were not validated`);
    if (this.tornBytes > 0) lines.push(tornText(this.tornBytes));
    if (this.deleted > 0) lines.push(`${figure(this.deleted)} offsets were deleted before they were read`);
    if (this.failureText !== undefined) lines.push(withAdvice(this.failureText, this.fault, advise));
    return lines;
  }
}

/**
 * Reads until the records end, the scan fails or `--limit` is reached. A `Refusal` is thrown only if no record was
 * examined yet. A later one goes into the report.
 */
export async function readToTheEnd(engine: LocalEngine, query: ScanQuery, sink: PageSink): Promise<void> {
  try {
    if (sink.left === 0) return;
    await readVisible(engine, query, sink);
    const { last, left } = sink;
    if (last?.stop !== 'until' || left === 0) return;
    const { findLateMatch } = await import('./late-match.js');
    sink.report.failureText = await findLateMatch(engine, query, last.next_scan_offset);
  } catch (thrown) {
    // A scan takes several requests. Report an error the same way at the start of a later request as in its middle.
    if (!(thrown instanceof Refusal) || sink.report.examined === 0) throw thrown;
    sink.fail(thrown.problem);
  } finally {
    await sink.drained();
  }
}

/** When the command stops waiting for open transactions. All its inputs share one wait. */
let transactionDeadlineAtMs: number | undefined;

/** Reads on while an open transaction hides records, but waits only for those that it hid at first. */
async function readVisible(engine: LocalEngine, query: ScanQuery, sink: PageSink): Promise<void> {
  for (let hiddenEnd: number | undefined; ; await pause(POLL_MS)) {
    const { end, failure } = await readAll(engine, query, sink);
    if (failure !== undefined) return sink.fail(failure.problem);
    sink.end(end!);
    const { stop, frontier = -1, held_back: heldBack = 0, continuation } = end!;
    hiddenEnd ??= frontier + 1 + heldBack;
    if (stop !== 'end_of_visible' || sink.left === 0 || frontier + 1 >= hiddenEnd) return;
    transactionDeadlineAtMs ??= engine.clock.nowMs() + TRANSACTION_WAIT_MS;
    if (engine.clock.nowMs() >= transactionDeadlineAtMs)
      return sink.fail({ detail: `an open transaction hides the records from offset ${frontier + 1} on` });
    query = { ...query, filters: [{ ...query.filters[0]!, start: { continue: continuation } }] };
  }
}

export class PageSink implements ReadSink {
  readonly report = new ScanReport();
  /** How the last response ended for the filter; undefined after an error frame. */
  last: FilterEnd | undefined;
  readonly wantsWholePages: boolean;
  /** Records that may still be delivered. */
  left: number;
  private readonly printer: RecordPrinter | undefined;
  private readonly progressLine: ProgressLine;
  private readonly payloads: Payloads | undefined;
  private readonly broker: string | undefined;
  /** Set while records wait to be printed. Decoding them may need a schema from the registry. */
  private printing: Promise<void> | undefined;
  /** Totals of the earlier responses. A progress frame counts only from the start of its own response. */
  private before = { examined: 0, matched: 0, bytes: 0 };

  /** Delivers at most `limit` records; without a printer it only counts. Without `payloads` it decodes nothing. */
  constructor(
    limit: number,
    printer: RecordPrinter | undefined,
    progressLine: ProgressLine,
    payloads?: Payloads,
    broker?: string,
  ) {
    this.broker = broker;
    this.payloads = payloads;
    this.wantsWholePages = limit !== EVERYTHING;
    this.left = limit;
    this.printer = printer;
    this.progressLine = progressLine;
  }

  get onlyCounts(): boolean {
    return this.printer === undefined;
  }

  begin(): void {
    const { examined, matched, examinedBytes } = this.report;
    this.before = { examined, matched, bytes: examinedBytes };
  }

  page(page: PlainPage): void {
    this.add(page, 0);
  }

  /** Counts and prints a page, with `shift` added to its offsets. */
  add(page: PlainPage, shift: number): void {
    const { report } = this;
    report.examined += page.examined;
    report.matched += page.matched;
    report.rejected += page.rejected;
    report.unevaluated += page.unevaluated_count;
    report.dropped += page.dropped;
    addLeftOut(report.leftOut, page.left_out);
    report.unvalidated += page.unvalidated ?? 0;
    report.examinedBytes += page.examined_bytes;
    if (page.next_scan_offset !== undefined) report.nextScanOffset = page.next_scan_offset + shift;
    report.tornBytes += page.torn_bytes ?? 0;
    report.deleted += page.skipped_offsets ?? 0;
    this.left -= page.matched + page.unevaluated_count;
    const printing = this.print(page, shift, this.printing).then(() => {
      if (this.printing === printing) this.printing = undefined;
    });
    this.printing = printing;
  }

  private async print(page: PlainPage, shift: number, earlier: Promise<void> | undefined): Promise<void> {
    const { printer, payloads, broker, report } = this;
    await earlier;
    for (const delivered of printer === undefined ? [] : recordsOf(page)) {
      const found = splitDeliveredRecord({ ...delivered, offset: delivered.offset + shift });
      const decodings = payloads && (await decodingsOf({ ...found, broker }, payloads));
      this.progressLine.clear();
      printer!.print(found, delivered.fault, decodings);
    }
    this.progressLine.show(report.examined, report.matched, report.examinedBytes);
  }

  progress({ recordsScanned: records, bytesScanned: bytes, filters }: ScanStatus): void {
    const { before } = this;
    this.progressLine.show(
      before.examined + records,
      before.matched + filters[0]!.totals.matched,
      before.bytes + bytes,
    );
  }

  end(last: FilterEnd): void {
    this.last = last;
    if (!NORMAL_STOPS.includes(last.stop)) {
      const { offset, reason } = last.fault ?? {};
      const place = offset === undefined ? '' : ` at offset ${offset}`;
      this.report.failureText = `stopped: ${reason ?? last.stop}${place}${schemaText(last.fault ?? {})}`;
      this.report.fault = last.fault;
    }
  }

  fail(problem: Pick<Problem, 'detail' | 'position'>): void {
    this.last = undefined;
    this.report.failureText = problem.detail;
    this.report.damagePosition = problem.position;
  }

  get isDrained(): boolean {
    return this.printing === undefined && !process.stdout.writableNeedDrain;
  }

  async drained(): Promise<void> {
    await this.printing;
    if (process.stdout.writableNeedDrain) await new Promise((resolve) => process.stdout.once('drain', resolve));
  }
}

async function decodingsOf(found: Found, payloads: Payloads): Promise<Decodings> {
  const key = await payloads.decodedKey(found);
  if (payloads.isPlain(found)) return { key };
  const { json, isPlain, names } = await payloads.readable(found);
  return { key, names, payload: isPlain ? undefined : json };
}

/** Formats a size in KiB, or in MiB from 1 MiB on. */
function bytesText(bytes: number): string {
  const kib = bytes / 1024;
  return kib < 1024 ? `${kib.toFixed(1)} KiB` : `${(kib / 1024).toFixed(1)} MiB`;
}
