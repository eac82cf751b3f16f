/**
 * Compressed batches: every codec gives back what was written, is bounded before it takes memory, and refuses nothing that
 * fits (docs/contract/formats.md §5).
 */
import { gzipSync } from 'node:zlib';
import { compress as compressZstd, init } from '@bokuweb/zstd-wasm';
import { compressFrameSync, compressSync as compressLz4Block } from 'lz4-napi';
import { compressSync as compressSnappy } from 'snappy';
import { beforeAll, describe, expect, it } from 'vitest';
import { drainKafka } from '../../../support/kafka/kafka-drain.js';
import { kafkaBatch, type KafkaRecordInput, snappyInBlocks } from '../../../support/kafka/kafka-writer.js';
import { releaseTests } from '../../../support/release-test.js';
import { Seeded } from '../../../support/random/seeded.js';

beforeAll(init);

const LZ4_HEAD = [0x04, 0x22, 0x4d, 0x18];
const ZSTD_HEAD = [0x28, 0xb5, 0x2f, 0xfd];

function u32(value: number): Uint8Array {
  return new Uint8Array(Uint32Array.of(value).buffer);
}

function pieces(bytes: Uint8Array, length: number): Uint8Array[] {
  return Array.from({ length: Math.ceil(bytes.length / length) }, (_, index) =>
    bytes.subarray(index * length, (index + 1) * length),
  );
}

/** An LZ4 frame of blocks that reach into the ones before, with checksums and a content size that nobody needs. */
function linkedLz4(bytes: Uint8Array): Uint8Array {
  const blocks = pieces(bytes, 64 * 1024).flatMap((piece, index) => {
    const before = bytes.subarray(Math.max(0, index - 1) * 64 * 1024, index * 64 * 1024);
    const block = compressLz4Block(Buffer.from(piece), Buffer.from(before)).subarray(4);
    return [u32(block.length), block, u32(0xdead_beef)];
  });
  const head = [...LZ4_HEAD, 0b0101_1100, 0x40, ...u32(bytes.length), ...u32(0), 0xee];
  return Buffer.concat([Uint8Array.from(head), ...blocks, u32(0), u32(0xdead_beef)]);
}

/** Frames of the smallest blocks, as a producer writes them that flushes all the time. */
function flushedLz4(bytes: Uint8Array): Uint8Array {
  const blocks = pieces(bytes, 100).flatMap((piece) => [u32(0x8000_0000 + piece.length), piece]);
  return Buffer.concat([Uint8Array.from([...LZ4_HEAD, 0x60, 0x70, 0]), ...blocks, u32(0)]);
}

function flushedZstd(bytes: Uint8Array): Uint8Array {
  const blocks = pieces(bytes, 100).flatMap((piece) => [u32(piece.length << 3).subarray(0, 3), piece]);
  return Buffer.concat([Uint8Array.from([...ZSTD_HEAD, 0, 0x58]), ...blocks, Uint8Array.of(1, 0, 0)]);
}

function inTwo(compress: (bytes: Uint8Array) => Uint8Array): (bytes: Uint8Array) => Uint8Array {
  return (bytes) => {
    const half = bytes.length >> 1;
    return Buffer.concat([compress(bytes.subarray(0, half)), compress(bytes.subarray(half))]);
  };
}

const gzip = (bytes: Uint8Array) => gzipSync(bytes);
const lz4 = (bytes: Uint8Array) => compressFrameSync(Buffer.from(bytes));
const zstd = (bytes: Uint8Array) => compressZstd(Buffer.from(bytes), 3);

const FORMS: readonly (readonly [string, number, (records: Uint8Array) => Uint8Array])[] = [
  ['no codec', 0, (bytes) => bytes],
  ['gzip', 1, gzip],
  ['gzip in two members', 1, inTwo(gzip)],
  ['a raw block of snappy', 2, (bytes) => compressSnappy(Buffer.from(bytes))],
  ['snappy in the framing of Java', 2, snappyInBlocks],
  ['lz4', 3, lz4],
  ['lz4 in two frames', 3, inTwo(lz4)],
  ['lz4 with linked blocks, sizes and checksums', 3, linkedLz4],
  ['lz4 in thousands of blocks', 3, flushedLz4],
  ['zstd', 4, zstd],
  ['zstd in two frames', 4, inTwo(zstd)],
  ['zstd in thousands of blocks', 4, flushedZstd],
];

/** Values of each kind that codecs treat differently: text, a long run, noise, nothing, and a large one. */
function mixedRecords(): KafkaRecordInput[] {
  const random = new Seeded(5);
  const text = Array.from({ length: 400 }, (_, index) => `{"seq":${index},"mode":"safe","left":${random.next()}}`);
  return [
    ...text.map((value) => ({ value })),
    { value: new Uint8Array(200_000).fill(65) },
    { value: Uint8Array.from({ length: 70_000 }, () => random.below(256)) },
    { value: '' },
    { value: text.join('\n').repeat(20) },
  ];
}

