/**
 * The buffer through which a worker reads stored segments. Each worker reuses one for all scans.
 *
 * Touching a new page of memory can cost over 10 µs on a virtual machine, so ordinary frames all go through the same
 * first bytes. In the WebAssembly kernel's memory, a larger frame spreads into the space reserved behind them.
 * Elsewhere it gets a buffer of its own, which is dropped at the first refill that doesn't need it.
 *
 * Invariant: `bytes` is never smaller than its initial size, and grows only to the requested size.
 */
import type { Kernel } from '../../core/kernel.js';
import { FRAME_BYTES_MAX, READ_BUFFER_BYTES } from '../../core/limits/limits.js';

/** A recycled read buffer. `bytes` is another array after a `reserve` that changed its size. */
export class ReadBuffer {
  /** The kernel whose memory contains the ordinary buffer, if any. */
  readonly kernel: Kernel | undefined;
  readonly #ordinary: Uint8Array;
  readonly #ordinaryBytes: number;
  bytes: Uint8Array;
  /** How much of `bytes` to use. */
  capacity: number;
  /** Called before `reserve` moves or drops the content. Whoever writes to `bytes` calls `reserve` first. */
  beforeChange: () => void = () => undefined;

  /**
   * `ordinaryBytes` is the normal size, from 64 to FRAME_BYTES_MAX, capped at what the kernel has. `memory` selects the
   * kernel's region.
   */
  constructor(
    ordinaryBytes: number = READ_BUFFER_BYTES,
    kernel?: Kernel,
    memory: 'readBuffer' | 'packed' = 'readBuffer',
  ) {
    if (ordinaryBytes < 64 || ordinaryBytes > FRAME_BYTES_MAX)
      throw new RangeError(`read buffer of ${ordinaryBytes} bytes`);
    this.kernel = kernel;
    this.#ordinary = kernel?.[memory] ?? new Uint8Array(ordinaryBytes);
    this.#ordinaryBytes = Math.min(ordinaryBytes, this.#ordinary.length);
    // Zeroed memory is mapped lazily: writing once here keeps page faults out of the first scan.
    this.#ordinary.fill(1, 0, this.#ordinaryBytes);
    this.bytes = this.#ordinary;
    this.capacity = this.#ordinaryBytes;
  }

  /** True while a large frame holds a buffer of its own. */
  get isGrown(): boolean {
    return this.bytes !== this.#ordinary;
  }

  /**
   * Ensures space for `neededBytes` and moves `bytes[from, to)` to the start. The caller has checked that the segment
   * really has that many bytes, so a forged length can't allocate memory.
   */
  reserve(neededBytes: number, from: number, to: number): void {
    this.beforeChange();
    const current = this.bytes;
    if (neededBytes <= this.#ordinary.length) {
      if (current === this.#ordinary) current.copyWithin(0, from, to);
      else this.#ordinary.set(current.subarray(from, to));
      this.bytes = this.#ordinary;
    } else if (this.isGrown && neededBytes <= current.length) {
      current.copyWithin(0, from, to);
    } else {
      this.bytes = new Uint8Array(neededBytes);
      this.bytes.set(current.subarray(from, to));
    }
    this.capacity = this.isGrown ? this.bytes.length : Math.max(neededBytes, this.#ordinaryBytes);
  }
}
