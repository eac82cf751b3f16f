/**
 * The commands of `winnow`. Each has a file of its own and is registered here.
 *
 * A command loads its engine when it runs, not when it is registered, so `--help` and `--version` are fast.
 */
import { Command, CommanderError } from 'commander';
import { VERSION } from '../core/version.js';
import { EXIT_TROUBLE, STANDARD_OUTPUT } from './command-output.js';
import { register as registerApply } from './apply/apply.js';
import { register as registerCatalog } from './admin/catalog.js';
import { register as registerIndex } from './admin/column-index.js';
import { register as registerCompletion } from './completion.js';
import { register as registerConfig } from './admin/config.js';
import { register as registerConvert } from './explain/convert.js';
import { register as registerDiff } from './explain/diff.js';
import { register as registerFields } from './browse/fields.js';
import { register as registerFilter } from './admin/filter.js';
import { register as registerGrep } from './search/grep.js';
import { register as registerGroup } from './admin/group.js';
import { register as registerInspect } from './inspect/inspect.js';
import { register as registerKafka } from './admin/kafka.js';
import { register as registerPreview } from './explain/preview.js';
import { register as registerScan } from './search/scan.js';
import { register as registerSchema } from './admin/schema.js';
import { register as registerServe } from './admin/serve.js';
import { register as registerTest } from './explain/test.js';
import { register as registerTopics } from './browse/topics.js';
import { register as registerUi } from './ui/ui.js';
import { register as registerValidate } from './explain/validate.js';
import { register as registerView } from './admin/view.js';

export function newProgram(): Command {
  const program = new Command('winnow')
    .description('filters partition segments and says exactly how far it looked')
    .version(VERSION);

  // This must come first, because commands inherit it when they are created.
  program.exitOverride().configureOutput({ writeErr: (text) => STANDARD_OUTPUT.error(text.replace(/\n$/, '')) });
  for (const register of [
    registerGrep,
    registerUi,
    registerTopics,
    registerFields,
    registerServe,
    registerConfig,
    registerScan,
    registerPreview,
    registerDiff,
    registerValidate,
    registerTest,
    registerConvert,
    registerInspect,
    registerSchema,
    registerView,
    registerFilter,
    registerGroup,
    registerApply,
    registerKafka,
    registerCatalog,
    registerIndex,
    registerCompletion,
  ]) {
    register(program);
  }
  return program;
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
