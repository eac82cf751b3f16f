/** Unpacks gzip and zstd streams, which it knows by their first bytes. One that is cut off or damaged is refused. */
import { type ByteChunks, type OutputSpace, peek } from './bytes.js';
import { gunzip } from './gunzip.js';
import { MAGIC_BYTES, wrappingOf } from './segment-format.js';

/** Bytes that aren't compressed pass through. */
export async function* unpacked(source: ByteChunks): ByteChunks {
  const [head, all] = await peek(source, (bytes) => bytes.length >= MAGIC_BYTES || bytes.includes('\n'));
  const compression = wrappingOf({ bytes: head, length: head.length });
  yield* compression === 'gzip' || compression === 'zstd' ? unpackedAs(compression, all) : all;
}

export async function* unpackedAs(
  compression: 'gzip' | 'zstd',
  source: ByteChunks,
  spaceFor?: OutputSpace,
): ByteChunks {
  const unpack = compression === 'gzip' ? gunzip : (await import('./zstd.js')).unzstd;
  yield* unpack(source, spaceFor);
}
