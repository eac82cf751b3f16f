/** Jobs that run a command from its start to its exit. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { timeCommand } from '../support/time-command.js';
import type { Job, Run } from './feature.js';
import type { Input } from './inputs.js';
import { HASH_SECRET, type Stage } from './stage.js';

/** An input among the words of a command stands for its path. */
export type Word = string | Input;

/** Output goes to a file. The exit code 1 is no failure: it stands for no match, or for two filters that differ. */
export async function runCommand(stage: Stage, words: readonly string[], pipedFile?: string): Promise<Run> {
  const script = `${pipedFile === undefined ? '' : 'cat "$0" | '}"$@" > output; (($? < 2))`;
  const secret = `export WINNOW_VIEWS_HASH_SECRET=${HASH_SECRET}`;
  const command = ['bash', '-c', `${secret}; ${script}`, pipedFile ?? 'bash', ...words];
  const { processorMs } = await timeCommand(command, stage.home);
  return { cpuMs: processorMs, answer: readFileSync(join(stage.home, 'output'), 'latin1') };
}

function expand(stage: Stage, records: number, words: readonly Word[]): string[] {
  const { data, nodeArguments } = stage.options;
  const expanded = words.map((word) => (typeof word === 'string' ? word : word(data, records)));
  return [process.execPath, ...nodeArguments, stage.main, ...expanded];
}

export function winnow(...words: Word[]): Job {
  return {
    name: `\`${words.slice(0, 2).join(' ')}\``,
    run: (stage, records) => runCommand(stage, expand(stage, records, words)),
  };
}

/** The time of `cat` is included. */
export function pipedToWinnow(input: Input, ...words: Word[]): Job {
  return {
    name: 'a pipe',
    run: (stage, records) => runCommand(stage, expand(stage, records, words), input(stage.options.data, records)),
  };
}

export const BARE_NODE: Job = { name: '`node -e 0`', run: (stage) => runCommand(stage, [process.execPath, '-e', '0']) };
