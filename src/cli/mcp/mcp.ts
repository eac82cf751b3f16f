/** `winnow mcp [INPUT…]` gives an assistant tools that search, over the Model Context Protocol. */
import type { Command } from 'commander';
import { serviceOptions } from '../admin/service-command.js';
import { guarded, STANDARD_OUTPUT } from '../command-output.js';
import { addOptions } from '../help.js';
import { servedInputOptions } from '../ui/ui.js';
import type { McpArguments } from './mcp-run.js';
import { REPLY_BYTES_DEFAULT, REPLY_BYTES_MIN } from './reply-sizes.js';

const EXAMPLES = `
Examples:
  winnow mcp app.ndjson logs/
  winnow mcp kafka://localhost:9092 --schema-registry http://localhost:8081
  WINNOW_TOKEN=KEY winnow mcp --address http://localhost:7373

An assistant starts this command, and talks to it on standard input and output.
It can read all of the inputs, or all that the key may read. It can change nothing.`;

export function register(program: Command): void {
  const command = program
    .command('mcp')
    .description('let an assistant search files and topics, over the Model Context Protocol')
    .argument('[inputs...]', 'what winnow ui takes, except standard input')
    .option(
      '--max-reply-bytes <number>',
      `most bytes in a reply, for an assistant that truncates long replies; from ${REPLY_BYTES_MIN} to the default, ${REPLY_BYTES_DEFAULT}`,
    );
  addOptions(servedInputOptions(command), 'service', serviceOptions())
    .addHelpText('after', EXAMPLES)
    .action(async (inputs: string[], options: McpArguments) => {
      const { runMcp } = await import('./mcp-run.js');
      process.exitCode = await guarded('mcp', STANDARD_OUTPUT, () => runMcp(inputs, options, command));
    });
}
