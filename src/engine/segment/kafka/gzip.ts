/** Decompresses and compresses gzip on a reused native context (`zlib-handle.ts`), or else with plain `node:zlib`. */
import { constants, createGunzip, createGzip, gunzipSync, gzipSync } from 'node:zlib';
import type { FrameFault } from '../frame.js';
import { readU32 } from '../little-endian.js';
import { KEPT_BYTES_MAX, type UnpackedBytes } from '../unpacked-bytes.js';
import { DECLINED, ZlibHandle, type ZlibJob, type ZlibSteps } from './zlib-handle.js';

/** Deflate's maximum compression ratio. */
const RATIO_MAX = 1032;
const CHUNK_BYTES_MIN = 16 * 1024;

/** The word "sample", packed. */
const SAMPLE = '1f8b08000000000000032b4ecc2dc8490500c3760bf106000000';

const unpacker = createHandle(() => createGunzip());
/** By level. */
const packers: ZlibHandle[] = [];

/** True if the handle for unpacking has passed its self-test. */
export function isGzipDirect(): boolean {
  return unpacker.isUsable;
}

/** Returns a context that unpacks one gzip stream, or undefined if the handle has failed its self-test. */
export function openGunzipSteps(): ZlibSteps | undefined {
  return unpacker.openSteps();
}

/** Unpacks all members of `bytes[start, end)`, to `bytesMax` bytes at most. */
export function unpackGzip(
  bytes: Uint8Array,
  start: number,
  end: number,
  bytesMax: number,
  unpacked: UnpackedBytes,
): FrameFault {
  const claimed = claimedBytes(bytes, start, end);
  if (claimed > 0 && claimed < Math.min(bytesMax, KEPT_BYTES_MAX) && unpacker.isUsable) {
    const into = unpacked.reserve(claimed + 1);
    // The size stated in the gzip trailer may be false, so the output is still limited to `bytesMax`.
    const length = unpacker.run(bytes, start, end, into.length > bytesMax ? into.subarray(0, bytesMax) : into);
    if (length !== DECLINED) {
      unpacked.fill(into, length);
      return '';
    }
  }
  return unpackGzipByCopy(bytes, start, end, bytesMax, unpacked);
}

/** The fallback of {@link unpackGzip}. */
export function unpackGzipByCopy(
  bytes: Uint8Array,
  start: number,
  end: number,
  bytesMax: number,
  unpacked: UnpackedBytes,
): FrameFault {
  if (end - start < 4) return 'compressed';
  // If the size stated in the gzip trailer is right, zlib needs only one chunk.
  const chunkSize = Math.max(Math.min(claimedBytes(bytes, start, end), bytesMax) + 1, CHUNK_BYTES_MIN);
  try {
    unpacked.take(gunzipSync(bytes.subarray(start, end), { maxOutputLength: bytesMax, chunkSize }));
    return '';
  } catch (thrown) {
    return (thrown as NodeJS.ErrnoException).code === 'ERR_BUFFER_TOO_LARGE' ? 'unpacked_size' : 'compressed';
  }
}

/** Compresses to one gzip member. The result is valid until the next use of a codec. */
export function packGzip(bytes: Uint8Array, level: number): Uint8Array {
  return (packers[level] ??= createHandle(() => createGzip({ level }))).pack(bytes) ?? gzipSync(bytes, { level });
}

/** The last four bytes claim the length of the last member's output. */
function claimedBytes(bytes: Uint8Array, start: number, end: number): number {
  return end - start < 4 ? 0 : Math.min(readU32(bytes, end - 4), RATIO_MAX * (end - start));
}

function createHandle(open: ZlibJob['open']): ZlibHandle {
  return new ZlibHandle(() => ({
    open,
    finish: constants.Z_FINISH,
    needsReset: true,
    sample: Buffer.from(SAMPLE, 'hex'),
  }));
}
