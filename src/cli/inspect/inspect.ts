/**
 * `winnow inspect FILE` shows what a segment file contains and where it is damaged. The file counts as sealed unless
 * `--unsealed` says that a broker is still writing to it.
 *
 * Exit codes: 0 no damage, 1 damaged, 2 unreadable file, unknown format or wrong command line.
 */
import type { Command } from 'commander';
import { problemOf } from '../../core/error-codes.js';
import { openFile } from '../../engine/source/files/stored-file.js';
import { ReadBuffer } from '../../engine/source/read-buffer.js';
import { type CommandOutput, countOf, EXIT_TROUBLE, STANDARD_OUTPUT } from '../command-output.js';
import { shown } from '../terminal-text.js';
import { type SegmentArguments, segmentCommand } from '../input/segment-argument.js';
import { formatOf } from '../input/segment-format.js';
import { segmentReportLines } from './segment-report-text.js';
import { inspectSegment, type SegmentReport } from './segment-report.js';

const EXIT_WHOLE = 0;
const EXIT_DAMAGED = 1;
const FRAMES_LISTED = '10';

/** The command's options as the command line gives them. */
export interface InspectArguments extends SegmentArguments {
  readonly frames?: string;
  readonly json?: boolean;
}

/** Adds the command to the program. */
export function register(program: Command): void {
  segmentCommand(program, 'inspect')
    .description('show frames, offsets, sizes, header keys and damage of a segment file')
    .option('--frames <count>', 'number of frames to list, from the first', FRAMES_LISTED)
    .option('--json', 'print the report as one JSON object')
    .action((file: string, options: InspectArguments) => {
      process.exitCode = runInspect(file, options, STANDARD_OUTPUT);
    });
}

/** Runs the command and returns its exit code. */
export function runInspect(file: string, options: InspectArguments, output: CommandOutput): number {
  let report: SegmentReport;
  try {
    report = reportOf(file, options);
  } catch (thrown) {
    const problem = problemOf(thrown);
    if (problem.code === 'backend') throw thrown;
    const name = problem.detail.startsWith(`${file}: `) ? '' : `${file}: `;
    output.error(`winnow inspect: ${shown(name + problem.detail)}`);
    return EXIT_TROUBLE;
  }
  if (options.json === true) output.out(JSON.stringify({ file, ...report }));
  else for (const line of [`${'file'.padEnd(14)}${shown(file)}`, ...segmentReportLines(report)]) output.out(line);
  return report.damage === undefined ? EXIT_WHOLE : EXIT_DAMAGED;
}

function reportOf(file: string, options: InspectArguments): SegmentReport {
  const framesListed = countOf(options.frames ?? FRAMES_LISTED, '--frames');
  const baseOffset = countOf(options.baseOffset ?? '0', '--base-offset');
  using source = openFile(file);
  return inspectSegment(source, new ReadBuffer(), {
    format: formatOf(file, source, options.format),
    baseOffset,
    sealed: options.unsealed !== true,
    verifyChecksums: options.verify !== false,
    mayLackChecksums: options.verify === undefined,
    framesListed,
  });
}
