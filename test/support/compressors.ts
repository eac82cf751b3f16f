/** Compresses a value as producers do, each with a library that isn't Winnow's reader. */
import { deflateSync, gzipSync } from 'node:zlib';
import { compress as compressZstd, init } from '@bokuweb/zstd-wasm';
import { compressFrameSync } from 'lz4-napi';
import { compressSync } from 'snappy';
import { snappyInBlocks } from './kafka/kafka-writer.js';
import type { Seeded } from './random/seeded.js';

await init();

export const COMPRESSORS = {
  gzip: (bytes) => gzipSync(bytes),
  zlib: (bytes) => deflateSync(bytes),
  zstd: (bytes) => Buffer.from(compressZstd(bytes, 3)),
  lz4: (bytes) => compressFrameSync(Buffer.from(bytes)),
  snappy: (bytes) => Buffer.from(snappyInBlocks(bytes)),
  'bare snappy': (bytes) => compressSync(bytes),
} satisfies Record<string, (bytes: Uint8Array) => Buffer>;

/** Begins like xz, which Winnow recognises but doesn't unpack. */
export const XZ = Buffer.from('fd377a585a000004e6d6b446', 'hex');

/** Mostly compresses the bytes once. Otherwise the result can't be unpacked. */
export function randomlyCompressed(random: Seeded, bytes: Uint8Array): Buffer {
  const compress = random.pick(Object.values(COMPRESSORS));
  const once = compress(bytes);
  return random.chance(0.7) ? once : random.pick([XZ, compress(once), once.subarray(0, -1 - random.below(9))]);
}
