/**
 * `winnow diff FILE --where A --with-where B` shows the records that only one of two filters delivers. It uses the
 * same runner as the service.
 *
 * Exit codes, as in diff: 0 both deliver the same records, 1 they differ, 2 the comparison couldn't finish (a fault
 * under the policy `stop`, damage, an invalid filter).
 */
import type { Command } from 'commander';
import { refuse } from '../../core/error-codes.js';
import type { DiffReply } from '../../wire/preview.js';
import { type CommandOutput, EXIT_TROUBLE, guarded, STANDARD_OUTPUT } from '../command-output.js';
import { rethrowWithHints, unsealedHints } from '../input/file-hints.js';
import { filterPairOf, type PairArguments } from '../filter-options.js';
import { rangeCommand, type RangeArguments, rangeLine, rangeOf, troubleOf } from './range.js';
import { schemaDepsOf } from '../schemas-option.js';
import { storeOf } from '../input/segment-argument.js';
import { aligned, figure, offsetsText, percent } from '../terminal-text.js';

const EXIT_SAME = 0;
const EXIT_DIFFERENT = 1;

interface DiffArguments extends RangeArguments, PairArguments {
  readonly json?: boolean;
}

/** Adds the command to the program. */
export function register(program: Command): void {
  rangeCommand(program, 'diff')
    .description('show the records that only one of two filters delivers')
    .option('--filter <file>', 'file with filter A, - for standard input')
    .option('--with-where <expression>', 'filter B in CEL, instead of a file')
    .option('--with <file>', 'file with filter B, - for standard input')
    .option('--with-dialect <name>', 'language of the file with filter B, if it differs from --dialect')
    .option('--json', 'print the reply as one JSON object')
    .action(async (file: string, options: DiffArguments) => {
      process.exitCode = await guarded('diff', STANDARD_OUTPUT, () => runDiff(file, options, STANDARD_OUTPUT));
    });
}

/** Runs the command and returns its exit code. */
export async function runDiff(file: string, options: DiffArguments, output: CommandOutput): Promise<number> {
  if (options.filter === '-' && options.with === '-') {
    refuse('invalid_request', 'Only one of --filter and --with can be standard input.');
  }
  const request = {
    ...(await filterPairOf(options)),
    ...rangeOf(file, options),
  };
  const { cliAsker, withLocalEngine } = await import('../local-engine.js');
  const reply = await withLocalEngine({ stores: storeOf(file), ...schemaDepsOf(options) }, ({ runner, clock }) => {
    const asker = cliAsker(clock);
    return runner.diff(request, asker, new AbortController().signal);
  }).catch((thrown: unknown) => rethrowWithHints(thrown, file, options));
  for (const line of options.json === true ? [JSON.stringify(reply)] : replyLines(reply)) output.out(line);
  const trouble = troubleOf(reply);
  if (trouble !== undefined) {
    output.error(`${trouble}, where ${whose(reply)} stops`);
    for (const line of await unsealedHints(file, options, reply.fault?.position)) output.error(line);
    return EXIT_TROUBLE;
  }
  return reply.only_a.count + reply.only_b.count > 0 ? EXIT_DIFFERENT : EXIT_SAME;
}

const PARTS = [
  ['only_a', 'only A'],
  ['only_b', 'only B'],
  ['both', 'both'],
  ['neither', 'neither'],
] as const;

function replyLines(reply: DiffReply): string[] {
  const { examined } = reply;
  const rows = PARTS.map(([name, title]) => {
    const { count, bytes, examples } = reply[name];
    return [
      title,
      figure(count),
      count === 0 ? '' : percent(count, examined),
      figure(bytes),
      count === 0 ? '' : offsetsText(examples, count),
    ];
  });
  const different = reply.only_a.count + reply.only_b.count;
  return [
    `examined ${figure(examined)} records, ${rangeLine(reply)}`,
    '',
    ...aligned([['delivered by', 'records', '', 'bytes', 'offsets'], ...rows], [0, 4]),
    '',
    different === 0
      ? 'the filters deliver the same records'
      : `the filters differ on ${figure(different)} of ${figure(examined)} records (${percent(different, examined)})`,
  ];
}

function whose({ stopped_by: stoppedBy }: DiffReply): string {
  return stoppedBy === undefined
    ? 'the segment'
    : stoppedBy === 'both'
      ? 'each filter'
      : `filter ${stoppedBy.toUpperCase()}`;
}
