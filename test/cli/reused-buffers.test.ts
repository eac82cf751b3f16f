/** Inputs are read through buffers that are used again, but never while something still reads them. */
import { gzipSync, zstdCompressSync } from 'node:zlib';
import { expect, it } from 'vitest';
import { SHARED_BUFFERS_MAX } from '../../src/cli/input/buffer-pool.js';
import type { ByteChunks } from '../../src/cli/input/bytes.js';
import { gathered, inFullChunks } from '../../src/cli/input/gather.js';
import { CHUNK_BYTES, STEP_BYTES } from '../../src/cli/input/limits.js';
import { type LineChunk, lineChunks } from '../../src/cli/input/lines.js';
import { chunksOf, type InputOptions } from '../../src/cli/input/open.js';
import { unpackedAs } from '../../src/cli/input/unpack.js';

/** Yields all parts in one buffer, and wipes each as soon as the next is asked for. */
async function* overwriting(bytes: Buffer, size: number): ByteChunks {
  const buffer = Buffer.alloc(size);
  for (let at = 0; at < bytes.length; at += size) {
    yield buffer.subarray(0, bytes.copy(buffer, 0, at));
    buffer.fill('#');
  }
}

const RECORDS = ['{"a":"one"}', '{"a":"two"}', '{"a":"three"}'];
const LINES = RECORDS.map((record) => `${record}\n`).join('');
const CRI = '2026-01-31T08:00:00.123456789Z stdout';
const SYNC = 'S'.repeat(16);
const avroText = (text: string): string => String.fromCharCode(2 * text.length) + text;
const AVRO = `Obj\x01\x02${avroText('avro.schema')}${avroText('"string"')}\0${SYNC}${RECORDS.map((record) => `\x02${avroText(avroText(record))}${SYNC}`).join('')}`;

const FORMS: Record<string, [Buffer, InputOptions?]> = {
  lines: [Buffer.from(LINES)],
  'lines after zeros': [Buffer.from(`\0\0\0${LINES}`)],
  'an array': [Buffer.from(`[\n ${RECORDS.join(',\n ')}]`)],
  'UTF-16': [Buffer.from(`\uFEFF${LINES}`, 'utf16le')],
  'an Avro file': [Buffer.from(AVRO)],
  'lines in parts': [
    Buffer.from(RECORDS.map((text) => `${CRI} P ${text.slice(0, 7)}\n${CRI} F ${text.slice(7)}\n`).join('')),
    { skipPrefix: true },
  ],
};

it.each(Object.entries(FORMS))('reads %s from a source that overwrites its parts', async (_, [bytes, options = {}]) => {
  for (const size of [1, 3, 7, 20]) {
    const records: string[] = [];
    for await (const chunk of chunksOf(overwriting(bytes, size), options, {})) {
      // An Avro record has a prefix.
      records.push(
        ...chunk.lines.map((_line, at) =>
          chunk
            .text(at)
            .toString('latin1')
            .slice(-RECORDS[records.length + at]!.length),
        ),
      );
      chunk.release();
    }
    expect(records).toEqual(RECORDS);
  }
});

const GATHERS = Object.entries({ gathered, inFullChunks: (source: ByteChunks) => inFullChunks(() => source) });

it.each(GATHERS)('%s leaves a part alone while its consumer is busy', async (_, gather) => {
  const bytes = Buffer.alloc(3 * CHUNK_BYTES + 5, 'a pattern of 23 letters');
  let at = 0;
  for await (const part of gather(overwriting(bytes, 100_000))) {
    await new Promise(setImmediate);
    expect(part.equals(bytes.subarray(at, (at += part.length)))).toBe(true);
  }
  expect(at).toBe(bytes.length);
});

/** Numbered lines. If they are longer than a step, the start of a cut line doesn't fit before the gathered bytes. */
function numberedLines(lineBytes: number): Buffer {
  const length = Math.ceil((2.5 * CHUNK_BYTES) / lineBytes);
  return Buffer.from(Array.from({ length }, (_, n) => `${n} `.padEnd(lineBytes, `${n} `)).join('\n'));
}

async function expectKeptChunks(source: ByteChunks, text: Buffer): Promise<void> {
  const chunks = await Array.fromAsync(lineChunks(source, 0, true));
  expect(Buffer.concat(chunks.map(({ bytes }) => bytes)).equals(text)).toBe(true);
  for (const chunk of chunks) chunk.release();
}

it.each(GATHERS)('%s overwrites no chunk that was made of its parts, until that is released', async (_, gather) => {
  for (const text of [1000, 3 * STEP_BYTES].map(numberedLines))
    await expectKeptChunks(gather(overwriting(text, 100_000)), text);
});

it.each([
  ['gzip', (text: Buffer) => gzipSync(text, { level: 1 })],
  ['zstd', zstdCompressSync],
] as const)('unpacks %s straight into chunks that last until they are released', async (compression, pack) => {
  const text = numberedLines(1000);
  await expectKeptChunks(
    inFullChunks((spaceFor) => unpackedAs(compression, overwriting(pack(text), 1000), spaceFor)),
    text,
  );
});

it.each(GATHERS)('%s gives its shared buffers back if its consumer stops early', async (_, gather) => {
  for (let turn = 0; turn <= SHARED_BUFFERS_MAX; turn++) {
    const parts = gather(overwriting(Buffer.from(LINES.repeat(50)), 16));
    expect((await parts.next()).value!.buffer).toBeInstanceOf(SharedArrayBuffer);
    await parts.return();
  }
});

it('reads all chunks into one shared buffer if each is released in time', async () => {
  const memories = new Set<ArrayBufferLike>();
  for await (const chunk of lineChunks(overwriting(Buffer.from(LINES.repeat(20)), 16), 0, true)) {
    memories.add(chunk.bytes.buffer);
    chunk.release();
  }
  expect([...memories]).toEqual([expect.any(SharedArrayBuffer)]);
});

it('keeps the bytes of a chunk until it is released, whatever other chunks of its buffer do', async () => {
  const count = 2 * SHARED_BUFFERS_MAX;
  const parts = Array.from({ length: count }, (_, n) => `drop\n\uFEFFkeep ${100 + n}\n`);
  const kept: LineChunk[] = [];
  for await (const chunk of lineChunks(overwriting(Buffer.from(parts.join('')), 17), 0, true)) {
    if (chunk.bytes.includes('keep')) kept.push(chunk);
    else for (const twice of [chunk, chunk.movedTo(0)]) twice.release();
  }
  expect(kept.map((chunk) => chunk.text(0).toString())).toEqual(parts.map((_, n) => `keep ${100 + n}`));
  expect(kept.filter(({ bytes }) => bytes.buffer instanceof SharedArrayBuffer).length).toBeLessThanOrEqual(
    SHARED_BUFFERS_MAX,
  );
  for (const chunk of kept) chunk.release();
});
