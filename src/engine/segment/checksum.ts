/**
 * Checksums of stored bytes: XxHash3-64 for Iggy, CRC-32C and CRC-32 for Kafka. Only this file uses the hash libraries.
 *
 * A library call for XxHash3 takes at least 0.4 µs, as long as reading a small record, and allocates a view and a
 * bigint. Winnow's WebAssembly module (the kernel) takes a tenth of that time, so `Checksums` uses the kernel for bytes
 * that are in its memory.
 */
import type * as Crc from '@node-rs/crc32';
import type * as XxHash from '@node-rs/xxhash';
import type { Kernel } from '../../core/kernel.js';
import { nativeLibrary } from './native-library.js';

const crc = nativeLibrary<typeof Crc>('@node-rs/crc32');
const xxHash = nativeLibrary<typeof XxHash>('@node-rs/xxhash');

/** Returns the XxHash3-64, with seed 0, of `bytes[start, end)`. It also works on shared memory. */
export function xxh3Of(bytes: Uint8Array, start: number, end: number): bigint {
  return xxHash().xxh3.xxh64(bytes.subarray(start, end));
}

/** True when the hash of `bytes[start, end)` is `high × 2^32 + low`. */
export function hasXxh3(bytes: Uint8Array, start: number, end: number, high: number, low: number): boolean {
  const hash = xxh3Of(bytes, start, end);
  return Number(hash & 0xffff_ffffn) === low && Number(hash >> 32n) === high;
}

/** Returns the unsigned CRC-32C (Castagnoli) of `bytes[start, end)`. Long spans in the kernel's memory are faster. */
export function crc32cOf(bytes: Uint8Array, start: number, end: number, kernel?: Kernel): number {
  if (bytes.buffer !== kernel?.buffer) return crc().crc32c(bytes.subarray(start, end));
  return kernel.exports.crc32c(bytes.byteOffset + start, bytes.byteOffset + end) >>> 0;
}

/** CRC-32 (as in gzip) of `bytes[start, end)`, u32. */
export function crc32Of(bytes: Uint8Array, start: number, end: number): number {
  return crc().crc32(bytes.subarray(start, end));
}

/** Verifies hashes for one reader. It uses the kernel if the bytes are in the kernel's memory. */
export class Checksums {
  readonly #kernel: Kernel | undefined;
  #scratch = new Uint8Array(1024);

  constructor(kernel?: Kernel) {
    this.#kernel = kernel;
  }

  /** As {@link hasXxh3}. */
  match(bytes: Uint8Array, start: number, end: number, high: number, low: number): boolean {
    const kernel = this.#kernel;
    if (kernel === undefined || bytes.buffer !== kernel.buffer) return hasXxh3(bytes, start, end, high, low);
    return kernel.exports.hasXxh3(bytes.byteOffset + start, end - start, high, low) === 1;
  }

  /** Returns a buffer of at least `length` bytes for gathering scattered fields to hash. Each call reuses it. */
  scratch(length: number): Uint8Array {
    if (this.#scratch.length < length) this.#scratch = new Uint8Array(2 * length);
    return this.#scratch;
  }
}
