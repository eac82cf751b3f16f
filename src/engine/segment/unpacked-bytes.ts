/**
 * The buffer for the decompressed records of one batch. Each worker has one, which its readers use in turn.
 *
 * A scan runs in short turns (slices), which often end inside a batch, and several scans may follow the same log. So
 * the last result is cached with a copy of its compressed bytes, to avoid decompressing them twice.
 *
 * A batch that fits goes into the memory of the WebAssembly kernel, where records are read fastest. Codecs reserve a
 * batch's maximum possible size, which is free because untouched memory pages cost nothing. The memory of a huge batch
 * is released once smaller batches follow.
 */
import type { Kernel } from '../../core/kernel.js';

/** The most bytes kept between batches. Brokers accept batches of 1 MiB by default, which unpack to 5 or 10 MiB. */
export const KEPT_BYTES_MAX = 8 * 1024 * 1024;

const NOTHING = new Uint8Array(0);

export class UnpackedBytes {
  readonly kernel: Kernel | undefined;
  /** The records are `bytes[start, end)`. */
  bytes: Uint8Array = NOTHING;
  start = 0;
  end = 0;
  #memory: Uint8Array = NOTHING;
  /** How many bytes of `#memory` were ever written. */
  #written = 0;
  /** The cached batch: its codec (0 if there is none), compressed bytes and output. */
  #codec = 0;
  #packed: Uint8Array = NOTHING;
  #packedLength = 0;
  #output: Uint8Array = NOTHING;
  #outputLength = 0;

  constructor(kernel?: Kernel) {
    this.kernel = kernel;
  }

  /** Points to the records without copying them. */
  show(bytes: Uint8Array, start: number, end: number): void {
    this.bytes = bytes;
    this.start = start;
    this.end = end;
  }

  /** An array of at least `length` bytes, whose content is undefined. What was unpacked before is lost. */
  reserve(length: number): Uint8Array {
    if (this.#written > KEPT_BYTES_MAX && this.#outputLength <= KEPT_BYTES_MAX) this.release();
    else this.#forget();
    const shared = this.kernel?.batches.unpacked;
    if (shared !== undefined && length <= shared.length) return shared;
    if (length > this.#memory.length) {
      const ahead = Math.min(2 * this.#memory.length, KEPT_BYTES_MAX);
      this.release();
      this.#memory = new Uint8Array(Math.max(length, ahead));
    }
    return this.#memory;
  }

  /** Marks the first `length` bytes of `memory` as the decompressed records. `memory` must come from `reserve`. */
  fill(memory: Uint8Array, length: number): void {
    if (memory === this.#memory) this.#written = Math.max(this.#written, length);
    this.#output = memory;
    this.#outputLength = length;
    this.show(memory, 0, length);
  }

  /** Copies the records from an array that a library returned. */
  take(bytes: Uint8Array): void {
    const into = this.reserve(bytes.length);
    into.set(bytes);
    this.fill(into, bytes.length);
  }

  /** Caches the current records as the output for `bytes[start, end)`. */
  remember(codec: number, bytes: Uint8Array, start: number, end: number): void {
    const length = end - start;
    if (length > KEPT_BYTES_MAX) return;
    if (length > this.#packed.length) this.#packed = new Uint8Array(Math.min(2 * length, KEPT_BYTES_MAX));
    this.#packed.set(bytes.subarray(start, end));
    this.#packedLength = length;
    this.#codec = codec;
  }

  /** Restores the cached records and returns true, if `bytes[start, end)` is the cached batch. */
  recall(codec: number, bytes: Uint8Array, start: number, end: number, bytesMax: number): boolean {
    const length = end - start;
    if (length !== this.#packedLength || codec !== this.#codec || this.#outputLength > bytesMax) return false;
    if (Buffer.compare(this.#packed.subarray(0, length), bytes.subarray(start, end)) !== 0) return false;
    this.show(this.#output, 0, this.#outputLength);
    return true;
  }

  /** Frees the buffer, and discards the decompressed records. */
  release(): void {
    this.#memory = NOTHING;
    this.#written = 0;
    this.#forget();
  }

  #forget(): void {
    this.#codec = 0;
    this.#output = NOTHING;
    this.#outputLength = 0;
    this.show(NOTHING, 0, 0);
  }
}
