/**
 * Filters an input of lines with the engine, and hands the results to the `Selection` in the order of the lines.
 *
 * Chunks are filtered in parallel. For example, if chunk 2 is done before chunk 1, it waits in `turns` until chunk 1
 * is printed. Printing never waits for the next chunk to arrive, so `tail -f | winnow grep` shows a match at once.
 */
import { refuse } from '../../../core/error-codes.js';
import { hidesFields } from '../../../core/options/filter-options.js';
import { LINE_BYTES_MAX } from '../../../engine/scan/lines/limits.js';
import { BANNER_LINES_MAX, timeUsAt } from '../../../engine/scan/lines/line-time.js';
import { HIDING_CODECS } from '../../faults.js';
import { bytesFrom, tracked } from '../../input/bytes.js';
import { withDockerLines } from '../../input/docker.js';
import { type LineChunk, type LineChunks, LINE_FEED, lineChunks } from '../../input/lines.js';
import type { PlainFile } from '../../input/open.js';
import { otherTextKind } from '../../input/text-kind.js';
import { troubleText } from '../../input/trouble.js';
import { EncodingWatch } from './encoding.js';
import type { InputReports } from './input-reports.js';
import { noTimeText, timeAdvice } from './line-times.js';
import { sampleLines } from './sampling.js';
import type { LineWork } from './search.js';
import type { Selection } from './selection.js';
import type { GrepRun } from './shared.js';
import { grepSpans, mayReadSpans } from './spans.js';

const NEWEST_NEEDS_LOG =
  '--newest needs a Kafka or Iggy log, and this input can only be read from its start. ' +
  'For its last matches, leave out --newest and -m, and add | tail -n 20.';

const NO_KEYS = 'needs the keys of a Kafka log, and this input has none.';

/** The most lines and bytes to buffer while looking for the first timestamp, past a program's startup banner. */
const BANNER_MAX = { lines: BANNER_LINES_MAX, bytes: 1024 * 1024 };

export class LineReading {
  private readonly run: GrepRun;
  private readonly selection: Selection;
  private readonly reports: InputReports;
  private readonly encoding: EncodingWatch;
  /** A promise for each chunk that is being filtered or printed, in order. Only a bug rejects one. */
  private readonly turns: Promise<void>[] = [];

  constructor(run: GrepRun, selection: Selection, reports: InputReports) {
    this.run = run;
    this.selection = selection;
    this.reports = reports;
    this.encoding = new EncodingWatch(run.question.needsUtf8, reports.whole);
  }

  /** Called again after each rotation. Until `turn` resolves (earlier inputs are done), it filters only one chunk. */
  async read(chunks: AsyncIterable<LineChunk>, file: PlainFile | undefined, turn: Promise<void>): Promise<void> {
    const { run, reports, turns } = this;
    const { options, question, columns, sample, workers, printer } = run;
    if (options.newest === true) refuse('invalid_request', NEWEST_NEEDS_LOG);
    if (options.latest === true) refuse('invalid_request', `--latest ${NO_KEYS}`);
    if (options.key !== undefined) refuse('invalid_request', `--key ${NO_KEYS}`);
    // Wait for earlier inputs if this one may add to the shared sample for hints, or print a message about times.
    if (!sample.isFull || run.timePath !== undefined) await turn;
    if (this.selection.isStopped) return;
    if (reports.isOpen)
      await printer.message(`${reports.whole.origin.name}: the file was rotated; reading from its start`);
    reports.open();
    const hasSpans =
      file !== undefined &&
      !(run.timePath !== undefined && options.faults === true) &&
      mayReadSpans(question, columns?.names);
    const timed = this.withTimes(chunks);
    let isFirst = true;
    try {
      for await (const chunk of hasSpans ? this.withSpans(timed, file) : timed) {
        if (isFirst) this.noteKind(chunk);
        isFirst = false;
        if (!sample.isFull) await sampleLines(run, chunk);
        turns.push(this.filterChunk(chunk, turns.at(-1) ?? turn));
        await turn;
        if (turns.length > workers) await turns.shift();
        if (this.selection.isStopped) break;
      }
    } finally {
      await Promise.all(turns);
    }
  }

  /** Reports a non-fatal error, after the matches that came before it have been printed. */
  async reportRecoverableError(thrown: unknown): Promise<void> {
    await this.turns.at(-1);
    if (!this.selection.isStopped) await this.reports.whole.trouble(troubleText(thrown));
  }

  /** Starts to filter the chunk at once, but hands its result to the selection only when `before` is done. */
  private async filterChunk(chunk: LineChunk, before: Promise<void> | undefined): Promise<void> {
    const { selection } = this;
    const judged = this.run.search.lines(chunk, this.run.question, this.workFor(chunk));
    await Promise.allSettled([before, judged]);
    try {
      await selection.takeLines(await judged);
      if (!selection.isStopped) await this.encoding.check(chunk);
      // Release only on success. After a failure the printer, or a worker that was given up, may still use the bytes.
      chunk.release();
    } catch (thrown) {
      await selection.fail(thrown);
    }
  }

