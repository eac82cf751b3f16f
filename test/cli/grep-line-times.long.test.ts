/** `--since`, `--until` and `--every` on JSON lines, such as the audit. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { winnow } from '../support/command.js';
import { kafkaBatch } from '../support/kafka/kafka-writer.js';
import { newFolder, removeFolders } from '../support/scan/column-store.js';

afterAll(removeFolders);

const grep = (words: string, input?: string | Uint8Array, cwd?: string) =>
  winnow(['grep', ...words.split(' ')], input, cwd);
const DAYS = [3, 1, 2, 4].map((day) => `{"time":"2030-01-0${day}T00:00:00Z","day":${day}}\r\n`).join('');

it('counts the audit of release 0.5.0 by day', async () => {
  const words = 'topic=="orders" audit.log --since 2030-01-02 --every 1d --count-by caller,stream --csv';
  const { code, out } = await grep(words, '', join(import.meta.dirname, '../fixtures/release-0.5.0'));
  expect([code, ...out.trim().split(/\r?\n/).slice(1)]).toEqual([
    0,
    ...['billing,kafka', 'owner,shop', 'partner,kafka'].map((row) => `1,2030-01-02T00:00:00Z,${row}`),
  ]);
});

it.each([
  ['true --since 2030-01-02 --until 2030-01-04', [3, 2]],
  ['true --until 2030-01-03 -m 1', [1]],
  ['-v day==3 --since 2030-01-02', [2, 4]],
])('%s selects the days %j, in whatever order they stand', async (words, days) => {
  const { code, out } = await grep(words, DAYS);
  expect([code, out.match(/\d(?=})/g)!.map(Number)]).toEqual([0, days]);
});

it.each([
  ['true --since 2031-01-01', DAYS, 1, 'there are matches, but none with a time in that range'],
  ['true --since 2031-01-01', `${DAYS}{"day":5}\n`, 2, 'line 5: no time in `time`'],
  ['true --since 2030-01-01 --hide time', DAYS, 2, 'line 1: no time in `time`'],
  ['true --every 1d', `${DAYS}{"day":5}\n`, 0, 'records without a time are counted last'],
  ['true --since 1d', '{"ts":1893456000}\n', 2, '--time-field ts'],
  ['true --since 1d', '> start\n{"ts":1893456000}\n', 2, '--time-field ts'],
  ['true --since 1d', 'plain\ntext\n', 2, 'the first lines are no JSON objects'],
  ['true --since 1d', '{"time":"2030-01-01 08:00:00 CST"}\n', 2, 'but "2030-01-01 08:00:00 CST". A time is like'],
  ['true --since 1d', `${DAYS}{"time":"30/Feb/2030:08:00:00 +0000"}\n`, 2, 'line 5: no time in `time`, but "30/Feb'],
  ['true --time-field ts', DAYS, 2, '--time-field needs --since'],
  ['true --every 1d --time-field ts', kafkaBatch({ records: [{ value: '{}' }] }), 2, '--time-field is for lines'],
])('%s says why records are missing (%#)', async (words, input, code, message) => {
  expect(await grep(words, input)).toMatchObject({ code, error: expect.stringContaining(message) });
});

it('reads the times of Python, PostgreSQL and nginx', async () => {
  const ends = ['08:00:00,123', '08:00:00.123 UTC', '09:00:00.123456+01', '13:30:00 +0530', '05:00:00 -03', '08:00:00'];
  const ofNginx = ['31/Jan/2026:08:00:00 +0000', '[30/Jan/2026:23:00:00 -0900]', '2026/01/31 08:00:00'];
  const times = [...ends.map((end) => `2026-01-31 ${end}`), ...ofNginx];
  const lines = times.map((time) => `{"@timestamp":"${time}"}\n`).join('');
  const words = 'true --time-field @timestamp --since 2026-01-31T08:00Z --until 2026-01-31T08:00:01Z';
  expect(await grep(words, lines)).toMatchObject({ code: 0, out: lines });
});

it.each([
  ['text', '> shop@1.0.0 start\n\n'],
  ['JSON', '{"version":1}\n'],
  ['more than a pipe holds', `${'='.repeat(999)}\n`.repeat(900)],
])('finds the times behind a banner of %s', async (_, banner) => {
  expect(await grep('-cF 2030 --since 2030-01-03', banner + DAYS)).toMatchObject({ code: 0, out: '2\n' });
});

it('keeps to the range in a file that is large enough for workers to count', async () => {
  const folder = newFolder();
  const line = (second: number): string => `{"at":{"s":${1893456000 + second}},"pad":"${'x'.repeat(400)}"}\n`;
  writeFileSync(join(folder, 'large'), Array.from({ length: 6 * 3600 }, (_, second) => line(second)).join(''));
  const words = 'true large --time-field at.s --since 2030-01-01T00:01Z --until 2030-01-01T05:00Z';
  expect((await grep(`${words} -c`, '', folder)).out).toBe('17940\n');
  expect((await grep(`${words} --every 4h`, '', folder)).out).toMatch(
    /^ *14340\s\S+T00:00:00Z\n *3600\s\S+T04:00:00Z\n$/,
  );
});
