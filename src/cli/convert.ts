/**
 * `winnow convert --from net --to laser [FILE]` translates a filter into another language, if the meaning stays exactly
 * the same. The result goes to standard output and notes go to standard error.
 *
 * Exit codes: 0 converted, 1 the filter is invalid or can't be expressed in the other language, 2 unreadable file or
 * wrong command line. No worker is needed, because the filter is only parsed and no pattern is compiled.
 */
import { isUtf8 } from 'node:buffer';
import type { Command } from 'commander';
import { problemOf, refuse } from '../core/error-codes.js';
import { FILTER_TEXT_BYTES_MAX } from '../core/limits.js';
import { type CommandOutput, guarded, problemLines, readWhole, STANDARD_OUTPUT } from './command-output.js';

const EXIT_CONVERTED = 0;
const EXIT_REFUSED = 1;

interface ConvertArguments {
  readonly from: string;
  readonly to: string;
  readonly netCompat?: boolean;
}

/** Adds the command to the program. */
export function register(program: Command): void {
  program
    .command('convert')
    .description('translate a filter into another language, if the meaning stays exactly the same')
    .argument('[filter]', 'filter (JSON), - for standard input', '-')
    .requiredOption('--from <language>', 'language of the filter: net')
    .requiredOption('--to <language>', 'language to translate into: laser')
    .option('--net-compat', 'read a net filter as the bus does, ignoring the same keys')
    .action(async (file: string, options: ConvertArguments) => {
      process.exitCode = await guarded('convert', STANDARD_OUTPUT, () => runConvert(file, options, STANDARD_OUTPUT));
    });
}

async function runConvert(file: string, options: ConvertArguments, output: CommandOutput): Promise<number> {
  const { conversionBetween } = await import('../filter/dialect/convert.js');
  const convert = conversionBetween(options.from, options.to);
  const bytes = readWhole(file);
  try {
    const { text, notes } = convert(filterText(bytes), { netCompat: options.netCompat === true });
    output.out(text);
    for (const note of notes) output.error(`note: ${note}`);
    return EXIT_CONVERTED;
  } catch (thrown) {
    const problem = problemOf(thrown);
    if (problem.code === 'backend') throw thrown;
    for (const line of problemLines(problem)) output.error(line);
    return EXIT_REFUSED;
  }
}

function filterText(bytes: Buffer): string {
  if (bytes.length > FILTER_TEXT_BYTES_MAX) {
    const limits = { limit: FILTER_TEXT_BYTES_MAX, given: bytes.length };
    refuse('invalid_request', `The filter is longer than ${FILTER_TEXT_BYTES_MAX} bytes. Shorten it.`, limits);
  }
  if (!isUtf8(bytes)) refuse('invalid_request', 'The filter is not valid UTF-8.');
  return bytes.toString('utf8');
}
