/**
 * Runs `winnow mcp` until standard input ends. The tools are always a client of a service, which checks every right:
 * either a running one, or one inside this process.
 *
 * Standard output has only the protocol. Notes and warnings are plain lines on standard error.
 */
import { setTimeout as pause } from 'node:timers/promises';
import type { Command } from 'commander';
import { asRefusal, type Refusal, refuse } from '../../core/error-codes.js';
import { EXIT_DONE, type ServiceArguments, serviceOptions } from '../admin/service-command.js';
import { EXIT_TROUBLE, STANDARD_OUTPUT } from '../command-output.js';
import type { UiArguments } from '../ui/ui-config.js';
import { REPLY_BYTES_DEFAULT, REPLY_BYTES_MIN } from './reply-sizes.js';
import { runningService } from './running-service.js';
import type { ToolService } from './tool.js';

export interface McpArguments extends UiArguments, ServiceArguments {
  readonly codec?: 'auto' | 'text';
  readonly maxReplyBytes?: string;
}

const SERVICE_FLAGS = new Set(serviceOptions().map(({ long }) => long));

/** These apply to the tools, whichever service they call. */
const TOOL_FLAGS = new Set(['--codec', '--max-reply-bytes']);

/** How long startup waits for the connection checks. Some MCP hosts wait only 10 s for the handshake. */
const CONNECTION_CHECK_MS_MAX = 2_000;

function say(text: string): void {
  STANDARD_OUTPUT.error(`winnow mcp: ${text}`);
}

/** Returns the exit code once the tools are served. */
export async function runMcp(names: readonly string[], options: McpArguments, command: Command): Promise<number> {
  // Nothing is stored, so nothing has to finish. Unlike a signal, an exit removes the temporary files.
  const exit = (): never => process.exit(EXIT_DONE);
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, exit);
  const replyBytesMax = replyBytesOf(options.maxReplyBytes ?? String(REPLY_BYTES_DEFAULT));
  const service = wantsRunningService(names, options, command)
    ? await runningService(options)
    : await (await import('./own-service.js')).startOwnService(names, options, say);
  const { isReached } = await checkConnections(service);
  // This must load last. zod finds out only once whether it may generate code, and a service forbids that as it starts.
  const { serveTools } = await import('./tool-server.js');
  serveTools({ ...service, codec: options.codec, replyBytesMax }, say);
  let hasHost = false;
  // If standard input never had data, a person is testing the command. Its exit code must then say whether it works.
  const end = async (): Promise<never> => process.exit(hasHost || (await isReached) ? EXIT_DONE : EXIT_TROUBLE);
  process.stdin.once('data', () => (hasHost = true));
  process.stdin.once('end', end).once('close', end);
  if (process.stdin.isTTY) say('This command is for an assistant to start. See winnow mcp --help. Ctrl-C stops it.');
  return EXIT_DONE;
}

function replyBytesOf(text: string): number {
  const bytes = /^\d+$/.test(text) ? Number(text) : 0;
  if (bytes >= REPLY_BYTES_MIN && bytes <= REPLY_BYTES_DEFAULT) return bytes;
  const range = `from ${REPLY_BYTES_MIN} to ${REPLY_BYTES_DEFAULT}`;
  return refuse('invalid_request', `--max-reply-bytes takes a number ${range}, not ${JSON.stringify(text)}.`);
}

/**
 * Checks the connection to each server. Exits if one quickly reports a configuration error, such as a wrong password.
 * An unreachable server is only reported, because an MCP host doesn't restart a tool server that has exited.
 */
async function checkConnections({
  visits,
  mayLackServers = false,
}: ToolService): Promise<{ isReached: Promise<boolean> }> {
  let mayExit = !mayLackServers;
  const report = (refusal: Refusal | void): boolean => {
    if (!refusal) return true;
    const { problem } = refusal;
    say(problem.detail);
    if (mayExit && (problem.code !== 'unavailable' || problem.retryable === false)) process.exit(EXIT_TROUBLE);
    return false;
  };
  const outcomes = visits.map((visit) => visit().catch(asRefusal).then(report));
  const isReached = Promise.all(outcomes).then((all) => all.every(Boolean));
  await Promise.race([isReached, pause(CONNECTION_CHECK_MS_MAX)]);
  mayExit = false;
  return { isReached };
}

/** Flags take precedence over environment variables. A service plus local inputs is refused: no key limits those. */
function wantsRunningService(names: readonly string[], options: McpArguments, command: Command): boolean {
  const flags = command.options
    .filter((option) => command.getOptionValueSource(option.attributeName()) === 'cli')
    .map((option) => option.long!);
  const tokenVariable = options.token ? 'WINNOW_TOKEN' : options.tokenFile && 'WINNOW_TOKEN_FILE';
  const hasVariable = Boolean(tokenVariable || process.env['WINNOW_ADDRESS']);
  const hasInputs = names.length > 0 || (options.config ?? options.commandConfig) !== undefined;
  if (!flags.some((flag) => SERVICE_FLAGS.has(flag)) && (hasInputs || !hasVariable)) {
    if (tokenVariable) say(`${tokenVariable} isn't used, and doesn't limit what the assistant reads of these inputs.`);
    return false;
  }
  const other =
    names.length > 0 ? 'the inputs' : flags.find((flag) => !SERVICE_FLAGS.has(flag) && !TOOL_FLAGS.has(flag));
  if (other !== undefined)
    refuse('invalid_request', `A running service has its own topics and settings. Leave out ${other}.`);
  return true;
}
