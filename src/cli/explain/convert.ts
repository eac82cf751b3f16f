/**
 * `winnow convert --from net --to cel [FILE]` translates a filter into another language, if the meaning stays exactly
 * the same. The result goes to standard output and notes and warnings go to standard error.
 *
 * Exit codes: 0 converted, 1 the filter is invalid or can't be expressed in the other language, 2 unreadable file or
 * wrong command line. No worker is needed, because no record is read.
 */
import type { Command } from 'commander';
import { problemOf, refuse } from '../../core/error-codes.js';
import { FILTER_TEXT_BYTES_MAX } from '../../core/limits/limits.js';
import { type CommandOutput, guarded, problemLines, readWhole, STANDARD_OUTPUT, textIn } from '../command-output.js';
import { EXPRESSION_DIALECT } from '../filter-options.js';
import { type OptionFlags, optionFlags } from '../option-flags.js';
import { printWarnings } from '../warnings.js';

const EXIT_CONVERTED = 0;
const EXIT_REFUSED = 1;

interface ConvertArguments extends Pick<OptionFlags, 'document' | 'netCompat'> {
  readonly where?: string;
  readonly from?: string;
  readonly to: string;
}

/** Adds the command to the program. */
export function register(program: Command): void {
  optionFlags(program.command('convert'), ({ name }) => name === 'document' || name === 'net_compat')
    .description('translate a filter into another language, if the meaning stays exactly the same')
    .argument('[filter]', 'filter file; default: standard input')
    .option('--where <expression>', 'the filter in CEL, instead of a file')
    .option('--from <language>', 'language of the file: cel, laser, net or iii')
    .requiredOption('--to <language>', 'language to translate into: cel; from cel, any other; from net, also laser')
    .action(async (file: string | undefined, options: ConvertArguments) => {
      process.exitCode = await guarded('convert', STANDARD_OUTPUT, () => runConvert(file, options, STANDARD_OUTPUT));
    });
}

async function runConvert(file: string | undefined, options: ConvertArguments, output: CommandOutput): Promise<number> {
  const { conversionBetween } = await import('../../engine/filter/dialect/convert.js');
  const { where, document = 'payload', netCompat = false } = options;
  const from = await languageOf(file, options);
  const convert = conversionBetween(from, options.to);
  const bytes = where === undefined ? readWhole(file ?? '-') : Buffer.from(where);
  const { loadModules } = await import('../../server/pool/modules.js');
  const { rustRegexEngine } = await import('../../engine/filter/text/rust-regex.js');
  const regex = rustRegexEngine((await loadModules('walker')).regex);
  try {
    const given = textIn(bytes, file ?? '-');
    refuseLong(given);
    const { text, notes } = convert(given, { netCompat, document, regex });
    output.out(text);
    for (const note of notes) output.error(`note: ${note}`);
    if (from === EXPRESSION_DIALECT || options.to === EXPRESSION_DIALECT) {
      const expression = from === EXPRESSION_DIALECT ? given : text;
      const { re2Warnings } = await import('./re2-warnings.js');
      printWarnings(output, await re2Warnings(expression), expression);
    }
    return EXIT_CONVERTED;
  } catch (thrown) {
    const problem = problemOf(thrown);
    if (problem.code === 'backend') throw thrown;
    for (const line of problemLines(problem)) output.error(line);
    return EXIT_REFUSED;
  }
}

/** Returns the language of the given filter, and refuses options that don't go with it. */
async function languageOf(file: string | undefined, options: ConvertArguments): Promise<string> {
  const { where, document, netCompat, from = where === undefined ? undefined : EXPRESSION_DIALECT } = options;
  if (from === undefined || (where !== undefined && (file !== undefined || from !== EXPRESSION_DIALECT)))
    refuse('invalid_request', 'Give either an expression as --where, or a file and its language as --from.');
  const { dialectNamed } = await import('../../engine/filter/dialect/dialects.js');
  const { planOptions } = await import('../../engine/scan/plan/plan-options.js');
  planOptions(dialectNamed(from), { ...(document && { document }), ...(netCompat && { net_compat: netCompat }) }, '');
  return from;
}

function refuseLong(filter: string): void {
  const given = Buffer.byteLength(filter);
  if (given <= FILTER_TEXT_BYTES_MAX) return;
  const limits = { limit: FILTER_TEXT_BYTES_MAX, given };
  refuse('invalid_request', `The filter is longer than ${FILTER_TEXT_BYTES_MAX} bytes. Shorten it.`, limits);
}
