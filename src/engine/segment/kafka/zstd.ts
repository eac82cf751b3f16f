/**
 * Unpacks and packs zstd. Node's native library does the ordinary cases on a reused context
 * (`zlib-handle.ts`). All other cases fall back to WebAssembly.
 *
 * The native library's fast Huffman decoder doesn't check where its input ends. So it turns some flipped bits into wrong
 * bytes, where the WebAssembly build reports damage. So `unpackZstd` gives it only bytes that have passed a checksum.
 */
import type { Transform } from 'node:stream';
import type * as Zlib from 'node:zlib';
import { lazyModule } from '../../../core/lazy-module.js';
import type { FrameFault } from '../frame.js';
import { KEPT_BYTES_MAX, type UnpackedBytes } from '../unpacked-bytes.js';
import { DECLINED, ZlibHandle, type ZlibSteps } from './zlib-handle.js';
import { ordinaryFrameBound } from './zstd-frame.js';
import { dropOversizedWasm, packZstdInWasm, unpackZstdInWasm } from './zstd-wasm.js';

/** The word "sample", packed with a checksum. */
const SAMPLE = '28b52ffd240631000073616d706c6547db4211';

const nodeZlib = lazyModule<typeof Zlib>('node:zlib');

const unpacker = createHandle((zlib) => zlib.createZstdDecompress());
/** By level. */
const packers: ZlibHandle[] = [];

/** True if the handle for unpacking has passed its self-test. */
export function isZstdDirect(): boolean {
  return unpacker.isUsable;
}

/** Returns a context that unpacks one zstd stream, or undefined if the handle has failed its self-test. */
export function openUnzstdSteps(): ZlibSteps | undefined {
  return unpacker.openSteps();
}

/** Unpacks all frames of `bytes[start, end)`, to `bytesMax` bytes at most. `isIntact` says that they passed a checksum. */
export function unpackZstd(
  bytes: Uint8Array,
  start: number,
  end: number,
  bytesMax: number,
  unpacked: UnpackedBytes,
  isIntact = false,
): FrameFault {
  const bound = isIntact && unpacker.isUsable ? ordinaryFrameBound(bytes, start, end) : Infinity;
  if (bound < KEPT_BYTES_MAX && bound <= bytesMax) {
    const into = unpacked.reserve(bound + 1);
    const length = unpacker.run(bytes, start, end, into);
    if (length !== DECLINED) {
      unpacked.fill(into, length);
      dropOversizedWasm();
      return '';
    }
  }
  return unpackZstdInWasm(bytes, start, end, bytesMax, unpacked);
}

/** Returns one frame, which is valid until the next use of a codec, or undefined if it would be larger than `bytes`. */
export function packZstd(bytes: Uint8Array, level: number): Uint8Array | undefined {
  const packer = (packers[level] ??= createHandle((zlib) =>
    zlib.createZstdCompress({ params: { [zlib.constants.ZSTD_c_compressionLevel]: level } }),
  ));
  const packed = packer.pack(bytes) ?? packZstdInWasm(bytes, level);
  return packed !== undefined && packed.length <= bytes.length ? packed : undefined;
}

function createHandle(open: (zlib: typeof Zlib) => Transform): ZlibHandle {
  return new ZlibHandle(() => {
    const zlib = nodeZlib();
    // A context is ready for the next frame as soon as one has ended.
    return {
      open: () => open(zlib),
      finish: zlib.constants.ZSTD_e_end,
      needsReset: false,
      sample: Buffer.from(SAMPLE, 'hex'),
    };
  });
}
