/**
 * Input and output that all commands share: printing lines, reading files, and turning refusals into an exit code.
 */
import { readFileSync, readSync } from 'node:fs';
import { problemOf, refuse, type Problem } from '../core/error-codes.js';
import { OFFSET_MAX } from '../core/limits/limits.js';
import { FILTER_OPTION_LIST } from '../core/options/filter-options.js';
import { escaped, masked } from '../core/safe-text.js';
import { savedText } from '../core/saved-text.js';

/** Exit code of a command that failed, as in grep. */
export const EXIT_TROUBLE = 2;

/** Where a command writes. Lines are given without a newline. */
export interface CommandOutput {
  readonly out: (line: string) => void;
  readonly error: (line: string) => void;
}

/** The process's own output. It escapes terminal control characters, and masks passwords in messages. */
export const STANDARD_OUTPUT: CommandOutput = {
  out: (line) => process.stdout.write(`${escaped(line, '\t\n')}\n`),
  error: (line) => process.stderr.write(`${escaped(masked(line), '\n')}\n`),
};

/** Reads a file, or standard input for `-`. Refuses with `not_found` and the operating system's reason. */
export function readWhole(file: string): Buffer {
  try {
    return file === '-' ? readToEnd(0) : readFileSync(file);
  } catch (thrown) {
    const isMissing = (thrown as NodeJS.ErrnoException).code === 'ENOENT';
    return refuse(
      'not_found',
      `${file} cannot be read: ${isMissing ? 'No such file. Give the path of a file.' : messageOf(thrown)}`,
    );
  }
}

/** Like {@link readWhole}, but returns text as {@link textIn} does. */
export function readText(file: string): string {
  return textIn(readWhole(file), file);
}

/** Decodes the bytes of a file that a person has saved. Refuses an encoding that would have to be guessed. */
export function textIn(bytes: Uint8Array, file: string): string {
  const text = savedText(bytes);
  if (typeof text === 'string') return text;
  return refuse('invalid_request', `${file === '-' ? 'Standard input' : file} ${text.fault}.`);
}

/** Returns the message of a thrown value. */
export function messageOf(thrown: unknown): string {
  return thrown instanceof Error ? thrown.message : String(thrown);
}

/** Formats a refusal for the terminal: the message, the location in the filter, and the limit. */
export function problemLines(problem: Problem): string[] {
  const place = problem.filter_field ?? optionAt(problem.field);
  const lines = problem.detail.split('\n');
  if (place !== undefined && place !== '') lines.push(`  at ${place}`);
  if (problem.filter_field === '/v' && problem.code === 'invalid_request') {
    lines.push('  If the filter is written in another language, name it with --dialect.');
  }
  if (problem.limit) lines.push(`  limit ${problem.limit}, given ${problem.given ?? 'more'}`);
  return lines;
}

/** Members of requests, other than filter options, that a command fills from the flag of the same name. */
const MEMBERS_WITH_FLAG: ReadonlySet<string | undefined> = new Set([
  'dialect',
  'offset',
  'to',
  'group_id',
  'policy_generation',
]);

/** Turns a pointer into the command's own request into the option behind it: `/filters/0/net_compat` is `--net-compat`. */
function optionAt(field: string | undefined): string | undefined {
  // Print no location for these members: the user gave their values, but never saw their names in the request.
  if (/^(\/filters\/0|\/source)?\/(filter_text|name|topic)$/.test(field ?? '')) return undefined;
  const [, member] = /^(?:\/filters\/0)?\/(\w+)/.exec(field ?? '') ?? [];
  if (MEMBERS_WITH_FLAG.has(member)) return `--${member!.replaceAll('_', '-')}`;
  return FILTER_OPTION_LIST.find(({ name }) => name === member)?.flag ?? field;
}

/** Runs a command. Prints a refusal to standard error and returns exit code 2. Other errors are bugs and are thrown. */
export async function guarded(name: string, output: CommandOutput, run: () => Promise<number>): Promise<number> {
  try {
    return await run();
  } catch (thrown) {
    const problem = problemOf(thrown);
    if (problem.code === 'backend') throw thrown;
    for (const line of problemLines(problem)) output.error(`winnow ${name}: ${line}`);
    return EXIT_TROUBLE;
  }
}

/** Parses an option's value as an integer from 0 to `max`, or refuses it with the option's name. */
export function countOf(text: string, option: string, max: number = OFFSET_MAX): number {
  const value = Number(text);
  if (!/^\d+$/.test(text) || value > max) {
    refuse('invalid_request', `${option} takes an integer from 0 to ${max}, not ${JSON.stringify(text)}.`);
  }
  return value;
}

/** What a pipe holds on Linux. */
const PIPE_BYTES = 65_536;

/** The pause before the next attempt. Nobody notices it, and waiting costs almost no CPU time. */
const PAUSE_MS = 5;

/**
 * Blocks the thread until the input ends, even if it is in non-blocking mode. Standard input is, if another program that
 * shares the pipe or terminal has set that mode. `readFileSync` then fails with EAGAIN whenever the writer pauses, and
 * loses what it read.
 */
function readToEnd(descriptor: number): Buffer {
  const chunks: Buffer[] = [];
  const chunk = Buffer.allocUnsafe(PIPE_BYTES);
  const neverNotified = new Int32Array(new SharedArrayBuffer(4));
  for (;;) {
    try {
      const length = readSync(descriptor, chunk);
      if (length === 0) return Buffer.concat(chunks);
      chunks.push(Buffer.from(chunk.subarray(0, length)));
    } catch (thrown) {
      if ((thrown as NodeJS.ErrnoException).code !== 'EAGAIN') throw thrown;
      Atomics.wait(neverNotified, 0, 0, PAUSE_MS);
    }
  }
}
