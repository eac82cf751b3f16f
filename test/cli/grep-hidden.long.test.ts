/** `winnow grep` with hidden fields, `--faults` and `--raw`. Every value that must stay hidden has the text SECRET. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { gzipSync } from 'node:zlib';
import { afterAll, afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { fileNameOf } from '../../src/engine/source/files/segment-name.js';
import { MAIN, winnow } from '../support/command.js';
import { kafkaBatch } from '../support/kafka/kafka-writer.js';
import { newFolder, removeFolders, writeUnder } from '../support/scan/column-store.js';
import { segmentOf } from '../support/scan/scan-requests.js';

const EU = '{"id":1,"region":"eu","user":{"email":"SECRET-1"}}';
const US = '{"id":2,"region":"us","user":{"email":"SECRET-2"}}';
const FLAT = '{"id":3,"region":"eu","user":"SECRET-3"}';
const BROKEN = '{"id":4,"region":"eu","user":{"email":SECRET}}';
const ALL = [EU, US, FLAT, BROKEN];
const [EU_SHOWN, US_SHOWN] = ['{"id":1,"region":"eu","user":{}}', '{"id":2,"region":"us","user":{}}'];
const WHERE = 'region == "eu"';
const HIDE = ['--hide', 'user.email,record.key,headers.token'];
/** Workers read the end of a file with this many lines themselves. */
const FILLER_LINES = 10_000;
const HASH_SECRET = 'cases-only-0123456789abcdefghijklmnopqrstuvwxyz';

const folder = newFolder();
const lines = `${ALL.join('\n')}\n`;
const files = {
  lines,
  'lines.gz': gzipSync(lines),
  large: `{"region":"none","note":"${'x'.repeat(60)}"}\n`.repeat(FILLER_LINES) + lines,
  iggy: segmentOf(ALL),
  [`kafka-0/${fileNameOf(0)}`]: kafkaBatch({
    records: ALL.map((value) => ({ key: 'SECRET-key', value, headers: [['token', 'SECRET-token']] })),
  }),
  [`good-0/${fileNameOf(0)}`]: kafkaBatch({ records: [{ key: 'k', value: EU }, { value: null }] }),
  good: `${EU}\n${US}\n`,
  growing: `${EU}\n`,
  secret: `${HASH_SECRET}\n`,
};
for (const [name, content] of Object.entries(files)) writeUnder(folder, name, content);
afterAll(removeFolders);
afterEach(() => void vi.unstubAllEnvs());

const grep = (...words: string[]) => winnow(['grep', ...words], lines, folder);
const objectsIn = (out: string) =>
  out
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line));
const base64 = (text: string) => Buffer.from(text).toString('base64');

/** Each has the records of `ALL`. */
const INPUTS = ['-', 'lines', 'lines.gz', 'large', 'iggy', 'kafka-0'];

describe('in pipes, small and large files, and logs', () => {
  it.each([
    ['prints rewritten matches', [WHERE], `${EU_SHOWN}\n`],
    ['rewrites what -v selects', ['-v', 'region != "eu"'], `${EU_SHOWN}\n`],
    ['rewrites with --fast', ['--fast', WHERE], `${EU_SHOWN}\n`],
    ['searches the stored record for text', ['-F', 'SECRET'], `${EU_SHOWN}\n${US_SHOWN}\n`],
    ['selects from the rewritten record', [WHERE, '--select', 'id,user.email'], '{"id":1,"user.email":null}\n'],
  ])('%s, and reports faults without their values', async (_, words, each) => {
    const { code, out, error } = await grep(...words, ...INPUTS, ...HIDE);
    expect([code, out]).toEqual([2, each.repeat(INPUTS.length)]);
    expect(error.match(/the path `user.email` goes on below/g)).toHaveLength(INPUTS.length);
    expect(error.match(/left out 2 records/g)).toHaveLength(INPUTS.length);
    expect(error).toContain(`large: line ${FILLER_LINES + 3}:`);
    expect(error).not.toContain('SECRET');
  });

  it('counts only what can be rewritten', async () => {
    const { code, out } = await grep('-c', WHERE, ...INPUTS, ...HIDE);
    expect([code, out.match(/\d+$/gm)]).toEqual([2, INPUTS.map(() => '1')]);
  });

  it('counts by rewritten values', async () => {
    const { out } = await grep(WHERE, ...INPUTS, ...HIDE, '--csv', '--count-by', 'user,record.key,headers.token');
    expect(out).toBe('count,user,record.key,headers.token\r\n6,{},,\r\n');
  });

  it.each([
    [HIDE, `${FLAT}\n${BROKEN}\n`],
    [[], `${BROKEN}\n`],
  ])('prints the faults of %j as they are stored', async (lists, each) => {
    const out = each.repeat(INPUTS.length);
    expect(await grep(WHERE, ...INPUTS, ...lists, '--faults')).toEqual({ code: 0, out, error: '' });
  });

  it('counts faults', async () => {
    const { code, out } = await grep('-c', WHERE, ...INPUTS, ...HIDE, '--faults');
    expect([code, out.match(/\d+$/gm)]).toEqual([0, INPUTS.map(() => '2')]);
  });
});

