/**
 * No command prints a password or a control character that it was given. The sweep takes its commands, arguments and
 * options from the program, so a new one is covered. Every URL leads to the test's own service.
 */
import type { Command } from 'commander';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { newProgram, runProgram } from '../../../src/cli/program.js';
import { newCatalog } from '../../support/catalog/catalog.js';
import { fuzzSample } from '../../support/fuzz-mode.js';
import { serviceWith, stopServices, type TestService } from '../../support/http-service.js';
import { releaseTest } from '../../support/release-test.js';
import { newFolder, removeFolders, writeUnder } from '../../support/scan/column-store.js';

const NAME = 'a\u001b[2J\u0007\u007f\u009b\u061c\u200f\u2028\u202e\u2066\r\tz';
const RAW = /[^\P{Cc}\n]|[\p{Zl}\p{Zp}\p{Bidi_Control}]/u;

/** What lets a command get far, by the name of an argument or option. A name that isn't here gets `x`. */
const USUAL: Readonly<Record<string, string>> = {
  expression: 'a == 1',
  file: 'lines',
  files: 'lines',
  inputs: 'lines',
  source: 'lines',
  filter: 'filter.json',
  '--where': 'a == 1',
  '--with-where': 'a == 2',
  '--to': 'laser',
};

const home = process.cwd();
let service: TestService;
let removeCatalog: () => Promise<void>;

beforeAll(async () => {
  const { catalog, remove } = await newCatalog();
  removeCatalog = remove;
  service = await serviceWith({}, { catalog });
  const folder = newFolder();
  for (const name of ['lines', NAME]) writeUnder(folder, name, '{"a":1}\n');
  writeUnder(folder, 'filter.json', '{}');
  process.chdir(folder);
});
afterAll(async () => {
  process.chdir(home);
  await stopServices();
  await removeCatalog();
  removeFolders();
});

/** Runs a command in this process, and returns all that it wrote. */
async function printedBy(words: readonly string[]): Promise<string> {
  let printed = '';
  const spies = [process.stdout, process.stderr].flatMap((stream) => [
    // The program's listener would end this process.
    vi.spyOn(stream, 'on').mockReturnThis(),
    vi.spyOn(stream, 'write').mockImplementation((chunk, done) => {
      printed += String(chunk);
      if (typeof done === 'function') (done as () => void)();
      return true;
    }),
  ]);
  const { argv } = process;
  process.argv = ['node', 'winnow', ...words];
  vi.stubEnv('WINNOW_ADDRESS', service.address);
  try {
    await runProgram();
  } finally {
    process.argv = argv;
    process.exitCode = undefined;
    vi.unstubAllEnvs();
    for (const spy of spies) spy.mockRestore();
  }
  return printed;
}

/** An option that several commands share is tried with the first of them. */
const TRIED = new Set<string>();

/** Returns command lines that have `HERE` in one place each. `serve` and `mcp` would not end. Others have their options. */
function linesOf(command: Command, path: readonly string[]): string[][] {
  const below = command.commands.filter((one) => !['serve', 'mcp'].includes(one.name()));
  if (below.length > 0) return [[...path, 'HERE'], ...below.flatMap((one) => linesOf(one, [...path, one.name()]))];
  const names = command.registeredArguments.map((one) => one.name());
  const usual = names.map((name) => USUAL[name] ?? 'x');
  const options = command.options.filter(({ required, optional }) => required || optional);
  const takesFilter = names.includes('expression') || names.includes('filter');
  const untried = options.filter(({ flags, description }) => !TRIED.has(flags + description));
  for (const { flags, description } of untried) TRIED.add(flags + description);
  const needed = options
    .filter(({ long, mandatory }) => mandatory || (long!.endsWith('where') && !takesFilter))
    .flatMap(({ long }) => [long!, USUAL[long!] ?? 'x']);
  return [
    ...usual.map((_, at) => usual.with(at, 'HERE')),
    ...untried.map(({ long }) => [...usual, long!, 'HERE']),
    [...usual, '--unknown=HERE'],
  ].map((rest) => [
    ...path,
    ...needed,
    ...(command.options.some(({ long }) => long === '--json') ? ['--json'] : []),
    ...rest,
  ]);
}

const LINES = linesOf(await newProgram(), []);

it.each(fuzzSample(LINES).map((line, at) => [line.join(' '), line, at] as const))('winnow %s', async (_, line, at) => {
  const scheme = ['kafka', 'postgres', 'http'][at % 3];
  // Messages cut a long value off before its `@`.
  const url = `${scheme}://user:hunter2${at % 2 === 0 ? '' : '-'.repeat(64)}@${new URL(service.address).host}/x`;
  expect(await printedBy(line.map((word) => word.replace('HERE', url)))).not.toContain('hunter2');
  const forPeople = line.filter((word) => word !== '--json');
  expect(await printedBy(forPeople.map((word) => word.replace('HERE', NAME)))).not.toMatch(RAW);
});

it('lists and shows a name with control characters, and JSON keeps its value', async () => {
  const name = `${NAME}\nforged`;
  expect(await printedBy(['group', 'create', 's', 't', name])).not.toMatch(RAW);
  for (const words of [['list'], ['show', 's', 't', name]]) {
    const printed = await printedBy(['group', ...words]);
    expect(printed).toContain('forged');
    expect(printed).not.toMatch(RAW);
    expect(printed).not.toMatch(/^forged/m);
  }
  const json = await printedBy(['group', 'show', 's', 't', name, '--json']);
  expect(json).not.toMatch(RAW);
  expect(JSON.parse(json)).toMatchObject({ group: name });
});

releaseTest('keeps the bytes of records that grep prints to a pipe', async () => {
  const record = '{"a":1,\t"b":"\u009b\u202e http://u:p@h"}';
  writeUnder('.', 'marks', `${record}\n`);
  expect(await printedBy(['grep', 'a == 1', 'marks'])).toBe(`${record}\n`);
  const json = await printedBy(['grep', 'a == 1', 'marks', '--json']);
  expect(json).not.toContain('\u202e');
  expect(Object.values(JSON.parse(json))).toContainEqual(JSON.parse(record));
});

it("doesn't repeat a password in the reply to a request", async () => {
  const url = 'postgres://user:hunter2@db/x';
  const scan = { v: 1, source: { stream: 's', topic: 't' }, partition_id: 0, filters: [{ id: 'f', group: 'g' }] };
  const requests: [string, object?][] = [
    [`/v1/${encodeURIComponent(url)}`],
    [`/v1/groups?state=${encodeURIComponent(url)}`],
    ['/v1/scan', { ...scan, store: url }],
    ['/v1/scan', { ...scan, broker: url }],
    ['/v1/scan', { ...scan, [url]: 1 }],
  ];
  for (const [path, body] of requests) {
    const sent = body && {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(body),
    };
    const reply = await fetch(service.address + path, sent);
    expect(reply.ok).toBe(false);
    expect(JSON.stringify(await reply.json())).not.toContain('hunter2');
  }
});
