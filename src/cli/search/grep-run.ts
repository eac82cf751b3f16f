/**
 * Runs `winnow grep`: takes the inputs in turn, or all at once if it follows them.
 *
 * Invariant: exit code 1 means that every record of every input was judged. Anything skipped or cut off makes it 2.
 */
import { problemOf } from '../../core/error-codes.js';
import { BYTES_PER_THREAD, SCAN_THREADS_MAX } from './span-limits.js';
import { usableProcessors } from '../../pool/processors.js';
import type { NamedFault } from '../../core/record/fault-advice.js';
import { wasNotLookedUp } from '../../core/record/not-looked-up.js';
import type { LeftOut } from '../../wire/page.js';
import { countOf, EXIT_TROUBLE, STANDARD_OUTPUT } from '../command-output.js';
import { addLeftOut, type Adviser, leftOutLines, localAdviser, schemaText } from '../faults.js';
import { transactionNotes, unsealedHints } from '../input/file-hints.js';
import { filterOf } from '../filter-options.js';
import type { GrepArguments } from './grep-arguments.js';
import { Payloads } from './payloads.js';
import { GrepPrinter } from './grep-print.js';
import { type Findings, type Found, Search } from './grep-search.js';
import { Sample } from './grep-why.js';
import type { LineChunk } from '../input/lines.js';
import { type Input, InputList, partitionsOf, type Place } from '../input/list.js';
import { type InputReader, readInput } from '../input/open.js';
import { topicOf } from '../input/topic.js';
import { troubleText } from '../input/trouble.js';
import { withLocalEngine } from '../local-engine.js';
import { schemaDepsOf } from '../schemas-option.js';
import { figure } from '../terminal-text.js';
import { otherTextKind } from './text-kind.js';
import { untilOf } from './until-option.js';
import { warnOf } from '../warnings.js';

/** What the inputs of one run share. */
interface Run {
  readonly options: GrepArguments;
  readonly search: Search;
  readonly payloads: Payloads;
  readonly printer: GrepPrinter;
  readonly sample: Sample;
  readonly advise: Adviser;
  readonly workers: number;
  /** The most records to select from each input. */
  readonly limit: number;
  readonly totals: {
    examined: number;
    selected: number;
    troubles: number;
    isCutShort: boolean;
    hasToldOfRegistry: boolean;
  };
  stopAll(): void;
}

const WARNINGS_OUTPUT = { ...STANDARD_OUTPUT, error: (line: string) => STANDARD_OUTPUT.error(`winnow grep: ${line}`) };

/** Runs the command and returns its exit code. */
export async function runGrep(where: string, files: readonly string[], options: GrepArguments): Promise<number> {
  const filter = filterOf(undefined, { ...options, where, faultPolicy: 'pass', foreignPolicy: 'pass' });
  const question = { filter, isInverted: options.invertMatch === true, ...untilOf(options) };
  const most = options.maxCount === undefined ? Infinity : countOf(options.maxCount, '--max-count');
  const { inputs, stores, brokers, namesInputs } = new InputList(files);
  const largest = inputs.reduce((bytes, input) => Math.max(bytes, input.kind === 'file' ? input.bytes : 0), 0);
  const workers = Math.min(usableProcessors(), SCAN_THREADS_MAX, 1 + Math.floor(largest / BYTES_PER_THREAD));
  const deps = schemaDepsOf(options);
  return withLocalEngine({ stores, brokers, ...deps, workers }, async (engine) => {
    const payloads = await Payloads.of(engine, filter, deps.schemas);
    await warnOf(engine, filter, topicOf(inputs.map(({ name }) => name)), WARNINGS_OUTPUT);
    const run: Run = {
      options,
      payloads,
      workers,
      search: new Search(engine, question),
      printer: new GrepPrinter(options, payloads, namesInputs),
      sample: new Sample(),
      advise: localAdviser(filter, deps),
      limit: options.filesWithMatches === true ? Math.min(most, 1) : most,
      totals: { examined: 0, selected: 0, troubles: 0, isCutShort: false, hasToldOfRegistry: false },
      stopAll: () => greps.forEach((one) => one.stop.abort()),
    };
    const parts = await Promise.all(inputs.map((input) => partitionsOf(engine.runner, input)));
    const greps = parts.flat().map((input) => new InputGrep(run, input));
    if (options.follow === true) await Promise.all(greps.map((one) => one.read()));
    else for (const one of greps) await one.read();
    const { examined, selected, troubles, isCutShort } = run.totals;
    const why =
      selected > 0 || question.isInverted || isCutShort ? undefined : await run.sample.whyNothing(payloads, examined);
    if (why !== undefined) await run.printer.message(why);
    if (troubles > 0) return EXIT_TROUBLE;
    return selected > 0 ? 0 : 1;
  });
}

