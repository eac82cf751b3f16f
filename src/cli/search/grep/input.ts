/** Searches one input of `winnow grep`: prints its matches, and reports what can't be read. */
import { type Problem, problemOf, Refusal, refuse } from '../../../core/error-codes.js';
import { hidesFields } from '../../../core/options/filter-options.js';
import { brokenOf, type NamedFault, schemaMembers } from '../../../core/record/fault-advice.js';
import { wasNotLookedUp } from '../../../core/record/not-looked-up.js';
import { REASON_NAMES } from '../../../core/record/verdict.js';
import type { CountedRun } from '../../../scan/pages/plain-page.js';
import type { RowSpec } from '../../../scan/plan/spec.js';
import type { SearchEnd, SearchProblem, SearchQuery } from '../../../search/query.js';
import type { LeftOut } from '../../../wire/page.js';
import { addLeftOut, type Adviser, HIDING_CODECS, leftOutLines, schemaText, tornText } from '../../faults.js';
import { transactionNotes, unsealedHints } from '../../input/file-hints.js';
import { bytesFrom, tracked } from '../../input/bytes.js';
import { withDockerLines } from '../../input/docker.js';
import { refuseEach } from '../../input/each-path.js';
import { documentAdvice } from '../../input/inner-list.js';
import { type LineChunk, type LineChunks, lineChunks } from '../../input/lines.js';
import { type Input, logOf, type InputPlace, type TopicInput } from '../../input/list.js';
import { type InputReader, type PlainFile, readInput } from '../../input/open.js';
import { troubleText } from '../../input/trouble.js';
import { figure, partitionsText } from '../../terminal-text.js';
import type { Columns } from './columns.js';
import type { GrepPrinter } from './print.js';
import { forEveryRecord, timeAdvice } from './question.js';
import { type GrepResult, type GrepMatch, foundOf, type GrepLog, refuseEarly } from './search.js';
import { missingComma } from './slips.js';
import { mayReadSpans, grepSpans, type SpanRun } from './spans.js';
import type { GrepStatus } from './status.js';
import type { Tally } from './tally.js';
import type { WhySample } from './why.js';
import type { Payloads } from '../payloads.js';
import { otherTextKind } from '../../input/text-kind.js';

/** What the inputs of one run share. */
export interface GrepRun extends SpanRun {
  readonly payloads: Payloads;
  readonly columns: Columns | undefined;
  readonly tally: Tally | undefined;
  readonly printer: GrepPrinter;
  readonly status: GrepStatus;
  readonly sample: WhySample;
  /** The same records as they would be printed. Only set if they are rewritten. */
  readonly rewrittenSample: WhySample | undefined;
  readonly advise: Adviser;
  readonly outcome: Record<'hasTrouble' | 'isCutShort' | 'isHeldBack' | 'hasMetLimit' | 'hasToldOfRegistry', boolean>;
  stopAll(): void;
}

/** The bad records of one input that get a message each. More would bury the matches. */
const BAD_LISTED_MAX = 20;

const NO_WAY_BACK =
  '--newest needs a Kafka or Iggy log, and this input can only be read from its start. ' +
  'For its last matches, leave out --newest and -m, and add | tail -n 20.';

const IF_VIEW = " If this is a view, give the address of Winnow's Kafka listener.";

const ONLY_SAMPLED = 'Not all records were validated. To see what is wrong with each, give --validate all.';

/** What a search couldn't read, apart from single records. */
type Gap = Exclude<SearchProblem, { reason: string }>;

export class InputGrep implements InputReader {
  readonly stop = new AbortController();
  readonly question: InputReader['question'];
  private readonly run: GrepRun;
  private readonly input: Input | TopicInput;
  /** True if no message may come from a stored record. */
  private readonly hidesFields: boolean;
  private selected = 0;
  /** As of a search's latest progress: the matches that were selected, and those that waited for their turn. */
  private found = 0;
  private bad = 0;
  private listed = 0;
  /** True if validation found a broken record that can't match. Under `--fast` that is no bad record. */
  private hasSampledBroken = false;
  private readonly leftOut: LeftOut = {};
  /** For each reason, the fault that the advice is about. */
  private readonly examples = new Map<string, NamedFault>();
  /** The records whose schemas were not looked up. */
  private unasked: { readonly first: Extract<GrepMatch, { record: unknown }>; count: number } | undefined;
  private isOpen = false;
  /** The partitions of which it has said that an open transaction hides records. */
  private readonly heldBack = new Set<number>();
  /** Set while the text seems to be of another kind, such as CSV. One message then stands for all its bad lines. */
  private otherKind: string | undefined;
  /** The advice for a record that is too large because it holds the records. */
  private eachAdvice: string | undefined;
  /** The chunks that are being judged or printed, in order. */
  private readonly printing: Promise<void>[] = [];

