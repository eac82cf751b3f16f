/** Runs the built `winnow` command in a child process, as a user would. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';

export const MAIN = join(import.meta.dirname, '../../dist/src/cli/main.js');

/** Just below a test's own timeout, so that no command outlives its test. */
const TIMEOUT_MS = 110_000;

export interface Ended {
  readonly code: number;
  readonly out: string;
  readonly error: string;
}

/**
 * Runs `winnow` with these arguments and with `input` on its standard input, in the folder `cwd`, to its end. Rejects if
 * the command ends without an exit code.
 */
export function winnow(parts: readonly string[], input: string | Uint8Array = '', cwd?: string): Promise<Ended> {
  return new Promise((resolve, reject) => {
    const child = execFile(
      process.execPath,
      [MAIN, ...parts],
      { timeout: TIMEOUT_MS, cwd, maxBuffer: Infinity },
      (fault, out, error) => {
        const code = fault === null ? 0 : fault.code;
        if (typeof code === 'number') resolve({ code, out, error });
        else reject(fault);
      },
    );
    // A command may end before it has read its input.
    child.stdin!.on('error', () => undefined).end(input);
  });
}
