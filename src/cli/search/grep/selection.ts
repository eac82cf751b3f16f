/**
 * Takes the filter's results for one input, in order. It prints or counts each match, reports each bad record, and
 * stops the input when it has enough.
 *
 * For example, with `-m 2` and the records match, bad, match, match, it prints the first, reports the second, prints
 * the third, and stops. The readers see that in `signal`.
 */
import { freeBytes } from '../../../core/free-bytes.js';
import type { Path } from '../../../core/record/path.js';
import { formatRecord, formatRow, partsToPrint } from '../../../engine/scan/lines/format-line.js';
import { isInRange, timeUsAt } from '../../../engine/scan/lines/line-time.js';
import type { CountedRun } from '../../../engine/scan/pages/plain-page.js';
import type { LinePrint, RowSpec } from '../../../engine/scan/plan/spec.js';
import { TOO_LARGE_DECODED } from '../../faults.js';
import { troubleText } from '../../input/trouble.js';
import { isTooLarge } from '../payloads.js';
import type { InputReports } from './input-reports.js';
import { noTimeText, zoneNote } from './line-times.js';
import { PrintedLines, type PrintedRecord } from './printed-lines.js';
import { faultOf, noteMissingSchema } from './record-faults.js';
import type { InputReport } from './report.js';
import type { GrepMatch, GrepResult } from './search.js';
import type { GrepRun } from './shared.js';

export class Selection {
  /** The matches after which the input ends, or Infinity. */
  readonly limit: number;
  /** Set for lines whose times are read from a field. */
  timePath: Path | undefined;
  private readonly run: GrepRun;
  private readonly reports: InputReports;
  private readonly stopping = new AbortController();
  private selected = 0;
  private hasCheckedZone = false;

  constructor(run: GrepRun, reports: InputReports) {
    this.run = run;
    this.reports = reports;
    const { filesWithMatches = false, quiet = false } = run.options;
    // With `-l` and several topics, don't stop at the first match: the other topics may have matches too.
    this.limit = reports.hasSeveralTopics && filesWithMatches && !quiet ? Infinity : run.limit;
  }

  /** The matches so far. */
  get count(): number {
    return this.selected;
  }

  /** Aborts when no more records are wanted. */
  get signal(): AbortSignal {
    return this.stopping.signal;
  }

  get isStopped(): boolean {
    return this.stopping.signal.aborted;
  }

  /** True if `-l` can't wait for the input's end, because that never comes. */
  get namesAtOnce(): boolean {
    const { filesWithMatches = false, follow = false } = this.run.options;
    return filesWithMatches && follow && this.limit === Infinity;
  }

  /** The row spec if workers may do the counting. They may not with `-m` or `--strict`, which stop at one record. */
  get countedRows(): RowSpec | undefined {
    const { options, columns, tally, limit } = this.run;
    return tally !== undefined && limit === Infinity && options.strict !== true ? columns!.spec : undefined;
  }

  /** How workers print the matches, or undefined if they must deliver them. */
  get workerPrint(): LinePrint | undefined {
    const { options, columns, tally, printer } = this.run;
    return tally === undefined && options.faults !== true ? { ...printer.print, rows: columns?.spec } : undefined;
  }

  stop(): void {
    this.stopping.abort();
  }

  /** Stops the input, and reports the error. Errors after the input was stopped, as by `-m`, are ignored. */
  async fail(thrown: unknown): Promise<void> {
    if (this.isStopped) return;
    // `troubleText` rethrows a bug. Call it before `stop()`, or the next `fail` up the stack would swallow the bug.
    const text = troubleText(thrown);
    this.stop();
    this.run.outcome.isCutShort = true;
    await this.reports.whole.trouble(text);
  }