  constructor(run: GrepRun, input: Input | TopicInput) {
    this.run = run;
    this.input = input;
    this.hidesFields = hidesFields(run.question.filter);
    const printed = run.columns?.root ?? (this.hidesFields ? 'objects' : undefined);
    this.question = { filter: run.payloads.filter, limits: run.payloads.limits, printed };
  }

  /** The matches that the merge of partitions still holds. */
  get waiting(): number {
    return Math.max(this.found - this.selected, 0);
  }

  async read(): Promise<void> {
    const { input, stop } = this;
    const { options, printer, limit } = this.run;
    if (stop.signal.aborted || limit === 0) return;
    this.run.status.begin(input);
    try {
      if (input.kind === 'topic') refuseEach(options);
      if (input.kind === 'topic') await this.search(input.log, options.follow === true);
      else await readInput(input, options, this, stop.signal);
    } catch (thrown) {
      await this.fail(thrown);
    }
    stop.abort();
    const slip = input.kind === 'unreadable' ? missingComma(input.name, options) : undefined;
    if (slip !== undefined) await this.say(`  ${slip}`);
    if (this.bad > this.listed && this.otherKind === undefined)
      await this.say(`and ${figure(this.bad - this.listed)} more that can't be read`);
    const advise: Adviser = (fault) => this.run.advise(this.examples.get(fault.reason) ?? fault);
    for (const line of leftOutLines(this.leftOut, advise)) await this.say(line);
    if (this.eachAdvice !== undefined) await this.say(`  ${this.eachAdvice}`);
    if (this.hasSampledBroken) await this.say(`  ${(this.bad === 0 && this.otherKind) || ONLY_SAMPLED}`);
    if (this.unasked !== undefined) {
      const { count, first } = this.unasked;
      const where = input.kind === 'topic' ? ` on partition ${first.partition}` : '';
      await this.say(
        `  For ${figure(count)} of them the schema was not looked up. To start again at the first, run "winnow scan"${where} with --from ${first.record.offset}.`,
      );
    }
    if (options.quiet === true) return;
    if (options.count === true && this.isOpen) printer.count(input.name, this.selected);
    if (options.filesWithMatches === true && this.selected > 0) printer.name(input.name);
    await printer.flush();
  }

  /** Chunks are judged side by side and printed in order. Printing never waits for the next chunk to arrive. */
  async lines(chunks: AsyncIterable<LineChunk>, file?: PlainFile): Promise<void> {
    const { options, question, columns, search, sample, workers, printer } = this.run;
    if (options.newest === true) refuse('invalid_request', NO_WAY_BACK);
    if (this.isOpen) await printer.message(`${this.input.name}: the file was rotated; reading from its start`);
    this.isOpen = true;
    const { printing } = this;
    const hasSpans = mayReadSpans(question, columns?.names);
    let isFirst = true;
    try {
      for await (const chunk of file && hasSpans ? this.withSpans(chunks, file, printing) : chunks) {
        if (isFirst) await this.beginLines(chunk);
        isFirst = false;
        if (!sample.isFull) await this.sampleLines(chunk);
        const judged = search.lines(chunk, question, this.rowsOfLines(chunk));
        const inTurn = Promise.allSettled([printing.at(-1), judged]).then(async () => this.takeChunk(await judged));
        printing.push(inTurn.catch((thrown: unknown) => this.fail(thrown)));
        if (printing.length > workers) await printing.shift();
        if (this.stop.signal.aborted) break;
      }
    } finally {
      await Promise.all(printing);
    }
  }

  readonly reach = (position: number): void => this.run.status.reachInFile(position);

  async passOver(thrown: unknown): Promise<void> {
    await this.printing.at(-1);
    if (!this.stop.signal.aborted) await this.report(troubleText(thrown));
  }