it.each([
  ['an array', `[${EU},${US}]`, [], '1:{"id":1}\n1:{"id":2}\n'],
  ['indented JSON', JSON.stringify(JSON.parse(EU), null, 2), [], '1:{"id":1}\n'],
  ['a document', `{"all":[\n${EU},\n${US}]}`, ['--each', 'all'], '2:{"id":1}\n3:{"id":2}\n'],
  ['lines with a prefix', `web-1  | ${EU}\n`, ['--skip-prefix'], '1:{"id":1}\n'],
  ['lines from Windows', `\uFEFF${EU}\r\n\r\n${US}\r\n`, [], '1:{"id":1}\r\n3:{"id":2}\r\n'],
])('rewrites and numbers the records of %s', async (_, input, words, out) => {
  expect(await winnow(['grep', '-n', 'true', '--keep', 'id', ...words], input)).toEqual({ code: 0, out, error: '' });
});

it('keeps the line ends of a large file from Windows', async () => {
  writeUnder(folder, 'windows', files.large.replaceAll('\n', '\r\n'));
  expect((await grep(WHERE, 'windows', ...HIDE)).out).toBe(`${EU_SHOWN}\r\n`);
  expect((await grep(WHERE, 'windows', '--faults')).out).toBe(`${BROKEN}\r\n`);
});

it('rewrites the records of an Avro container file', async () => {
  const file = join(import.meta.dirname, '../fixtures/avro-files/java-deflate.avro');
  const stored = objectsIn((await grep('true', file)).out);
  const shown = objectsIn((await grep('true', file, '--hide', 'id')).out);
  expect(shown).not.toEqual(stored);
  expect(shown).toEqual(stored.map((record) => ({ ...record, id: 0 })));
});

it('rewrites the lines that a followed file gains', async () => {
  const child = spawn(process.execPath, [MAIN, 'grep', 'true', 'growing', '--follow', '-m2', ...HIDE], { cwd: folder });
  onTestFinished(() => void child.kill());
  const ended = once(child, 'close');
  const seen: string[] = [];
  for await (const line of createInterface({ input: child.stdout }))
    if (seen.push(line) === 1) appendFileSync(join(folder, 'growing'), `${US}\n`);
  expect([seen, (await ended)[0]]).toEqual([[EU_SHOWN, US_SHOWN], 0]);
});

it.each([['-q'], ['-l'], ['--strict', '--color=always']])('takes no fault for a match with %s', async (...words) => {
  const ended = await winnow(['grep', WHERE, ...HIDE, ...words], FLAT);
  expect(ended).toEqual({ code: 2, out: '', error: expect.stringContaining('not_rewritable') });
});

it.each(['a,b\n1,SECRET\n', `${US}\nplain SECRET\n`])(
  'says that it hides no fields in the text of %j',
  async (input) => {
    const { code, out, error } = await winnow(['grep', 'true', ...HIDE], input);
    expect([code, error]).toEqual([2, expect.stringContaining('only in JSON, Avro and Protobuf')]);
    expect(out + error).not.toContain('SECRET');
  },
);

