/**
 * Searches a Kafka or Iggy log for `winnow grep`, and dispatches the events of the search.
 *
 * For example, `records` go to the selection, `progress` to the status line, and the `problem` of a partition that
 * can't be read to the report of its topic.
 */
import { randomUUID } from 'node:crypto';
import { Refusal, refuse } from '../../../core/error-codes.js';
import type { CountedRun } from '../../../engine/scan/pages/plain-page.js';
import { PLAIN_HEADER_BYTES } from '../../../engine/segment/plain-frame.js';
import { Outage } from '../../../search/outage.js';
import { KEY_ENCODING } from '../../../search/by-key/choice-warnings.js';
import { type FoundRecord, needsHiddenRecords } from '../../../search/query.js';
import type { SearchEnd, SearchEvent, SearchProblem, SearchQuery, SearchStatus } from '../../../search/query.js';
import { tornText } from '../../faults.js';
import type { Input, TopicInput } from '../../input/list.js';
import type { InputReports } from './input-reports.js';
import { prepareHints } from './log-hints.js';
import { exampleIn } from './sampling.js';
import { reconnectTimeoutMsOf, waitingText } from './reconnect.js';
import { noteMisses } from './notes.js';
import type { PrintedRecord } from './printed-lines.js';
import { foundOf, type GrepLog, type GrepMatch, refuseEarly } from './search.js';
import type { Selection } from './selection.js';
import type { GrepRun } from './shared.js';
import { slowSearchNote } from './slow-search.js';

/** What one search has added to the status line, which sums up all inputs. */
type Shown = Record<'examined' | 'selected' | 'unvalidated', number>;

const NOTHING_SHOWN: Shown = { examined: 0, selected: 0, unvalidated: 0 };

const OWN_TIMES =
  '--time-field is for lines, and a Kafka or Iggy log has its own times. Leave it out, or test timestamp(FIELD) in the expression.';

export class LogReading {
  private readonly run: GrepRun;
  private readonly input: Input | TopicInput;
  private readonly selection: Selection;
  private readonly reports: InputReports;
  /** Which topics and records are read, and from which end. */
  private readonly scope: Pick<SearchQuery, 'topics' | 'order' | 'latest'>;
  private readonly outage: Outage;
  private readonly printedNotes = new Set<string>();
  private shown = NOTHING_SHOWN;
  /** As of the latest progress event: the matches that were selected, plus those still buffered in the merge. */
  private found = 0;

  constructor(run: GrepRun, input: Input | TopicInput, selection: Selection, reports: InputReports) {
    this.run = run;
    this.input = input;
    this.selection = selection;
    this.reports = reports;
    const timeoutMs = reconnectTimeoutMsOf(run.options);
    this.outage = new Outage(timeoutMs, (problem) => run.printer.message(waitingText(problem, timeoutMs)));
    const topics = input.kind === 'topic' ? input.topics : undefined;
    this.scope = { topics, order: run.options.newest === true ? 'newest' : 'oldest', latest: run.options.latest };
  }

  /** How many matches are still buffered in the merge of partitions. */
  get waiting(): number {
    return Math.max(this.found - this.selection.count, 0);
  }

  async read(log: GrepLog, follow: boolean): Promise<void> {
    const { run, selection } = this;
    const { options, columns } = run;
    const lacksExample = selection.countedRows !== undefined && columns!.example === undefined;
    const listsTopics = options.filesWithMatches === true && selection.limit === Infinity && !follow;
    try {
      const end = await this.search(log, follow, options.count === true || listsTopics);
      // These hints take a second search, which a service would audit as records that the user has seen.
      if (!run.remote) await prepareHints(run, this.reports, log, end);
      for (const { reason, hint } of end.warnings ?? [])
        if (!this.printedNotes.has(hint)) (reason === 'no_record_fits' ? run.searchHints : run.lastNotes).add(hint);
    } finally {
      this.found = 0;
      if (lacksExample && selection.count > 0 && columns!.hasUnseen)
        columns!.example = run.remote ? 'null' : await exampleIn(run, log, this.scope, selection.signal);
    }
  }

