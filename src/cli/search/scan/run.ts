/** Runs `winnow scan`. */
import { existsSync, statSync } from 'node:fs';
import { refuse } from '../../../core/error-codes.js';
import { OFFSET_MAX } from '../../../core/limits/limits.js';
import { BYTES_PER_THREAD, SCAN_THREADS_MAX } from '../reader/limits.js';
import { defaultWorkers } from '../../../server/pool/processors.js';
import { recogniseFormat } from '../../../engine/segment/formats.js';
import { openFile } from '../../../engine/source/files/stored-file.js';
import { locateSegments, type ScanQuery } from '../../../engine/scan/plan/query.js';
import { type BrokerArgument, parseBrokerArgument } from '../../input/broker-argument.js';
import type { ClusterArguments } from '../../input/cluster-option.js';
import { type CommandOutput, countOf, EXIT_TROUBLE } from '../../command-output.js';
import { rethrowWithHints } from '../../input/file-hints.js';
import { type FilterArguments, filterOf, type GivenFilter } from '../../filter-options.js';
import type { InputSource, Records } from '../../input/list.js';
import { lineSpans } from '../reader/line-spans.js';
import { localAdviser } from '../../faults.js';
import { namedClusters } from '../../input/named-clusters.js';
import { topicOfPath } from '../../input/topic.js';
import { type CompilingEngine, type LocalDeps, withLocalEngine } from '../../local-engine.js';
import { printFilterWarnings } from '../../warnings.js';
import type { Payloads } from '../payloads.js';
import { collectHints, DOCKER_PARTS } from './hints.js';
import { PageSink, readToTheEnd } from './pages.js';
import { NdjsonPrinter, type RecordPrinter, TablePrinter } from './print.js';
import { ProgressLine } from '../progress-line.js';
import { EVERYTHING, queryOf } from '../reader/read.js';
import { scanSpans } from './spans.js';
import { schemaDepsOf } from '../../schemas-option.js';
import { type SegmentArguments, segmentOf, storeOf } from '../../input/segment-argument.js';
import { headOfFile, looksLikeText, wrappingOf } from '../../input/segment-format.js';
import { timeNotes, type UntilArgument, untilOf } from '../time-options.js';

const EXIT_MATCHED = 0;
const EXIT_NONE = 1;

/** The command's options as the command line gives them. */
export interface ScanArguments extends SegmentArguments, ClusterArguments, FilterArguments, UntilArgument {
  readonly filter?: string;
  readonly json?: boolean;
  readonly count?: boolean;
  readonly from?: string;
  readonly limit?: string;
  readonly threads?: string;
}

/** Runs the command and returns its exit code. */
export async function runScanCommand(
  files: readonly string[],
  options: ScanArguments,
  output: CommandOutput,
): Promise<number> {
  const [file = '-'] = files;
  if (options.filter === '-' && (file === '-' || files.includes('-'))) {
    refuse(
      'invalid_request',
      "Standard input can't hold both the filter and the records. Name a file for one of them.",
    );
  }
  const filter = filterOf(options.filter, options);
  const limit = options.limit === undefined ? EVERYTHING : countOf(options.limit, '--limit');
  const threads = parseThreads(options.threads);
  for (const note of timeNotes(options)) output.error(note);
  if (files.length > 1 || !isOneLog(file, options)) {
    const { scanInputs } = await import('./inputs.js');
    const queryAt = (records: Records): ScanQuery => queryFor(records, options, filter);
    return scanInputs(files, { options, filter, limit, queryAt }, output);
  }
  const broker = parseBrokerArgument(file, options);
  const query = queryFor({ place: broker ? partitionLocation(broker) : fileLocation(file, options) }, options, filter);
  const printer: RecordPrinter = options.json === true ? new NdjsonPrinter(output) : new TablePrinter(output);
  const progress = new ProgressLine(process.stderr);
  const sources =
    broker === undefined ? { stores: storeOf(file) } : { brokers: broker.brokers, registries: broker.registries };
  const deps = { ...sources, ...schemaDepsOf(options) };
  let payloads: Payloads | undefined;
  const begin = async (engine: CompilingEngine): Promise<PageSink> => {
    await printFilterWarnings(engine, filter, broker?.topic ?? topicOfPath(file), output, [query.place.broker]);
    if (options.count === true) return new PageSink(limit, undefined, progress);
    payloads = await (await import('../payloads.js')).Payloads.of(engine, filter, deps.schemas, [query.place.broker]);
    return new PageSink(limit, printer, progress, payloads);
  };
  const { report } = await read(file, query, deps, threads, begin).catch((thrown: unknown) =>
    broker === undefined ? rethrowWithHints(thrown, file, options) : Promise.reject(thrown),
  );
  progress.clear();
  report.failureText ??= payloads?.trouble;
  if (options.count === true) output.out(String(report.matched + report.unevaluated));
  for (const line of report.summaryLines(localAdviser(filter, deps))) output.error(line);
  const hints = await collectHints(file, options, query, report);
  for (const line of hints) output.error(line);
  if (report.isIncomplete || hints.includes(DOCKER_PARTS)) return EXIT_TROUBLE;
  return report.matched + report.unevaluated > 0 ? EXIT_MATCHED : EXIT_NONE;
}

