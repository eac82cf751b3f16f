/** An expression on its way through the commands, the routes, the catalog, a backup, the client and the guard. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Command } from 'commander';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { register as catalog } from '../../../src/cli/admin/catalog.js';
import { register as index } from '../../../src/cli/admin/column-index.js';
import { STANDARD_OUTPUT } from '../../../src/cli/command-output.js';
import { register as filter } from '../../../src/cli/admin/filter.js';
import { register as group } from '../../../src/cli/admin/group.js';
import { cel, type ConsumerGroup, Winnow } from '../../../src/client/client.js';
import { FilterGuard } from '../../../src/guard/filter-guard.js';
import { encodeIggySegment } from '../../support/segment/iggy-frames.js';
import { winnow } from '../../support/command.js';
import { serviceWith, stopServices } from '../../support/http-service.js';
import { cachedRegexEngine } from '../../support/filter/regex-engine.js';

const LINES =
  '{"mode":"sûr","a":2,"b":1}\n{"mode":"off","a":2,"b":1}\n{"mode":"sûr","a":1,"b":1}\n{"mode":"sûr","a":9,"b":1}\n';
const WRITTEN = "mode=='sûr' // not JSON\n&& a>b";

let folder: string;
let segment: string;
let address: string;

/** Starts a service on the catalog with this name, and returns its address. */
async function serve(name: string): Promise<string> {
  return (await serviceWith({ WINNOW_STORES_DATA: join(folder, 'data'), WINNOW_CATALOG_FILE: join(folder, name) }))
    .address;
}

function logOf(lines: string, first: number): Uint8Array {
  const payloads = lines.trim().split('\n');
  return encodeIggySegment(
    payloads.map((line, at) => ({
      offset: first + at,
      payload: Buffer.from(line),
      timestamp: 1n,
      headers: new Uint8Array(),
    })),
  );
}

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'winnow-expressions-'));
  mkdirSync(join(folder, 'data/s/t/0'), { recursive: true });
  segment = join(folder, 'data/s/t/0/00000000000000000000.log');
  writeFileSync(segment, logOf(LINES, 0));
  writeFileSync(join(folder, 'data/s/t/0/00000000000000000004.log'), logOf('{}', 4));
  address = await serve('first');
});
afterAll(async () => {
  await stopServices();
  rmSync(folder, { recursive: true });
});

/** Runs a command in this process, expects it to succeed, and returns its output. */
async function done(words: string, ...more: readonly string[]): Promise<string> {
  const out = vi.spyOn(STANDARD_OUTPUT, 'out').mockReturnValue();
  const program = new Command('winnow').exitOverride();
  for (const register of [catalog, index, filter, group]) register(program);
  try {
    await program.parseAsync([...words.split(' '), ...more], { from: 'user' });
    expect(process.exitCode, words).toBe(0);
    return out.mock.calls.join('\n');
  } finally {
    process.exitCode = undefined;
    out.mockRestore();
  }
}

const sent = (words: string, ...more: readonly string[]): Promise<string> => done(words, ...more, '--address', address);

function configOf(name: string): string[] {
  const file = join(folder, `${name}.toml`);
  writeFileSync(file, `[catalog]\nfile = ${JSON.stringify(join(folder, name))}\n`);
  return ['--config', file];
}

function groupAt(at: string, name: string): ConsumerGroup {
  return new Winnow({ address: at }).stream('s').topic('t', { store: 'data' }).consumerGroup(name);
}

async function offsetsOf(one: ConsumerGroup, guard = new FilterGuard(cachedRegexEngine, {})): Promise<unknown> {
  const reader = one.reader().partition(0).localGuard(guard).build();
  try {
    return (await reader.tryNextPage())?.offsets;
  } finally {
    await reader.close();
  }
}

