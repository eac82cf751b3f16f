/** The options of `winnow grep`, inputs that stay open, and `winnow scan` on the same inputs. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { gzipSync } from 'node:zlib';
import { afterAll, expect, it, onTestFinished } from 'vitest';
import { encodeIggySegment } from '../support/segment/iggy-frames.js';
import { fileNameOf } from '../../src/engine/source/files/segment-name.js';
import { removeFolders, writeUnder } from '../support/scan/column-store.js';
import { MAIN, winnow } from '../support/command.js';
import { fuzzSample } from '../support/fuzz-mode.js';
import { grepFolder, IDLE, SAFE } from '../support/grep-files.js';
import { encodeBatch } from '../support/segment/iggy-writer.js';
import { segmentOf } from '../support/scan/scan-requests.js';

const folder = grepFolder();
afterAll(removeFolders);

const WHERE = 'mode == "safe"';
const grep = (...words: string[]) => winnow(['grep', ...words], '', folder);
const scan = (...words: string[]) => winnow(['scan', '--where', WHERE, ...words], `${IDLE}\n${SAFE}`, folder);

function started(...words: string[]) {
  const child = spawn(process.execPath, [MAIN, 'grep', ...words], { cwd: folder });
  onTestFinished(() => void child.kill());
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  let error = '';
  child.stderr.on('data', (text) => (error += text));
  const ended = once(child, 'close').then(([code]) => ({ code, error }));
  return { child, ended, next: async () => (await lines.next()).value };
}

it.each([
  [['--strict', WHERE, 'mixed', 'logs'], 2, `${SAFE}\r\n`],
  [['-l', WHERE, 'nope', 'logs'], 2, 'logs/a\nlogs/old/b.gz\n'],
  [['--json', '-m1', WHERE, 'mixed'], 0, `{"file":"mixed","line":1,"payload":${SAFE}}\n`],
  [['--until', '1970-01-01T00:00:03Z', '-v', WHERE, 'kafka/t-0'], 0, `${IDLE}\n`],
  [['mode ==', 'logs/empty'], 2, ''],
])('answers %j', async (words, code, out) => {
  expect(await grep(...words)).toMatchObject({ code, out });
});

it('names a CSV file once', async () => {
  expect((await grep(WHERE, 'table.csv')).error).toMatch(/^.*looks like CSV.*\n.*left out 3 records: 3 malformed\n$/);
});

it('says that a field has another type, and of which records it knows that', async () => {
  expect((await grep('mode >= 2', 'logs/a', 'iggy.gz')).error).toContain('`mode` is text in all 4 records');
  expect((await winnow(['grep', 'mode >= 2'], `${IDLE}\n`.repeat(1001))).error).toContain('in the first 1,000 records');
});

it('colours fields and escapes control characters', async () => {
  const { out } = await winnow(['grep', '--color=always', 'a == 1'], '{"a":1,"b":"\u009b2J"}');
  expect(out).toBe('{\u001b[1;31m"a":1\u001b[m,"b":"\\u009b2J"}\n');
});

it('prints CBOR as a JSON value', async () => {
  writeUnder(folder, 'cbor', encodeIggySegment([{ offset: 0, payload: Buffer.from('a1616101', 'hex') }]));
  expect(JSON.parse((await grep('--json', '--codec=cbor', 'a == 1', 'cbor')).out)).toMatchObject({
    offset: 0,
    payload: { a: 1 },
  });
});

it('loses nothing between responses, or after a record too large for a page', async () => {
  const payloads = Array.from({ length: 9000 }, (_, n) =>
    JSON.stringify({ n, pad: 'x'.repeat(n === 7000 ? 17e6 : 999) }),
  );
  writeUnder(folder, 'large/iggy', segmentOf(payloads));
  writeUnder(folder, 'large/lines', payloads.join('\n'));
  const { out, error } = await grep('-vc', 'n < 10', 'large');
  expect(out).toBe('large/iggy:8989\nlarge/lines:8989\n');
  expect(error.trimEnd().split('\n')).toEqual(
    ['offset 7000', 'line 7001'].flatMap((place) =>
      [`${place}: the record has over`, 'left out 1 record: 1 too_large', 'WINNOW_LIMITS_MAX_PAYLOAD_BYTES'].map(
        (text) => expect.stringContaining(text),
      ),
    ),
  );
});

const MANY = `\uFEFF${`${IDLE}\n\n${SAFE}\r\n`.repeat(5000)}`.repeat(4);

it.each(
  fuzzSample(
    [
      ['-n', WHERE],
      ['-n', '--fast', WHERE],
      ['-c', WHERE],
      ['-vc', WHERE],
      ['-cm15000', WHERE],
      ['-n', '--strict', WHERE],
      ['-nF', 'safe'],
      ['--select=record.offset', WHERE],
      ['-n', 'record.offset > 39990'],
    ],
    4,
  ),
)('gives for a long file what it gives for a pipe: %s %s', async (...words) => {
  const text = `${MANY}{"mode":"safe" 1}\n${SAFE}\n\n${SAFE}`;
  writeUnder(folder, 'many', text);
  const piped = await winnow(['grep', ...words], text);
  expect(piped.out).not.toBe('');
  expect(await grep(...words, 'many')).toEqual({ ...piped, error: piped.error.replaceAll('(standard input)', 'many') });
});

it('with --fast, reports only the broken lines that may match', async () => {
  writeUnder(folder, 'broken', `${MANY}{"mode":"idle"\n{"mode":"safe"\n`);
  const { code, out, error } = await grep('-c', '--fast', WHERE, 'broken');
  expect([code, out, error.match(/line \d+/g)]).toEqual([2, '20000\n', ['line 60002']]);
});

it('with --fast, warns of a wrong codec, with advice that works', async () => {
  const [table, log] = await Promise.all([grep('--fast', WHERE, 'table.csv'), grep('--fast', 'a == "zz"', 'kafka')]);
  expect(table).toMatchObject({ code: 2, error: expect.stringContaining('This looks like CSV') });
  expect(log).toMatchObject({ code: 1, error: expect.stringMatching(/1 malformed\n.*give --validate all/) });
  expect((await grep('--fast', '--validate=all', 'a == "zz"', 'kafka')).error).toContain('offset 2, byte 16');
});

it('prints matches of an open gzip pipe as they come, and leaves it after -m', async () => {
  const { child, next, ended } = started('-m2', WHERE);
  child.stdin.write(gzipSync(`${SAFE}\n`));
  expect(await next()).toBe(SAFE);
  child.stdin.write(gzipSync(`${SAFE}\n`));
  expect(await ended).toEqual({ code: 0, error: '' });
});

it('ends quietly when its output is closed', async () => {
  const { child, ended } = started(WHERE);
  child.stdout.destroy();
  child.stdin.write(`${SAFE}\n`);
  expect(await ended).toEqual({ code: 0, error: '' });
});

it('follows half-written lines and rotation', async () => {
  const path = join(folder, 'live');
  appendFileSync(path, `${SAFE}\n${SAFE.slice(0, 9)}`);
  const { next, ended } = started('--follow', '-nm3', WHERE, 'live');
  expect(await next()).toBe(`1:${SAFE}`);
  renameSync(path, `${path}.1`);
  appendFileSync(`${path}.1`, `${SAFE.slice(9)}\n`);
  appendFileSync(path, `${SAFE}\n`);
  expect([await next(), await next()]).toEqual([`2:${SAFE}`, `1:${SAFE}`]);
  expect(await ended).toEqual({ code: 0, error: expect.stringContaining('rotated') });
});

it('follows a partition into its next segment', async () => {
  const partition = 'iggy/streams/1/topics/1/partitions/0';
  const timestamp = 17n * 10n ** 14n;
  const write = (offset: number) =>
    writeUnder(
      folder,
      `${partition}/${fileNameOf(offset)}`,
      encodeBatch({ records: [{ offset, payload: Buffer.from(SAFE), timestamp, originTimestamp: timestamp }] }),
    );
  write(0);
  const { next, ended } = started('--follow', '-nm2', WHERE, 'iggy');
  expect(await next()).toBe(`0:${SAFE}`);
  write(1);
  expect(await next()).toBe(`1:${SAFE}`);
  expect(await ended).toEqual({ code: 0, error: '' });
});

it('lets scan read the same inputs', async () => {
  expect(JSON.parse((await scan('--json')).out)).toEqual({ offset: 1, timestamp: 0, payload_text: SAFE });
  expect(await scan('--count', 'logs', 'iggy.gz')).toMatchObject({ code: 0, out: '4\n' });
  expect(await scan('cut.gz')).toMatchObject({ code: 2, error: expect.stringContaining('cut off') });
  expect(await scan('table.csv')).toMatchObject({ code: 2, error: expect.stringContaining('CSV') });
  expect(await scan('kafka', '--until', '1970-01-01T00:00:03Z')).toMatchObject({
    code: 0,
    error: expect.stringContaining('next offset 2'),
  });
});
