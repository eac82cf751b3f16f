/**
 * Decompresses a Kafka batch with the codec that its attributes name.
 *
 * A batch doesn't reliably state its decompressed size. So each codec enforces the limit before it allocates, and
 * accepts everything within it. A codec may miss a truncated frame; the record reader catches that by counting records.
 */
import type { FrameFault } from '../frame.js';
import { isGzipDirect, unpackGzip } from './gzip.js';
import { LZ4_OUTPUT_FULL, unpackLz4 } from './lz4.js';
import { unpackSnappy } from './snappy.js';
import type { UnpackedBytes } from '../unpacked-bytes.js';
import { isZstdDirect, unpackZstd } from './zstd.js';

/** Unpacks `bytes[start, end)`, to `bytesMax` bytes at most. Returns why it can't, or ''. */
type Unpack = (
  bytes: Uint8Array,
  start: number,
  end: number,
  bytesMax: number,
  unpacked: UnpackedBytes,
  isIntact: boolean,
) => FrameFault;

const UNPACK: readonly Unpack[] = [useUncompressed, unpackGzip, unpackSnappy, unpackLz4Frames, unpackZstd];

/**
 * Unpacks `bytes[start, end)`, compressed by codec number `codec`, to `bytesMax` bytes at most. Returns why it can't,
 * or ''. `isIntact` says that the bytes have passed a checksum.
 */
export function unpackRecords(
  codec: number,
  bytes: Uint8Array,
  start: number,
  end: number,
  bytesMax: number,
  unpacked: UnpackedBytes,
  isIntact = false,
): FrameFault {
  const unpack = UNPACK[codec];
  if (unpack === undefined) return 'codec';
  if (unpacked.recall(codec, bytes, start, end, bytesMax)) return '';
  const fault = unpack(bytes, start, end, bytesMax, unpacked, isIntact);
  if (fault === '' && codec !== 0) unpacked.remember(codec, bytes, start, end);
  return fault;
}

/** True if the codec unpacks so much faster with `isIntact` that computing a checksum pays. */
export function gainsFromChecksum(codec: number): boolean {
  return UNPACK[codec] === unpackZstd && isZstdDirect();
}

/** Reports whether gzip and zstd use a reused native handle (`direct`) or the fallback. Runs their self-tests. */
export function decompressionPaths(): Record<'gzip' | 'zstd', 'direct' | 'fallback'> {
  return { gzip: isGzipDirect() ? 'direct' : 'fallback', zstd: isZstdDirect() ? 'direct' : 'fallback' };
}

/** The codec "none": the records are read in place, without a copy. */
function useUncompressed(
  bytes: Uint8Array,
  start: number,
  end: number,
  _bytesMax: number,
  unpacked: UnpackedBytes,
): FrameFault {
  unpacked.show(bytes, start, end);
  return '';
}

/** LZ4's maximum compression ratio: each extra byte of a match length adds 255 bytes. */
const LZ4_RATIO_MAX = 255;

function unpackLz4Frames(
  bytes: Uint8Array,
  start: number,
  end: number,
  bytesMax: number,
  unpacked: UnpackedBytes,
): FrameFault {
  const { kernel } = unpacked;
  const capacity = Math.min(LZ4_RATIO_MAX * (end - start), bytesMax);
  if (kernel !== undefined && bytes.buffer === kernel.buffer) {
    const into = unpacked.reserve(0);
    const kernelCapacity = Math.min(capacity, into.length);
    const length = kernel.exports.unpackLz4(bytes.byteOffset + start, end - start, into.byteOffset, kernelCapacity);
    // Fall back to JavaScript only if the output doesn't fit in the WebAssembly kernel's memory.
    if (length !== LZ4_OUTPUT_FULL || kernelCapacity === capacity) return finishLz4(length, into, unpacked);
  }
  const into = unpacked.reserve(capacity);
  return finishLz4(unpackLz4(bytes, start, end, into, capacity), into, unpacked);
}

function finishLz4(length: number, into: Uint8Array, unpacked: UnpackedBytes): FrameFault {
  if (length >= 0) {
    unpacked.fill(into, length);
    return '';
  }
  unpacked.release();
  return length === LZ4_OUTPUT_FULL ? 'unpacked_size' : 'compressed';
}