  /**
   * With `countsOnly`, as for `-c`, the search sends no records. If it meets a bad one, it starts again with records,
   * because the message about a bad record needs its payload.
   */
  private async search(log: GrepLog, follow: boolean, countsOnly: boolean): Promise<SearchEnd> {
    const { selection, reports } = this;
    const { search, remote, options } = this.run;
    if (options.skipPrefix === true) await reports.whole.say('--skip-prefix has no effect on a Kafka or Iggy log');
    if (options.timeField !== undefined) refuse('invalid_request', OWN_TIMES);
    const rows = selection.countedRows;
    const countBy = rows && { rows, take: (run: CountedRun) => selection.takeRun(run) };
    const limit = selection.limit === Infinity ? undefined : selection.limit;
    const query = { ...this.scope, follow, countsOnly, countBy, limit, outage: this.outage };
    this.shown = NOTHING_SHOWN;
    const { signal } = selection;
    // Ask for no hints when searching several topics, because it is normal that some of them lack a field.
    const wantsHints = this.scope.topics === undefined ? { sampleId: randomUUID() } : undefined;
    const print = selection.workerPrint;
    // The messages about paths rely on the first matches of a worker's slice, which `--newest -m` may never get to.
    const mayPrint = print !== undefined && print.form !== 'nothing' && !(options.newest === true && print.rows);
    const lines = mayPrint ? { isAvro: false, isLog: true, print } : undefined;
    const startedAtMs = search.engine.clock.nowMs();
    for await (const event of remote?.log(this.run, log, query, signal) ??
      search.log(log, { ...query, lines, wantsHints }, signal)) {
      if ('heldBack' in event) await this.noteTopics(event, follow || event.kind === 'end');
      if (event.kind === 'begin') {
        reports.open();
      } else if (event.kind === 'opened') {
        reports.open(event.topics);
      } else if (event.kind === 'found') {
        await selection.take(event.found);
      } else if (event.kind === 'records') {
        await selection.take(
          event.records.map((record) => (record.isPrinted ? printedOf(record) : foundOf(record, log))),
        );
      } else if (event.kind !== 'problem') {
        this.showProgress(event, follow, countsOnly);
        if (event.kind === 'progress')
          await this.explainSlowSearch(event, log, search.engine.clock.nowMs() - startedAtMs);
        if (follow || options.strict === true) for (const report of reports.all) await report.reportGaps();
        if (event.kind === 'end') return await this.takeEnd(event, countsOnly);
      } else if (!('reason' in event)) {
        // The count of the matches before the problem needs their records too.
        if ('problem' in event && this.input.kind !== 'topic' && countsOnly) break;
        if ('problem' in event && this.input.kind !== 'topic') throw new Refusal(event.problem);
        reports.of(event.topic).gaps.push(event);
      } else {
        if (countsOnly) break;
        await selection.take([badRecordOf(event, log)]);
      }
    }
    this.forgetSearch();
    return this.search(log, follow, false);
  }

  /** Says at once why the search takes long, so that the user can stop it. */
  private async explainSlowSearch(status: SearchStatus, log: GrepLog, tookMs: number): Promise<void> {
    const { run, printedNotes } = this;
    const ofKey = (status.warnings ?? []).filter(({ reason }) => reason === KEY_ENCODING);
    for (const note of [...ofKey.map(({ hint }) => hint), slowSearchNote(run, log, status, tookMs)]) {
      if (note === undefined || printedNotes.has(note) || run.options.quiet === true) continue;
      printedNotes.add(note);
      await run.printer.message(note);
    }
  }

  private forgetSearch(): void {
    this.show(NOTHING_SHOWN);
    this.run.status.begin(this.input);
    for (const { gaps } of this.reports.all) gaps.length = 0;
  }

