/** Runs the built `winnow` command in a child process, as a user would. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';

export const MAIN = join(import.meta.dirname, '../../dist/src/cli/main.js');

export interface Ended {
  readonly code: number;
  readonly out: string;
  readonly error: string;
}

/** Runs `winnow` with these arguments and with `input` on its standard input, in the folder `cwd`, to its end. */
export function winnow(parts: readonly string[], input = '', cwd?: string): Promise<Ended> {
  // A command that reads the configuration would refuse the tests' own variables as unknown keys.
  const env = { ...process.env, WINNOW_TEST_SIZE: undefined, WINNOW_TEST_ENGINE: undefined, WINNOW_SEED: undefined };
  return new Promise((resolve) => {
    const child = execFile(process.execPath, [MAIN, ...parts], { timeout: 30_000, cwd, env }, (fault, out, error) => {
      resolve({ code: fault === null ? 0 : Number(fault.code), out, error });
    });
    child.stdin!.end(input);
  });
}
