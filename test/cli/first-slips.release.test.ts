/** A newcomer's slips with the command get the likely cause first, and no advice that doesn't fit. */
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { afterAll, expect, it, onTestFinished, vi } from 'vitest';
import { winnow } from '../support/command.js';
import { newFolder, removeFolders, writeUnder } from '../support/scan/column-store.js';

const folder = newFolder();
const RECORDS = '{"id":"ORD-1042","n":"9"}\n{"id":"x","n":"18"}\n{"id":"ORD-7","n":"12"}\n';
writeUnder(folder, 'a.json', RECORDS);
writeUnder(folder, 'mixed.json', '{"n":3}\n{"n":true}\n{"n":30}\n');
writeUnder(folder, 'cut.json', `${RECORDS}{"id":"ORD\n`);
afterAll(removeFolders);
const run = (...words: string[]): ReturnType<typeof winnow> => winnow(words, '', folder);

it('gives the hint about a field of the wrong type in place of general advice', async () => {
  expect((await run('grep', 'n < 10', 'a.json')).error.split('\n')).toEqual([
    'winnow grep: a.json: left out 3 records: 3 type_mismatch',
    'winnow grep: `n` is text in all 3 records, but is compared with a number; write `double(n) < 10`',
    '',
  ]);
  const { out, error } = await run('preview', '--where', 'n < 10', 'a.json');
  expect(out).toContain('Write `double(n) < 10`.');
  expect(error).toBe('left out 3 records: 3 type_mismatch\n');
});

it('gives that hint also if another condition has matches', async () => {
  const { error } = await run('grep', 'n < 10 || id == "x"', 'a.json', 'a.json');
  expect(error.match(/write `double\(n\) < 10`/g)).toHaveLength(1);
  expect(error).not.toContain('another type');
});

it('advises on a mismatch once if no hint explains it, and on calls only if there is one', async () => {
  const { error } = await run('grep', 'n < 10', 'mixed.json', 'mixed.json');
  expect(error.match(/another type/g)).toHaveLength(1);
  expect(error).not.toContain('substring');
  expect((await run('grep', 'id.substring(0, 3) == "ORD"', 'a.json')).error).toContain('guard its call');
  expect((await run('grep', '-s', 'n < 10', 'mixed.json')).error).toBe('');
});

it('names a record that is cut off, and says nothing of codecs', async () => {
  const { error } = await run('grep', 'id != ""', 'cut.json');
  expect(error).toContain('line 4, byte 11: expected a closing quote, but the JSON is cut off\n');
  expect(error).not.toMatch(/codec|registry/);
});

it.each(['ORD-1042', '1042'])('offers two searches for the bare id %s, and nothing else', async (id) => {
  const { code, error } = await run('grep', id, 'a.json');
  expect([code, ...error.split('\n')]).toEqual([
    2,
    `winnow grep: To search for this as text, give -F ${id}`,
    expect.stringMatching(/^winnow grep: To test one field, write a condition such as 'id == "?(ORD-)?1042"?'$/),
    '',
  ]);
});

it.each(['9007199254740993', '"9007199254740993"'])('offers a condition that finds the long id %s', async (id) => {
  const [, condition] = /such as '(.*)'/.exec((await run('grep', '9007199254740993', 'a.json')).error)!;
  expect(await winnow(['grep', '-c', condition!], `{"id":${id}}\n`)).toMatchObject({ code: 0, out: '1\n' });
});

it('still searches the other inputs if a missing one looks like an expression, and a file has its name', async () => {
  writeUnder(folder, 'true', '');
  const { code, out, error } = await run('grep', 'true', 'day=1.json', 'a.json');
  expect([code, out.match(/"id"/g)?.length]).toEqual([2, 3]);
  expect(error).toContain('day=1.json: no such file');
});