  async log(place: InputPlace, { mayGrow, file }: Parameters<InputReader['log']>[1]): Promise<void> {
    const { options } = this.run;
    this.isOpen = true;
    try {
      await this.search(logOf(place), mayGrow && options.follow === true);
    } catch (thrown) {
      if (this.stop.signal.aborted) return;
      await this.fail(thrown);
      if (file !== undefined)
        for (const hint of await unsealedHints(file, options, problemOf(thrown).position)) await this.say(hint);
      return;
    }
    if (file !== undefined && place.segments?.[0]?.format === 'kafka')
      for (const note of await transactionNotes(file, 0, Infinity)) await this.say(note);
  }

  /** Once the sample is full, workers read the rest of the file. Yields the chunks before that, and what they leave. */
  private async *withSpans(chunks: AsyncIterable<LineChunk>, file: PlainFile, printing: Promise<void>[]): LineChunks {
    const { run, stop } = this;
    const { clock } = run.search.engine;
    const startMs = clock.nowMs();
    for await (const chunk of chunks) {
      yield chunk;
      if (!run.sample.isFull || chunk.next === undefined || chunk.next.position >= file.source.length) continue;
      await printing.at(-1);
      const spanRun = { ...run, headMs: clock.nowMs() - startMs, countBy: () => this.rowsOfLines(chunk) };
      const rest = await grepSpans(spanRun, file, chunk.next, (findings) => this.takeChunk(findings), stop.signal);
      if (stop.signal.aborted) return;
      const isSealed = run.options.unsealed !== true;
      const bytes = tracked(bytesFrom(file.source, rest.position), this.reach, rest.position);
      const left = lineChunks(bytes, 0, isSealed, rest);
      return yield* chunk.next.isDocker === true ? withDockerLines(left, isSealed, true) : left;
    }
  }

  /** The rows by which workers count. `-m` and `--strict` end at a certain record, so they take each one in its turn. */
  private get countedRows(): RowSpec | undefined {
    const { options, columns, tally, limit } = this.run;
    return tally !== undefined && limit === Infinity && options.strict !== true ? columns!.spec : undefined;
  }

  /** Lines come as they are until one has given the example for advice. */
  private rowsOfLines({ schemas }: LineChunk): RowSpec | undefined {
    const rows = this.countedRows;
    if (rows === undefined || this.run.columns!.example === undefined) return undefined;
    // A worker sees the records of an Avro file as those of a log, with a partition and a schema id that are made up.
    return schemas === undefined || rows.fields.every(({ root }) => root === 'payload') ? rows : undefined;
  }

  private takeRun(counted: CountedRun): void {
    const { columns, tally, status } = this.run;
    if (this.stop.signal.aborted) return;
    columns!.noteRun(counted);
    tally!.addRun(counted);
    status.selected += counted.matched;
    this.selected += counted.matched;
  }

  /** Workers send no record that they count. So advice about a path takes a second search, up to the first row. */
  private async exampleIn(log: GrepLog): Promise<string> {
    const { search, columns, payloads, question } = this.run;
    try {
      for await (const event of search.log(log, { order: this.order }, this.stop.signal)) {
        for (const record of event.kind === 'records' ? event.records : []) {
          const decoded = await columns!.payloadOf(foundOf(record), payloads, question.isText);
          if (decoded !== undefined) return decoded.payload;
        }
      }
    } catch (thrown) {
      if (!(thrown instanceof Refusal)) throw thrown;
    }
    // The log is gone by now. The counts stand, and the message about the path has no guess.
    return 'null';
  }

  private get order(): SearchQuery['order'] {
    return this.run.options.newest === true ? 'newest' : 'oldest';
  }

  private async sampleLines(chunk: LineChunk): Promise<void> {
    const { question, search, sample, rewrittenSample } = this.run;
    for (let at = 0; at < chunk.lines.length && !sample.isFull; at++) sample.add(chunk.record(at));
    await rewrittenSample?.fill((await search.lines(chunk, forEveryRecord(question))).found);
  }

  private async sampleLog(log: GrepLog): Promise<void> {
    const { question, search, sample, rewrittenSample } = this.run;
    // `-m` may have stopped the input already, and a sample ends by itself.
    const { signal } = new AbortController();
    await sample.fill(search.sample(log, signal));
    await rewrittenSample?.fill(search.sample(log, signal, forEveryRecord(question).filter));
  }

