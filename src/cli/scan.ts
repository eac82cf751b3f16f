/**
 * `winnow scan FILE --filter F.json` scans a segment file, or a partition on a Kafka broker, and prints the matching
 * records and exact counts. It uses the same runner as the service and follows continuations to the end.
 *
 * Exit codes, as in grep: 0 some record matched, 1 none did, 2 the scan couldn't finish (a fault under the policy
 * `stop`, damage, an invalid filter).
 */
import type { Command } from 'commander';
import { OFFSET_MAX } from '../core/limits.js';
import { brokerOf } from './broker-argument.js';
import { type CommandOutput, countOf, EXIT_TROUBLE, guarded, STANDARD_OUTPUT } from './command-output.js';
import { rethrowWithHints, transactionNotes, unsealedHints } from './file-hints.js';
import { type FilterArguments, filterOf, filterOptions, type GivenFilter } from './filter-options.js';
import type { LocalEngine } from './local-engine.js';
import { PageSink, type ScanReport } from './scan-pages.js';
import { NdjsonPrinter, type RecordPrinter, TablePrinter } from './scan-print.js';
import { ProgressLine } from './scan-progress.js';
import { schemasOf } from './schemas-option.js';
import { type SegmentArguments, segmentCommand, segmentOf, storeOf } from './segment-argument.js';

const EXIT_MATCHED = 0;
const EXIT_NONE = 1;

/** Larger than any file: the command reads to the end, in pages and requests that stay small. */
const EVERYTHING = OFFSET_MAX;
const PAGES_PER_REQUEST = 1_000;
const RECORDS_PER_PAGE = 1_000;
const REQUEST_MS = 60_000;

/** The command's options as the command line gives them. */
export interface ScanArguments extends SegmentArguments, FilterArguments {
  readonly filter: string;
  readonly json?: boolean;
  readonly count?: boolean;
  readonly from?: string;
  readonly limit?: string;
}

/** Adds the command to the program. */
export function register(program: Command): void {
  filterOptions(segmentCommand(program, 'scan'))
    .description('print the matching records of a segment file or of kafka://HOST:PORT/TOPIC/PARTITION')
    .requiredOption('--filter <file>', 'filter document (JSON), - for standard input')
    .option('--json', 'one JSON object per record instead of a table')
    .option('--count', 'print only the number of records')
    .option('--from <offset>', 'start at this offset')
    .option('--limit <count>', 'stop after this many records')
    .action(async (file: string, options: ScanArguments) => {
      process.exitCode = await guarded('scan', STANDARD_OUTPUT, () => runScanCommand(file, options, STANDARD_OUTPUT));
    });
}

/** Runs the command and returns its exit code. */
export async function runScanCommand(file: string, options: ScanArguments, output: CommandOutput): Promise<number> {
  const filter = filterOf(options.filter, options);
  const limit = options.limit === undefined ? EVERYTHING : countOf(options.limit, '--limit');
  const broker = brokerOf(file);
  const request = requestFor(broker?.request ?? fileRequest(file, options), options, filter);
  const printer: RecordPrinter = options.json === true ? new NdjsonPrinter(output) : new TablePrinter(output);
  const progress = new ProgressLine(process.stderr);
  const { withLocalEngine } = await import('./local-engine.js');
  const sources = broker === undefined ? { stores: storeOf(file) } : { brokers: broker.brokers };
  const report = await withLocalEngine({ ...sources, schemas: schemasOf(options) }, (engine) =>
    readToTheEnd(engine, request, limit, options.count === true ? undefined : printer, progress),
  ).catch((thrown: unknown) =>
    broker === undefined ? rethrowWithHints(thrown, file, options) : Promise.reject(thrown),
  );
  progress.clear();
  if (options.count === true) output.out(String(report.matched + report.unevaluated));
  for (const line of report.summaryLines()) output.error(line);
  for (const line of await hintsFor(file, options, request, report)) output.error(line);
  if (report.trouble !== undefined) return EXIT_TROUBLE;
  return report.matched + report.unevaluated > 0 ? EXIT_MATCHED : EXIT_NONE;
}

type ScanInput = Parameters<LocalEngine['runner']['prepare']>[0]['request'];

/** The request members that name the source. */
type Place = Pick<ScanInput, 'source' | 'partition_id' | 'segments' | 'broker'>;

/** Returns the hints that apply to a finished scan of a file. A scan of a broker needs none. */
async function hintsFor(
  file: string,
  options: ScanArguments,
  request: ScanInput,
  report: ScanReport,
): Promise<string[]> {
  const [segment] = request.segments ?? [];
  if (segment === undefined) return [];
  const hints = await unsealedHints(file, options, report.damagePosition);
  if (segment.format !== 'kafka') return hints;
  return [...hints, ...(await transactionNotes(file, Number(options.from ?? 0), report.nextScanOffset ?? 0))];
}

function fileRequest(file: string, options: ScanArguments): Place {
  const { segment, partitionId } = segmentOf(file, options);
  return { source: { stream: 'file', topic: 'file' }, partition_id: partitionId, segments: [segment] };
}

function requestFor(place: Place, options: ScanArguments, filter: GivenFilter): ScanInput {
  return {
    v: 1,
    ...place,
    filters: [{ id: 'filter', ...filter }],
    start: options.from === undefined ? 'first' : { offset: countOf(options.from, '--from') },
    count: RECORDS_PER_PAGE,
    max_reply_bytes: EVERYTHING,
    large_records: true,
    max_examined: EVERYTHING,
    max_examined_bytes: EVERYTHING,
    deadline_ms: REQUEST_MS,
    pages: PAGES_PER_REQUEST,
  };
}

/** These stops end only one response. The scan continues with another request. */
const GOES_ON: readonly string[] = ['filled', 'budget', 'deadline'];

async function readToTheEnd(
  { runner, clock }: LocalEngine,
  request: ScanInput,
  limit: number,
  printer: RecordPrinter | undefined,
  progress: ProgressLine,
): Promise<ScanReport> {
  const { signal } = new AbortController();
  const sink = new PageSink(limit, printer, progress);
  let start = request.start!;
  for (;;) {
    const slot = await runner.admit('cli', clock.nowMs(), signal);
    if (slot === null) return sink.report;
    try {
      // Ask for no more records than may still be delivered, so that `--limit` is met exactly.
      const pages = Math.min(PAGES_PER_REQUEST, Math.max(1, Math.floor(sink.left / RECORDS_PER_PAGE)));
      const order = {
        slot,
        request: { ...request, start, pages, count: Math.min(RECORDS_PER_PAGE, Math.max(1, sink.left)) },
        requestId: 'cli',
        encoding: 'json' as const,
        framed: true,
        wantsWholePages: limit !== EVERYTHING,
      };
      await runner.scan(await runner.prepare(order, signal), sink, signal);
    } finally {
      slot.release();
    }
    const { last } = sink;
    if (last === undefined || !GOES_ON.includes(last.stop) || sink.left === 0) return sink.report;
    start = { continue: last.continuation };
  }
}
