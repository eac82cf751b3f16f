/** Every kind of program with tokens of a real provider, against `winnow serve` (docs/operating/single-sign-on.md). */
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import { Winnow } from '../../../src/client/client.js';
import { pythonEnvironment } from '../../setup/python-tools.js';
import { MAIN, winnow } from '../../support/command.js';
import { startProvider, stopProviders, type TestProvider } from '../../support/identity-provider.js';
import { encodeIggySegment } from '../../support/segment/iggy-frames.js';
import { TEST_SETTINGS } from '../../support/test-settings.js';
import { Host } from '../mcp/host.js';

const run = promisify(execFile);
const folder = mkdtempSync(join(tmpdir(), 'winnow-sign-on-'));
const [config, tokenFile] = [join(folder, 'winnow.toml'), join(folder, 'token')];
/** More than the sockets hold, so a search stays open until its reply is read. */
const RECORDS = Array.from({ length: 1000 }, (_, offset) => ({
  offset,
  payload: Buffer.from(JSON.stringify({ text: 'x'.repeat(50_000) })),
}));

let provider: TestProvider;
let service: ChildProcess;
let address: string;
let printed = '';

function giveCi(role: string): void {
  writeFileSync(
    config,
    `[http]\nport = 0\n[stores]\ndata = "store"\n[catalog]\nfile = "catalog.db"\n[auth.groups]\nci = "${role}"\n`,
  );
}

function expiredToken(): Promise<string> {
  return provider.sign({ groups: ['ci'], exp: 1 });
}

beforeAll(async () => {
  provider = await startProvider({ accounts: { ci: { groups: ['ci'] } } });
  const partition = join(folder, 'store/shop/orders/0');
  mkdirSync(partition, { recursive: true });
  writeFileSync(join(partition, '00000000000000000000.log'), encodeIggySegment(RECORDS));
  giveCi('owner:shop/* filter:read:*/*/*');
  service = spawn(process.execPath, [MAIN, 'serve', '--config', config], {
    env: { ...TEST_SETTINGS, ...provider.settings },
  });
  for (const stream of [service.stdout!, service.stderr!]) stream.on('data', (chunk) => (printed += String(chunk)));
  await vi.waitUntil(() => printed.includes('"listening"'), { timeout: 50_000 });
  address = /"address":"([^"]+)"/.exec(printed)![1]!;
});
afterAll(async () => {
  service.kill();
  await Promise.all([once(service, 'close'), stopProviders()]);
  rmSync(folder, { recursive: true });
});

it('the command takes a token from a variable or a file, and says what is wrong with one', async () => {
  const token = await provider.ciToken();
  const apply = ['apply', join(folder, 'filters.toml')];
  writeFileSync(apply[1]!, '[groups.shop.orders.alerts]\nfilter = "has(text)"\n');
  await run(process.execPath, [MAIN, ...apply], { env: { WINNOW_ADDRESS: address, WINNOW_TOKEN: token } });
  const withFile = (...more: string[]) => winnow([...apply, '--address', address, '--token-file', tokenFile, ...more]);
  expect(await withFile()).toMatchObject({ code: 2, error: expect.stringContaining("can't be read (ENOENT)") });
  writeFileSync(tokenFile, `${token}\n`);
  expect(await withFile()).toMatchObject({ code: 0 });
  expect(await withFile('--token', token)).toMatchObject({ code: 2, error: expect.stringContaining('not both') });
  writeFileSync(tokenFile, await expiredToken());
  expect(await withFile()).toMatchObject({ code: 2, error: expect.stringContaining('has expired') });
});

it("an assistant's tools go on when the token in their file is renewed, also under a new key", async () => {
  writeFileSync(tokenFile, await provider.ciToken());
  const host = await Host.start([], { env: { WINNOW_ADDRESS: address, WINNOW_TOKEN_FILE: tokenFile } });
  onTestFinished(() => host.close());
  expect((await host.call('topics')).text).toContain('orders');
  writeFileSync(tokenFile, await expiredToken());
  expect(await host.refusal('topics', {})).toContain('has expired');
  provider.rotateKeys();
  writeFileSync(tokenFile, await provider.ciToken());
  expect((await host.call('topics')).text).toContain('orders');
});

it('both clients get their tokens from a function', async () => {
  const client = new Winnow({ address, token: () => provider.ciToken() });
  expect((await client.me()).info).toMatchObject({ name: 'ci', groups: ['ci'] });
  const program =
    'import os, winnow_client\n' +
    `print(winnow_client.Winnow("${address}", token=lambda: os.environ["TOKEN"]).sources())`;
  const env = { ...pythonEnvironment(), TOKEN: await provider.ciToken() };
  expect((await run('python3', ['-c', program], { env })).stdout).toContain('data');
});

it('SIGUSR2 replaces the table of groups, and a running search ends', async () => {
  const reply = await fetch(`${address}/v1/search`, {
    method: 'POST',
    headers: { authorization: `Bearer ${await provider.ciToken()}`, 'content-type': 'application/json' },
    body: JSON.stringify({
      store: 'data',
      source: { stream: 'shop', topic: 'orders' },
      filter: { v: 1, evaluator_version: 1, expr: { present: 'text' }, codec: 'json' },
      limit: RECORDS.length,
    }),
  });
  expect(reply.status, reply.ok ? '' : await reply.text()).toBe(200);
  giveCi('searcher:other/*');
  service.kill('SIGUSR2');
  await vi.waitUntil(() => printed.includes('API keys replaced'), { timeout: 50_000 });
  expect((await reply.text()).trimEnd().split('\n').at(-1)).toContain('"forbidden"');
  expect(printed).not.toMatch(/eyJ[\w-]{10}/);
});