  private async beginLines(chunk: LineChunk): Promise<void> {
    const { options, question, payloads, printer } = this.run;
    if (chunk.next !== undefined && options.codec !== 'text')
      this.otherKind = otherTextKind(chunk.bytes, this.hidesFields ? HIDING_CODECS : undefined);
    if ((question.sinceUs ?? question.untilUs) === undefined) return;
    const example = this.hidesFields ? undefined : await payloads.readable(chunk.record(0));
    const advice = timeAdvice(question, example?.json);
    if (question.sinceUs !== undefined) {
      this.isOpen = false;
      refuse('invalid_request', `--since needs the times of a Kafka or Iggy log, and this input has none. ${advice}`);
    }
    await printer.message(`${this.input.name}: --until has no effect, because this input has no times. ${advice}`);
  }

  private async takeChunk(result: GrepResult): Promise<void> {
    const { found, counted = 0, runs = [], examined, unvalidated, leftOut, failure } = result;
    const { status } = this.run;
    this.selected += counted;
    status.selected += counted;
    status.examined += examined;
    status.unvalidated += unvalidated;
    if (!this.stop.signal.aborted) this.leaveOut(leftOut);
    for (const run of runs) this.takeRun(run);
    await this.take(found);
    if (failure !== undefined) throw failure;
  }

  private async search(log: GrepLog, follow: boolean): Promise<void> {
    const { options, columns } = this.run;
    const lacksExample = this.countedRows !== undefined && columns!.example === undefined;
    try {
      await this.searchOnce(log, follow, options.count === true);
    } finally {
      this.found = 0;
      if (lacksExample && this.selected > 0 && columns!.hasUnseen) columns!.example = await this.exampleIn(log);
    }
  }

  /** `-c` asks for no records. If it meets a bad one, it starts again and asks for them, to say what is wrong. */
  private async searchOnce(log: GrepLog, follow: boolean, countsOnly: boolean): Promise<void> {
    const { search, options, status, sample, limit } = this.run;
    if (options.skipPrefix === true) await this.say('--skip-prefix has no effect on a Kafka or Iggy log');
    const { order, countedRows: rows } = this;
    const countBy = rows && { rows, take: (run: CountedRun) => this.takeRun(run) };
    const query = { order, follow, countsOnly, countBy, limit: limit === Infinity ? undefined : limit };
    const gaps: Gap[] = [];
    const counted = { examined: 0, matched: 0, unvalidated: 0 };
    for await (const event of search.log(log, query, this.stop.signal)) {
      if ('heldBack' in event && (follow || event.kind === 'end')) await this.noteHeldBack(event.heldBack);
      if (event.kind === 'begin') this.isOpen = true;
      else if (event.kind === 'records') await this.take(event.records.map(foundOf));
      else if (event.kind !== 'problem') {
        const { examined, matched, unvalidated = 0, leftOut } = event.totals;
        status.unvalidated += unvalidated - counted.unvalidated;
        status.examined += examined - counted.examined;
        if (countsOnly) status.selected += matched - counted.matched;
        Object.assign(counted, { examined, matched, unvalidated });
        this.found = event.kind === 'progress' ? this.selected + event.waiting : 0;
        const share = event.kind === 'end' ? event.shareRead : event.shareExamined;
        status.reachInLog(event.reachedUs, follow ? undefined : share, order === 'newest');
        // Otherwise they wait for the end, so that one message names them all.
        if (follow || options.strict === true) await this.reportGaps(gaps.splice(0));
        if (event.kind === 'progress') continue;
        if (countsOnly) this.selected = matched;
        this.run.outcome.hasMetLimit ||= event.stop === 'limit';
        this.leaveOut(leftOut);
        if (event.totals.torn_bytes !== undefined) await this.say(tornText(event.totals.torn_bytes));
        await this.reportGaps(gaps);
        await this.reportUnread(event);
        if (event.problem !== undefined) throw new Refusal(event.problem);
        if (event.stop !== 'end_of_range' && event.stop !== 'limit') refuseEarly(event.stop);
      } else if (!('reason' in event)) {
        if ('problem' in event && this.input.kind !== 'topic') throw new Refusal(event.problem);
        gaps.push(event);
      } else if (countsOnly) {
        status.examined -= counted.examined;
        status.selected -= counted.matched;
        status.unvalidated -= counted.unvalidated;
        status.begin(this.input);
        return this.searchOnce(log, follow, false);
      } else {
        const { partition, offset, record, reason } = event;
        // A record that is too large to send has only its place.
        const place = { partition, record: { offset, timestamp: 0n }, payload: null, fault: reason };
        await this.take([record === undefined ? place : foundOf(record)]);
      }
    }
    // The sample also shows a misspelt path in the lists, which matters most if something was printed.
    const checksPaths = this.hidesFields && options.quiet !== true;
    if ((status.selected > 0 && !checksPaths) || this.run.outcome.isCutShort) return;
    const isEmpty =
      counted.examined === 0 && (options.since ?? options.until) === undefined && this.heldBack.size === 0;
    if (isEmpty && log.broker !== undefined && options.quiet !== true)
      await this.say(`there are no records.${search.engine.runner.logs.hasStreams(log.broker) ? '' : IF_VIEW}`);
    if (!sample.isFull && counted.examined > 0) await this.sampleLog(log);
  }

