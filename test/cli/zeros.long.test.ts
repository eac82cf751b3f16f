/** A text that begins with zeros, as after logrotate's `copytruncate`, gives its lines and nothing else. */
import { appendFileSync, truncateSync } from 'node:fs';
import { gzipSync } from 'node:zlib';
import { afterAll, expect, it, vi } from 'vitest';
import { type Input, InputList } from '../../src/cli/input/list.js';
import { type InputOptions, type InputReader, readInput } from '../../src/cli/input/open.js';
import { looksLikeText } from '../../src/cli/input/segment-format.js';
import { FileLog } from '../../src/cli/ui/file-log.js';
import { recogniseFormat } from '../../src/engine/segment/formats.js';
import { kafkaBatch } from '../support/kafka/kafka-writer.js';
import { recordsIn } from '../support/read-chunks.js';
import { newFolder, removeFolders, writeUnder } from '../support/scan/column-store.js';
import { segmentOf } from '../support/scan/scan-requests.js';
import { runHere } from './run-here.js';

afterAll(removeFolders);

const LINES = '{"a":1}\n{"a":2}\n';
const RECORDS = ['1:{"a":1}', '2:{"a":2}'];

const after = (zeros: number, text: string): Buffer => Buffer.concat([Buffer.alloc(zeros), Buffer.from(text)]);
const fileWith = (content: string | Uint8Array): string => writeUnder(newFolder(), 'app.log', content);
const inputOf = (path: string) => new InputList([path]).inputs[0] as Extract<Input, { kind: 'file' }>;

/** `seen` gets each message, each record as `LINE:TEXT`, and the format of a log. */
function reading(path: string, options: InputOptions = {}) {
  const [seen, stop] = [[] as string[], new AbortController()];
  const reader: InputReader = {
    note: (text) => void seen.push(text.replace(/ zero.*/, '')),
    log: async ({ segments }) => void seen.push(segments![0]!.format!),
    async lines(chunks) {
      for await (const chunk of chunks) seen.push(...chunk.lines.map((line, at) => `${line}:${chunk.text(at)}`));
    },
  };
  return { seen, stop, done: readInput(inputOf(path), options, reader, stop.signal).then(() => seen) };
}

it.each([1, 8, 16, 24, 63, 64, 5000, 8191, 8192, 262_144, 300_000])('skips and counts %i zeros', async (zeros) => {
  const skipped = `skipped ${zeros.toLocaleString('en')}`;
  for (const pack of [(bytes: Buffer) => bytes, gzipSync]) {
    expect(await reading(fileWith(pack(after(zeros, LINES)))).done).toEqual([skipped, ...RECORDS]);
    expect(await reading(fileWith(pack(after(zeros, 'up\ndown\n')))).done).toEqual([skipped, '1:up', '2:down']);
  }
});

it('skips them however the bytes arrive, and only at the start', async () => {
  for (const size of [1, 7, 999]) expect(await recordsIn(after(20, 'a\n\0b\n'), { size })).toEqual(['1:a', '2:\0b']);
});

it('follows a file through copytruncate', async () => {
  const path = fileWith(LINES);
  const { seen, stop, done } = reading(path, { follow: true });
  await vi.waitUntil(() => seen.length === 2, { timeout: 30_000 });
  truncateSync(path, 0);
  truncateSync(path, LINES.length);
  appendFileSync(path, '{"a":3}\n');
  await vi.waitUntil(() => seen.length === 4, { timeout: 30_000 });
  stop.abort();
  await done.catch(() => undefined);
  expect(seen).toEqual([...RECORDS, 'skipped 16', '1:{"a":3}']);
});

it('still knows segments that begin with zeros and hold lines of text', async () => {
  const text = 'a line\n'.repeat(2000);
  const logs = { kafka: kafkaBatch({ baseOffset: 0, records: [{ value: text }] }), iggy: segmentOf([text, text]) };
  for (const [format, bytes] of Object.entries(logs))
    for (const stored of [bytes, gzipSync(bytes)]) expect(await reading(fileWith(stored)).done).toEqual([format]);
});

it("doesn't take zeros and text for an Iggy segment, and refuses nothing but zeros", async () => {
  const bytes = after(5000, LINES);
  expect(recogniseFormat({ bytes, length: bytes.length })).toBeUndefined();
  await expect(reading(fileWith(Buffer.alloc(9000))).done).rejects.toThrow('nothing but zeros');
});

it.each([
  ['a\0b\nc\n', true],
  ['a\0\0\0 b\0\nc\0\n', true],
  ['1\0\n\0', false],
  ['name\0\0mode\0root\0text\n', false],
  ['\x02\0text\n', false],
])('takes %j for text: %s', (start, isText) => {
  expect(looksLikeText(Buffer.from(start))).toBe(isText);
});

it('lets the console scan the file itself, from its first line', async () => {
  const warn = vi.fn();
  const around = { folder: newFolder(), options: {}, signal: new AbortController().signal, warn };
  const log = new FileLog(inputOf(fileWith(after(5000, LINES))), around);
  await log.update();
  expect(log.listFrom(0)).toMatchObject({
    segments: [{ place: { path: 'app.log' }, startsAt: 5000, baseOffset: 0 }],
    state: { start: 0, end: 2 },
  });
  expect(warn).toHaveBeenCalledExactlyOnceWith(expect.stringContaining('skipped 5,000 zero bytes'));
});

it.each([
  [['scan', '--count', '--where', 'a > 0'], '2\n'],
  [['preview', '--where', 'a > 0'], '2 matched'],
  [['fields'], 'examined 2 records'],
])('%j reads the lines, and tells of the zeros', async (words, out) => {
  expect(await runHere([...words, fileWith(after(5000, LINES))])).toEqual({
    code: 0,
    out: expect.stringContaining(out),
    error: expect.stringContaining('skipped 5,000 zero bytes'),
  });
});
