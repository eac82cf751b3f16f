/**
 * Gives sound and damaged batches to the reader, and compares what it unpacks with what the codec's fallback does. It
 * needs no test runner, so any Node can run it.
 */
import assert from 'node:assert/strict';
import zlib from 'node:zlib';
import { BATCH_BYTES_MAX } from '../../../src/core/limits/limits.js';
import { Batch } from '../../../src/engine/segment/batch.js';
import { FRAME_OK, type FrameFault } from '../../../src/engine/segment/frame.js';
import { packGzip, unpackGzipByCopy } from '../../../src/engine/segment/kafka/gzip.js';
import { BATCH_CRC_AT } from '../../../src/engine/segment/kafka/layout.js';
import { kafkaReader } from '../../../src/engine/segment/kafka/reader.js';
import { unpackZstdInWasm } from '../../../src/engine/segment/kafka/zstd-wasm.js';
import { packZstd } from '../../../src/engine/segment/kafka/zstd.js';
import { UnpackedBytes } from '../../../src/engine/segment/unpacked-bytes.js';
import { COMPRESSORS } from '../compressors.js';
import { newKernel } from '../kernel.js';
import { Seeded } from '../random/seeded.js';
import { kafkaBatch } from './kafka-writer.js';
import { DECLINED, ZlibHandle } from '../../../src/engine/segment/kafka/zlib-handle.js';

const CODECS = {
  gzip: { number: 1, compress: randomGzip, pack: packGzip, fallback: unpackGzipByCopy },
  zstd: { number: 4, compress: randomZstd, pack: packZstd, fallback: unpackZstdInWasm },
};

type Outcome = Buffer | FrameFault;

const ORDERS = Buffer.from(
  Array.from({ length: 6000 }, (_, index) =>
    JSON.stringify({ id: Math.sin(index).toString(36), status: 'paid', total: index }),
  ).join(''),
);
const SKIPPABLE_FRAME = Buffer.from('502a4d1802000000abcd', 'hex');
const CHECKSUM_BIT = 4;
const HAS_ZSTD = 'zstdCompressSync' in zlib;

/** These change how frames are laid out, and nothing inside a block. */
const REFRAMINGS: readonly ((packed: Buffer, random: Seeded) => Buffer)[] = [
  (packed, random) => packed.subarray(0, random.below(packed.length)),
  (packed, random) => packed.subarray(0, -1 - random.below(8)),
  (packed, random) => Buffer.concat([packed, noise(random, 1 + random.below(9))]),
  (packed, random) => Buffer.concat([packed, Buffer.alloc(1 + random.below(9))]),
  (packed, random) => Buffer.concat([packed, packed.subarray(0, random.below(20))]),
  (packed) => Buffer.concat([packed, packed]),
  (packed) => Buffer.concat([packed, SKIPPABLE_FRAME]),
  (packed) => Buffer.concat([SKIPPABLE_FRAME, packed]),
  (packed, random) => flipped(packed, random.below(6), random),
];

/** Throws at the first difference. Returns how many batches a handle unpacked, how many the fallback, and the faults. */
export function runCodecTrial(name: keyof typeof CODECS, seed: number, rounds: number): Record<string, number> {
  const { number, compress, pack, fallback } = CODECS[name];
  const random = new Seeded(seed);
  const buffers = [new UnpackedBytes(newKernel()), new UnpackedBytes()];
  const reference = new UnpackedBytes();
  const byFallback = (bytes: Uint8Array, bytesMax: number): Outcome =>
    outcomeOf(fallback(bytes, 0, bytes.length, bytesMax, reference), reference);
  const counts: Record<string, number> = {};

  for (let round = 0; round < rounds; round += 1) {
    const same = (one: Outcome, other: Outcome, what: string): void =>
      assert.ok(Buffer.from(one).equals(Buffer.from(other)), `${name}, seed ${seed}, round ${round}: ${what}`);
    const plain = randomContent(random);
    const packed = compress(plain, random);
    const unpacked = random.pick(buffers);
    const bytesMax = random.chance(0.7) ? BATCH_BYTES_MAX : Math.max(1, plain.length + random.below(3) - 1);
    const read = (bytes: Buffer, fitsCrc = true): Outcome => {
      const [outcome, path] = withPath(() => readBatch(number, bytes, fitsCrc, bytesMax, unpacked));
      const kind = typeof outcome === 'string' ? outcome : path;
      counts[kind] = (counts[kind] ?? 0) + 1;
      return outcome;
    };

    const reframed = random.pick(REFRAMINGS)(packed, random);
    same(read(reframed), byFallback(reframed, bytesMax), 'other framing');

    const damaged = flipped(packed, random.below(packed.length), random);
    const expected = byFallback(damaged, bytesMax);
    same(read(damaged, false), expected, 'damage after the CRC was computed');
    const outcome = read(damaged);
    // If no checksum sees the damage, zstd's builds can differ. We then read what other native consumers do.
    const isUnseen = name === 'zstd' && HAS_ZSTD && (damaged[4]! & CHECKSUM_BIT) === 0 && typeof outcome !== 'string';
    const mayDiffer = isUnseen && !outcome.equals(Buffer.from(expected));
    same(outcome, mayDiffer ? zlib.zstdDecompressSync(damaged) : expected, 'damage before the CRC was computed');

    const sound = read(packed);
    // Packing must leave the unpacked records alone.
    const repacked = pack(plain, random.pick([1, 6]))?.slice();
    same(sound, byFallback(packed, bytesMax), 'the batch after a damaged one');
    if (typeof sound !== 'string') same(sound, plain, 'its content');
    if (repacked !== undefined) same(byFallback(repacked, BATCH_BYTES_MAX), plain, 'packed again');
    else assert.ok(plain.length < 1000 || !ORDERS.includes(plain), 'JSON gets smaller');
  }
  return counts;
}