  /**
   * Yields chunks until the sample for hints is full. Then workers read the file themselves (`spans.ts`). If they stop
   * before its end, this yields the chunks of the rest.
   */
  private async *withSpans(chunks: AsyncIterable<LineChunk>, file: PlainFile): LineChunks {
    const { run, selection } = this;
    const { clock } = run.search.engine;
    const startMs = clock.nowMs();
    for await (const chunk of chunks) {
      yield chunk;
      if (!run.sample.isFull || chunk.next === undefined || chunk.next.position >= file.source.length) continue;
      await this.turns.at(-1);
      const spanRun = { ...run, headMs: clock.nowMs() - startMs, work: () => this.workFor(chunk) };
      const rest = await grepSpans(spanRun, file, chunk.next, (lines) => selection.takeLines(lines), selection.signal);
      if (selection.isStopped) return;
      const isSealed = run.options.unsealed !== true;
      const reach = (position: number): void => run.status.reachInFile(position);
      const bytes = tracked(bytesFrom(file.source, rest.position), reach, rest.position);
      const left = lineChunks(bytes, 0, isSealed, rest);
      return yield* chunk.next.isDocker === true ? withDockerLines(left, isSealed, true) : left;
    }
  }

  /** Returns what workers do with the matches of this chunk, or of the spans that follow it. */
  private workFor(chunk: LineChunk): LineWork {
    const { options, question, columns } = this.run;
    const { timePath, countedRows, workerPrint } = this.selection;
    const isAvro = chunk.schemas !== undefined;
    const times = timePath && { path: timePath, sinceUs: question.sinceUs, untilUs: question.untilUs };
    // Stored bytes are in the chunk already, and a count without a time range needs only offsets.
    const { form, hasRaw = false } = workerPrint ?? {};
    const print = (form === 'nothing' ? times === undefined : form === 'stored' || hasRaw) ? undefined : workerPrint;
    const isWanted = (times ?? print) !== undefined && options.faults !== true;
    // A page has no room for a very long line, and the last line of an input may lack its line feed.
    const isFit = isWanted && !chunk.hasLineOver(LINE_BYTES_MAX) && (isAvro || chunk.bytes.at(-1) === LINE_FEED);
    const lines = isFit ? { isAvro, times, print } : undefined;
    // The advice about a mistyped path needs one match as its example. With `lines`, workers deliver the first one.
    const mayCount = lines !== undefined || (times === undefined && columns?.example !== undefined);
    // A worker sees the records of an Avro file as those of a log, with a partition and a schema id that are made up.
    const hasFields = !isAvro || countedRows?.fields.every(({ root }) => root === 'payload') === true;
    return { lines, countBy: mayCount && hasFields ? countedRows : undefined };
  }

  /** The first chunk shows whether the text is of another kind, such as CSV. */
  private noteKind(chunk: LineChunk): void {
    const { options, question } = this.run;
    if (chunk.next !== undefined && options.codec !== 'text')
      this.reports.whole.otherKind = otherTextKind(
        chunk.bytes,
        hidesFields(question.filter) ? HIDING_CODECS : undefined,
      );
  }

  /**
   * Yields the chunks once the first records have shown whether they have times. A pipe may first bring only a startup
   * banner, so such chunks are buffered.
   */
  private async *withTimes(chunks: AsyncIterable<LineChunk>): LineChunks {
    const { selection } = this;
    const { options, payloads, timePath } = this.run;
    if (options.timeField !== undefined) selection.timePath = timePath;
    let isKnown = timePath === undefined || selection.timePath !== undefined;
    const held: LineChunk[] = [];
    const left = { ...BANNER_MAX };
    for await (const chunk of chunks) {
      held.push(chunk);
      let example: string | undefined;
      for (let at = 0; !isKnown && at < chunk.lines.length && left.lines > 0; at++, left.lines--) {
        const { json } = await payloads.readable(chunk.record(at));
        if (json?.trimStart().startsWith('{')) example ??= json;
        isKnown = timeUsAt(json, timePath!) !== undefined;
        if (isKnown) selection.timePath = timePath;
      }
      if (!isKnown) {
        left.bytes -= chunk.bytes.length;
        const mayBeBanner = example === undefined && left.lines > 0 && left.bytes > 0;
        if (mayBeBanner) continue;
        this.refuseNoTimes(example);
      }
      yield* held.splice(0);
    }
    if (held.length > 0) this.refuseNoTimes(undefined);
  }

  /** Refuses `--since`, `--until` and `--every`. `example` is the first JSON object, if there is one. */
  private refuseNoTimes(example: string | undefined): never {
    const { options, question, timePath } = this.run;
    const json = hidesFields(question.filter) ? undefined : example;
    const lack =
      example === undefined
        ? 'the first lines are no JSON objects.'
        : `the first records have ${noTimeText(json, timePath!)}. ${timeAdvice(json)}`;
    const flag = (['since', 'until', 'every'] as const).find((name) => options[name] !== undefined);
    this.reports.dropCount();
    refuse('invalid_request', `--${flag} needs the times of the records, and ${lack}`);
  }
}
