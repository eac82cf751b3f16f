/** Asks the person at a terminal before a change that can't be undone. Scripts are never asked. */

/** True if somebody can both see a question and answer it. */
export function canAsk(): boolean {
  return process.stderr.isTTY && process.stdin.isTTY;
}

/** Asks on standard error. Anything but `y` or `yes` means no, and so does the end of the input. */
export async function confirm(question: string): Promise<boolean> {
  const { createInterface } = await import('node:readline');
  const lines = createInterface({ input: process.stdin });
  process.stderr.write(`${question} [y/N] `);
  const answer = await new Promise<string>((resolve) => lines.once('line', resolve).once('close', () => resolve('')));
  lines.close();
  return /^y(es)?$/i.test(answer.trim());
}
