/** The commands on records inside documents and on Docker's long lines, and where their advice leads. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterAll, expect, it } from 'vitest';
import { winnow } from '../support/command.js';

const folder = mkdtempSync(join(tmpdir(), 'winnow-documents-'));
afterAll(() => rmSync(folder, { recursive: true }));

function fileOf(name: string, content: string | Buffer): string {
  writeFileSync(join(folder, name), content);
  return join(folder, name);
}

const LOGIN = { eventName: 'ConsoleLogin', user: 'a' };
const trailOf = (count: number): object => ({
  Records: [...Array.from({ length: count }, () => ({ eventName: 'GetObject', user: 'b'.repeat(99) })), LOGIN],
});
const FOUND = { code: 0, out: `${JSON.stringify(LOGIN)}\n`, error: '' };
const WANTED = 'eventName == "ConsoleLogin"';

it.each([
  ['a small document', JSON.stringify(trailOf(0), null, 2)],
  ['a packed document that is too large for a record', gzipSync(JSON.stringify(trailOf(10_000)))],
])('advises --each for %s, which then finds the record', async (_, content) => {
  const file = fileOf('trail', content);
  const { code, error } = await winnow(['grep', WANTED, file]);
  const [, path = ''] = /--each '(.*)'/.exec(error) ?? [];
  expect(code).not.toBe(0);
  expect(await winnow(['grep', WANTED, file, '--each', path])).toEqual(FOUND);
});

it('advises --each for a field that the document has too, but only if an element matches', async () => {
  const pod = { kind: 'Pod', metadata: { name: 'a' } };
  const text = JSON.stringify({ items: [pod], kind: 'List' }, null, 2);
  const [, path = ''] = /--each '(.*)'/.exec((await winnow(['grep', 'kind == "Pod"'], text)).error) ?? [];
  expect((await winnow(['grep', 'kind == "Pod"', '--each', path], text)).out).toBe(`${JSON.stringify(pod)}\n`);
  expect((await winnow(['grep', 'kind == "Job"'], text)).error).toBe('');
});

it("takes jq's program apart into an expression and --each", async () => {
  const text = JSON.stringify(trailOf(1));
  const { error } = await winnow(['grep', '.Records[] | select(.eventName == "ConsoleLogin")'], text);
  const [, meant = '', path = ''] = /Did you mean `(.*)`\?.*--each '(.*)'/.exec(error) ?? [];
  expect(await winnow(['grep', meant, '--each', path], text)).toEqual(FOUND);
});

it('lists the fields of the records inside, after advising that', async () => {
  const text = JSON.stringify(trailOf(2));
  expect((await winnow(['fields'], text)).error).toContain("--each '.Records[]'");
  expect((await winnow(['fields', '--each', 'Records'], text)).out).toMatch(/^eventName/m);
});

it('exits with 2 if a document lacks the path, though another has a match', async () => {
  expect(
    await winnow(['grep', WANTED, '--each', 'Records'], `${JSON.stringify(trailOf(1))}\n{"kind":"Status"}\n`),
  ).toEqual({
    ...FOUND,
    code: 2,
    error:
      'winnow grep: (standard input): --each finds no record in line 2: the document has no `Records`; it has `kind`.\n',
  });
});

it('refuses --each for records that have their own frames', async () => {
  const avro = join(import.meta.dirname, '../fixtures/avro-files/fastavro-null.avro');
  const { code, error } = await winnow(['grep', 'true', avro, '--each', 'items']);
  expect([code, error]).toEqual([2, expect.stringContaining('--each is for JSON documents')]);
});

/** Has one error in two parts, from line 9001 on, and then a short one. */
function dockerLog(): string {
  const long = `${JSON.stringify({ trace: 'x'.repeat(20_000), level: 'error' })}\n`;
  const short = Array.from({ length: 9000 }, () => '{"level":"info"}\n');
  return [...short, long.slice(0, 16_384), long.slice(16_384), '{"level":"error"}\n']
    .map((log) => `${JSON.stringify({ log, stream: 'stdout', time: '2026-01-31T08:00:00Z' })}\n`)
    .join('');
}

const ERRORS = 'json(log).level == "error"';

it("joins Docker's parts also far into a file, where workers would read its lines", async () => {
  const words = ['grep', ERRORS, fileOf('web-json.log', dockerLog()), '-n', '--select', 'stream'];
  const out = '9001:{"stream":"stdout"}\n9003:{"stream":"stdout"}\n';
  expect(await winnow(words)).toEqual({ code: 0, out, error: '' });
});

it.each([
  ['a file', dockerLog()],
  ['a packed file', gzipSync(dockerLog())],
])("tells a scan of %s that Docker's parts stay apart, also if other lines match", async (_, content) => {
  const { out, error } = await winnow(['scan', '--where', ERRORS, '--count', fileOf('web-json.log.1', content)]);
  expect([out, error]).toEqual(['1\n', expect.stringContaining('winnow grep joins them')]);
});
