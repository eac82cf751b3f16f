/**
 * Parses Protobuf payloads in the WebAssembly kernel. A call extracts the values that filters read from one payload
 * into slots, or writes one nested value to the tape (a flat array of cells). The kernel can't unpack a
 * `google.protobuf.Any`, so if a filter may read into one, the adapter decodes that payload in TypeScript instead.
 *
 * Invariant: if another walker has used the kernel, this one first reloads its image (its schema and path tables).
 */
import type { Kernel, SchemaValidator } from '../../../core/kernel.js';
import { MeaningTable } from '../../../core/record/meaning.js';
import type { Path } from '../../../core/record/path.js';
import { Slots } from '../../../core/record/slots.js';
import type { ValueTape } from '../../../core/record/value-tape.js';
import { NO_REASON, type Reason } from '../../../core/record/verdict.js';
import { Adapter } from '../adapter.js';
import { KernelWalker } from '../kernel-walker.js';
import type { PackedParts, ValueRead } from '../schema-source.js';
import { TapeParts } from '../tape-parts.js';
import type { DecoderLimits, Presence } from '../walker.js';
import { hasAny, mayNeedUnpacking } from './any-places.js';
import { allPacked, decodeUnpacked, unpackingDecoder } from './any.js';
import { type ProtobufImage, buildProtobufImage } from './kernel-image.js';
import type { ProtobufSchema } from './schema.js';

/** What the kernel returns for a valid message that has a field which its schema doesn't declare. */
const HAS_UNKNOWN_FIELDS = -1;

const PRESENCES: readonly Presence[] = ['set', 'zero', 'default'];

export class ProtobufKernelWalker extends KernelWalker {
  readonly meanings: MeaningTable['meanings'];
  readonly validator: SchemaValidator | undefined;
  readonly memberOrder = 'by_name_start';
  packed: PackedParts | undefined;
  private metUnknownField = false;
  private readonly limits: DecoderLimits;
  /** Each schema in which a filter may read into an `Any`, and null for the others. */
  private readonly unpacking: readonly (ProtobufSchema | null)[];
  /** Null if the program doesn't fit. The adapter then reads all payloads. */
  private readonly image: ProtobufImage | null;
  private readonly imageRegion: Uint8Array;
  private readonly keyText: Uint8Array;
  private parts: TapeParts | null = null;
  /** The last payload. */
  private start = 0;
  private end = 0;
  /** The last tape and its epoch. `tapeGeneration` increases when either changes, which invalidates defaults on the tape. */
  private tape: ValueTape | null = null;
  private epoch = 0;
  private tapeGeneration = 0;

  /** `reads` says what is read at the paths. By default that is everything. */
  constructor(
    kernel: Kernel,
    paths: readonly Path[],
    limits: DecoderLimits,
    schemas: readonly ProtobufSchema[],
    reads: readonly ValueRead[] = paths.map((path) => ({ path, isDeep: true })),
  ) {
    const { exports, buffer } = kernel;
    const image = buildProtobufImage(exports, paths, limits, schemas);
    const memory = image === null ? undefined : { buffer, at: exports.PROTOBUF_SLOTS_AT.value, rows: 1 };
    const table = image?.meanings ?? new MeaningTable();
    super(kernel, new Adapter(paths, limits, schemas.map(unpackingDecoder), new Slots(paths.length, memory), table));
    this.meanings = table.meanings;
    this.limits = limits;
    this.unpacking = schemas.map((schema) =>
      limits.isTyped === true && mayNeedUnpacking(schema.root, reads, limits.entryLists) ? schema : null,
    );
    this.validator = image !== null && this.unpacking.every((schema) => schema === null) ? this : undefined;
    this.image = image;
    this.imageRegion = new Uint8Array(buffer, exports.PROTOBUF_IMAGE_AT.value, exports.PROTOBUF_IMAGE_BYTES.value);
    this.keyText = new Uint8Array(buffer, exports.PROTOBUF_KEY_AT.value, exports.PROTOBUF_KEY_BYTES.value);
  }

  override walk(bytes: Uint8Array, start: number, end: number): Reason {
    const reason = super.walk(bytes, start, end);
    const schema = this.unpacking[this.schema]!;
    this.packed = this.isAdapted ? this.adapter.packed : undefined;
    if (schema === null || reason !== NO_REASON || this.isAdapted) return reason;
    if (!hasAny(schema.root, bytes, start, end, this.limits.maxDepth)) return NO_REASON;
    const decoded = decodeUnpacked(schema, bytes.subarray(start, end), this.limits);
    this.packed = decoded?.ok === true ? decoded.packed : allPacked(schema, this.limits);
    return decoded === undefined ? NO_REASON : this.adapt(decoded, end - start);
  }

  get lacksUnknownFields(): boolean {
    return !this.isAdapted && !this.metUnknownField;
  }

  presenceOf(slot: number): Presence {
    if (this.isAdapted) return this.adapter.presenceOf(slot);
    if (this.kernel.protobufOwner !== this) this.walkInKernel(this.start, this.end);
    return PRESENCES[this.kernel.exports.protobufPresence(this.image!.places[this.schema]![slot]!)]!;
  }

  loadImage(): void {
    if (this.kernel.protobufOwner === this) return;
    this.imageRegion.set(this.image!.bytes);
    this.kernel.protobufOwner = this;
  }

  protected walkInKernel(start: number, end: number): Reason {
    this.loadImage();
    this.start = start;
    this.end = end;
    const result = this.kernel.exports.walkProtobuf(start, end, this.schema);
    this.metUnknownField = result === HAS_UNKNOWN_FIELDS;
    const twins = this.image!.twins[this.schema]!;
    for (let at = 0; at < twins.length; at++) this.slots.take(twins[at]!.slot, this.slots, twins[at]!.filled);
    return this.metUnknownField ? NO_REASON : (result as Reason);
  }

  /** Gives the field name at `start`…`end`, or the map key of type `end` at the address `~start`. */
  protected unescapeInKernel(start: number, end: number): number {
    if (start < 0) {
      this.unescaped = this.keyText;
      return this.kernel.exports.printProtobufKey(end, ~start);
    }
    const { names } = this.image!;
    const length = names.copy(start, end);
    this.unescaped = names.copied;
    return length;
  }

  protected writeTapeInKernel(tape: ValueTape, slot: number): void {
    const { kernel } = this;
    // The kernel records the positions of values in the image, so parse again if another walker has overwritten it.
    if (kernel.protobufOwner !== this) this.walkInKernel(this.start, this.end);
    if (tape !== this.tape || tape.epoch !== this.epoch) {
      this.tape = tape;
      this.epoch = tape.epoch;
      this.tapeGeneration++;
    }
    const nodeAddress = this.image!.places[this.schema]![slot]!;
    if (tape === kernel.tape && !tape.hasGrown) {
      const count = kernel.exports.writeProtobufTape(nodeAddress, this.tapeGeneration, tape.count);
      tape.count = count < 0 ? ~count : count;
      if (count >= 0) return;
    } else {
      kernel.exports.beginProtobufValue(nodeAddress, this.tapeGeneration);
    }
    (this.parts ??= new TapeParts(kernel, kernel.exports.writeProtobufTapePart)).writeTape(tape);
  }

  protected disown(): void {
    this.kernel.protobufOwner = null;
  }
}
