/** Runs a command in this process, because starting a process takes longer than all the rest. */
import { Command } from 'commander';
import { vi } from 'vitest';
import { register as registerConfig } from '../../src/cli/admin/config.js';
import { register as registerFilter } from '../../src/cli/admin/filter.js';
import { register as registerGroup } from '../../src/cli/admin/group.js';
import { register as registerKafka } from '../../src/cli/admin/kafka.js';
import { register as registerView } from '../../src/cli/admin/view.js';
import { register as registerApply } from '../../src/cli/apply/apply.js';
import { register as registerFields } from '../../src/cli/browse/fields.js';
import { register as registerTopics } from '../../src/cli/browse/topics.js';
import { STANDARD_OUTPUT } from '../../src/cli/command-output.js';
import type { Ended } from '../support/command.js';

export async function runHere(parts: readonly string[]): Promise<Ended> {
  const written = { out: '', error: '' };
  const spies = (['out', 'error'] as const).map((name) =>
    vi.spyOn(STANDARD_OUTPUT, name).mockImplementation((line) => {
      written[name] += `${line}\n`;
    }),
  );
  const program = new Command('winnow').exitOverride();
  for (const register of [
    registerConfig,
    registerApply,
    registerFields,
    registerFilter,
    registerGroup,
    registerKafka,
    registerTopics,
    registerView,
  ])
    register(program);
  try {
    await program.parseAsync(parts, { from: 'user' });
    return { code: Number(process.exitCode), ...written };
  } finally {
    process.exitCode = undefined;
    for (const spy of spies) spy.mockRestore();
  }
}
