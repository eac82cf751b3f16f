/**
 * Runs `winnow grep`: reads the inputs one after another, or all at once with `--follow`.
 *
 * Invariant: exit code 1 means that every record of every input was evaluated. Anything skipped or cut off makes it 2.
 */
import type { Winnow } from '../../../client/winnow.js';
import { schemeOf } from '../../../config/remote-url.js';
import { refuse } from '../../../core/error-codes.js';
import { defaultWorkers } from '../../../server/pool/processors.js';
import { PATIENCE_MS } from '../../../server/pool/worker-demand.js';
import { raiseKeyMemoryForCommand } from '../../../search/latest/memory.js';
import { byteRateOf } from '../../admin/byte-rate.js';
import { countOf, EXIT_TROUBLE, STANDARD_OUTPUT } from '../../command-output.js';
import { localAdviser } from '../../faults.js';
import { FILES_AHEAD, TINY_FILE_BYTES, TINY_FILES_AHEAD } from '../../input/limits.js';
import { InputList } from '../../input/list.js';
import { brokerIn, topicOf } from '../../input/topic.js';
import { type LocalDeps, withLocalEngine } from '../../local-engine.js';
import { schemaDepsOf } from '../../schemas-option.js';
import { printFilterWarnings } from '../../warnings.js';
import { refuseSplitTopics, withTopics } from './addresses.js';
import type { GrepArguments } from './arguments.js';
import { BatchingSearch } from './batching.js';
import { columnsOf } from './columns.js';
import { InputGrep } from './input.js';
import { timePathOf } from './line-times.js';
import { notesOf } from './notes.js';
import { GrepPrinter } from './print.js';
import { isQuick, isRewritten, parseGrepQuery, refuseExpression } from './question.js';
import type { GrepInput } from './run-share.js';
import type { GrepRun } from './shared.js';
import { expressionBesideList, missingExpression, swappedAdvice } from './slips.js';
import { GrepStatus } from './status.js';
import { Tally } from './tally.js';
import { listOfFiles } from './texts.js';
import { WhySample } from './why.js';
import { Payloads } from '../payloads.js';
import { timeNotes } from '../time-options.js';
import { BYTES_PER_THREAD, BYTES_PER_THREAD_IF_QUICK, SCAN_THREADS_MAX } from '../reader/limits.js';

const WARNINGS_OUTPUT = { ...STANDARD_OUTPUT, error: (line: string) => STANDARD_OUTPUT.error(`winnow grep: ${line}`) };

