/**
 * Receives the pages of `winnow scan`. It prints the records, adds up the counts and keeps the last frame.
 *
 * Invariant: the report's counts are the sums over all pages, so examined = matched + rejected + unevaluated + dropped.
 */
import { type Problem, Refusal } from '../../core/error-codes.js';
import type { EndFrame, ProgressFrame } from '../../wire/frames.js';
import type { PageFrame } from '../../wire/page.js';
import type { LocalEngine } from '../local-engine.js';
import { EVERYTHING, type LiveSink, NORMAL_STOPS, parseFrame, type Reading, responses } from './responses.js';
import type { PrintedRecord, RecordPrinter } from './scan-print.js';
import type { ProgressLine } from './scan-progress.js';
import { figure, withDetail } from '../terminal-text.js';

/** The totals of one filter's scan over all requests. */
export class ScanReport {
  examined = 0;
  matched = 0;
  rejected = 0;
  unevaluated = 0;
  dropped = 0;
  examinedBytes = 0;
  nextScanOffset: number | undefined;
  tornBytes = 0;
  /** Why the scan failed. Undefined if it reached the end or `--limit`. */
  trouble: string | undefined;
  /** Byte position of the damage that ended the scan, if any. */
  damagePosition: number | undefined;

  /** Returns the summary. Its first line accounts for every examined record. */
  summaryLines(): string[] {
    const lines = [
      `examined ${figure(this.examined)} = ${figure(this.matched)} matched + ${figure(this.rejected)} rejected + ` +
        `${figure(this.unevaluated)} unevaluated + ${figure(this.dropped)} dropped, ` +
        bytesText(this.examinedBytes) +
        (this.nextScanOffset === undefined ? '' : `, next offset ${this.nextScanOffset}`),
    ];
    if (this.dropped > 0) {
      lines.push(
        'the dropped records could not be read (a JSON file needs one value per line); "winnow preview" says why',
      );
    }
    if (this.tornBytes > 0) lines.push(`the file ends in an unfinished frame of ${figure(this.tornBytes)} bytes`);
    if (this.trouble !== undefined) lines.push(this.trouble);
    return lines;
  }
}

/** One filter's entry in the end frame. */
type FilterEnd = EndFrame['filters'][number];

/** Reads until the records end, the scan fails or the sink has enough. Throws a refusal that precedes all records. */
export async function readToTheEnd(engine: LocalEngine, reading: Reading, sink: PageSink): Promise<void> {
  try {
    for await (const { ends, failure } of responses(engine, { ...reading, sink })) {
      if (failure === undefined) sink.end(ends[0]!);
      else sink.fail(failure.problem);
    }
  } catch (thrown) {
    // The report must not depend on where a request happens to begin.
    if (!(thrown instanceof Refusal) || sink.report.examined === 0) throw thrown;
    sink.fail(thrown.problem);
  }
}

export class PageSink implements LiveSink {
  readonly report = new ScanReport();
  /** How the last response ended for the filter; undefined after an error frame. */
  last: FilterEnd | undefined;
  readonly wantsWholePages: boolean;
  /** Records that may still be delivered. */
  left: number;
  private readonly printer: RecordPrinter | undefined;
  private readonly progressLine: ProgressLine;
  /** Totals of the earlier responses. Progress frames count only from the start of their own. */
  private before = { examined: 0, matched: 0, bytes: 0 };

  /** Delivers at most `limit` records; without a printer it only counts. */
  constructor(limit: number, printer: RecordPrinter | undefined, progressLine: ProgressLine) {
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

  page(frame: Uint8Array): void {
    this.add(parseFrame<PageFrame>(frame), 0);
  }

  /** Counts and prints a page, with `shift` added to its offsets. */
  add(page: PageFrame, shift: number): void {
    const { report } = this;
    report.examined += page.examined;
    report.matched += page.matched;
    report.rejected += page.rejected;
    report.unevaluated += page.unevaluated_count;
    report.dropped += page.dropped;
    report.examinedBytes += page.examined_bytes;
    if (page.next_scan_offset !== undefined) report.nextScanOffset = page.next_scan_offset + shift;
    report.tornBytes = page.torn_bytes ?? 0;
    this.left -= page.matched + page.unevaluated_count;
    const reasons = new Map(page.unevaluated.map(({ offset, reason }) => [offset, reason]));
    this.progressLine.clear();
    for (const record of (page.records ?? []) as PrintedRecord[]) {
      this.printer?.print({ ...record, offset: record.offset + shift }, reasons.get(record.offset));
    }
    this.progressLine.show(report.examined, report.matched, report.examinedBytes);
  }

  progress(frame: Uint8Array): void {
    const { records_scanned: records, bytes_scanned: bytes, filters } = parseFrame<ProgressFrame>(frame);
    const { before } = this;
    this.progressLine.show(
      before.examined + records,
      before.matched + (filters[0]?.matched ?? 0),
      before.bytes + bytes,
    );
  }

  end(last: FilterEnd): void {
    this.last = last;
    if (!NORMAL_STOPS.includes(last.stop)) {
      const { offset, reason, detail } = last.fault ?? {};
      const place = offset === undefined ? '' : ` at offset ${offset}`;
      this.report.trouble = withDetail(`stopped: ${reason ?? last.stop}${place}`, detail);
    }
  }

  fail(problem: Pick<Problem, 'detail' | 'position'>): void {
    this.last = undefined;
    this.report.trouble = problem.detail;
    this.report.damagePosition = problem.position;
  }

  get isDrained(): boolean {
    return !process.stdout.writableNeedDrain;
  }

  async drained(): Promise<void> {
    if (!this.isDrained) await new Promise((resolve) => process.stdout.once('drain', resolve));
  }
}

/** Formats a size in KiB, or in MiB from 1 MiB on. */
function bytesText(bytes: number): string {
  const kib = bytes / 1024;
  return kib < 1024 ? `${kib.toFixed(1)} KiB` : `${(kib / 1024).toFixed(1)} MiB`;
}
