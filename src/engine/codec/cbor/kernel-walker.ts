/**
 * Decodes CBOR in the WebAssembly kernel. Each call validates one payload, and extracts the values that filters read
 * into `Slots`. A whole list or object is written to a `ValueTape` on demand.
 *
 * Invariant: if another walker has used the kernel, this one first reloads its image (its serialized paths).
 */
import type { Kernel } from '../../../core/kernel.js';
import { BYTES_MEANING, FLOAT_MEANING, MeaningTable, UUID_MEANING } from '../../../core/record/meaning.js';
import type { Path } from '../../../core/record/path.js';
import { SLOT_BYTES, Slots } from '../../../core/record/slots.js';
import type { ValueTape } from '../../../core/record/value-tape.js';
import type { Reason } from '../../../core/record/verdict.js';
import { Adapter } from '../adapter.js';
import { KernelWalker } from '../kernel-walker.js';
import { PathTrie } from '../path-trie.js';
import { TapeParts } from '../tape-parts.js';
import type { DecoderLimits } from '../walker.js';
import { decodeCbor } from './decode.js';
import { cborTree } from './kernel-tree.js';

/** The logical types that CBOR values can have, in the order in which the kernel numbers them. */
const MEANINGS = [BYTES_MEANING, FLOAT_MEANING, UUID_MEANING];

export class CborKernelWalker extends KernelWalker {
  readonly meanings: MeaningTable['meanings'];
  private readonly image: Uint8Array;
  private readonly isLenient: boolean;
  private readonly text: Uint8Array;
  /** Made for the first value that needs it. */
  private parts: TapeParts | null = null;
  /** The last payload. */
  private start = 0;
  private end = 0;

  constructor(kernel: Kernel, paths: readonly Path[], limits: DecoderLimits) {
    const { CBOR_IMAGE_AT, CBOR_IMAGE_BYTES, CBOR_SLOTS_AT, CBOR_SLOTS_BYTES } = kernel.exports;
    const count = paths.length;
    const image = cborTree(new PathTrie(paths), limits, count, CBOR_IMAGE_AT.value);
    const fits = image.length <= CBOR_IMAGE_BYTES.value && count * SLOT_BYTES <= CBOR_SLOTS_BYTES.value;
    const slots = new Slots(count, fits ? { buffer: kernel.buffer, at: CBOR_SLOTS_AT.value, rows: 1 } : undefined);
    const table = new MeaningTable();
    for (const meaning of MEANINGS) table.numberOf(meaning);
    super(kernel, new Adapter(paths, limits, [decodeCbor], slots, table));
    this.meanings = table.meanings;
    this.image = image;
    this.isLenient = limits.isLenient === true;
    this.text = new Uint8Array(kernel.buffer, kernel.exports.JSON_TEXT_AT.value, kernel.exports.JSON_TEXT_BYTES.value);
  }

  protected walkInKernel(start: number, end: number): Reason {
    const { kernel } = this;
    if (kernel.cborOwner !== this) {
      new Uint8Array(kernel.buffer).set(this.image, kernel.exports.CBOR_IMAGE_AT.value);
      kernel.cborOwner = this;
    }
    this.start = start;
    this.end = end;
    return (
      this.isLenient ? kernel.exports.walkLenientCbor(start, end) : kernel.exports.walkCbor(start, end)
    ) as Reason;
  }

  protected unescapeInKernel(start: number): number {
    this.unescaped = this.text;
    return this.kernel.exports.unescapeCbor(start);
  }

  protected writeTapeInKernel(tape: ValueTape, slot: number): void {
    const { kernel } = this;
    const { exports } = kernel;
    if (kernel.cborOwner !== this) this.walkInKernel(this.start, this.end);
    const start = this.slots.starts[slot]!;
    const isLenient = Number(this.isLenient);
    const count = tape === kernel.tape && !tape.hasGrown ? exports.writeCborTape(start, tape.count, isLenient) : 0;
    if (count > 0) tape.count = count;
    else {
      exports.beginCborValue(start, isLenient);
      (this.parts ??= new TapeParts(kernel, exports.writeCborTapePart)).writeTape(tape);
    }
  }

  protected disown(): void {
    this.kernel.cborOwner = null;
  }
}
