/**
 * Takes one input of `winnow grep` from its opening to its last message. The work is done by these:
 *
 *     LineReading ─┐
 *                  ├─▶ Selection ─▶ InputReports
 *     LogReading  ─┘
 *
 * One of the two readers gets the filter's results from the engine. `Selection` prints or counts the matches.
 * `InputReports` reports what couldn't be read, and prints the totals.
 *
 * For example, `winnow grep -c 'id == 7' a.jsonl kafka://host/orders` has two inputs. The first turns out to hold lines,
 * the second is a log, and each prints its own count.
 *
 * Invariant: a small file is opened, and its first chunk filtered, while earlier inputs are still being read. But until
 * those have ended (this input's `turn`), it prints nothing and changes no shared state.
 */
import { problemOf } from '../../../core/error-codes.js';
import { hidesFields } from '../../../core/options/filter-options.js';
import { refuseEach } from '../../input/each-path.js';
import { unsealedHints } from '../../input/file-hints.js';
import { SMALL_FILE_BYTES } from '../../input/limits.js';
import type { LineChunk } from '../../input/lines.js';
import { type Input, logOf, type InputSource, type TopicInput } from '../../input/list.js';
import { type InputReader, type PlainFile, readInput } from '../../input/open.js';
import { InputReports } from './input-reports.js';
import { LineReading } from './line-reading.js';
import { LogReading } from './log-reading.js';
import { Selection } from './selection.js';
import type { GrepRun } from './shared.js';
import { missingAddress, missingComma } from './slips.js';

export class InputGrep implements InputReader {
  readonly question: InputReader['question'];
  private readonly run: GrepRun;
  private readonly input: Input | TopicInput;
  private readonly reports: InputReports;
  private readonly selection: Selection;
  private readonly lineReading: LineReading;
  private readonly logReading: LogReading;
  private turn = Promise.resolve();
  private hasTurn = false;
  private isSkipped = false;

  constructor(run: GrepRun, input: Input | TopicInput) {
    this.run = run;
    this.input = input;
    this.reports = new InputReports(run, input);
    this.selection = new Selection(run, this.reports);
    this.lineReading = new LineReading(run, this.selection, this.reports);
    this.logReading = new LogReading(run, input, this.selection, this.reports);
    const printed = run.columns?.root ?? (hidesFields(run.question.filter) ? 'objects' : undefined);
    this.question = { filter: run.payloads.filter, limits: run.payloads.limits, printed };
  }

  /** How many matches are still buffered in the merge of partitions. */
  get waiting(): number {
    return this.logReading.waiting;
  }

  /** `before` resolves once the inputs before it have ended. */
  async read(before?: Promise<void>): Promise<void> {
    const { input, selection, reports } = this;
    const { options, limit, status } = this.run;
    if (limit === 0) return;
    this.turn = Promise.resolve(before).then(() => {
      this.hasTurn = true;
      this.isSkipped = selection.isStopped;
      if (!this.isSkipped) status.begin(input);
    });
    // Avoid an unhandled rejection. An earlier input's error reaches the caller through that input's own promise.
    this.turn.catch(() => undefined);
    if (input.kind !== 'file' || input.bytes > SMALL_FILE_BYTES) await this.turn;
    if (selection.isStopped) return this.turn;
    try {
      if (input.kind === 'topic') {
        refuseEach(options);
        await this.logReading.read(input.log, options.follow === true);
      } else {
        await readInput(input, options, this, selection.signal);
      }
    } catch (thrown) {
      await this.turn;
      await selection.fail(thrown);
    }
    await this.turn;
    if (this.isSkipped) return;
    selection.stop();
    const mayBeSlip = input.kind === 'unreadable';
    const slip = mayBeSlip
      ? (missingComma(input.name, options) ?? (this.run.remote ? undefined : missingAddress(input.name)))
      : undefined;
    if (slip !== undefined) await this.note(`  ${slip}`);
    await reports.sumUp();
    if (options.quiet !== true) await reports.printTotals(selection.namesAtOnce);
  }

  stop(): void {
    this.selection.stop();
  }

  // `readInput` calls the methods below, once it knows whether a file holds lines or a log.

  lines(chunks: AsyncIterable<LineChunk>, file?: PlainFile): Promise<void> {
    return this.lineReading.read(chunks, file, this.turn);
  }

  async log(place: InputSource, { mayGrow, file }: Parameters<InputReader['log']>[1]): Promise<void> {
    const { options } = this.run;
    await this.turn;
    if (this.isSkipped) return;
    this.reports.open();
    try {
      await this.logReading.read(logOf(place), mayGrow && options.follow === true);
    } catch (thrown) {
      if (this.selection.isStopped) return;
      await this.selection.fail(thrown);
      if (file !== undefined)
        for (const hint of await unsealedHints(file, options, problemOf(thrown).position)) await this.note(hint);
    }
  }

  readonly reach = (position: number): void => {
    if (this.hasTurn) this.run.status.reachInFile(position);
  };

  async note(text: string): Promise<void> {
    await this.turn;
    if (!this.isSkipped) await this.reports.whole.say(text);
  }

  async onRecoverableError(thrown: unknown): Promise<void> {
    await this.turn;
    return this.lineReading.reportRecoverableError(thrown);
  }
}
