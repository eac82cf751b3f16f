/** `winnow serve` with its configuration and keys in a volume that changes under it. */
import { spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { renameSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { afterAll, expect, it, onTestFinished, vi } from 'vitest';
import { MAIN, winnow } from '../../support/command.js';
import { newFolder, removeFolders, writeUnder } from '../../support/scan/column-store.js';
import { TEST_SETTINGS } from '../../support/test-settings.js';

afterAll(removeFolders);

it('reads the file of keys again on SIGUSR2, and admits nobody if that file is empty', async () => {
  const folder = newFolder();
  const publish = (version: string, keys: readonly string[]): void => {
    const lines = keys.map(
      (key) => `${key} sha256:${createHash('sha256').update(key).digest('hex')} scan stream:*/*\r\n`,
    );
    writeUnder(folder, `..${version}/keys`, lines.join(''));
    writeUnder(folder, `..${version}/winnow.toml`, 'http.port = 0\npool.workers = 1\nauth.keys_file = "keys"\n');
    symlinkSync(`..${version}`, join(folder, '..next'));
    renameSync(join(folder, '..next'), join(folder, '..data'));
  };
  publish('1', ['old']);
  for (const name of ['keys', 'winnow.toml']) symlinkSync(`..data/${name}`, join(folder, name));
  const env = { ...TEST_SETTINGS, WINNOW_LOG_LEVEL: 'info', WINNOW_CONFIG: join(folder, 'winnow.toml') };
  const child = spawn(process.execPath, [MAIN, 'serve'], { env });
  onTestFinished(() => void child.kill('SIGKILL'));
  let log = '';
  child.stderr.on('data', (chunk) => (log += chunk));
  const { value: line } = await createInterface(child.stdout)[Symbol.asyncIterator]().next();
  const { address } = JSON.parse(line ?? expect.fail(log));
  const isKnown = async (key: string): Promise<boolean> =>
    (await fetch(`${address}/v1/capabilities`, { headers: { authorization: `Bearer ${key}` } })).status !== 401;
  const reload = async (message: string): Promise<boolean[]> => {
    log = '';
    child.kill('SIGUSR2');
    await vi.waitFor(() => expect(log).toContain(message), 60_000);
    return [await isKnown('old'), await isKnown('new')];
  };

  publish('2', []);
  expect(await reload('keys is empty')).toEqual([false, false]);
  publish('3', ['new']);
  expect(await reload('API keys replaced')).toEqual([false, true]);
});

it('logs neither a password nor a control character of a setting', async () => {
  const folder = newFolder();
  writeUnder(folder, 'w.toml', 'schemas.folder = "/missing/\\u009b/postgres://u:hunter2@db"');
  const { code, error } = await winnow(['serve', '--config', 'w.toml'], '', folder);
  expect(code).toBe(2);
  expect(error).toContain('/missing/\\u009b/postgres://u:***@db');
});
