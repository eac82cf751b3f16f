/**
 * Runs `winnow mcp` until standard input ends. The tools are always a client of a service, which checks every right:
 * either a running one, or one inside this process.
 *
 * Standard output has only the protocol. Notes and warnings are plain lines on standard error.
 */
import type { Command } from 'commander';
import { Winnow } from '../../client/winnow.js';
import { refuse } from '../../core/error-codes.js';
import { EXIT_DONE, type ServiceArguments, withService } from '../admin/service-command.js';
import { EXIT_TROUBLE, STANDARD_OUTPUT } from '../command-output.js';
import type { UiArguments } from '../ui/ui-config.js';
import type { Session } from './tool.js';

export interface McpArguments extends UiArguments, ServiceArguments {
  readonly codec?: 'auto' | 'text';
}

const SERVICE_FLAGS = new Set(['--address', '--token']);

function say(text: string): void {
  STANDARD_OUTPUT.error(`winnow mcp: ${text}`);
}

/** Returns the exit code once the tools are served, or can't be. */
export async function runMcp(names: readonly string[], options: McpArguments, command: Command): Promise<number> {
  // Nothing is stored, so nothing has to finish. Unlike a signal, an exit removes the temporary files.
  const exit = (): never => process.exit(EXIT_DONE);
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, exit);
  const service = wantsRunningService(names, options, command)
    ? await runningService(options)
    : { winnow: await (await import('./own-service.js')).startOwnService(names, options, say) };
  if (service === undefined) return EXIT_TROUBLE;
  // This must load last. zod finds out only once whether it may generate code, and a service forbids that as it starts.
  const { serveTools } = await import('./tool-server.js');
  serveTools({ ...service, codec: options.codec }, say);
  process.stdin.once('end', exit).once('close', exit);
  if (process.stdin.isTTY) say('This command is for an assistant to start. See winnow mcp --help. Ctrl-C stops it.');
  return EXIT_DONE;
}

/** The command line decides before the variables. A mix is refused, since the key wouldn't limit the inputs. */
function wantsRunningService(names: readonly string[], options: McpArguments, command: Command): boolean {
  const flags = command.options
    .filter((option) => command.getOptionValueSource(option.attributeName()) === 'cli')
    .map((option) => option.long!);
  const hasVariable = Boolean(options.token || process.env['WINNOW_ADDRESS']);
  const hasInputs = names.length > 0 || options.config !== undefined;
  if (!flags.some((flag) => SERVICE_FLAGS.has(flag)) && (hasInputs || !hasVariable)) {
    if (options.token) say("WINNOW_TOKEN isn't used, and doesn't limit what the assistant reads of these inputs.");
    return false;
  }
  const other = names.length > 0 ? 'the inputs' : flags.find((flag) => !SERVICE_FLAGS.has(flag) && flag !== '--codec');
  if (other !== undefined)
    refuse('invalid_request', `A running service has its own topics and settings. Leave out ${other}.`);
  return true;
}

/** If the service doesn't answer or turns the key down, says why and returns undefined. */
async function runningService(options: ServiceArguments): Promise<Omit<Session, 'codec'> | undefined> {
  const { address, token } = options;
  let isUsable = false;
  await withService('mcp', options, async ({ winnow }) => {
    await winnow.sources();
    if (token) await checkKeyCounts(winnow);
    isUsable = true;
    return EXIT_DONE;
  });
  if (!isUsable) return undefined;
  // The client of a command gives a silent service up for good, but a session must outlast an outage.
  const winnow = new Winnow({ address, ...(token && { token }) });
  return token ? { winnow, check: () => checkKeyCounts(winnow) } : { winnow };
}

/** A service that was started without its keys ignores ours, and would show the assistant everything. */
async function checkKeyCounts(winnow: Winnow): Promise<void> {
  if ((await winnow.me()).info.grants !== undefined) return;
  refuse(
    'invalid_request',
    "The service checks no keys, so yours wouldn't limit the assistant. Start the service with auth.keys_file. " +
      'Or, to let the assistant read everything, leave out the key.',
  );
}
