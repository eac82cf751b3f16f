/** `winnow grep EXPRESSION [FILE…]` prints the records that a CEL expression selects. */
import { type Command, Option } from 'commander';
import { guarded, STANDARD_OUTPUT } from '../command-output.js';
import { codecOptions } from '../filter-options.js';
import type { GrepArguments } from './grep-arguments.js';
import { segmentOptions } from '../input/segment-argument.js';
import { untilOption } from './until-option.js';

const EXAMPLES = `
Examples:
  winnow grep -m 3 true fleet.ndjson        # see what the records look like
  winnow grep 'mode == "safe" && battery.percent < 20' fleet.ndjson
  winnow grep -c 'has(refund) && items.exists(i, i.qty > 10)' orders/*.gz
  winnow grep 'msg.matches("(?i)timeout")' app.ndjson    # ignore case
  winnow grep 'labels["app-name"] == "web"' app.ndjson   # a name with odd characters
  winnow grep 'qty > 5' orders-0 --schema-registry "$REGISTRY"   # Avro, Protobuf or JSON Schema
  winnow grep 'payload.contains("503")' access.log --codec text
  curl -sN "$URL" | winnow grep 'level in ["warn", "error"] || msg.contains("timeout")'

Exit code: 0 if a record was selected, 1 if none was, 2 if a record or file couldn't be read.`;

/** Adds the command to the program. */
export function register(program: Command): void {
  const command = program
    .command('grep')
    .description('print the records that match an expression, from files, folders, pipes and logs')
    .argument('<expression>', `a condition in CEL, such as 'mode == "safe" && severity >= 2'`)
    .argument(
      '[files...]',
      'NDJSON, text, Kafka or Iggy files (also gzip, zstd), folders, kafka://HOST:PORT/TOPIC/PARTITION; default: standard input',
    )
    .addOption(
      new Option('-c, --count', 'print only the number of matches in each input').conflicts(['json', 'follow']),
    )
    .option('-m, --max-count <count>', 'stop reading an input after this many matches')
    .option('-v, --invert-match', "select the records that don't match, also those that lack the field")
    .addOption(
      new Option('-l, --files-with-matches', 'print only the names of inputs with a match').conflicts([
        'json',
        'count',
      ]),
    )
    .option('-H, --with-filename', 'print the name of the input before each record')
    .option('-n, --line-number', "print the line number, or a log's offset, before each record")
    .option('--json', 'print objects with the place of each record, and its payload as a JSON value')
    .option('--follow', 'wait for more records at the end, also if a file is rotated')
    .option('--strict', "stop at the first record or file that can't be read, instead of skipping it")
    .addOption(
      new Option('--color <when>', 'auto: on a terminal, unless NO_COLOR is set')
        .choices(['auto', 'always', 'never'])
        .default('auto'),
    );
  segmentOptions(untilOption(codecOptions(command)))
    .addHelpText('after', EXAMPLES)
    .action(async (expression: string, files: string[], options: GrepArguments) => {
      const { runGrep } = await import('./grep-run.js');
      process.exitCode = await guarded('grep', STANDARD_OUTPUT, () => runGrep(expression, files, options));
    });
}
