/**
 * Has the kernel cut valid objects and arrays out of JSON text (`workers/kernel/json/json-cut.ts`).
 *
 * All inputs share one instance of the kernel, which no scan uses. So no other input may run between `load` and `cut`.
 */
import { copyBytes } from '../../core/copy-bytes.js';
import { Kernel } from '../../core/kernel.js';
import { loadModules } from '../../server/pool/modules.js';

/** The kernel's deepest nesting. */
export const CUT_DEPTH_MAX = 127;

/** The bytes before the copy of a value, and those that the kernel may overwrite after it. */
const [HEADER_BYTES, SPARE_BYTES] = [8, 128];

let shared: Promise<JsonCutter | undefined> | undefined;

export class JsonCutter {
  private readonly kernel: Kernel;
  private readonly header: Uint32Array;
  private readonly textBytesMax: number;
  private length = 0;

  private constructor(kernel: Kernel) {
    this.kernel = kernel;
    this.header = new Uint32Array(kernel.buffer, kernel.exports.JSON_TEXT_AT.value, 2);
    this.textBytesMax = kernel.exports.JSON_TEXT_BYTES.value - HEADER_BYTES - SPARE_BYTES;
  }

  /** Returns undefined on a processor that can't run the kernel. */
  static open(): Promise<JsonCutter | undefined> {
    return (shared ??= loadModules('auto').then(({ kernel }) =>
      kernel ? new JsonCutter(new Kernel(kernel)) : undefined,
    ));
  }

  /** The last value that was cut, without its white space. It is valid until the next cut. */
  get value(): Uint8Array {
    return new Uint8Array(this.kernel.buffer, this.header.byteOffset + HEADER_BYTES, this.header[0]);
  }

  /** The line feeds that the last value had. */
  get lineFeeds(): number {
    return this.header[1]!;
  }

  load(text: Uint8Array): void {
    this.length = Math.min(text.length, this.textBytesMax);
    copyBytes(text.subarray(0, this.length), this.kernel.readBuffer, 0);
  }

  /** `start` is the position of an opening bracket in the text. Returns the value's end, or 0 if it is declined. */
  cut(start: number): number {
    return start < this.length ? this.kernel.exports.cutJson(start, this.length, CUT_DEPTH_MAX) : 0;
  }
}
