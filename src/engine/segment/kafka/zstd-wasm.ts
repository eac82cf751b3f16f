/**
 * Unpacks and packs zstd with the original C library, as WebAssembly. It takes any input, also damaged input.
 *
 * We use only the package's loader, because its other functions compile asynchronously and allocate whatever a frame
 * claims to need. The first zstd batch starts the module synchronously, in about 7 ms. This file bounds its memory.
 *
 * Invariant: no call depends on state from an earlier one.
 */
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import type { FrameFault } from '../frame.js';
import { KEPT_BYTES_MAX, type UnpackedBytes } from '../unpacked-bytes.js';

/** The parts of the package's module that we use. Positions and lengths are in bytes of its memory. */
interface ZstdModule {
  /** Replaced as the memory grows. */
  readonly HEAPU8: Uint8Array;
  instantiateWasm: (imports: WebAssembly.Imports, receive: (instance: WebAssembly.Instance) => void) => object;
  init(): void;
  _malloc(length: number): number;
  _free(at: number): void;
  _ZSTD_createDCtx(): number;
  _ZSTD_createCCtx(): number;
  /** The length of the output, or a negative error code. */
  _ZSTD_compress_usingDict(
    context: number,
    to: number,
    capacity: number,
    from: number,
    length: number,
    dictionary: 0,
    dictionaryLength: 0,
    level: number,
  ): number;
  /** The length of the output, or a negative error code. */
  _ZSTD_decompress_usingDict(
    context: number,
    to: number,
    capacity: number,
    from: number,
    length: number,
    dictionary: 0,
    dictionaryLength: 0,
  ): number;
}

/** Error code: the output does not fit. */
const OUTPUT_FULL = -70;

/** A part of the module's memory that grows as needed. */
interface Region {
  at: number;
  length: number;
}

class Zstd {
  /** The largest output so far, in bytes. */
  written = 0;
  readonly #module = startModule();
  readonly #context = this.#module['_ZSTD_createDCtx']();
  #packContext = 0;
  readonly #input: Region = { at: 0, length: 0 };
  readonly #output: Region = { at: 0, length: 0 };

  unpack(bytes: Uint8Array, start: number, end: number, bytesMax: number, unpacked: UnpackedBytes): FrameFault {
    const module = this.#module;
    const input = this.#reserve(this.#input, end - start);
    const output = this.#reserve(this.#output, bytesMax);
    if (input === 0 || output === 0) return 'unpacked_size';
    module.HEAPU8.set(bytes.subarray(start, end), input);
    const length = module['_ZSTD_decompress_usingDict'](this.#context, output, bytesMax, input, end - start, 0, 0);
    this.written = Math.max(this.written, length === OUTPUT_FULL ? bytesMax : length);
    if (length < 0) return length === OUTPUT_FULL ? 'unpacked_size' : 'compressed';
    const into = unpacked.reserve(length);
    into.set(module.HEAPU8.subarray(output, output + length));
    unpacked.fill(into, length);
    return '';
  }

  pack(bytes: Uint8Array, level: number): Uint8Array | undefined {
    const module = this.#module;
    const input = this.#reserve(this.#input, bytes.length);
    const output = this.#reserve(this.#output, bytes.length);
    const context = (this.#packContext ||= module['_ZSTD_createCCtx']());
    if (input === 0 || output === 0 || context === 0) return undefined;
    module.HEAPU8.set(bytes, input);
    const length = module['_ZSTD_compress_usingDict'](context, output, bytes.length, input, bytes.length, 0, 0, level);
    return length < 0 ? undefined : module.HEAPU8.subarray(output, output + length);
  }

  /** Grows the region if needed and returns its address, or 0 if the memory can't be allocated. */
  #reserve(region: Region, length: number): number {
    if (length > region.length) {
      this.#module['_free'](region.at);
      region.at = this.#module['_malloc'](length);
      region.length = region.at === 0 ? 0 : length;
    }
    return region.at;
  }
}

let zstd: Zstd | null = null;

/** Unpacks all frames of `bytes[start, end)`, to `bytesMax` bytes at most. */
export function unpackZstdInWasm(
  bytes: Uint8Array,
  start: number,
  end: number,
  bytesMax: number,
  unpacked: UnpackedBytes,
): FrameFault {
  const taken = take();
  const fault = taken.unpack(bytes, start, end, bytesMax, unpacked);
  zstd = taken;
  // We keep the memory after a refused batch, or every retry would allocate it again.
  if (fault === '' && unpacked.end <= KEPT_BYTES_MAX) dropOversizedWasm();
  return fault;
}

/** Call it after a small batch. WebAssembly memory never shrinks, so an instance that has seen a huge one must go. */
export function dropOversizedWasm(): void {
  if (zstd !== null && zstd.written > KEPT_BYTES_MAX) zstd = null;
}

/** Returns one frame, which is valid until the next call, or undefined if it would be larger than `bytes`. */
export function packZstdInWasm(bytes: Uint8Array, level: number): Uint8Array | undefined {
  const taken = take();
  const packed = taken.pack(bytes, level);
  zstd = taken;
  return packed;
}

/** Checks the instance out; the caller puts it back. If a timeout kills the caller, no corrupt instance is reused. */
function take(): Zstd {
  const taken = zstd ?? new Zstd();
  zstd = null;
  return taken;
}

/** Starts a new instance with its own memory. */
function startModule(): ZstdModule {
  const require = createRequire(import.meta.url);
  const folder = dirname(require.resolve('@bokuweb/zstd-wasm'));
  const loader = join(folder, 'zstd.js');
  // The loader holds a single instance. Clearing the cache gives us a new one and keeps other code from sharing it.
  delete require.cache[loader];
  const { Module: module } = require(loader) as { readonly Module: ZstdModule };
  delete require.cache[loader];
  module.instantiateWasm = (imports, receive) => {
    const instance = new WebAssembly.Instance(new WebAssembly.Module(readFileSync(join(folder, 'zstd.wasm'))), imports);
    receive(instance);
    return instance.exports;
  };
  module.init();
  return module;
}
