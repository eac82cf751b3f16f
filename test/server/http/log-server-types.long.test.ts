/** Users copy examples/log-server.ts into projects that have other settings of TypeScript than ours. */
import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { expect, it } from 'vitest';

it("the log server passes tsc --strict with Node's types", { timeout: 120_000 }, () => {
  const flags = '--ignoreConfig --strict --noEmit --skipLibCheck --module nodenext --target es2022 --types node';
  const words = ['node_modules/typescript-7/bin/tsc', ...flags.split(' '), 'examples/log-server.ts'];
  const cwd = fileURLToPath(new URL('../../..', import.meta.url));
  const { status, stdout } = spawnSync(process.execPath, words, { cwd, encoding: 'utf8' });
  expect({ status, stdout }).toEqual({ status: 0, stdout: '' });
});
