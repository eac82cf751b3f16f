/** Runs a command in this process, because starting a process takes longer than all the rest. */
import { vi } from 'vitest';
import { STANDARD_OUTPUT } from '../../src/cli/command-output.js';
import { newProgram } from '../../src/cli/program.js';
import type { Ended } from '../support/command.js';

export async function runHere(parts: readonly string[]): Promise<Ended> {
  const written = { out: '', error: '' };
  const spies = (['out', 'error'] as const).map((name) =>
    vi.spyOn(STANDARD_OUTPUT, name).mockImplementation((line) => {
      written[name] += `${line}\n`;
    }),
  );
  try {
    await (await newProgram()).parseAsync(parts, { from: 'user' });
    return { code: Number(process.exitCode), ...written };
  } finally {
    process.exitCode = undefined;
    for (const spy of spies) spy.mockRestore();
  }
}