it.each(['ORD-1042', '3f2b8c1e-aaaa-4bbb-8ccc-123456789012', 'ann@example.org'])(
  'offers a search for %s as a filter',
  async (id) => {
    const { out, error } = await run('validate', '--where', id);
    expect(out + error).toContain(`but this is only a value. Did you mean \`search("${id}")\`?`);
  },
);

it('offers -i only if that finds a record', async () => {
  expect((await run('grep', '-F', 'ord-1042', 'a.json')).error).toMatch(/other letter case; add -i\n$/);
  expect((await run('grep', '-F', 'ord-1042', '-i', 'a.json')).code).toBe(0);
  expect((await run('grep', '-F', 'ID', 'a.json')).error).not.toContain('-i');
});

it.each([
  [['grep', 'a.json', 'id == "x"'], /^winnow grep: The expression comes first[^\n]*\n$/],
  [['grep', 'a.json', 'id == "/x"'], /^winnow grep: The expression comes first[^\n]*\n$/],
  [['grep', 'a.json', 'cut.json', 'id == "x"'], /^winnow grep: The expression comes first/],
  [['grep', 'kafka://broker.invalid/orders'], /^[^\n]*winnow grep true INPUT\n$/],
  [['grep', '--where', 'true'], /\n\(The expression needs no flag/],
  [['search', 'x'], /^error: unknown command 'search'\n\(Did you mean grep\?\)\n$/],
  [['view', 'get', 'x'], /\(Did you mean show\?\)\n$/],
  [['serve', '--port', '7474'], /\(The address is a setting: .*WINNOW_HTTP_PORT=7474 winnow serve\)\n$/],
  [['gerp'], /\(Did you mean grep\?\)\n$/],
])('leads from %j to the right words', async (words, error) => {
  expect(await run(...words)).toEqual({ code: 2, out: '', error: expect.stringMatching(error) });
});

it('says how to make a secret for --hash, and names no service', async () => {
  const { code, error } = await run('grep', 'true', 'a.json', '--hash', 'id');
  expect([code, error]).toEqual([
    2,
    expect.stringContaining('export WINNOW_VIEWS_HASH_SECRET=$(openssl rand -hex 32)'),
  ]);
  expect(error).not.toContain('service');
});

it.each([
  ['WINNOW_HTTP_PORT', ''],
  ['WINNOW_KAFKA_LISTEN', '127.0.0.1:'],
])('names %s if its port is in use', async (variable, host) => {
  const other = createServer((socket) => socket.destroy());
  await once(other.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void (other.close(), vi.unstubAllEnvs()));
  const { port } = other.address() as AddressInfo;
  vi.stubEnv('WINNOW_HTTP_PORT', '0').stubEnv(variable, `${host}${port}`);
  const proxy = host === '' ? [] : ['--kafka', `localhost:${port}`, '--catalog', 'catalog.db'];
  const { code, error } = await run('serve', ...proxy);
  expect([code, error]).toEqual([2, expect.stringMatching(`Port ${port} of 127.0.0.1 is in use.*${variable}`)]);
});

it('says once that it tries again, and then how to start a service or to bypass it', async () => {
  const gone = createServer();
  await once(gone.listen(0, '127.0.0.1'), 'listening');
  const { port } = gone.address() as AddressInfo;
  await once(gone.close(), 'close');
  const { code, error } = await run('view', 'list', '--address', `http://127.0.0.1:${port}`);
  expect([code, error.match(/Trying again/g)]).toEqual([2, ['Trying again']]);
  expect(error).toMatch(/"winnow serve" starts a service\..*--address.*\n$/);
  const copy = ['view', 'copy-offsets', 'v', '--group', 'g', '--address', `http://127.0.0.1:${port}`];
  const [toBase, toView] = await Promise.all([run(...copy, '--to-base'), run(...copy)]);
  expect([toBase.code, toView.code]).toEqual([2, 2]);
  expect(toBase.error).toContain('add --base kafka://');
  expect(toView.error).not.toContain('--base');
});
