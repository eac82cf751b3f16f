/**
 * Decodes Avro in the WebAssembly kernel. Each call validates one payload, and extracts the values that filters read
 * into `Slots`. A whole list or object is written to a `ValueTape` on demand.
 *
 * Enum symbols and field names aren't in the payload. Extracted values point into the plan's table of names instead,
 * and `unescape` copies them from there.
 *
 * Invariant: if another walker has used the kernel, this one first reloads its image (its serialized plan).
 */
import type { Kernel, SchemaValidator } from '../../../core/kernel.js';
import { DEPTH_CEILING } from '../../../core/limits/limits.js';
import type { MeaningTable } from '../../../core/record/meaning.js';
import type { Path } from '../../../core/record/path.js';
import { SLOT_BYTES, Slots } from '../../../core/record/slots.js';
import type { ValueTape } from '../../../core/record/value-tape.js';
import { NO_REASON, type Reason } from '../../../core/record/verdict.js';
import { Adapter } from '../adapter.js';
import { KernelWalker } from '../kernel-walker.js';
import type { NameTable } from '../name-table.js';
import { PathTrie } from '../path-trie.js';
import { TapeParts } from '../tape-parts.js';
import type { DecoderLimits } from '../walker.js';
import { avroDecoder } from './decode.js';
import { avroImage } from './kernel-image.js';
import { planWalk } from './plan.js';
import type { AvroSchema } from './schema.js';

/** What the kernel returns for a valid datum that zero bytes follow. */
const PADDED = -1;

export class AvroKernelWalker extends KernelWalker {
  readonly meanings: MeaningTable['meanings'];
  readonly validator: SchemaValidator | undefined;
  private readonly image: Uint8Array;
  private readonly imageRegion: Uint8Array;
  private readonly names: NameTable;
  /** Made for the first value that needs it. */
  private parts: TapeParts | null = null;
  /** The last payload. */
  private start = 0;
  private end = 0;

  /** Refuses with `invalid_request` and `limit` if the schemas and paths together make too large a plan. */
  constructor(kernel: Kernel, paths: readonly Path[], limits: DecoderLimits, schemas: readonly AvroSchema[]) {
    const { AVRO_IMAGE_AT, AVRO_IMAGE_BYTES, AVRO_SLOTS_AT, AVRO_SLOTS_BYTES } = kernel.exports;
    const count = paths.length;
    const maxDepth = Math.min(limits.maxDepth, DEPTH_CEILING);
    const plan = planWalk(new PathTrie(paths), schemas, maxDepth, limits.isTyped);
    const image = avroImage(plan, { ...limits, maxDepth }, count);
    const fits = image.length <= AVRO_IMAGE_BYTES.value && count * SLOT_BYTES <= AVRO_SLOTS_BYTES.value;
    const slots = new Slots(count, fits ? { buffer: kernel.buffer, at: AVRO_SLOTS_AT.value, rows: 1 } : undefined);
    super(kernel, new Adapter(paths, limits, schemas.map(avroDecoder), slots, plan.types.meanings));
    this.meanings = plan.types.meanings.meanings;
    this.validator = fits ? this : undefined;
    this.image = image;
    this.imageRegion = new Uint8Array(kernel.buffer, AVRO_IMAGE_AT.value, AVRO_IMAGE_BYTES.value);
    this.names = plan.types.names;
  }

  loadImage(): void {
    if (this.kernel.avroOwner === this) return;
    this.imageRegion.set(this.image);
    this.kernel.avroOwner = this;
  }

  protected walkInKernel(start: number, end: number): Reason {
    this.loadImage();
    this.start = start;
    this.end = end;
    const result = this.kernel.exports.walkAvro(start, end, this.schema);
    this.isRepaired = result === PADDED;
    return this.isRepaired ? NO_REASON : (result as Reason);
  }

  protected unescapeInKernel(start: number, end: number): number {
    const length = this.names.copy(start, end);
    this.unescaped = this.names.copied;
    return length;
  }

  protected writeTapeInKernel(tape: ValueTape, slot: number): void {
    const { kernel, slots } = this;
    const { exports } = kernel;
    if (kernel.avroOwner !== this) this.walkInKernel(this.start, this.end);
    const start = slots.starts[slot]!;
    const end = slots.ends[slot]!;
    const type = slots.low[slot]! | 0;
    const count = tape === kernel.tape && !tape.hasGrown ? exports.writeAvroTape(start, end, type, tape.count) : 0;
    if (count > 0) tape.count = count;
    else {
      exports.beginAvroValue(start, end, type);
      (this.parts ??= new TapeParts(kernel, exports.writeAvroTapePart)).writeTape(tape);
    }
  }

  protected disown(): void {
    this.kernel.avroOwner = null;
  }
}