/** Runs the command and returns its exit code. With `winnow`, that service reads the inputs. */
export async function runGrep(
  argument: string,
  files: readonly string[],
  options: GrepArguments,
  winnow?: Winnow,
): Promise<number> {
  const { quiet = false, filesWithMatches = false } = options;
  const listed = options.file && (await listOfFiles(options.file, files));
  const question = parseGrepQuery(argument, options, listed);
  for (const warning of question.listWarnings) WARNINGS_OUTPUT.error(warning);
  if (question.lineBreakNote !== undefined && options.messages) WARNINGS_OUTPUT.error(question.lineBreakNote);
  const swapped = question.isText ? expressionBesideList(files, options) : swappedAdvice(argument, files, options);
  if (swapped !== undefined && options.messages) WARNINGS_OUTPUT.error(swapped);
  const { filter } = question;
  for (const note of timeNotes(options)) WARNINGS_OUTPUT.error(note);
  const columns = columnsOf(options);
  const timePath = timePathOf(options);
  const most = options.maxCount === undefined ? Infinity : countOf(options.maxCount, '--max-count');
  const remote = winnow && (await (await import('../../remote/grep.js')).remoteGrep(winnow, files, question));
  const list = new InputList(remote ? [] : files, options, { takesBrokers: true });
  const { stores, registries } = list;
  const brokers = withByteRate(list.brokers, options);
  const merged = (inputs: readonly GrepInput[]): readonly GrepInput[] =>
    (options.newest ?? options.latest) === true ? list.byTopic(inputs) : inputs;
  const given = merged(list.inputs);
  if (options.latest === true) raiseKeyMemoryForCommand();
  const hasTopic = given.some(({ kind }) => kind === 'topic');
  const bytes = given.reduce((sum, input) => sum + (input.kind === 'file' ? unpackedBytesOf(input) : 0), 0);
  const bytesEach = isQuick(question) ? BYTES_PER_THREAD_IF_QUICK : BYTES_PER_THREAD;
  const wanted = hasTopic ? Infinity : 1 + Math.floor(bytes / bytesEach);
  const workers = Math.min(defaultWorkers(), SCAN_THREADS_MAX, wanted);
  const deps: LocalDeps = remote ? {} : { ...schemaDepsOf(options), registries };
  const hashes = (filter.hash ?? []).length > 0;
  let status: GrepStatus | undefined;
  // With a pipe, `winnow grep src/a.ts` is more likely a search for that name.
  const hasNoInput = files.length === 0 && (process.stdin.isTTY || schemeOf(argument) !== undefined);
  // A busy main thread would start a worker even for little work. So for such inputs, and for files whose matches are
  // printed or have their times read, go by measured progress.
  const printsFiles =
    (options.count !== true || timePath !== undefined) &&
    options.countBy === undefined &&
    !quiet &&
    !filesWithMatches &&
    given.every(({ kind }) => kind === 'file');
  const isPaced = workers === 1 && options.follow !== true && (printsFiles || given.every(keepsMainThreadBusy));
  const shareRead = (): number | undefined => (hasTopic ? status?.reached?.share : status?.shareRead);
  const outlook = hasTopic || isPaced ? { patienceMs: PATIENCE_MS.measured, shareRead } : undefined;
  return withLocalEngine({ stores, brokers, ...deps, workers, outlook, hashes }, async (engine) => {
    const payloads = await (
      remote?.payloadsOf(engine) ?? Payloads.of(engine, filter, deps.schemas, given.map(brokerIn))
    ).catch((thrown: unknown) => refuseExpression(thrown, question, options, hasNoInput));
    const inputs = remote ? merged(remote.inputs) : await Promise.all(given.map((input) => withTopics(engine, input)));
    if (options.latest === true) refuseSplitTopics(inputs.filter(({ kind }) => kind !== 'unreadable'));
    const topic = inputs.some((input) => 'topics' in input) ? undefined : topicOf(list.inputs);
    if (!remote) await printFilterWarnings(engine, filter, topic, WARNINGS_OUTPUT, given.map(brokerIn));
    // A name such as `a.json` is a valid expression, so without this hint the command would silently wait for input.
    const slip = hasNoInput ? missingExpression(filter.filter_text, options, true) : undefined;
    if (slip !== undefined) WARNINGS_OUTPUT.error(slip);
    status = new GrepStatus(process.stderr, !quiet, options.follow === true ? [] : inputs);
    status.showsUnvalidated = options.validate !== undefined;
    const run: GrepRun = {
      options,
      question,
      payloads,
      columns,
      timePath,
      status,
      workers,
      remote,
      tally: (options.countBy ?? options.every) === undefined ? undefined : new Tally(options.every !== undefined),
      search: new BatchingSearch(engine, question),
      printer: new GrepPrinter(options, payloads, status, list.namesInputs || files.length > 1, columns?.names ?? []),
      sample: new WhySample(),
      rewrittenSample: isRewritten(question) ? new WhySample() : undefined,
      advise: remote?.advise ?? localAdviser(filter, deps),
      limit: filesWithMatches || quiet ? Math.min(most, 1) : most,
      outcome: {
        hasTrouble: false,
        isCutShort: false,
        isHeldBack: false,
        hasMetLimit: false,
        hasLoss: false,
        hasMismatch: false,
        hasMatchOutOfRange: false,
        hasToldOfRegistry: false,
      },
      lastNotes: new Set(),
      searchHints: new Set(),
      hasOneInput: inputs.length === 1,
      stopAll: () => greps.forEach((one) => one.stop()),
    };
    const greps = inputs.map((input) => new InputGrep(run, input));
    status.unprinted = { tally: run.tally, waiting: () => greps.reduce((sum, one) => sum + one.waiting, 0) };
    if (options.follow === true) await Promise.all(greps.map((one) => one.read()));
    else
      await readInTurns(greps, (index) =>
        Math.max(isTinyFile(inputs[index]!) ? TINY_FILES_AHEAD : FILES_AHEAD, workers),
      );
    status.unprinted = undefined;
    if (run.tally !== undefined) await run.printer.tally(run.tally);
    await run.printer.flush();
    // With -q, one match settles it, unless a hidden record may have replaced that match.
    const isSettled = quiet && status.selected > 0 && !(options.latest === true && run.outcome.isHeldBack);
    const notes = isSettled ? [] : await notesOf(run);
    if (!quiet) for (const note of [...notes, ...run.lastNotes]) await run.printer.message(note);
    status.end(stopText(run), hasTopic || remote !== undefined);
    if (run.outcome.hasTrouble && !isSettled) return EXIT_TROUBLE;
    return status.selected > 0 ? 0 : 1;
  });
}