const SEALED = { partitionId: 0, baseOffset: 0, sealed: true, verifyChecksums: true };
const RECORDS = mixedRecords();
const VALUES = RECORDS.map(({ value }) => Buffer.from(value!));

describe.each(FORMS)('%s', (_name, codec, compress) => {
  it('gives back what was written', () => {
    const batch = kafkaBatch({ records: RECORDS, codec: [codec, compress] });
    const { records, ending } = drainKafka(SEALED, batch);
    expect(ending).toBe('end');
    expect(records.length).toBe(VALUES.length);
    expect(records.every(({ value }, index) => VALUES[index]!.equals(value!))).toBe(true);
  });

  it('refuses a batch that ends early', () => {
    const cut = (bytes: Uint8Array) => compress(bytes).subarray(0, -5);
    const batch = kafkaBatch({ records: RECORDS, codec: [codec, cut] });
    expect(drainKafka(SEALED, batch).ending).toMatch(/^(compressed|count|length) at 0$/);
  });

  it('refuses bytes behind the last record', () => {
    const more = (bytes: Uint8Array) => Buffer.concat([compress(bytes), Uint8Array.of(3, 1, 4, 1, 5)]);
    const batch = kafkaBatch({ records: RECORDS, codec: [codec, more] });
    expect(drainKafka(SEALED, batch).ending).toMatch(/^(compressed|count|length) at 0$/);
  });
});

describe.each(FORMS.slice(1))('the limit of %s', (_name, codec, compress) => {
  it('lets through what just fits, and nothing larger', () => {
    let length = 0;
    const measured = (bytes: Uint8Array) => {
      length = bytes.length;
      return compress(bytes);
    };
    const batch = kafkaBatch({ records: RECORDS, codec: [codec, measured] });
    const endingAt = (batchBytesMax: number) => drainKafka({ ...SEALED, batchBytesMax }, batch).ending;
    expect(endingAt(length)).toBe('end');
    expect(endingAt(length - 1)).toBe('unpacked_size at 0');
    expect(endingAt(100)).toBe('unpacked_size at 0');
  });
});

/** Some kilobytes that unpack to gigabytes, or claim to. */
const BOMBS: readonly (readonly [string, number, () => Uint8Array])[] = [
  ['gzip', 1, () => Buffer.concat(Array(64).fill(gzipSync(new Uint8Array(16 * 1024 * 1024))))],
  ['snappy', 2, () => Uint8Array.of(0xff, 0xff, 0xff, 0xff, 0x0f, 0)],
  [
    'snappy in the framing of Java',
    2,
    () => {
      const block = Uint8Array.of(0, 0, 0, 6, 0xff, 0xff, 0xff, 0x0f, 0, 0);
      return Buffer.concat([Buffer.from('82534e41505059000000000100000001', 'hex'), ...Array(99).fill(block)]);
    },
  ],
  [
    'lz4',
    3,
    () => {
      // One literal, then a match that repeats it 255 times for each further byte.
      const block = new Uint8Array(4 * 1024 * 1024).fill(255);
      block.set([0x1f, 65, 1, 0]);
      return Buffer.concat([Uint8Array.from([...LZ4_HEAD, 0x60, 0x70, 0]), u32(block.length), block, u32(0)]);
    },
  ],
  [
    'zstd',
    4,
    () => {
      // Blocks of four bytes, each a run of 128 KiB.
      const block = Uint8Array.of(...u32(((128 * 1024) << 3) | 2).subarray(0, 3), 65);
      return Buffer.concat([Uint8Array.from([...ZSTD_HEAD, 0, 0x58]), ...Array(40_000).fill(block)]);
    },
  ],
  ['zstd that claims a size', 4, () => Uint8Array.from([...ZSTD_HEAD, 0xe0, 0, 0, 0, 0, 1, 0, 0, 0, 1, 0, 0])],
];

releaseTests('a batch of a few kilobytes that claims or unpacks to gigabytes', () => {
  it.each(BOMBS)('is refused in %s, and memory stays within the limit', (_name, codec, bomb) => {
    const batch = kafkaBatch({ records: [{ value: 'x' }], codec: [codec, bomb] });
    const before = process.memoryUsage().rss;
    expect(drainKafka(SEALED, batch).ending).toMatch(/^(unpacked_size|compressed) at 0$/);
    // The limit is 64 MiB; the other half is the runtime's own.
    expect(process.memoryUsage().rss - before).toBeLessThan(128 * 1024 * 1024);
  });
});
