/** `winnow ui [INPUT…]` opens the console on files, pipes and brokers, without any configuration. */
import { type Command, Option } from 'commander';
import { configOption } from '../admin/config-options.js';
import { guarded, STANDARD_OUTPUT } from '../command-output.js';
import { clusterOption } from '../input/cluster-option.js';
import { inputOptions, segmentOptions } from '../input/segment-argument.js';
import { schemasOption } from '../schemas-option.js';
import type { UiArguments } from './ui-config.js';

const EXAMPLES = `
Examples:
  winnow ui app.ndjson logs/
  kubectl logs -f deploy/web | winnow ui
  winnow ui kafka://localhost:9092 --schema-registry http://localhost:8081
  winnow ui dev prod
  winnow ui iggy://USER:PASSWORD@localhost:8090

Without an input it shows a pipe on standard input, else the configured stores and brokers,
else your named clusters, else the current folder.
The URL holds a secret. Other users of this machine can't read without it.`;

/** Adds the input options of a command that starts a local service, such as `winnow ui`. */
export function servedInputOptions(command: Command): Command {
  clusterOption(command)
    .addOption(configOption())
    .addOption(
      new Option('--codec <name>', 'text: each line is a record, whatever it holds').choices(['auto', 'text']),
    );
  return segmentOptions(inputOptions(schemasOption(command)));
}

export function register(program: Command): void {
  const command = program
    .command('ui')
    .description('search files, pipes and topics in your browser, and make views')
    .argument('[inputs...]', "what winnow grep takes, or a cluster's name or address without a topic")
    .option('--port <number>', 'port of the page, on 127.0.0.1; default: a free one')
    .option(
      '--listener-port <number>',
      'port at which Kafka clients read views; each broker takes this + 1 + its id; default: 9192, or else a free one',
    )
    .option('--no-open', "only print the URL, and don't open a browser")
    .option('--catalog <place>', 'SQLite file or postgres:// URL for views and filters; default: in your state folder');
  servedInputOptions(command)
    .addHelpText('after', EXAMPLES)
    .action(async (inputs: string[], options: UiArguments) => {
      const { runUi } = await import('./ui-run.js');
      process.exitCode = await guarded('ui', STANDARD_OUTPUT, () => runUi(inputs, options));
    });
}
