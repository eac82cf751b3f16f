/** Streams give the same lines however their bytes arrive, and one that is cut off never just ends. */
import { appendFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterAll, describe, expect, it } from 'vitest';
import type { ByteChunks } from '../../src/cli/input/bytes.js';
import { followed } from '../../src/cli/input/follow.js';
import { gathered } from '../../src/cli/input/gather.js';
import { lineChunks } from '../../src/cli/input/lines.js';
import { troubleText } from '../../src/cli/input/trouble.js';
import { unpacked } from '../../src/cli/input/unpack.js';
import { textKindForScan } from '../../src/cli/input/text-kind.js';
import { newFolder, removeFolders } from '../support/scan/column-store.js';

afterAll(removeFolders);

const TEXT = '{"a":1}\n{"a":2}\n';
/** Written by the zstd command, with checksums: TEXT, and 4 MiB of zeros. */
const ZSTD = Buffer.from('KLUv/QRYgQAAeyJhIjoxfQp7ImEiOjJ9Cu7trPI=', 'base64');
const ZSTD_ZEROS = Buffer.from(
  'KLUv/QRYVAAAEAAAAQD7/znAAgIAEAACABAAAgAQAAIAEAACABAAAgAQAAIAEAACABAAAgAQAAIAEAACABAAAgAQAAIAEAACABAAAgAQAAIAEAACABAAAgAQAAIAEAACABAAAgAQAAIAEAACABAAAgAQAAIAEAACABAAAgAQAAIAEAACABAAAgAQAAMAEAAonbx8',
  'base64',
);

async function* arriving(bytes: Buffer, size: number): ByteChunks {
  for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size);
}

async function read(bytes: Buffer, size = bytes.length) {
  let text = '';
  try {
    for await (const part of gathered(unpacked(arriving(bytes, size)))) text += part.toString();
    return { text };
  } catch (thrown) {
    return { text, trouble: troubleText(thrown) };
  }
}

describe.each([
  ['gzip', gzipSync(TEXT)],
  ['zstd', ZSTD],
])('%s', (name, packed) => {
  const twice = Buffer.concat([packed, packed]);

  it('reads joined files in parts of any size', async () => {
    for (const size of [1, 7, packed.length, 999]) expect(await read(twice, size)).toEqual({ text: TEXT + TEXT });
  });

  it('reports a cut at any byte, after the data before it', async () => {
    for (let end = packed.length + 1; end < twice.length; end++) {
      expect(await read(twice.subarray(0, end))).toEqual({
        text: expect.stringContaining(TEXT),
        trouble: `The ${name} data is cut off.`,
      });
    }
  });

  it('reports a wrong trailer, and data after a hole', async () => {
    expect((await read(Buffer.from(packed).fill(77, packed.length - 1))).trouble).toContain('damaged');
    for (const size of [1, 999])
      expect((await read(Buffer.concat([packed, Buffer.alloc(9), packed]), size)).trouble).toContain('damaged');
  });
});

it('accepts zeros that pad a gzip file', async () => {
  expect(await read(Buffer.concat([gzipSync(TEXT), Buffer.alloc(99)]), 50)).toEqual({ text: TEXT });
});

it('unpacks a small file of much data in steps', async () => {
  const sizes: number[] = [];
  for await (const { length } of unpacked(arriving(ZSTD_ZEROS, 999))) sizes.push(length);
  expect(sizes.filter(Boolean)).toEqual(Array(16).fill(256 * 1024));
});

it.each([1, 2, 5, 99])('numbers lines and records that arrive %i bytes at a time', async (size) => {
  const seen: unknown[] = [];
  for await (const chunk of lineChunks(arriving(Buffer.from('\uFEFFa\r\n \n\uFEFF b\n\nc'), size), 10, true)) {
    seen.push(...chunk.lines.map((line, at) => [chunk.firstOffset + at, line, chunk.text(at).toString()]));
  }
  expect(seen).toEqual([
    [10, 1, 'a\r'],
    [11, 3, ' b'],
    [12, 5, 'c'],
  ]);
});

it('follows a renamed file to its end, and notices one that was emptied and has grown again', async () => {
  const path = join(newFolder(), 'log');
  const { signal } = new AbortController();
  writeFileSync(path, 'one');
  const old = followed(path, signal);
  expect(String((await old.next()).value)).toBe('one');
  renameSync(path, `${path}.1`);
  writeFileSync(path, 'new');
  appendFileSync(`${path}.1`, 'late');
  expect(String((await old.next()).value)).toBe('late');
  expect((await old.next()).done).toBe(true);
  const next = followed(path, signal);
  await next.next();
  writeFileSync(path, 'other and longer');
  expect((await next.next()).done).toBe(true);
});

it('names other kinds of text, but not lines after a banner', () => {
  const texts = ['[\n {"a":1}]', '{\n "a":1}', 'a,b\n1,"2,3"\n', '<html>', 'up, ready\nok, go\n{"a":1}'];
  expect(texts.map((text) => textKindForScan(Buffer.from(text))?.split(',')[0])).toEqual([
    'This is a JSON array',
    'This is indented JSON',
    'This looks like CSV',
    'This is HTML or XML',
    undefined,
  ]);
});
