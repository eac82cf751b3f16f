/**
 * The commands of `winnow`. Each has a file of its own and is registered here.
 *
 * A command loads its engine when it runs, not when it is registered, so `--help` and `--version` are fast.
 */
import { Command, CommanderError } from 'commander';
import { VERSION } from '../core/version.js';
import { EXIT_TROUBLE, STANDARD_OUTPUT } from './command-output.js';
import { HELP_LAYOUT } from './help.js';
import { register as registerApply } from './apply/apply.js';
import { register as registerCatalog } from './admin/catalog.js';
import { register as registerIndex } from './admin/column-index.js';
import { register as registerCompletion } from './completion.js';
import { register as registerConfig } from './admin/config.js';
import { register as registerConvert } from './explain/convert.js';
import { register as registerDiff } from './explain/diff.js';
import { register as registerFields } from './browse/fields.js';
import { register as registerFilter } from './admin/filter.js';
import { register as registerGrep } from './search/grep/grep.js';
import { register as registerGroup } from './admin/group.js';
import { register as registerInspect } from './inspect/inspect.js';
import { register as registerKafka } from './admin/kafka.js';
import { register as registerPreview } from './explain/preview.js';
import { register as registerScan } from './search/scan/scan.js';
import { register as registerSchema } from './admin/schema.js';
import { register as registerServe } from './admin/serve.js';
import { register as registerTest } from './explain/test.js';
import { register as registerTopics } from './browse/topics.js';
import { register as registerUi } from './ui/ui.js';
import { register as registerValidate } from './explain/validate.js';
import { register as registerView } from './admin/view.js';

const ABOUT = `Winnow finds and filters records in event logs: Kafka and Iggy topics, JSON
lines and other files. It searches them from here, and gives Kafka consumers
views, which hold only the records that match a filter.

Examples:
  winnow grep 'level == "error"' app.ndjson
  winnow grep 'customer.id == 42' kafka://localhost:9092/orders --newest -m 1
  winnow view create eu-orders --topic orders --where 'region == "eu"'`;

const WHICH_COMMAND = `
Which command?
  To find records, take grep. It skips and counts those that it can't read.
  To judge them as a view or group would, with exact counts, take scan.
  If a filter matches too little or too much, take preview.
  To see why one record matches or not, take test.
  To check a filter without any records, take validate.
  Before you replace a filter, take diff.

winnow COMMAND --help shows a command's options. Views need winnow serve.`;

/** The commands under each heading of the help, with the most used first. */
const COMMANDS_BY_TASK: Readonly<Record<string, readonly ((program: Command) => void)[]>> = {
  'Find records:': [registerGrep, registerUi, registerTopics, registerFields, registerScan, registerInspect],
  'Write a filter:': [registerPreview, registerTest, registerValidate, registerDiff, registerConvert],
  'Filter for consumers:': [registerView, registerGroup, registerFilter, registerApply],
  'Run the service:': [registerServe, registerConfig, registerKafka, registerCatalog, registerSchema, registerIndex],
  'Get help:': [registerCompletion],
};

export function newProgram(): Command {
  const program = new Command('winnow').description(ABOUT).version(VERSION).addHelpText('after', WHICH_COMMAND);

  // This must come first, because commands inherit it when they are created.
  program
    .exitOverride()
    .configureHelp(HELP_LAYOUT)
    .configureOutput({ writeErr: (text) => STANDARD_OUTPUT.error(text.replace(/\n$/, '')) });
  for (const [heading, registers] of Object.entries(COMMANDS_BY_TASK)) {
    program.commandsGroup(heading);
    for (const register of registers) register(program);
  }
  // It goes under the last heading.
  return program.helpCommand('help [command]', "show a command's options and examples");
}

/** Runs the command that the process's arguments name, and sets the exit code. */
export async function runProgram(): Promise<void> {
  // Messages that nobody reads must not end a command or change its result.
  process.stderr.on('error', () => undefined);
  // The reader of our output may stop early, as `| head` does. That is not an error.
  process.stdout.on('error', (fault: NodeJS.ErrnoException) => {
    // `apply` must finish its changes, or it would report success after only some of them.
    if (fault.code === 'EPIPE' && process.argv[2] === 'apply') return;
    if (fault.code !== 'EPIPE') process.stderr.write(`winnow: The output can't be written (${fault.message}).\n`);
    process.exit(fault.code === 'EPIPE' ? 0 : EXIT_TROUBLE);
  });
  // Node ends with 1 after an error that nobody catches, but 1 is a verdict here. `serve` has exit codes of its own.
  if (process.argv[2] !== 'serve')
    process.on('uncaughtExceptionMonitor', () => process.once('exit', () => (process.exitCode = EXIT_TROUBLE)));

  try {
    await newProgram().parseAsync();
  } catch (thrown) {
    // An error must never exit with 1, which means "no match". Help and version also arrive here, and exit with 0.
    const isCommandLine = thrown instanceof CommanderError;
    if (!isCommandLine) STANDARD_OUTPUT.error(`winnow: ${thrown instanceof Error ? thrown.stack : String(thrown)}`);
    process.exitCode = isCommandLine && thrown.exitCode === 0 ? 0 : EXIT_TROUBLE;
  }
}