class InputGrep implements InputReader {
  readonly stop = new AbortController();
  private readonly run: Run;
  private readonly input: Input;
  private selected = 0;
  private bad = 0;
  private readonly leftOut: LeftOut = {};
  /** For each reason, the fault that the advice is about. */
  private readonly examples = new Map<string, NamedFault>();
  /** The records whose schemas were not looked up. */
  private unasked: { readonly firstOffset: number; count: number } | undefined;
  private isOpen = false;
  /** Set while the text seems to be of another kind, such as CSV. One message then stands for all its bad lines. */
  private otherKind: string | undefined;

  constructor(run: Run, input: Input) {
    this.run = run;
    this.input = input;
  }

  async read(): Promise<void> {
    const { input, stop } = this;
    const { options, printer, limit } = this.run;
    if (stop.signal.aborted || limit === 0) return;
    try {
      await readInput(input, options, this, stop.signal);
    } catch (thrown) {
      await this.fail(thrown);
    }
    stop.abort();
    const advise: Adviser = (fault) => this.run.advise(this.examples.get(fault.reason) ?? fault);
    for (const line of leftOutLines(this.leftOut, advise)) await printer.message(`${input.name}: ${line}`);
    if (this.unasked !== undefined) {
      const { count, firstOffset } = this.unasked;
      await printer.message(
        `${input.name}:   For ${figure(count)} of them the schema was not looked up. To start again at the first, run "winnow scan" with --from ${firstOffset}.`,
      );
    }
    if (options.count === true && this.isOpen) printer.count(input.name, this.selected);
    if (options.filesWithMatches === true && this.selected > 0) printer.name(input.name);
    await printer.flush();
  }

  /** Chunks are judged side by side and printed in order. Printing never waits for the next chunk to arrive. */
  async lines(chunks: AsyncIterable<LineChunk>): Promise<void> {
    const { search, sample, workers, printer } = this.run;
    if (this.isOpen) await printer.message(`${this.input.name}: the file was rotated; reading from its start`);
    this.isOpen = true;
    const printing: Promise<void>[] = [];
    let records = 0;
    try {
      for await (const chunk of chunks) {
        if (records === 0 && this.run.options.codec !== 'text') this.otherKind = otherTextKind(chunk.bytes);
        records += chunk.lines.length;
        for (let at = 0; at < chunk.lines.length && !sample.isFull; at++) {
          sample.add({ line: chunk.lines[at]!, payload: chunk.text(at) });
        }
        const judged = search.lines(chunk);
        const inTurn = Promise.allSettled([printing.at(-1), judged]).then(async () => this.take(await judged));
        printing.push(inTurn.catch((thrown: unknown) => this.fail(thrown)));
        if (printing.length > workers) await printing.shift();
        if (this.stop.signal.aborted) break;
      }
    } finally {
      await Promise.all(printing);
    }
    // A JSON array on one line is a valid record, but the objects in it were not judged.
    if (records === 1 && this.bad === 0 && this.otherKind !== undefined && this.run.payloads.expectsObjects)
      await this.report(this.otherKind);
  }