  private async take(records: Iterable<GrepMatch>): Promise<void> {
    const { options, question, payloads, columns, tally, printer, status, outcome, limit } = this.run;
    const prints = options.count !== true && options.filesWithMatches !== true && options.quiet !== true;
    for (const found of records) {
      if (this.stop.signal.aborted) break;
      if (found.fault !== undefined) {
        await this.skip(found, found.fault, () => this.faultOf(found, found.fault!));
        continue;
      }
      const row = columns && (await columns.rowOf(found, payloads, question.isText));
      if (columns !== undefined && row === undefined) {
        const fault = (await this.decodingFault(found))!;
        await this.skip(found, fault.reason, async () => fault);
        continue;
      }
      if (prints && this.selected === 0 && row === undefined) await this.noteMissingSchema(found);
      if (tally !== undefined) tally.add(row!);
      const printing = prints && tally === undefined ? printer.record(this.input, found, row) : undefined;
      if (printing !== undefined) await printing;
      status.selected += 1;
      this.selected += 1;
      if (this.selected < limit) continue;
      outcome.hasMetLimit = true;
      if (options.quiet === true) this.run.stopAll();
      else this.stop.abort();
    }
    if (payloads.trouble !== undefined && !outcome.hasToldOfRegistry) {
      outcome.hasToldOfRegistry = true;
      await this.report(payloads.trouble);
    }
    await printer.flush();
  }

  private async faultOf(found: GrepMatch, reason: string): Promise<NamedFault> {
    if (!this.hidesFields) return this.run.payloads.faultOf(found, reason);
    return { reason, detail: found.payload?.length ? found.payload.toString() : undefined };
  }

  /** An expression such as `true` also selects records that don't decode. */
  private async decodingFault(found: GrepMatch): Promise<NamedFault | undefined> {
    const { decoded, name } = (await this.run.payloads.readingOf(found)).datum ?? {};
    if (decoded?.ok !== false) return undefined;
    return { reason: REASON_NAMES[decoded.reason]!, detail: decoded.detail, ...schemaMembers(name) };
  }

  private async noteMissingSchema(found: GrepMatch): Promise<void> {
    const { options, payloads, advise } = this.run;
    const fault = options.codec === undefined && !payloads.isPlain(found) && (await this.decodingFault(found));
    if (fault && schemaText(fault) !== '' && payloads.trouble === undefined)
      await this.say(`${this.placeOf(found)} is printed undecoded${schemaText(fault)}. ${advise(fault)}`);
  }

  /** With `-v`, records with a field of another type are printed. */
  private leaveOut(leftOut: LeftOut): void {
    this.hasSampledBroken ||= brokenOf(leftOut) > 0;
    // Unlike the broken records that `--fast` passes over, these may match.
    this.run.outcome.hasTrouble ||= 'packed' in leftOut;
    if (!this.run.question.isInverted) addLeftOut(this.leftOut, leftOut);
  }

