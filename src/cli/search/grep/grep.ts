/** `winnow grep EXPRESSION [FILE…]` prints the records that a CEL expression selects. */
import { type Command, InvalidArgumentError, Option } from 'commander';
import { codecOptions, validateOptions } from '../../filter-options.js';
import { addOptions } from '../../help.js';
import { joinLists, optionFlags } from '../../option-flags.js';
import { CODEC_FLAGS, remoteOptions, runDirectOrRemote } from '../../remote/service-flags.js';
import type { GrepArguments } from './arguments.js';
import { clusterOption } from '../../input/cluster-option.js';
import { inputOptions, segmentOptions } from '../../input/segment-argument.js';
import { intervalMsOf, timeoutMsOf, untilOption } from '../time-options.js';

/** The options that print something else than the record, and those that print something before it. */
const OUTPUTS = ['json', 'count', 'filesWithMatches'];
const PREFIXES = ['withFilename', 'lineNumber'];

/** The flags that work with `--address`. */
const REMOTE_FLAGS = [
  ['--fixed-strings', '--file', '--ignore-case', '--invert-match', '--max-count', '--count', '--follow'],
  ['--select', '--count-by', '--every', '--csv', '--verbatim', '--json', '--raw'],
  ['--files-with-matches', '--with-filename', '--line-number', '--quiet', '--color'],
  ['--key', '--latest', '--newest', '--since', '--until', '--read-to-end', '--no-read-to-end', '--reconnect-timeout'],
  ['--strict', '--no-messages', '--validate', '--fast', ...CODEC_FLAGS],
].flat();

const EXAMPLES = `
Examples with files and pipes:
  winnow grep -m 3 true fleet.ndjson        # see what the records look like
  winnow grep 'mode == "safe" && battery.percent < 20' fleet.ndjson
  winnow grep -c 'has(refund) && items.exists(i, i.qty > 10)' orders/*.gz
  winnow grep --fast 'user.id == 42' big.ndjson   # parse only the lines that may match
  winnow grep -iF timeout app.log           # text anywhere in a record
  winnow grep -f ids.txt orders.ndjson      # any of the texts in a file
  winnow grep 'labels["app-name"] == "web"' app.ndjson   # a name with odd characters
  winnow grep 'level == "error"' logs/ --select ts,user.id,msg --csv
  winnow grep 'eventName == "ConsoleLogin"' trail.json.gz --each Records   # records inside a document
  winnow grep 'region == "eu"' orders.ndjson --hide email,card.number   # as a view would deliver them
  curl -sN "$URL" | winnow grep 'level in ["warn", "error"] || msg.contains("timeout")'

Examples with topics:
  export WINNOW_SCHEMAS_REGISTRY_URL=http://localhost:8081   # for Avro, Protobuf or JSON Schema
  winnow topics kafka://localhost:9092           # which topics there are
  winnow fields kafka://localhost:9092/orders    # which fields a topic has
  winnow grep 'customer.id == 42' kafka://localhost:9092/orders --newest -m 1
  winnow grep -F cust-42 kafka://localhost:9092/orders --since 2d
  winnow grep true kafka://localhost:9092/orders --key ORD-1042 --latest   # a key's present value
  winnow grep true kafka://localhost:9092/orders --count-by status
  winnow grep -F ORD-1042 kafka://localhost:9092   # all topics, merged by time
  winnow grep -cF ORD-1042 'kafka://localhost:9092/orders,pay*'   # a count for each topic
  winnow grep 'level == "ERROR"' kafka://localhost:9092/logs --count-by service --every 1h
  winnow grep true kafka://localhost:9092/customers --latest --count-by tier   # each key once
  winnow grep true kafka://localhost:9092/orders --since now --follow
  winnow grep -F cust-42 prod/orders             # from [brokers] in ~/.config/winnow/config.toml
  winnow grep -F cust-42 orders --command-config client.properties
  winnow grep true iggy://USER:PASSWORD@localhost:8090/shop/orders -m 5
  winnow grep -F cust-42 prod/orders --address https://winnow.example.com   # through a service

Expressions and paths may also name record.key, record.time, record.topic, record.partition,
record.offset, record.size and headers.NAME. --hash takes its secret from WINNOW_VIEWS_HASH_SECRET.

Exit code: 0 if a record was selected, 1 if none was, 2 if a record, file, topic or partition couldn't
be read, or if matches may be missing for another reason, such as an open transaction.`;