it('saves an expression, and a guarded reader gets the same records after a restore', async () => {
  await sent('filter register ahead --where', 'false');
  await sent('filter revise ahead --where', WRITTEN);
  expect(await sent('filter show ahead --revision 2')).toContain('mode == "sûr" && a > b');
  await sent('group create s t saved');
  await sent('group configure s t saved --saved ahead');
  await done('catalog backup', join(folder, 'backup'), ...configOf('first'));
  await done('catalog restore', join(folder, 'backup'), ...configOf('second'));
  for (const at of [address, await serve('second')]) expect(await offsetsOf(groupAt(at, 'saved'))).toEqual([0, 3]);
});

it('gives a group its own expression, which the guard knows in any spelling', async () => {
  await sent('group create s t created --where', WRITTEN);
  await sent('group create s t configured');
  await sent('group configure s t configured --where', WRITTEN);
  const own = cel`mode == ${'sûr'} && a > b`;
  await groupAt(address, 'coded').create({ filter: own });
  const guard = new FilterGuard(cachedRegexEngine, { filter: own });
  for (const name of ['created', 'configured', 'coded'])
    expect(await offsetsOf(groupAt(address, name), guard)).toEqual([0, 3]);
  const other = new FilterGuard(cachedRegexEngine, { filter: cel`a > b` });
  await expect(offsetsOf(groupAt(address, 'coded'), other)).rejects.toThrow('digest');
});

it('builds columns for an expression', async () => {
  // A file gets columns only once it has been unchanged for a while.
  const build = () => sent('index build s t --store data --partition 0 --where', WRITTEN);
  expect(await vi.waitFor(build, { timeout: 30_000, interval: 500 })).toContain('built 1 block');
});

it('explains a record by the parts that were written', async () => {
  const { explanation } = await new Winnow({ address }).filters.test(
    { dialect: 'cel', filter: WRITTEN },
    { payload_text: '{"mode":"sûr"}' },
  );
  expect(explanation.root.children).toEqual([
    { label: "mode=='sûr'", span: { start: 0, end: 12 }, truth: 'match' },
    { label: 'a>b', span: { start: 28, end: 31 }, truth: 'unknown' },
  ]);
});

it('says how to send an expression that came as `filter`, or without its dialect', async () => {
  for (const body of [{ dialect: 'cel', filter: 'a > b' }, { filter_text: 'a > b' }]) {
    const reply = await fetch(`${address}/v1/filters/validate`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(body),
    });
    expect(await reply.json()).toMatchObject({
      code: 'invalid_request',
      detail: expect.stringMatching(/an expression/i),
    });
  }
});

it('previews an expression, and suggests the field that the records have', async () => {
  const { code, out } = await winnow(['preview', segment, '--where', 'a>b && moed == "off"']);
  expect(code).toBe(1);
  expect(out).toContain('rejected most: moed == "off", 3 of 4');
  expect(out.match(/^No examined.*/gm)).toEqual([
    'No examined record has the field `moed`. The payload has no `moed`; did you mean `mode`?',
  ]);
});

it('finds no difference between an expression and its conversion', async () => {
  const { out } = await winnow(['convert', '--where', 'a == 2', '--to', 'net']);
  const same = await winnow(['diff', segment, '--filter', '-', '--dialect', 'net', '--with-where', 'a == 2'], out);
  expect([same.code, same.out]).toEqual([0, expect.stringMatching(/both +2 /)]);
});

it('draws a caret under a warning', async () => {
  const { out } = await winnow(['validate', '--where', 'm == "é" && n > "9"']);
  expect(out).toContain(`\n          m == "é" && n > "9"\n${' '.repeat(26)}^\n`);
});

it.each([
  [['validate'], 'A filter is required'],
  [['validate', 'a == 1'], 'give it as --where'],
  [['test', 'f.json', '--where', 'a'], 'not both'],
  [['test', '--where', 'a', '--dialect', 'net'], 'always CEL'],
])('refuses %j', async (words, why) => {
  expect(await winnow(words)).toMatchObject({ code: 2, error: expect.stringContaining(why) });
});
