/**
 * One run of each command that has no test file here. Starting a process is slow, so test/integration/cli has the rest
 * of their tests.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { afterAll, expect, it, onTestFinished } from 'vitest';
import { VERSION } from '../../src/core/version.js';
import { MAIN, winnow } from '../support/command.js';
import { newFolder, removeFolders, writeUnder } from '../support/scan/column-store.js';
import { TEST_SETTINGS } from '../support/test-settings.js';

const folder = newFolder();
writeUnder(folder, 'lines', '{"a":1}\n{"a":2}\n{"a":3}\n');
writeUnder(folder, 'schemas/7.count.avsc', '"int"');
writeUnder(folder, 'winnow.toml', `[http]\nport = 0\n[pool]\nworkers = 1\n[catalog]\nfile = "${folder}/catalog.db"\n`);
afterAll(removeFolders);

const run = (line: string) => winnow(line.split(' '), '', folder);

it.each([
  ['scan lines --where a>1 --json --limit 1', 0, /^\{"offset":1,.*\n$/],
  ['scan lines lines --where a>3 --count', 1, /^0\n$/],
  ['preview lines --where a>1', 0, /^examined 3 = 2 matched \+ 1 rejected/],
  ['diff lines --where a>1 --with-where a>2', 1, /differ on 1 of 3 records/],
  ['schema check --folder schemas', 0, /^1 schema/],
  ['completion bash', 0, /_winnow/],
  ['--version', 0, new RegExp(`^${VERSION}\n$`)],
])('winnow %s exits with %i', async (line, code, out) => {
  expect(await run(line)).toMatchObject({ code, out: expect.stringMatching(out) });
});

it('winnow serve answers other commands, and leaves a sound catalog when it is stopped', async () => {
  const child = spawn(process.execPath, [MAIN, 'serve', '--config', 'winnow.toml', '--catalog', 'other.db'], {
    cwd: folder,
    env: TEST_SETTINGS,
  });
  onTestFinished(() => void child.kill('SIGKILL'));
  const closed = once(child, 'close');
  let address: string | undefined;
  for await (const line of createInterface(child.stdout)) {
    address = /"address":"([^"]+)"/.exec(line)?.[1];
    if (address !== undefined) break;
  }
  child.stdout.resume();
  expect(await run(`index status --address ${address}`)).toMatchObject({ code: 0, error: '' });
  expect(await run(`kafka check --config winnow.toml --address ${address}`)).toMatchObject({
    code: 2,
    error: expect.stringContaining('listener'),
  });
  // A reader that has gone, as after `| head`, doesn't stop the changes.
  const applying = spawn(process.execPath, [MAIN, 'apply', '-', '--address', address!]);
  applying.stdout.destroy();
  applying.stdin.end('[groups.s.t.a]\n[groups.s.t.b]\n[groups.s.t.c]\n');
  expect(await once(applying, 'close')).toEqual([0, null]);
  expect((await fetch(`${address}/v1/groups/s/t/c`)).status).toBe(200);
  child.kill('SIGTERM');
  expect(await closed).toEqual([0, null]);
  expect(await run('catalog check --config winnow.toml --catalog other.db')).toMatchObject({
    code: 0,
    out: 'the catalog is sound\n',
  });
});
