/** Runs `winnow scan` over the inputs of `winnow grep`: several files, folders, pipes and compressed files. */
import { locateSegments, type ScanQuery } from '../../../engine/scan/plan/query.js';
import { type CommandOutput, EXIT_TROUBLE } from '../../command-output.js';
import { localAdviser } from '../../faults.js';
import type { FilterArguments, GivenFilter } from '../../filter-options.js';
import type { ClusterArguments } from '../../input/cluster-option.js';
import { isDockerLog, PART_BYTES } from '../../input/docker.js';
import { type Input, InputList, partitionsOf, type Records } from '../../input/list.js';
import { type InputReader, readInput } from '../../input/open.js';
import { brokerIn, topicOf } from '../../input/topic.js';
import { troubleText } from '../../input/trouble.js';
import { type LocalEngine, withLocalEngine } from '../../local-engine.js';
import { Payloads } from '../payloads.js';
import { DOCKER_PARTS, collectHints } from './hints.js';
import { PageSink, readToTheEnd } from './pages.js';
import { NdjsonPrinter, TablePrinter } from './print.js';
import { ProgressLine } from '../progress-line.js';
import { readOnce } from '../reader/read.js';
import { schemaDepsOf } from '../../schemas-option.js';
import type { SegmentArguments } from '../../input/segment-argument.js';
import { shown } from '../../terminal-text.js';
import { textKindForScan } from '../../input/text-kind.js';
import { printFilterWarnings } from '../../warnings.js';

export interface InputsScan {
  readonly options: SegmentArguments &
    ClusterArguments &
    FilterArguments & { readonly json?: boolean; readonly count?: boolean };
  readonly filter: GivenFilter;
  /** The maximum number of records to deliver, over all inputs together. */
  readonly limit: number;
  readonly queryAt: (records: Records) => ScanQuery;
}

/** Scans the inputs in turn. Each has its own offsets and summary. Returns the exit code. */
export async function scanInputs(files: readonly string[], scan: InputsScan, output: CommandOutput): Promise<number> {
  const { options, filter, limit } = scan;
  const { inputs, stores, brokers, registries, namesInputs } = new InputList(files, options);
  const deps = { ...schemaDepsOf(options), registries };
  return withLocalEngine({ stores, brokers, ...deps }, async (engine) => {
    const names = inputs.map(brokerIn);
    // Scan an empty list of segments first, so that an invalid filter is rejected even if no input has a record.
    const nothing = scan.queryAt({ place: locateSegments([]) });
    await readOnce(engine, { ...nothing, registry: names[0] }, { page: () => undefined });
    await printFilterWarnings(engine, filter, topicOf(inputs), output, names);
    const payloads = await Payloads.of(engine, filter, deps.schemas, names);
    let left = limit;
    let hasTrouble = false;
    const parts = await Promise.all(inputs.map((input) => partitionsOf(engine, input)));
    for (const input of parts.flat()) {
      if (left === 0) break;
      const name = namesInputs || inputs[0]!.kind === 'topic' ? input.name : undefined;
      const printer = options.json === true ? new NdjsonPrinter(output, name) : new TablePrinter(output, name);
      const progress = new ProgressLine(process.stderr);
      const sink = new PageSink(
        left,
        options.count === true ? undefined : printer,
        progress,
        payloads,
        brokerIn(input),
      );
      const hints = await scanInput(engine, input, scan, sink);
      progress.clear();
      for (const line of [...sink.report.summaryLines(localAdviser(filter, deps)), ...hints])
        output.error(name === undefined ? line : `${shown(name)}: ${line}`);
      left = sink.left;
      hasTrouble ||= sink.report.isIncomplete || hints.includes(DOCKER_PARTS);
    }
    if (options.count === true) output.out(String(limit - left));
    if (payloads.trouble !== undefined) output.error(payloads.trouble);
    if (hasTrouble || payloads.trouble !== undefined) return EXIT_TROUBLE;
    return left < limit ? 0 : 1;
  });
}

/** Returns the hints to print after the summary. */
async function scanInput(
  engine: LocalEngine,
  input: Input,
  { options, queryAt }: InputsScan,
  sink: PageSink,
): Promise<string[]> {
  const hints: string[] = [];
  const reader: InputReader = {
    keepsLines: true,
    note: (text) => void hints.push(text),
    async lines(chunks) {
      let isDocker: boolean | undefined;
      for await (const chunk of chunks) {
        isDocker ??= isDockerLog(chunk.bytes);
        if (isDocker && chunk.hasLineOver(PART_BYTES) && !hints.includes(DOCKER_PARTS)) hints.push(DOCKER_PARTS);
        await readToTheEnd(engine, queryAt(chunk), sink);
        const offset = sink.last?.fault?.offset;
        if (offset !== undefined) {
          const line = chunk.lines[offset - chunk.firstOffset];
          hints.push(
            (line === 1 && options.codec !== 'text' ? textKindForScan(chunk.bytes) : undefined) ?? `  in line ${line}`,
          );
        }
        if (sink.left === 0 || sink.report.failureText !== undefined) return;
        await sink.drained();
        chunk.release();
      }
    },
    async log(place, { file }) {
      const query = queryAt({ place });
      await readToTheEnd(engine, query, sink);
      if (file !== undefined) hints.push(...(await collectHints(file, options, query, sink.report)));
    },
  };
  const stop = new AbortController();
  try {
    await readInput(input, options, reader, stop.signal);
  } catch (thrown) {
    sink.fail({ detail: troubleText(thrown) });
  } finally {
    stop.abort();
  }
  return hints;
}