/** True for a plain file and for a partition on a broker, which the workers read themselves. */
function isOneLog(file: string, options: ScanArguments): boolean {
  const broker = parseBrokerArgument(file, options);
  if (file === '-' || broker !== undefined) return broker?.partition !== undefined;
  if (!existsSync(file)) return namedClusters(options).adviceOn(file) === undefined;
  if (!statSync(file).isFile()) return false;
  const head = headOfFile(file);
  if (wrappingOf(head) !== undefined) return false;
  // Workers can't skip zero bytes before a text, or recognise a text with control characters. `scanInputs` can.
  const known = options.format ?? recogniseFormat(head);
  if (head.bytes[0] === 0) return known !== undefined && known !== 'ndjson';
  return known !== undefined || !looksLikeText(head.bytes);
}

function partitionLocation({ broker, stream, topic, partition }: BrokerArgument): InputSource {
  return { broker, source: { stream: stream!, topic: topic! }, partition_id: partition! };
}

function fileLocation(file: string, options: ScanArguments): InputSource {
  const { segment, partitionId } = segmentOf(file, options);
  return locateSegments([segment], partitionId);
}

function queryFor(records: Records, options: ScanArguments, filter: GivenFilter): ScanQuery {
  const offset = countOf(options.from ?? '0', '--from');
  const timestamp = untilOf(options);
  return {
    ...queryOf(records, { id: 'filter', ...filter }),
    start: offset === 0 ? 'first' : { offset },
    until: timestamp === undefined ? undefined : { timestamp },
  };
}

function parseThreads(option: string | undefined): number {
  if (option === undefined) return Math.min(defaultWorkers(), SCAN_THREADS_MAX);
  const threads = Number(option);
  if (/^\d+$/.test(option) && threads >= 1 && threads <= SCAN_THREADS_MAX) return threads;
  return refuse(
    'invalid_request',
    `--threads takes an integer from 1 to ${SCAN_THREADS_MAX}, not ${JSON.stringify(option)}.`,
  );
}

/**
 * Runs the scan on a local engine, into the sink that `begin` creates. An NDJSON file is split into spans (byte ranges
 * of whole lines), which up to `threadsMax` threads read.
 */
async function read(
  file: string,
  query: ScanQuery,
  deps: LocalDeps,
  threadsMax: number,
  begin: (engine: CompilingEngine) => Promise<PageSink>,
): Promise<PageSink> {
  const readOn = (
    workers: number,
    fill: (engine: CompilingEngine, sink: PageSink) => Promise<void>,
  ): Promise<PageSink> =>
    withLocalEngine({ ...deps, workers }, async (engine) => {
      const sink = await begin(engine);
      await fill(engine, sink);
      return sink;
    });
  const readWhole = (): Promise<PageSink> => readOn(1, (engine, sink) => readToTheEnd(engine, query, sink));
  const [segment] = query.place.segments ?? [];
  if (segment?.format !== 'ndjson') return readWhole();
  using source = openFile(file);
  // Spans are read with offsets from 0, so they wouldn't notice an offset above OFFSET_MAX.
  if (source.length > OFFSET_MAX - Number(segment.base_offset ?? 0)) return await readWhole();
  const threads = Math.min(threadsMax, 1 + Math.floor(source.length / BYTES_PER_THREAD));
  return await readOn(threads, (engine, sink) => scanSpans(engine, { query, spans: lineSpans(source), threads }, sink));
}