/** Adds the command to the program. */
export function register(program: Command): void {
  const command = program
    .command('grep')
    .summary('print the records that match an expression')
    .description('print the records that match an expression, from files, folders, pipes, and Kafka and Iggy topics')
    .argument(
      '[expression]',
      `a condition in CEL, such as 'mode == "safe" && severity >= 2'; true selects all; required unless you give -f`,
    )
    .argument(
      '[files...]',
      'JSON in any layout, text, Avro, Kafka or Iggy files (also gzip, zstd), folders, CLUSTER/TOPIC, kafka://HOST:PORT/TOPIC[/PARTITION] (kafkas:// for TLS), iggy://USER:PASSWORD@HOST:PORT/STREAM/TOPIC[/PARTITION]; TOPIC may be a list such as a,b*, or be left out for all; default: standard input',
    )
    .option(
      '-F, --fixed-strings',
      'the first argument is text, to find in any value, key or header; each line is one text',
    )
    .option(
      '-f, --file <file>',
      'like -F, with the lines of this file in place of the first argument; - is standard input; may be repeated',
      (path: string, paths: string[] = []) => [...paths, path],
    )
    .option('-i, --ignore-case', 'with -F or -f: ignore letter case')
    .option('-v, --invert-match', "select the records that don't match, also those that lack the field")
    .option('-m, --max-count <count>', 'stop reading a file or address after this many matches')
    .addOption(
      new Option('-c, --count', 'print only the number of matches in each file or topic').conflicts(['json', 'follow']),
    )
    .option('--follow', 'wait for more records at the end, also if a file is rotated');
  addOptions(command, 'output', [
    new Option('--select <paths>', 'print only these fields, such as id,user.name,record.time; may be repeated')
      .argParser(joinLists)
      .conflicts(OUTPUTS),
    new Option(
      '--count-by <paths>',
      'count the matches by their values of these fields, most frequent first; may be repeated',
    )
      .argParser(joinLists)
      .conflicts([...OUTPUTS, ...PREFIXES, 'select', 'follow']),
    new Option(
      '--every <interval>',
      'count the matches in each interval of their time, such as 30s, 5m, 1h or 1d (UTC)',
    )
      .argParser(intervalMsOf)
      .conflicts([...OUTPUTS, ...PREFIXES, 'select', 'follow']),
    new Option('--csv', 'with --select, --count-by or --every: print a table with a header row').conflicts(PREFIXES),
    new Option('--verbatim', "with --csv: put no ' before strings such as +49 or =A1; for programs, not spreadsheets"),
    new Option('--json', 'print objects with the location, time, key and headers of each record, and its payload'),
    new Option('--raw', 'with --json: add the bytes of each key and payload, in base64'),
    new Option('-l, --files-with-matches', 'print only the names of inputs with a match').conflicts(['json', 'count']),
    new Option('-H, --with-filename', 'print the name of the input or topic before each record'),
    new Option(
      '-n, --line-number',
      "print the line number, the offset, or a topic's PARTITION:OFFSET before each record",
    ),
    new Option('-q, --quiet', 'print nothing, and exit with 0 at the first match').conflicts([
      'select',
      'countBy',
      'every',
    ]),
    new Option('--color <when>', 'auto: on a terminal, unless NO_COLOR is set')
      .choices(['auto', 'always', 'never'])
      .default('auto'),
  ]);
  optionFlags(command, ({ heading }) => heading === 'hiding');
  addOptions(command, 'topics', [
    new Option(
      '--key <text>',
      'only records with this key; reads the partitions where clients usually put it first',
    ).argParser(oneKey),
    new Option(
      '--latest',
      "search only the last record of each key, so that old states and deleted keys don't match",
    ).conflicts('follow'),
    new Option('--newest', 'read backwards, so the newest match is first').conflicts('follow'),
    new Option(
      '--since <time>',
      'only records from a time on: 2026-01-31, 14:30 (today; both UTC), 2026-01-31T14:30+01:00, epoch milliseconds, 15m (ago) or now',
    ),
  ]);
  untilOption(command, 'only records before a time');
  addOptions(command, 'topics', [
    new Option(
      '--time-field <path>',
      'for JSON lines: the field that --since, --until and --every read; default: time',
    ),
    new Option('--read-to-end', 'with --until: look for late records up to the end, even if the broker sets the times'),
    new Option(
      '--no-read-to-end',
      'with --until: stop soon after that time, and exit with 2 if records are left unread',
    ),
    new Option('--byte-rate <size>', 'fetch at most this much a second from each address, such as 20MiB'),
    new Option(
      '--reconnect-timeout <duration>',
      'how long to wait for a lost connection, such as 30s; 0 means not at all, but the first request is still retried for a few seconds; default: 10m',
    ).argParser(timeoutMsOf),
  ]);
  addOptions(command, 'faults', [
    new Option(
      '--faults',
      "print the records that can't be read or rewritten, with nothing hidden, instead of the matches",
    ).conflicts('invertMatch'),
    new Option('--strict', "stop at the first record or file that can't be read, instead of skipping it"),
    new Option('-s, --no-messages', "say nothing about records and inputs that can't be read"),
  ]);
  inputOptions(segmentOptions(validateOptions(codecOptions(remoteOptions(clusterOption(command))))))
    .addHelpText('after', EXAMPLES)
    .action(async (first: string | undefined, rest: string[], options: GrepArguments) => {
      if ((first ?? options.file) === undefined)
        command.error("error: missing required argument 'expression'", { code: 'commander.missingArgument' });
      const [expression, files] = options.file === undefined ? [first!, rest] : ['', command.args];
      const { runGrep } = await import('./run.js');
      await runDirectOrRemote(command, REMOTE_FLAGS, (winnow) => runGrep(expression, files, options, winnow));
    });
}

/** Refuses a second `--key`, which would otherwise silently replace the first. */
function oneKey(key: string, earlier: string | undefined): string {
  if (earlier === undefined) return key;
  throw new InvalidArgumentError('Give one key. For several, write the expression record.key in ["a", "b"].');
}
