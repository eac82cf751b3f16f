/** `winnow grep -f FILE`, and `-F` with several lines. */
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it, onTestFinished, vi } from 'vitest';
import { missingAddress } from '../../src/cli/search/grep/slips.js';
import { listOfFiles } from '../../src/cli/search/grep/texts.js';
import { SEARCH_TEXTS_MAX } from '../../src/core/limits/expression-limits.js';
import { winnow } from '../support/command.js';
import { kafkaBatch } from '../support/kafka/kafka-writer.js';
import { newFolder, removeFolders, writeUnder } from '../support/scan/column-store.js';

afterAll(removeFolders);

const folder = newFolder();
const grep = (words: string, input?: string) => winnow(['grep', ...words.split(' ')], input, folder);
const uuidOf = (at: number): string => `${String(at).padStart(8, '0')}-aaaa-4bbb-8ccc-dddddddddddd`;
const evenIds = (length: number): string[] => Array.from({ length }, (_, at) => uuidOf(2 * at));

function saved(name: string, content: string | Buffer): string {
  writeFileSync(join(folder, name), content);
  return join(folder, name);
}

saved('orders', '{"id":"A-1"}\n{"id":"A-2"}\nretrying A-3\n{"id":404}\n');
saved('one', 'A-1');

it.each([
  ['no last line end', 'a b\né'],
  ['CRLF and a byte order mark', '\ufeffa b\r\né\r\n'],
  ['CR', 'a b\ré\r'],
  ['blank and repeated lines', '\na b\n \t\n\né\na b\n'],
  ['UTF-16', Buffer.from('\ufeffa b\r\né\r\n', 'utf16le')],
  ['big-endian UTF-16', Buffer.from('\ufeffa b\né', 'utf16le').swap16()],
])('reads a list with %s', async (_, content) => {
  expect((await listOfFiles([saved('list', content)], [])).texts).toEqual(['a b', 'é']);
});

it.each(['latin1', 'utf16le'] as const)('refuses a list in unmarked %s, which would find nothing', async (encoding) => {
  const path = saved('list', Buffer.from(encoding === 'latin1' ? 'é' : 'a', encoding));
  await expect(listOfFiles([path], [])).rejects.toThrow('Save it as UTF-8');
});

it.each([
  ['-F A-1\n\nA-3\n404\n orders', '', [1, 3, 4]],
  ['-vF A-1\r\nA-3 orders', '', [2, 4]],
  ['-i -f one -f - orders', 'a-2', [1, 2]],
  ['-f one', 'B\nA-1\n', [2]],
  ['-vf - orders', '', [1, 2, 3, 4]],
])('%j with the input %j selects the lines %j', async (words, input, lines) => {
  const { code, out } = await grep(`-n ${words}`, input);
  expect([code, out.match(/^\d/gm)?.map(Number)]).toEqual([0, lines]);
});

it.each([
  ['has no text', '-f - orders', '\n', 1],
  ['end in spaces', '-f - orders', 'A-1 \nA-9', 1],
  ['-f replaces the expression', '-f - id==404 orders', 'A-9', 2],
  ['add -i', '-f - orders', [...evenIds(2000), 'a-2'].join('\n'), 1],
  ["can't have both", '-f -', 'a', 2],
  ['--follow', '-f true orders', '', 2],
  ['missing required argument', '-c', '', 2],
  ['25,001 different texts', '-f - orders', evenIds(SEARCH_TEXTS_MAX + 1).join('\n'), 2],
  ['Split the list', '-f - orders', 'x'.repeat(2 ** 20), 2],
])('says "%s" for %s', async (message, words, input, code) => {
  expect(await grep(words, input)).toMatchObject({ code, out: '', error: expect.stringContaining(message) });
});

it('takes a line that is longer than an expression may be', async () => {
  const long = 'xy'.repeat(10_000);
  saved('long', `{"a":"${long}"}\n{"a":"xy"}\n`);
  expect(await grep('-cf - long', long)).toMatchObject({ code: 0, out: '1\n' });
});

it.each([3, 64, SEARCH_TEXTS_MAX])("finds %i UUIDs in a topic's payloads, binary keys and headers", async (count) => {
  const records = [2 * count - 2, 1]
    .map(uuidOf)
    .flatMap((id) => [
      { value: `{"note":"for ${id}"}` },
      { value: '{}', key: Buffer.from(id.replaceAll('-', ''), 'hex') },
      { value: '{}', headers: [['trace', id]] as const },
    ]);
  writeUnder(folder, 'topic-0/00000000000000000000.log', kafkaBatch({ records }));
  for (const [flag, offsets] of Object.entries({ '-f': '012', '-vf': '345' })) {
    const { code, out, error } = await grep(`${flag} - topic-0 --select record.offset`, evenIds(count).join('\n'));
    expect([code, out.replaceAll(/\D/g, ''), error]).toEqual([0, offsets, '']);
  }
});

it('offers -f, and not -F, for an expression with too many ids', async () => {
  const { error } = await winnow(['grep', `id in ${JSON.stringify(evenIds(500))}`, 'orders'], '', folder);
  expect([error.includes('-f FILE'), error.includes('-F')]).toEqual([true, false]);
});

it('names --address for what may be a topic of the service in WINNOW_ADDRESS', () => {
  onTestFinished(() => void vi.unstubAllEnvs());
  vi.stubEnv('WINNOW_ADDRESS', 'http://127.0.0.1:1');
  expect(['kafka/orders', 'src/orders', 'orders'].map(missingAddress)).toEqual([
    expect.stringContaining('--address'),
    undefined,
    undefined,
  ]);
});

it('warns of a list in quotes, and advises --codec text only for pieces of JSON', async () => {
  const { error } = await grep('-f - orders', '"A-1"\r\n"A-2"\r\n');
  expect(error).toContain('is in quotes');
  expect(error).not.toContain('--codec text');
  expect((await grep('-f - orders', '"id":"A-1"')).error).toContain('--codec text');
});

it.each(['-F', '-i'])('%s notes a line break, with an expression that finds the lines together', async (flag) => {
  const stacks = ["Can't pay\n  at charge", "Can't pay\n  at ship", 'Declined\n  at charge'];
  saved('stacks', stacks.map((stack) => `${JSON.stringify({ stack })}\n`).join(''));
  const text = flag === '-i' ? stacks[0]!.toUpperCase() : stacks[0]!;
  const { out, error } = await winnow(['grep', '-c', flag, text, 'stacks'], '', folder);
  const [, word] = /each of its 2 lines .* search for (.*) without -F/.exec(error)!;
  const expression = execFileSync('sh', ['-c', `printf %s ${word}`], { encoding: 'utf8' });
  expect([out, (await winnow(['grep', '-c', expression, 'stacks'], '', folder)).out]).toEqual(['3\n', '1\n']);
});
