/** `winnow grep` and `winnow scan` give the whole result, or exit with 2. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { brotliCompressSync } from 'node:zlib';
import { afterAll, describe, expect, it, vi } from 'vitest';
import { fileNameOf } from '../../src/engine/source/files/segment-name.js';
import { MAIN, winnow } from '../support/command.js';
import { kafkaBatch } from '../support/kafka/kafka-writer.js';
import { newFolder, removeFolders, writeUnder } from '../support/scan/column-store.js';

afterAll(removeFolders);

const folder = newFolder();
const run = (words: string, input?: string) => winnow(words.split(' '), input, folder);
const writePartition = (name: string, records: Parameters<typeof kafkaBatch>[0]['records'], baseOffset = 0) =>
  writeUnder(folder, `${name}/${fileNameOf(baseOffset)}`, kafkaBatch({ baseOffset, records }));

describe('--count-by', () => {
  writeUnder(folder, 'ids', Array.from({ length: 150_000 }, (_, n) => `{"id":${n === 149_000 ? 7 : n}}\n`).join(''));

  it('finds the one repeated id among 150,000', async () => {
    const options = { cwd: folder, maxBuffer: 2 ** 24 };
    const { stdout } = await promisify(execFile)(
      process.execPath,
      [MAIN, 'grep', 'true', 'ids', '--count-by', 'id'],
      options,
    );
    const rows = stdout.trimEnd().split('\n');
    expect([rows[0], rows.length]).toEqual(['2\t7', 149_999]);
  });

  it('exits with 2 if the heap has no room for all values', async () => {
    vi.stubEnv('NODE_OPTIONS', '--max-old-space-size=64 --max-semi-space-size=1');
    expect(await run('grep true ids --count-by id')).toMatchObject({
      code: 2,
      error: expect.stringContaining('the counts are approximate'),
    });
  });

  it('exits with 2 if one record gives too many rows', async () => {
    const many = Array.from({ length: 101 }, () => 0);
    expect(await run('grep true --count-by a[],b[]', `${JSON.stringify({ a: many, b: many })}\n`)).toMatchObject({
      code: 2,
      error: expect.stringContaining('counted only in part'),
    });
  });
});

describe('times in lines', () => {
  it.each(['{"ts":1893456000}\n', 'plain text\n'])('are needed for --until: %j', async (input) => {
    const error = expect.stringContaining('--until needs the times of the records');
    for (const words of ['true', '-c true', '-F t'])
      expect(await run(`grep ${words} --until 1d`, input)).toEqual({ code: 2, out: '', error });
  });

  it.each([
    ['Europe/Berlin', '2030-01-01 08:00:00,123', true],
    ['Europe/Berlin', '2030-01-01T08:00:00', true],
    ['Europe/Berlin', '2030-01-01T08:00:00+01:00', false],
    ['Europe/Berlin', '2030-01-01 08:00:00 UTC', false],
    ['UTC', '2030-01-01 08:00:00', false],
  ])('in the zone %s, such as %s, get a note that they are read as UTC: %s', async (zone, time, hasNote) => {
    vi.stubEnv('TZ', zone);
    const lines = `{"time":"${time}"}\n`.repeat(2);
    const { code, out, error } = await run('grep true --since 15m', lines);
    expect([code, out, error.split('are read as UTC').length - 1]).toEqual([0, lines, Number(hasNote)]);
  });
});

describe('--latest', () => {
  const state = (key: string, value: string | null, timestamp: number) => ({ key, value, timestamp });
  const files = [
    writePartition('grown/orders-0', [state('a', '"open"', 1), state('b', '"open"', 1), state('c', '"open"', 1)]),
    writePartition('grown/orders-1', [state('a', '"paid"', 2), state('b', null, 2)]),
  ];

  it.each(['grown', 'grown/orders-0 grown/orders-1'])('compares the keys of the partitions in %s', async (inputs) => {
    expect(await run(`grep true ${inputs} --latest`)).toEqual({ code: 0, out: '"open"\n"paid"\n', error: '' });
    expect(await run(`grep true ${inputs} --latest --key b`)).toMatchObject({ code: 1, out: '' });
  });

  writePartition('disk-2/orders-2', [state('a', '"sent"', 3)]);
  writePartition('disk-2/users-0', [state('a', '"ann"', 3)]);

  it.each([
    files.join(' '),
    `${files[0]} grown/orders-1`,
    'grown/orders-1 -',
    'grown/orders-0 disk-2/orders-2',
    'grown disk-2',
  ])('refuses inputs that may be parts of one topic: %s', async (inputs) => {
    const error = expect.stringContaining('may be parts of one topic');
    expect(await run(`grep true ${inputs} --latest`, '')).toEqual({ code: 2, out: '', error });
  });

  it('takes different topics from different folders', async () => {
    const out = '"open"\n"paid"\n"ann"\n';
    expect(await run('grep true grown disk-2/users-0 --latest')).toEqual({ code: 0, out, error: '' });
  });
});

it('makes grep exit with 2 if --since skips records without a time', async () => {
  writePartition('untimed-0', [{ value: '{}', timestamp: -1 }]);
  expect(await run('grep true untimed-0 --since 1d')).toMatchObject({
    code: 2,
    error: expect.stringContaining('have no time'),
  });
});

it("makes grep exit with 2 if it can't decode a key for want of its schema, however late that key comes", async () => {
  const plain = Array.from({ length: 2000 }, (_, n) => ({ key: `"c${n}"`, value: '{}' }));
  writePartition('avro-keys-0', [...plain, { key: Buffer.from('\0\0\0\0\x01\x04x7'), value: '{}' }]);
  const error = expect.stringContaining('offset 2000: in the key');
  expect(await run('grep decoded(record.key)=="x7" avro-keys-0')).toEqual({ code: 2, out: '', error });
});

it.each(['-F', '-qF'])(
  "makes grep %s exit with 2 if it finds nothing in payloads that it can't unpack",
  async (flag) => {
    writePartition('brotli-0', [{ value: brotliCompressSync(`{"text":"${'needle '.repeat(50)}"}`) }]);
    expect(await run(`grep ${flag} needle-7 brotli-0`)).toMatchObject({ code: 2, out: '' });
  },
);

it.each([
  ['{"n":2}', '2\n'],
  ['{"n":2', '1\n'],
])('reads the last line %s of an unsealed file only if it is whole', async (last, out) => {
  writeUnder(folder, 'growing', `{"n":1}\n${last}`);
  for (const words of ['grep -c true', 'scan --count --where true'])
    expect(await run(`${words} growing --unsealed`)).toMatchObject({ code: 0, out });
});

describe('winnow scan', () => {
  const seconds = [1, 2, 9, 3, 9];
  const file = writePartition(
    'late-0',
    seconds.map((second, n) => ({ value: `{"n":${n}}`, timestamp: second * 1000 })),
  );

  it.each(['late-0', file])('exits with 2 only if an older match follows where --until stops it: %s', async (input) => {
    const scan = (where: string) =>
      winnow(['scan', input, '--count', '--where', where, '--until', '1970-01-01T00:00:05Z'], '', folder);
    expect(await scan('true')).toMatchObject({ code: 2, out: '2\n', error: expect.stringContaining('offset 3 has') });
    expect(await scan('n != 3')).toMatchObject({ code: 0, out: '2\n' });
  });

  it('exits with 2 if the offsets that --from asks for are deleted', async () => {
    writePartition('trimmed-0', [{ value: '{}' }], 10);
    const error = expect.stringContaining('6 offsets were deleted');
    expect(await run('scan trimmed-0 --count --where true --from 4')).toMatchObject({ code: 2, out: '1\n', error });
    expect(await run('scan trimmed-0 --count --where true --from 0')).toMatchObject({ code: 0, out: '1\n' });
  });

  it('exits with 2 if it has tested the parts of a line that Docker has split', async () => {
    const part = (log: string) => `${JSON.stringify({ log, stream: 'stdout', time: '2030-01-01T00:00:00Z' })}\n`;
    const lines = part(`${'x'.repeat(16_381)}nee`) + part('dle\n');
    writeUnder(folder, 'a-json.log', lines);
    for (const input of ['a-json.log', '-'])
      expect(await run(`scan ${input} --where log.contains("needle")`, lines)).toMatchObject({ code: 2 });
  });
});
