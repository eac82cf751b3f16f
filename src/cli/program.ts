/**
 * The commands of `winnow`. Each has a file of its own and is registered here.
 *
 * Only the command that is asked for is loaded. It loads its engine when it runs, so `--help` is fast too.
 */
import { Command, CommanderError } from 'commander';
import { givenProxy } from '../config/proxy-variables.js';
import { VERSION } from '../core/version.js';
import { EXIT_TROUBLE, STANDARD_OUTPUT } from './command-output.js';
import { HELP_LAYOUT } from './help.js';
import { withWordMeant } from './other-words.js';

const ABOUT = `Winnow finds and filters records in event logs: Kafka and Iggy topics, JSON
lines and other files. It searches them from here, scans them for brokers and
programs over HTTP, and gives Kafka consumers views, which hold only the
records that match a filter.

Examples:
  winnow grep 'level == "error"' app.ndjson
  winnow grep 'customer.id == 42' kafka://localhost:9092/orders --newest -m 1
  winnow view create eu-orders --topic orders --where 'region == "eu"'`;

const WHICH_COMMAND = `
Where to start:
  To find records, use grep, or ui for the same in your browser.
  To scan over HTTP, start serve, and open its page /docs.
  To give consumers only the matches, start serve, and then run view create.
  If a filter matches too little or too much, use preview.

winnow COMMAND --help shows a command's options and examples.`;

type LoadCommand = () => Promise<{ register(program: Command): void }>;

/** The commands under each heading of the help, with the most used first. */
const COMMANDS_BY_TASK: Readonly<Record<string, Readonly<Record<string, LoadCommand>>>> = {
  'Find records:': {
    grep: () => import('./search/grep/grep.js'),
    ui: () => import('./ui/ui.js'),
    topics: () => import('./browse/topics.js'),
    fields: () => import('./browse/fields.js'),
    mcp: () => import('./mcp/mcp.js'),
  },
  'Run the service, and make views:': {
    serve: () => import('./admin/serve.js'),
    view: () => import('./admin/view.js'),
    apply: () => import('./apply/apply.js'),
  },
  'Write a filter:': {
    preview: () => import('./explain/preview.js'),
    test: () => import('./explain/test.js'),
    validate: () => import('./explain/validate.js'),
    diff: () => import('./explain/diff.js'),
    convert: () => import('./explain/convert.js'),
  },
  'Use single sign-on:': {
    login: () => import('./login/login.js'),
    logout: async () => ({ register: (await import('./login/login.js')).registerLogout }),
  },
  'Check and maintain the service:': {
    config: () => import('./admin/config.js'),
    kafka: () => import('./admin/kafka.js'),
    catalog: () => import('./admin/catalog.js'),
    schema: () => import('./admin/schema.js'),
    index: () => import('./admin/column-index.js'),
  },
  'Less often needed:': {
    scan: () => import('./search/scan/scan.js'),
    inspect: () => import('./inspect/inspect.js'),
    group: () => import('./admin/group.js'),
    filter: () => import('./admin/filter.js'),
  },
  'Get help:': {
    completion: () => import('./completion.js'),
  },
};

/** True if a command line that begins with `first` needs the command `name`. Help, advice and completion need all. */
function needs(first: string, name: string): boolean {
  if (first === '--version' || first === '-V') return false;
  const isCommand = Object.values(COMMANDS_BY_TASK).some((commands) => Object.hasOwn(commands, first));
  return first === name || first === 'completion' || !isCommand;
}

/** Returns the program for a command line that begins with `first`. By default it has all commands. */
export async function newProgram(first = ''): Promise<Command> {
  const program = new Command('winnow').description(ABOUT).version(VERSION).addHelpText('after', WHICH_COMMAND);

  // This must come first, because commands inherit it when they are created.
  program
    .exitOverride()
    .configureHelp(HELP_LAYOUT)
    .configureOutput({
      writeErr: (text) => STANDARD_OUTPUT.error(text.replace(/\n$/, '')),
      outputError: (text, write) => write(withWordMeant(text, first)),
    });
  for (const [heading, commands] of Object.entries(COMMANDS_BY_TASK)) {
    program.commandsGroup(heading);
    for (const [name, load] of Object.entries(commands)) if (needs(first, name)) (await load()).register(program);
  }
  // The `help` command is added last, so that it is listed under the last heading.
  return program.helpCommand('help [command]', "show a command's options and examples");
}

/** Runs the command that the process's arguments name, and sets the exit code. */
export async function runProgram(): Promise<void> {
  // Ignore write errors on standard error: a closed pipe there must not end a command or change its result.
  process.stderr.on('error', () => undefined);
  // The reader of our output may stop early, as `| head` does. That is not an error.
  process.stdout.on('error', (fault: NodeJS.ErrnoException) => {
    // `apply` must finish its changes, or it would report success after only some of them.
    if (fault.code === 'EPIPE' && process.argv[2] === 'apply') return;
    if (fault.code !== 'EPIPE') process.stderr.write(`winnow: The output can't be written (${fault.message}).\n`);
    process.exit(fault.code === 'EPIPE' ? 0 : EXIT_TROUBLE);
  });
  // Node exits with 1 after an uncaught error, but here 1 means "no match". `serve` has exit codes of its own.
  if (process.argv[2] !== 'serve')
    process.on('uncaughtExceptionMonitor', () => process.once('exit', () => (process.exitCode = EXIT_TROUBLE)));

  try {
    if (givenProxy() !== undefined) globalThis.fetch = (await import('./proxied-fetch.js')).proxiedFetch(fetch);
    const program = await newProgram(process.argv[2]);
    await program.parseAsync();
  } catch (thrown) {
    // An error must never exit with 1, which means "no match". Help and version also arrive here, and exit with 0.
    const isCommandLine = thrown instanceof CommanderError;
    if (!isCommandLine) STANDARD_OUTPUT.error(`winnow: ${thrown instanceof Error ? thrown.stack : String(thrown)}`);
    process.exitCode = isCommandLine && thrown.exitCode === 0 ? 0 : EXIT_TROUBLE;
  }
}
