/**
 * The base class of the walkers (`walker.ts`) that read payloads in the WebAssembly kernel. It falls back to the
 * JavaScript `Adapter` if the kernel can't read a payload. That happens if the filter program's paths or schemas don't
 * fit the kernel's tables, or if the bytes are outside the kernel's read buffer. It also happens if a string has invalid
 * UTF-8 that `cel` reads as U+FFFD: the kernel's slots point into the payload, so they only ever hold valid text.
 *
 * Invariant: `unescape` and `writeTape` use the kernel or the adapter, whichever read the last payload. Both fill the
 * same slots.
 */
import { Refusal } from '../../core/error-codes.js';
import type { Kernel } from '../../core/kernel.js';
import type { Slots } from '../../core/record/slots.js';
import type { ValueTape } from '../../core/record/value-tape.js';
import { MALFORMED, type Reason } from '../../core/record/verdict.js';
import type { Adapter } from './adapter.js';
import type { Decoded } from './value.js';
import type { SchemaWalker } from './walker.js';

export abstract class KernelWalker implements SchemaWalker {
  readonly slots: Slots;
  unescaped: Uint8Array = new Uint8Array(0);
  isRepaired = false;
  protected readonly kernel: Kernel;
  /** The index of the chosen schema. */
  protected schema = 0;
  protected readonly adapter: Adapter;
  /** The only bytes that the kernel can read for this walker. Null if the program doesn't fit. */
  private readonly readBuffer: Uint8Array | null;
  protected isAdapted = false;

  /** The walker uses the adapter's slots. They are in the kernel's memory if, and only if, the program fits. */
  constructor(kernel: Kernel, adapter: Adapter) {
    this.kernel = kernel;
    this.adapter = adapter;
    this.slots = adapter.slots;
    this.readBuffer = this.slots.kinds.buffer === kernel.buffer ? kernel.readBuffer : null;
  }

  chooseSchema(index: number): void {
    this.schema = index;
  }

  walk(bytes: Uint8Array, start: number, end: number): Reason {
    if (bytes !== this.readBuffer) return this.walkInAdapter(bytes, start, end);
    this.isAdapted = this.isRepaired = false;
    const reason = this.walkInKernel(start, end);
    return reason === MALFORMED ? this.repair(bytes, start, end) : reason;
  }

  private walkInAdapter(bytes: Uint8Array, start: number, end: number): Reason {
    this.isAdapted = true;
    this.disown();
    this.adapter.chooseSchema(this.schema);
    const reason = this.adapter.walk(bytes, start, end);
    this.isRepaired = this.adapter.isRepaired;
    return reason;
  }

  /** Reads a payload again that the kernel found malformed, if invalid UTF-8 may be the reason. */
  private repair(bytes: Uint8Array, start: number, end: number): Reason {
    if (!this.adapter.repairs || this.kernel.exports.takeInvalidText() === 0) return MALFORMED;
    try {
      return this.walkInAdapter(bytes, start, end);
    } catch (thrown) {
      // A payload with too many values for the adapter stays a fault, and doesn't fail the whole request.
      if (thrown instanceof Refusal) return MALFORMED;
      throw thrown;
    }
  }

  unescape(bytes: Uint8Array, start: number, end: number): number {
    if (!this.isAdapted) return this.unescapeInKernel(start, end);
    const length = this.adapter.unescape(bytes, start);
    this.unescaped = this.adapter.unescaped;
    return length;
  }

  writeTape(tape: ValueTape, bytes: Uint8Array, slot: number): void {
    if (this.isAdapted) this.adapter.writeTape(tape, bytes, slot);
    else this.writeTapeInKernel(tape, slot);
  }

  lendSlots(): void {
    this.disown();
  }

  /** Replaces the results of the last walk with a value that was decoded in JavaScript. */
  protected adapt(decoded: Decoded, bytes: number): Reason {
    this.isAdapted = true;
    this.disown();
    return this.adapter.take(decoded, bytes);
  }

  /** Like `walk`, for a payload in the kernel's read buffer. */
  protected abstract walkInKernel(start: number, end: number): Reason;

  /** Like `unescape`, after `walkInKernel`. Every call must set `unescaped`, because the adapter sets it too. */
  protected abstract unescapeInKernel(start: number, end: number): number;

  /** Like `writeTape`, after `walkInKernel`. */
  protected abstract writeTapeInKernel(tape: ValueTape, slot: number): void;

  /** Marks this codec's data in kernel memory as stale, because the adapter is about to overwrite the slots. */
  protected abstract disown(): void;
}
