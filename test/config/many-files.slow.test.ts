/** A value from many files, as a logins file with a password file for each tenant, is followed without reading them all. */
import { statSync, writeFileSync } from 'node:fs';
import { readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, afterEach, expect, it, vi } from 'vitest';
import { FollowedFiles } from '../../src/config/followed-files.js';
import { newFolder, removeFolders } from '../support/scan/column-store.js';

vi.mock('node:fs/promises', { spy: true });

afterEach(() => void vi.resetAllMocks());
afterAll(removeFolders);

/** Ten turns of 32 files. */
async function followed() {
  const folder = newFolder();
  const paths = Array.from({ length: 320 }, (_, at) => join(folder, `${at}.password`));
  for (const path of paths) writeFileSync(path, 'old');
  const files = new FollowedFiles((read) => paths.map((path) => String(read('logins', path))));
  await files.check(true);
  return { paths, files };
}

it('a periodic check reads few files, and still loads a change after two checks', async () => {
  const { paths, files } = await followed();
  vi.mocked(readFile).mockClear();
  await files.check(true);
  expect(readFile).toHaveBeenCalledTimes(32);
  writeFileSync(paths[0]!, 'newer');
  await files.check(true);
  expect(files.value[0]).toBe('old');
  await files.check(true);
  expect(files.value[0]).toBe('newer');
});

it('a change that leaves the stamp is loaded in its turn, or at once on request', async () => {
  vi.mocked(stat).mockResolvedValue(statSync('package.json'));
  const { paths, files } = await followed();
  writeFileSync(paths[0]!, 'one');
  for (let checks = 0; checks < 11; checks++) await files.check(true);
  expect(files.value[0]).toBe('one');
  writeFileSync(paths[0]!, 'two');
  await files.check();
  expect(files.value[0]).toBe('two');
});
