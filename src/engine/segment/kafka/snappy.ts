/**
 * Unpacks the two forms of Snappy that Kafka clients write.
 *
 * Most write one raw block, which starts with its unpacked length as a varint. The Java library adds framing: the bytes
 * `82 53 4e 41 50 50 59 00`, a version, the lowest compatible version, then blocks, each prefixed with its length.
 * These integers are big-endian i32.
 */
import type { Kernel } from '../../../core/kernel.js';
import type { FrameFault } from '../frame.js';
import { nativeLibrary } from '../native-library.js';
import type { UnpackedBytes } from '../unpacked-bytes.js';

const snappy = nativeLibrary<{ uncompressSync(block: Uint8Array): Uint8Array }>('snappy');

const FRAMING = [0x82, 0x53, 0x4e, 0x41, 0x50, 0x50, 0x59, 0x00];
const FRAMING_BYTES = 16;

/** Unpacks `bytes[start, end)`, to `bytesMax` bytes at most. */
export function unpackSnappy(
  bytes: Uint8Array,
  start: number,
  end: number,
  bytesMax: number,
  unpacked: UnpackedBytes,
): FrameFault {
  const { kernel } = unpacked;
  if (end - start < FRAMING_BYTES || FRAMING.some((byte, index) => bytes[start + index] !== byte)) {
    const length = lengthOf(bytes, start, end);
    if (length > bytesMax) return 'unpacked_size';
    const into = unpacked.reserve(length);
    if (!unpackBlock(kernel, bytes, start, end, into, 0, length)) return 'compressed';
    unpacked.fill(into, length);
    return '';
  }
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  let total = 0;
  for (let at = start + FRAMING_BYTES; at < end; at += 4 + view.getUint32(at)) {
    if (end - at < 4 || view.getUint32(at) > end - at - 4) return 'compressed';
    total += lengthOf(bytes, at + 4, end);
    if (total > bytesMax) return 'unpacked_size';
  }
  const into = unpacked.reserve(total);
  let to = 0;
  for (let at = start + FRAMING_BYTES; at < end; at += 4 + view.getUint32(at)) {
    const length = lengthOf(bytes, at + 4, end);
    if (!unpackBlock(kernel, bytes, at + 4, at + 4 + view.getUint32(at), into, to, length)) return 'compressed';
    to += length;
  }
  unpacked.fill(into, total);
  return '';
}

/** Returns the unpacked length that the block at `start` states, or infinity if its varint is invalid. */
function lengthOf(bytes: Uint8Array, start: number, end: number): number {
  let length = 0;
  for (let at = start, scale = 1; at < end && scale <= 2 ** 28; at += 1, scale *= 128) {
    length += (bytes[at]! & 0x7f) * scale;
    if (bytes[at]! < 0x80) return length;
  }
  return Number.POSITIVE_INFINITY;
}

/** Unpacks one block to position `to` of `into`. Returns false unless it yields exactly `length` bytes. */
function unpackBlock(
  kernel: Kernel | undefined,
  bytes: Uint8Array,
  start: number,
  end: number,
  into: Uint8Array,
  to: number,
  length: number,
): boolean {
  if (kernel !== undefined && bytes.buffer === kernel.buffer && into.buffer === kernel.buffer) {
    const from = bytes.byteOffset + start;
    return kernel.exports.unpackSnappy(from, end - start, into.byteOffset + to, length) === length;
  }
  // A missing library is no fault of the batch, so the library is loaded outside the `try`.
  const { uncompressSync } = snappy();
  try {
    const block = uncompressSync(bytes.subarray(start, end));
    into.set(block, to);
    return block.length === length;
  } catch {
    return false;
  }
}
