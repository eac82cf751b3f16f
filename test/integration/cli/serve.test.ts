/** Signals that reach `winnow serve` before it is ready. */
import { execFileSync, spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { mkdtemp, open, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { MAIN } from '../../support/command.js';
import { TEST_SETTINGS } from '../../support/test-settings.js';

function configWith(key: string): string {
  const entry = `${key} sha256:${createHash('sha256').update(key).digest('hex')} scan admin stream:*/*`;
  return `[http]\nport = 0\n[pool]\nworkers = 1\n[auth]\nkeys = ["${entry}"]\n`;
}

it('SIGUSR2 during the start reloads the keys once the service runs', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'winnow-serve-'));
  const file = join(folder, 'winnow.toml');
  // A named pipe holds the service at the point where it reads its configuration.
  execFileSync('mkfifo', [file]);
  const child = spawn(process.execPath, [MAIN, 'serve', '--config', file], { env: TEST_SETTINGS });
  const closed = once(child, 'close');
  onTestFinished(async () => {
    child.kill('SIGKILL');
    await closed;
    await rm(folder, { recursive: true });
  });
  let printed = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (printed += String(chunk)));

  const pipe = await open(file, 'w');
  await rm(file);
  await writeFile(file, configWith('new'));
  child.kill('SIGUSR2');
  await pipe.writeFile(configWith('old'));
  await pipe.close();

  for (const line of ['listening', 'API keys replaced'])
    await expect.poll(() => printed, { timeout: 20_000 }).toContain(line);
  const address = /"address":"([^"]+)"/.exec(printed)![1];
  const statusWith = async (key: string): Promise<number> =>
    (await fetch(`${address}/v1/capabilities`, { headers: { authorization: `Bearer ${key}` } })).status;
  expect([await statusWith('old'), await statusWith('new')]).toEqual([401, 200]);
});