  private async skip(found: GrepMatch, reason: string, explain: () => Promise<NamedFault>): Promise<void> {
    this.bad += 1;
    this.run.status.bad += 1;
    addLeftOut(this.leftOut, { [reason]: 1 });
    if (
      reason === 'too_large' &&
      'line' in found &&
      found.payload !== null &&
      this.bad <= BAD_LISTED_MAX &&
      this.run.options.each === undefined
    )
      this.eachAdvice ??= documentAdvice(found.payload);
    // The guess is only believed if the very first line is bad.
    if (this.bad === 1 && 'line' in found && found.line > 1) this.otherKind = undefined;
    if (this.otherKind !== undefined) return this.bad === 1 ? this.report(this.otherKind) : undefined;
    const isListed = this.bad <= BAD_LISTED_MAX;
    if (this.bad === BAD_LISTED_MAX + 1 && this.run.options.follow === true)
      await this.say('more bad records follow; from here on they are only counted');
    if (!isListed && reason === 'malformed' && this.examples.has(reason)) return;
    const fault = await explain();
    // A fault that an option mends, such as a missing registry, is the same for each record.
    const isRepeat =
      reason === 'malformed' && fault.detail === this.examples.get(reason)?.detail && this.run.advise(fault) !== '';
    if (wasNotLookedUp(fault) && 'record' in found) (this.unasked ??= { first: found, count: 0 }).count += 1;
    else if (schemaText(this.examples.get(reason) ?? {}) === '') this.examples.set(reason, fault);
    if (!isListed || isRepeat) return;
    this.listed += 1;
    await this.report(badRecordText(this.placeOf(found), fault));
  }

  private placeOf(found: GrepMatch): string {
    if ('line' in found) return `line ${found.line}`;
    return `${this.input.kind === 'topic' ? `partition ${found.partition}, ` : ''}offset ${found.record.offset}`;
  }

  /** Gives one message for each kind of gap. They matter even after enough matches, which may not be the first ones. */
  private async reportGaps(gaps: readonly Gap[]): Promise<void> {
    for (const kind of new Set(gaps.map(kindOf))) {
      const alike = gaps.filter((gap) => kindOf(gap) === kind);
      const [first] = alike as [Gap];
      const place = partitionsText(alike.map(({ partition }) => partition));
      const deleted = alike.reduce((sum, gap) => sum + ('deleted' in gap ? gap.deleted : 0), 0);
      const lost = `The broker deleted ${deleted} offsets${this.input.kind === 'topic' ? ` of ${place}` : ''}`;
      this.run.outcome.isCutShort = true;
      await this.report(
        'problem' in first
          ? `${place} couldn't be read to the end: ${first.problem.detail}`
          : `${lost} before they were read.`,
      );
    }
  }

  private async reportUnread({ partitions }: SearchEnd): Promise<void> {
    const unsure = partitions.filter(({ unread }) => unread !== undefined).map(({ partition }) => partition);
    if (unsure.length === 0) return;
    const place = this.input.kind === 'topic' ? ` in ${partitionsText(unsure)}` : '';
    this.run.outcome.isCutShort = true;
    await this.report(
      `Times are out of order${place}, so more records from before --until may follow where the search stopped. To be sure, add --read-to-end.`,
    );
  }

  private async noteHeldBack(partitions: readonly number[]): Promise<void> {
    const news = partitions.filter((partition) => !this.heldBack.has(partition));
    if (news.length === 0 || this.run.options.quiet === true) return;
    for (const partition of news) this.heldBack.add(partition);
    this.run.outcome.isHeldBack = true;
    await this.say(`an open transaction hides the newest records of ${partitionsText(news)}`);
  }

  /** Ends the input. What goes wrong after it has given enough doesn't matter. */
  private async fail(thrown: unknown): Promise<void> {
    if (this.stop.signal.aborted) return;
    this.stop.abort();
    this.run.outcome.isCutShort = true;
    await this.report(troubleText(thrown));
  }

  private async report(trouble: string): Promise<void> {
    const { options, outcome } = this.run;
    outcome.hasTrouble = true;
    outcome.isCutShort ||= options.strict === true;
    if (options.strict === true) this.run.stopAll();
    await this.say(trouble);
  }

  private async say(text: string): Promise<void> {
    if (this.run.options.messages) await this.run.printer.message(`${this.input.name}: ${text}`);
  }
}

function kindOf(gap: Gap): Problem['code'] | 'deleted' {
  return 'problem' in gap ? gap.problem.code : 'deleted';
}

/** Says where a bad record is and what is wrong with it: `line 3, byte 21: expected , or }`. */
function badRecordText(place: string, fault: NamedFault): string {
  const { reason, detail = reason } = fault;
  const text = `${place}${detail.startsWith('byte ') ? ',' : ':'} ${detail}`;
  return detail.includes(`schema ${fault.schema_id ?? fault.schema_guid}`) ? text : text + schemaText(fault);
}
