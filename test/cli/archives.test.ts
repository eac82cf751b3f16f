/** Damaged and unusual archives give the lines before the damage, and then a message, on every Node that runs this. */
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { type ByteChunks, inSteps } from '../../src/cli/input/bytes.js';
import { gunzip } from '../../src/cli/input/gunzip.js';
import { InputList } from '../../src/cli/input/list.js';
import { type InputReader, readInput } from '../../src/cli/input/open.js';
import { troubleText } from '../../src/cli/input/trouble.js';
import { unzstd } from '../../src/cli/input/zstd.js';
import { isGzipDirect } from '../../src/engine/segment/kafka/gzip.js';
import { isZstdDirect } from '../../src/engine/segment/kafka/zstd.js';
import { GZIP_ARCHIVES, ZSTD_ARCHIVES } from '../support/archives.js';
import { newFolder, removeFolders, writeUnder } from '../support/scan/column-store.js';

afterAll(removeFolders);

const folder = newFolder();

async function readFile(bytes: Buffer): Promise<{ text: string; trouble: string | void }> {
  writeUnder(folder, 'archive', bytes);
  const [input] = new InputList([join(folder, 'archive')], {}).inputs;
  if (input?.kind !== 'file') return expect.unreachable();
  let text = '';
  const reader: InputReader = {
    async lines(chunks) {
      for await (const chunk of chunks) {
        text += chunk.bytes.toString('latin1');
        chunk.release();
      }
    },
    log: () => expect.unreachable(),
  };
  const trouble = await readInput(input, {}, reader, new AbortController().signal).catch(troubleText);
  return { text, trouble };
}

describe.each([
  ['gzip', GZIP_ARCHIVES],
  ['zstd', ZSTD_ARCHIVES],
])('a %s file', (_, archives) => {
  it.each(Object.entries(archives))('%s', async (_name, { bytes, text, isPartial, trouble }) => {
    const found = await readFile(bytes);
    expect(found.trouble).toBe(trouble);
    expect(text.startsWith(found.text)).toBe(true);
    // At most the output of the step with the damage is lost.
    expect(text.length - found.text.length).toBeLessThanOrEqual(isPartial ? 257 * 1024 : 0);
  });
});

async function unpackedBy(
  unpack: typeof gunzip,
  bytes: Buffer,
  openSteps?: () => undefined,
): Promise<{ text: string; trouble?: string }> {
  async function* whole(): ByteChunks {
    yield bytes;
  }
  let text = '';
  try {
    for await (const part of unpack(inSteps(whole()), undefined, openSteps)) text += part.toString('latin1');
    return { text };
  } catch (thrown) {
    return { text, trouble: troubleText(thrown) };
  }
}

const FLIPPED = [20, 40_000, 200_000].map((at): [string, { bytes: Buffer }] => [
  `a flipped byte at ${at}`,
  { bytes: Buffer.from(GZIP_ARCHIVES['whole']!.bytes.map((byte, index) => (index === at ? ~byte : byte))) },
]);

it.each([...Object.entries(GZIP_ARCHIVES), ...FLIPPED])(
  "the reused buffer gives the same bytes and message as Node's stream: %s",
  async (_, { bytes }) => {
    expect(isGzipDirect()).toBe(true);
    const [direct, streamed] = [await unpackedBy(gunzip, bytes), await unpackedBy(gunzip, bytes, () => undefined)];
    expect([direct.trouble, direct.text.length]).toEqual([streamed.trouble, streamed.text.length]);
    expect(direct.text === streamed.text).toBe(true);
  },
);

// Node's stream gets steps of 1 KiB, so large files would take long.
it.each(Object.entries(ZSTD_ARCHIVES).filter(([, { bytes }]) => bytes.length < 10_000))(
  "Node's zstd stream gives the same text and message as the reused buffer: %s",
  async (_, { bytes, text, trouble }) => {
    expect(isZstdDirect()).toBe(true);
    expect(await unpackedBy(unzstd, bytes, () => undefined)).toEqual({ text, trouble });
  },
);