describe.each(['good', 'good-0'])('hints about %s', (input) => {
  it('name a misspelt field that is visible', async () => {
    expect((await grep('regoin == "eu"', input, ...HIDE)).error).toContain('`region`');
  });

  it("don't take a hidden field for a missing one", async () => {
    expect(await grep('user.email == "x"', input, '--hide', 'user.email')).toEqual({ code: 1, out: '', error: '' });
  });

  it('are left out if they rest on a hidden value', async () => {
    const { error } = await grep('int(user.email) > 1', input, ...HIDE);
    expect(error).toMatch(/a hint is left out[^\n]*\n$/);
    expect(error).not.toMatch(/SECRET|email/);
  });
});

it.each([
  ['WINNOW_VIEWS_HASH_SECRET', HASH_SECRET],
  ['WINNOW_VIEWS_HASH_SECRET_FILE', join(folder, 'secret')],
])('hashes with the secret of %s', async (name, value) => {
  vi.stubEnv(name, value);
  const { out } = await winnow(['grep', 'true', '--hash', 'user'], '{"user":"USER-42"}', folder);
  expect(out).toBe('{"user":"9457e6a3-0501-8640-bd94-fa6c44c80101"}\n');
});

it('refuses a short secret, but only if it hashes', async () => {
  vi.stubEnv('WINNOW_VIEWS_HASH_SECRET', 'short');
  expect(await grep('true', 'good', '--hash', 'region')).toEqual({
    code: 2,
    out: '',
    error: expect.stringContaining('32'),
  });
  expect((await grep('true', 'good', ...HIDE)).code).toBe(0);
});

it('adds the bytes of what it prints with --raw', async () => {
  const { out } = await grep('true', 'good-0', '--hide', 'user.email', '--json', '--raw');
  expect(objectsIn(out)).toMatchObject([
    { key_text: 'k', key: base64('k'), payload: { id: 1 }, payload_base64: base64(EU_SHOWN) },
    { key: null, payload: null, payload_base64: null },
  ]);
});

it("counts a log's faults by their header", async () => {
  const { out } = await grep(WHERE, 'kafka-0', 'iggy', ...HIDE, '--faults', '--count-by', 'headers["winnow.fault"]');
  expect(out).toBe('2\tmalformed\n2\tnot_rewritable\n');
});

it('exits with 1 without a fault, and says so if it has checked nothing', async () => {
  expect(await grep(WHERE, 'good', '--faults')).toEqual({ code: 1, out: '', error: '' });
  const [, advised] = /search for '(.*)'/.exec((await grep('true', 'lines', '--faults')).error)!;
  expect((await grep(advised!, 'lines', '--faults')).out).toBe(`${BROKEN}\n`);
});

it.each([
  [['--raw'], 'Add --json'],
  [['--faults', '-v'], '--invert-match'],
  [['--hide', 'a', '--codec', 'text'], 'text'],
  [['--hash', 'a'], 'WINNOW_VIEWS_HASH_SECRET'],
])('refuses %j', async (words, said) => {
  expect(await grep('true', 'good', ...words)).toEqual({ code: 2, out: '', error: expect.stringContaining(said) });
});

it.each(['good', 'good-0', 'good-0 -m 1'])('tells of a misspelt path, which hides nothing: %s', async (input) => {
  const { error, code } = await grep('true', ...input.split(' '), '--hide', 'user.emial,id');
  expect(error).toBe('winnow grep: --hide lists `user.emial`, but no record has it; did you mean `user.email`?\n');
  expect(code).toBe(0);
});

it('takes a * in a list with commas, and tells of a file name that a shell may have made of one', async () => {
  expect(await grep('id == 1', 'good', '--hide', 'region,*.email,lines.gz')).toEqual({
    code: 0,
    out: '{"id":1,"user":{}}\n',
    error: expect.stringMatching(/^[^\n]*`lines.gz`.*a file has that name, so put a path with \* in quotes\n$/),
  });
});
