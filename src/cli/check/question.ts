/** Asks the person at a terminal. Scripts are never asked. */
import { openSync } from 'node:fs';
import { openDescriptor } from '../../core/open-descriptor.js';
import { unlessThrown } from '../../core/unless-thrown.js';

const TERMINAL = '/dev/tty';

/** Where the answer comes from. */
export type Keyboard = 'stdin' | 'terminal';

/**
 * Returns undefined unless somebody can both see a question and answer it. If the command's `file` is `-`, standard
 * input is used up, so the answer comes from the terminal itself.
 */
export function keyboardFor(file?: string): Keyboard | undefined {
  if (!process.stderr.isTTY) return undefined;
  if (file === '-') return hasTerminal() ? 'terminal' : undefined;
  return process.stdin.isTTY ? 'stdin' : undefined;
}

/** A process that was started with `setsid` may write to a terminal, and still have none of its own. */
function hasTerminal(): boolean {
  using terminal = unlessThrown(() => openDescriptor(TERMINAL, 'r'));
  return terminal !== undefined;
}

/** Asks on standard error. Anything but `y` or `yes` means no, and so does the end of the input. */
export async function confirm(question: string, keyboard: Keyboard): Promise<boolean> {
  const [{ createInterface }, { ReadStream }] = await Promise.all([import('node:readline'), import('node:tty')]);
  const input = keyboard === 'stdin' ? process.stdin : new ReadStream(openSync(TERMINAL, 'r'));
  const lines = createInterface({ input });
  process.stderr.write(`${question} [y/N] `);
  const answer = await new Promise<string>((resolve) => lines.once('line', resolve).once('close', () => resolve('')));
  lines.close();
  if (input !== process.stdin) input.destroy();
  return /^y(es)?$/i.test(answer.trim());
}
