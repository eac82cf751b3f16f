/**
 * `winnow diff INPUT… --where A --with-where B` shows the records that only one of two filters delivers. It uses the
 * same runner as the service.
 *
 * Exit codes, as in diff: 0 both deliver the same records, 1 they differ, 2 the comparison couldn't finish (a fault
 * under the policy `stop`, damage, an input or partition that can't be read, an invalid filter).
 */
import type { Command } from 'commander';
import { refuse } from '../../core/error-codes.js';
import type { DiffReply } from '../../api/preview.js';
import { type CommandOutput, EXIT_TROUBLE, guarded, STANDARD_OUTPUT } from '../command-output.js';
import { type Adviser, adviserAfter, leftOutLines, localAdviser, withAdvice } from '../faults.js';
import { filterOptions, filterPairOf, type GivenFilter, type PairArguments } from '../filter-options.js';
import {
  boundsOf,
  checkStandardInput,
  examplesText,
  timeoutLines,
  problemLines,
  type RangeArguments,
  rangeLine,
  rangeOptions,
  describeAbnormalStop,
  withLocalDeadline,
} from './range.js';
import type { Sampled } from './sample-inputs.js';
import { schemaDepsOf, type SchemasArgument } from '../schemas-option.js';
import { printWarnings } from '../warnings.js';
import { aligned, figure, percent } from '../terminal-text.js';

const EXIT_SAME = 0;
const EXIT_DIFFERENT = 1;

const SIDES = ['a', 'b'] as const;
type Side = (typeof SIDES)[number];

/** What the output calls the two filters. */
type Titles = Readonly<Record<Side, string>>;
const TITLES: Titles = { a: 'A', b: 'B' };
export const CHANGE_TITLES: Titles = { a: 'old', b: 'new' };

/** Adds the command to the program. */
export function register(program: Command): void {
  rangeOptions(filterOptions(program.command('diff')))
    .description('show the records that only one of two filters delivers')
    .option('--filter <file>', 'file with filter A, - for standard input')
    .option('--with-where <expression>', 'filter B in CEL, instead of a file')
    .option('--with <file>', 'file with filter B, - for standard input')
    .option('--with-dialect <name>', 'language of the file with filter B, if it differs from --dialect')
    .option('--with-cel-version <number>', 'cel_version of filter B; without a filter B, filter A is run with it')
    .option('--json', 'print the reply as one JSON object')
    .action(async (names: string[], options: RangeArguments & PairArguments) => {
      process.exitCode = await guarded('diff', STANDARD_OUTPUT, async () => {
        if (options.filter === '-' && options.with === '-')
          refuse('invalid_request', 'Only one of --filter and --with can be standard input.');
        checkStandardInput(names, options.filter, options.with);
        return runDiff(names, await filterPairOf(options), options, STANDARD_OUTPUT);
      });
    });
}

/** Compares the filters on the inputs without a service, and returns the exit code. */
export async function runDiff(
  names: readonly string[],
  filters: Readonly<Record<Side, GivenFilter>>,
  options: RangeArguments & SchemasArgument,
  output: CommandOutput,
  titles = TITLES,
): Promise<number> {
  const request = { ...filters, ...boundsOf(options) };
  const deps = schemaDepsOf(options);
  const { planDiff } = await import('../../engine/scan/plan/plan-preview.js');
  const { sampleInputs } = await import('./sample-inputs.js');
  const sampled = await sampleInputs<DiffReply>(
    names,
    options,
    deps,
    (input) => planDiff(request, withLocalDeadline(input)),
    SIDES.map((side) => [filters[side], about(titles[side], output)]),
  );
  return printDiff(
    sampled,
    options,
    output,
    (side) => localAdviser(filters[side], { ...deps, registries: sampled.registries ?? {} }),
    titles,
  );
}

/** Prints a diff and returns the exit code that says whether the filters differ. */
export function printDiff(
  { reply, notes = [], unit }: Sampled<DiffReply>,
  { json }: RangeArguments,
  output: CommandOutput,
  adviserOf: (side: Side) => Adviser,
  titles: Titles,
): number {
  for (const side of SIDES) printWarnings(about(titles[side], output), reply.warnings?.[side]);
  for (const line of json === true ? [JSON.stringify(reply)] : replyLines(reply, unit, titles)) output.out(line);
  for (const side of SIDES) {
    const leftOut = reply.left_out?.[side];
    const advise = adviserAfter(adviserOf(side), leftOut, reply.examined);
    for (const line of leftOutLines(leftOut, advise)) about(titles[side], output).error(line);
  }
  const differs = reply.only_a.count + reply.only_b.count > 0;
  const troubles = [...problemLines(reply), ...timeoutLines(reply, differs)];
  const trouble = describeAbnormalStop(reply);
  if (trouble !== undefined) {
    const advise = adviserOf(reply.stopped_by === 'b' ? 'b' : 'a');
    troubles.push(withAdvice(`${trouble}, where ${whose(reply, titles)} stops`, reply.fault, advise), ...notes);
  }
  for (const line of troubles) output.error(line);
  if (troubles.length > 0) return EXIT_TROUBLE;
  return differs ? EXIT_DIFFERENT : EXIT_SAME;
}

function about(title: string, output: CommandOutput): CommandOutput {
  return { ...output, error: (line) => output.error(`${title}: ${line}`) };
}

function replyLines(reply: DiffReply, unit: string | undefined, titles: Titles): string[] {
  const { examined } = reply;
  const parts = [
    [reply.only_a, `only ${titles.a}`],
    [reply.only_b, `only ${titles.b}`],
    [reply.both, 'both'],
    [reply.neither, 'neither'],
  ] as const;
  const rows = parts.map(([{ count, bytes, ...examples }, title]) => {
    return [
      title,
      figure(count),
      count === 0 ? '' : percent(count, examined),
      figure(bytes),
      count === 0 ? '' : examplesText(examples, count),
    ];
  });
  const different = reply.only_a.count + reply.only_b.count;
  return [
    `examined ${figure(examined)} records, ${rangeLine(reply, unit)}`,
    '',
    ...aligned([['delivered by', 'records', '', 'bytes', 'offsets'], ...rows], [0, 4]),
    '',
    examined === 0
      ? 'no record was compared'
      : different === 0
        ? `the filters deliver the same records${reply.sample?.is_whole === false ? ' in this sample' : ''}`
        : `the filters differ on ${figure(different)} of ${figure(examined)} records (${percent(different, examined)})`,
    ...(titles === CHANGE_TITLES && different > 0
      ? [`with the new filter, ${figure(reply.only_b.count)} would come and ${figure(reply.only_a.count)} would go`]
      : []),
  ];
}

function whose({ stopped_by: stoppedBy }: DiffReply, titles: Titles): string {
  return stoppedBy === undefined ? 'the segment' : stoppedBy === 'both' ? 'each filter' : `filter ${titles[stoppedBy]}`;
}