  /** Gives each topic its report, in the order of their names. */
  private async noteTopics(status: Pick<SearchStatus, 'topics' | 'heldBack'>, tellsHeldBack: boolean): Promise<void> {
    for (const { topic, heldBack } of status.topics ?? [{ ...status, topic: undefined }]) {
      const report = this.reports.of(topic);
      if (tellsHeldBack) await report.noteHeldBack(heldBack);
    }
  }

  private showProgress(
    event: Extract<SearchEvent, { kind: 'progress' | 'end' }>,
    follow: boolean,
    countsOnly: boolean,
  ): void {
    const { status } = this.run;
    const { examined, matched, unvalidated = 0 } = event.totals;
    // If records are sent, the selection counts them itself. So add the matches only for a search that just counts.
    this.show({ examined, unvalidated, selected: countsOnly ? matched : 0 });
    this.found = event.kind === 'progress' ? this.selection.count + event.waiting : 0;
    status.keysRead = event.kind === 'progress' ? event.keysRead : undefined;
    const share = event.kind === 'end' ? event.shareRead : event.shareExamined;
    status.reachInLog(event.reachedUs, follow ? undefined : share, this.scope.order === 'newest');
  }

  /** Replaces this search's part of the status line's sums. */
  private show(now: Shown): void {
    const { status } = this.run;
    status.examined += now.examined - this.shown.examined;
    status.selected += now.selected - this.shown.selected;
    status.unvalidated += now.unvalidated - this.shown.unvalidated;
    this.shown = now;
  }

  /** Tells each topic's report how it ended. Throws if the search was cut off. */
  private async takeEnd(end: SearchEnd, countsOnly: boolean): Promise<SearchEnd> {
    this.run.status.isNarrowed ||= end.isNarrowed === true;
    this.run.outcome.hasMetLimit ||= end.stop === 'limit';
    noteMisses(this.run, end.warnings);
    const unsure = end.partitions.filter(({ unread }) => unread !== undefined);
    for (const { topic, totals, problem, heldBack } of end.topics ?? [{ ...end, topic: undefined }]) {
      const report = this.reports.of(topic);
      report.isUnread = topic !== undefined && problem !== undefined && totals.examined === 0;
      if (countsOnly) this.selection.takeCount(topic, totals.matched);
      report.leaveOut(totals.leftOut);
      if (totals.torn_bytes !== undefined) await report.say(tornText(totals.torn_bytes));
      await report.reportGaps();
      this.run.outcome.hasTrouble ||= heldBack.length > 0 && needsHiddenRecords(end.stop, this.scope);
      await report.reportUnread(unsure.filter((one) => one.topic === topic).map(({ partition }) => partition));
    }
    // `--latest` or `--key` failed, so no record was evaluated, and a count of 0 would mislead.
    if (end.problem?.field === '/latest' || end.problem?.field === '/key') this.reports.dropCount();
    if (end.problem !== undefined) throw new Refusal(end.problem);
    if (end.stop !== 'end_of_range' && end.stop !== 'limit') refuseEarly(end.stop);
    // A service of another version may know of other reasons.
    if (end.stop === 'end_of_range' && !end.isComplete && !this.run.outcome.hasTrouble) refuseEarly('incomplete');
    return end;
  }
}

function printedOf({ topic, partition, offset, frame }: FoundRecord): PrintedRecord {
  return { topic, partition, offset, text: frame.subarray(PLAIN_HEADER_BYTES) };
}

/** A record that is too large to send has only its topic, partition and offset. */
function badRecordOf(problem: Extract<SearchProblem, { reason: string }>, log: GrepLog): GrepMatch {
  const { topic, partition, offset, record, reason } = problem;
  if (record !== undefined) return foundOf(record, log);
  return { topic, partition, record: { offset, timestamp: 0n }, payload: null, fault: reason };
}