  /** Takes matches and bad records. */
  async take(records: Iterable<GrepMatch | PrintedLines | PrintedRecord>): Promise<void> {
    const { run } = this;
    const { question, payloads, columns, tally, printer, outcome } = run;
    const { print } = printer;
    const prints = print.form !== 'nothing';
    const pages = new Set<Uint8Array>();
    for (const found of records) {
      if (this.isStopped) break;
      if (found instanceof PrintedLines) {
        if (prints) pages.add(found.pageBytes);
        found.count = Math.min(found.count, this.limit - this.selected);
        const printing = prints ? printer.lines(this.reports.whole.origin, found) : undefined;
        this.addSelected(this.reports.whole, found.count);
        if (printing !== undefined) await printing;
        continue;
      }
      if ('text' in found) {
        const ofTopic = this.reports.of(found.topic);
        printer.match(ofTopic.origin, found.partition, found.offset, found.text);
        this.addSelected(ofTopic, 1);
        continue;
      }
      const report = this.reports.of('record' in found ? found.topic : undefined);
      if (found.fault !== undefined) {
        await report.skip(found, found.fault, () => faultOf(run, found, found.fault!));
        continue;
      }
      try {
        const timeUs = this.timePath && timeUsAt((await payloads.readable(found)).json, this.timePath);
        if (this.timePath !== undefined && !(await this.isInRange(found, timeUs))) continue;
        const counted = tally && (await columns!.rowsOf(found, payloads, question.isText, timeUs));
        const row = tally ? undefined : columns && (await columns.rowOf(found, payloads, question.isText));
        if (columns !== undefined && (counted ?? row) === undefined) {
          const fault = (await payloads.decodingFault(found))!;
          await report.skip(found, fault.reason, async () => fault);
          continue;
        }
        if (prints && report.selected === 0 && columns === undefined) await noteMissingSchema(run, found, report);
        counted?.forEach((one) => tally!.add(one));
        if (prints && tally === undefined) {
          const text = row
            ? formatRow(print, row)
            : formatRecord(print, found, await payloads.decode(found, partsToPrint(print, found, payloads)));
          if ('line' in found) printer.match(report.origin, undefined, found.line, text);
          else printer.match(report.origin, found.partition ?? 0, found.record.offset, text);
        }
      } catch (thrown) {
        if (!isTooLarge(thrown)) throw thrown;
        await report.skip(found, 'too_large', async () => TOO_LARGE_DECODED);
        continue;
      }
      if (report.selected === 0 && this.namesAtOnce) printer.name(report.origin.name);
      this.addSelected(report, 1);
      if (printer.isFull) await printer.flush();
    }
    if (payloads.trouble !== undefined && !outcome.hasToldOfRegistry) {
      outcome.hasToldOfRegistry = true;
      await this.reports.whole.trouble(payloads.trouble);
    }
    await printer.flush();
    pages.forEach(freeBytes);
  }

  /** Takes the result of some lines. If they ended early, it throws the reason after it has taken the rest. */
  async takeLines(result: GrepResult): Promise<void> {
    const { found, counted = 0, runs = [], examined, unvalidated, leftOut, failure } = result;
    const { status } = this.run;
    const report = this.reports.whole;
    this.selected += counted;
    report.selected += counted;
    status.selected += counted;
    status.examined += examined;
    status.unvalidated += unvalidated;
    if (!this.isStopped) report.leaveOut(leftOut);
    for (const run of runs) this.takeRun(run);
    await this.take(found);
    if (failure !== undefined) throw failure;
  }

  /** Takes matches that a worker has counted by their rows. */
  takeRun(counted: CountedRun): void {
    const { columns, tally, status } = this.run;
    if (this.isStopped) return;
    columns!.noteRun(counted);
    tally!.addRun(counted);
    status.selected += counted.matched;
    this.selected += counted.matched;
  }

  /** Takes the final count of one topic, from a search that sent no records. */
  takeCount(topic: string | undefined, matched: number): void {
    this.reports.of(topic).selected = matched;
    this.selected += matched;
  }

  /** A line without a time may belong to the range, so it is reported as a bad record. */
  private async isInRange(found: GrepMatch, timeUs: number | undefined): Promise<boolean> {
    const { options, question, payloads, outcome } = this.run;
    const { sinceUs, untilUs } = question;
    if ((sinceUs ?? untilUs) === undefined) return true;
    if (timeUs !== undefined && !this.hasCheckedZone) {
      this.hasCheckedZone = true;
      const note = zoneNote((await payloads.readable(found)).json, this.timePath!, timeUs);
      if (note !== undefined) await this.reports.whole.say(note);
    }
    if (timeUs === undefined) {
      const { json } = await payloads.readable(found);
      const fault = { reason: 'no_time', detail: noTimeText(json, this.timePath!, options.timeField) };
      await this.reports.whole.skip(found, fault.reason, async () => fault);
    } else if (isInRange(question, timeUs)) {
      return true;
    }
    outcome.hasMatchOutOfRange = true;
    return false;
  }

  private addSelected(report: InputReport, count: number): void {
    this.run.status.selected += count;
    report.selected += count;
    this.selected += count;
    if (this.selected < this.limit) return;
    this.run.outcome.hasMetLimit = true;
    if (this.run.options.quiet === true) this.run.stopAll();
    else this.stop();
  }
}