/** A guess. Lines of JSON pack to about an eighth. */
function unpackedBytesOf(file: { readonly kind: string; readonly name: string; readonly bytes: number }): number {
  return isCompressedFile(file) ? 8 * file.bytes : file.bytes;
}

function isCompressedFile({ kind, name }: { readonly kind: string; readonly name: string }): boolean {
  return kind === 'file' && /\.(gz|zst)$/.test(name);
}

function isTinyFile(input: GrepInput): boolean {
  return input.kind === 'file' && unpackedBytesOf(input) <= TINY_FILE_BYTES;
}

/** A guess. The main thread decompresses files, cuts JSON arrays into records, and opens each file. */
function keepsMainThreadBusy(input: GrepInput): boolean {
  return isCompressedFile(input) || isTinyFile(input) || (input.kind === 'file' && input.name.endsWith('.json'));
}

/** Begins each input once at most `aheadOf(index)` of those before it haven't ended. */
async function readInTurns(greps: readonly InputGrep[], aheadOf: (index: number) => number): Promise<void> {
  const reads: Promise<void>[] = [];
  for (const [index, one] of greps.entries()) {
    while (reads.length > aheadOf(index)) await reads.shift();
    const read = one.read(reads.at(-1));
    // Avoid an unhandled rejection. An error propagates to the later reads, so one of the awaits below throws it.
    read.catch(() => undefined);
    reads.push(read);
  }
  await reads.at(-1);
}

/** The flag takes the place of a URL's `byte_rate`. */
function withByteRate(brokers: InputList['brokers'], options: GrepArguments): InputList['brokers'] {
  const rate = byteRateOf(options.byteRate, '--byte-rate');
  if (rate === undefined) return brokers;
  const all = Object.entries(brokers);
  if (all.length === 0)
    refuse('invalid_request', '--byte-rate limits what is fetched from a broker, and no input is a topic.');
  return Object.fromEntries(all.map(([name, settings]) => [name, { ...settings, byteRate: rate ?? undefined }]));
}

function stopText({ options, question, outcome, limit }: GrepRun): string {
  if (outcome.isCutShort) return 'not all could be read';
  if (outcome.hasMetLimit || limit === 0) return 'stopped with enough matches';
  if ((question.sinceUs ?? question.untilUs) !== undefined)
    return outcome.hasLoss ? 'read what is left of the time range' : 'read the whole time range';
  return options.newest === true ? 'read back to the start' : 'read to the end';
}
