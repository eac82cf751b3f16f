/** `winnow login` of 0.6.0 wrote this file. Only its two tokens were replaced. */
import { readFileSync } from 'node:fs';
import { expect, it, onTestFinished, vi } from 'vitest';
import { tokenOption } from '../../src/cli/admin/token-file.js';
import { WALL_CLOCK } from '../../src/core/clock.js';
import { newFolder, removeFolders, writeUnder } from '../support/scan/column-store.js';

const PATH = 'winnow/logins/376d6e2000991444656310dcc87c84fadacfcb9e5b924b685ad7675f9570a937.json';

it('a user who signed in with release 0.6.0 stays signed in', async () => {
  onTestFinished(() => {
    vi.unstubAllEnvs();
    vi.restoreAllMocks();
    removeFolders();
  });
  const text = readFileSync(new URL('../fixtures/release-0.6.0/login.json', import.meta.url), 'utf8');
  const { address, renewAtMs } = JSON.parse(text);
  const folder = newFolder();
  writeUnder(folder, PATH, text);
  vi.stubEnv('XDG_CONFIG_HOME', folder);
  vi.spyOn(WALL_CLOCK, 'unixMs').mockReturnValue(renewAtMs - 1000);
  const token = tokenOption({ address }).token as () => Promise<string>;
  expect(await token()).toBe('made.up.token');
});