function readBatch(
  codec: number,
  packed: Buffer,
  fitsCrc: boolean,
  batchBytesMax: number,
  unpacked: UnpackedBytes,
): Outcome {
  const bytes = kafkaBatch({ records: [{ value: '' }], codec: [codec, () => packed] });
  if (!fitsCrc) bytes[BATCH_CRC_AT]! ^= 1;
  const rules = { partitionId: 0, baseOffset: 0, sealed: true, verifyChecksums: false };
  const reader = kafkaReader({ ...rules, batchBytesMax, unpacked });
  const batch = new Batch();
  // Otherwise the same bytes would come from the cache.
  unpacked.release();
  assert.equal(reader.read(bytes, 0, bytes.length, bytes.length, batch), FRAME_OK);
  return outcomeOf(reader.unpack(bytes, batch, 0), unpacked);
}

/** Also says whether a handle gave the result. */
function withPath(read: () => Outcome): [Outcome, string] {
  const { run } = ZlibHandle.prototype;
  let length = DECLINED;
  ZlibHandle.prototype.run = function (...given) {
    return (length = run.apply(this, given));
  };
  try {
    return [read(), length === DECLINED ? 'fallback' : 'direct'];
  } finally {
    ZlibHandle.prototype.run = run;
  }
}

/** Doesn't copy. */
function outcomeOf(fault: FrameFault, { bytes, start, end }: UnpackedBytes): Outcome {
  return fault === '' ? Buffer.from(bytes.buffer, bytes.byteOffset + start, end - start) : fault;
}

function randomContent(random: Seeded): Buffer {
  const length = random.below(random.chance(0.05) ? 300_000 : random.pick([3, 300, 3000, 20_000]));
  if (random.chance(0.8)) return ORDERS.subarray(random.below(10_000)).subarray(0, length);
  return random.chance(0.5) ? noise(random, length) : Buffer.alloc(length, 65);
}

function randomGzip(plain: Buffer, random: Seeded): Buffer {
  return zlib.gzipSync(plain, { level: random.pick([0, 1, 6]) });
}

/** Half of the frames have a window in place of their size, as producers' do. It may be too small, or have terabytes. */
function randomZstd(plain: Buffer, random: Seeded): Buffer {
  const frame: Buffer =
    HAS_ZSTD && random.chance(0.4)
      ? zlib.zstdCompressSync(plain, { params: { [zlib.constants.ZSTD_c_checksumFlag]: 1 } })
      : COMPRESSORS.zstd(plain);
  if (random.chance(0.5)) return frame;
  const descriptor = frame[4]!;
  const window = random.chance(0.6) ? 0x58 : random.below(256);
  return Buffer.concat([
    frame.subarray(0, 4),
    Buffer.of(descriptor & CHECKSUM_BIT, window),
    frame.subarray(5 + (1 << (descriptor >> 6))),
  ]);
}

function noise(random: Seeded, length: number): Buffer {
  return Buffer.from(new Uint8Array(length).map(() => random.below(256)));
}

function flipped(bytes: Buffer, at: number, random: Seeded): Buffer {
  const copy = Buffer.from(bytes);
  copy[at]! ^= 1 << random.below(8);
  return copy;
}