  async log(place: Place, { mayGrow, file }: Parameters<InputReader['log']>[1]): Promise<void> {
    const { search, sample, options, totals, printer } = this.run;
    const note = async (notes: Promise<string[]>): Promise<void> => {
      for (const text of await notes) await printer.message(`${this.input.name}: ${text}`);
    };
    this.isOpen = true;
    try {
      for await (const findings of search.log(place, mayGrow && options.follow === true, this.stop.signal))
        await this.take(findings);
    } catch (thrown) {
      if (this.stop.signal.aborted) return;
      await this.fail(thrown);
      if (file !== undefined) await note(unsealedHints(file, options, problemOf(thrown).position));
      return;
    }
    if (file !== undefined && place.segments?.[0]?.format === 'kafka') await note(transactionNotes(file, 0, Infinity));
    if (totals.selected === 0 && !sample.isFull) for (const found of await search.sample(place)) sample.add(found);
  }

  private async take({ found, examined, leftOut, failure }: Findings): Promise<void> {
    const { options, payloads, printer, totals, limit } = this.run;
    totals.examined += examined;
    // With -v they are printed.
    if (options.invertMatch !== true && !this.stop.signal.aborted) addLeftOut(this.leftOut, leftOut);
    for (const one of found) {
      if (this.stop.signal.aborted) break;
      if (one.fault !== undefined) {
        await this.skip(one, one.fault);
        continue;
      }
      if (options.count !== true && options.filesWithMatches !== true) await printer.record(this.input.name, one);
      totals.selected += 1;
      this.selected += 1;
      if (this.selected >= limit) this.stop.abort();
    }
    if (payloads.trouble !== undefined && !totals.hasToldOfRegistry) {
      totals.hasToldOfRegistry = true;
      await this.report(payloads.trouble);
    }
    await printer.flush();
    if (failure !== undefined) throw failure;
  }

  private async skip(found: Found, reason: string): Promise<void> {
    this.bad += 1;
    addLeftOut(this.leftOut, { [reason]: 1 });
    // The guess is only believed if the very first line is bad.
    if (this.bad === 1 && 'line' in found && found.line > 1) this.otherKind = undefined;
    if (this.otherKind !== undefined) return this.bad === 1 ? this.report(this.otherKind) : undefined;
    const fault = await this.run.payloads.faultOf(found, reason);
    if (wasNotLookedUp(fault) && 'record' in found)
      (this.unasked ??= { firstOffset: found.record.offset, count: 0 }).count += 1;
    else if (schemaText(this.examples.get(reason) ?? {}) === '') this.examples.set(reason, fault);
    await this.report(badRecordText(found, fault));
  }

  /** Ends the input. What goes wrong after it has given enough doesn't matter. */
  private async fail(thrown: unknown): Promise<void> {
    if (this.stop.signal.aborted) return;
    this.stop.abort();
    this.run.totals.isCutShort = true;
    await this.report(troubleText(thrown));
  }

  private async report(trouble: string): Promise<void> {
    const { options, totals, printer } = this.run;
    totals.troubles += 1;
    totals.isCutShort ||= options.strict === true;
    if (options.strict === true) this.run.stopAll();
    await printer.message(`${this.input.name}: ${trouble}`);
  }
}

/** Says where a bad record is and what is wrong with it: `line 3, byte 21: expected , or }`. */
function badRecordText(found: Found, fault: NamedFault): string {
  const place = 'line' in found ? `line ${found.line}` : `offset ${found.record.offset}`;
  const { reason, detail = reason } = fault;
  const text = `${place}${detail.startsWith('byte ') ? ',' : ':'} ${detail}`;
  return detail.includes(`schema ${fault.schema_id ?? fault.schema_guid}`) ? text : text + schemaText(fault);
}
