/**
 * Lists the engines for CBOR and Avro, so that one test can run on both. The kernel's walker gets each payload at the
 * same position in its read buffer, so that its slots also fit the test's bytes. The bytes after the payload vary.
 */
import { Adapter } from '../../../src/engine/codec/adapter.js';
import { avroDecoder } from '../../../src/engine/codec/avro/decode.js';
import { AvroKernelWalker } from '../../../src/engine/codec/avro/kernel-walker.js';
import type { AvroSchema } from '../../../src/engine/codec/avro/schema.js';
import { decodeCbor } from '../../../src/engine/codec/cbor/decode.js';
import { CborKernelWalker } from '../../../src/engine/codec/cbor/kernel-walker.js';
import type { DecoderLimits, SchemaWalker } from '../../../src/engine/codec/walker.js';
import type { Path } from '../../../src/core/record/path.js';
import type { Slots } from '../../../src/core/record/slots.js';
import type { ValueTape } from '../../../src/core/record/value-tape.js';
import type { Reason } from '../../../src/core/record/verdict.js';
import { newKernel } from '../kernel.js';

/** CBOR heads, and bytes that begin, continue or break a varint or a character of UTF-8. */
const FILLERS = [0x00, 0x41, 0x61, 0x7f, 0x80, 0xa0, 0xa1, 0xbf, 0xc3, 0xf4, 0xf6, 0xff];
const REACH_BYTES = 64;

/** One instance for all, as a worker has: whoever comes next finds what the one before left. */
export const kernel = newKernel();
let turn = 0;

class StagedWalker implements SchemaWalker {
  readonly slots: Slots;
  private readonly walker: SchemaWalker;

  constructor(walker: SchemaWalker) {
    this.walker = walker;
    this.slots = walker.slots;
  }

  get unescaped(): Uint8Array {
    return this.walker.unescaped;
  }

  chooseSchema(index: number): void {
    this.walker.chooseSchema(index);
  }

  unescape(_bytes: Uint8Array, start: number, end: number): number {
    return this.walker.unescape(kernel.readBuffer, start, end);
  }

  writeTape(tape: ValueTape, _bytes: Uint8Array, slot: number): void {
    this.walker.writeTape(tape, kernel.readBuffer, slot);
  }

  walk(bytes: Uint8Array, start: number, end: number): Reason {
    const { readBuffer } = kernel;
    // Byte by byte, since a test counts what is made on the heap.
    for (let at = start; at < end; at++) readBuffer[at] = bytes[at]!;
    readBuffer.fill(FILLERS[turn++ % FILLERS.length]!, end, end + REACH_BYTES);
    return this.walker.walk(readBuffer, start, end);
  }
}

type MakeCbor = (paths: readonly Path[], limits: DecoderLimits) => SchemaWalker;
type MakeAvro = (paths: readonly Path[], limits: DecoderLimits, schemas: readonly AvroSchema[]) => SchemaWalker;

export const cborOnKernel: MakeCbor = (...wanted) => new StagedWalker(new CborKernelWalker(kernel, ...wanted));
export const avroOnKernel: MakeAvro = (...wanted) => new StagedWalker(new AvroKernelWalker(kernel, ...wanted));
const cborOnAdapter: MakeCbor = (paths, limits) => new Adapter(paths, limits, [decodeCbor]);
export const avroOnAdapter: MakeAvro = (paths, limits, schemas) => new Adapter(paths, limits, schemas.map(avroDecoder));

export const CBOR_ENGINES = [
  { name: 'adapter', makeWalker: cborOnAdapter },
  { name: 'kernel', makeWalker: cborOnKernel },
];
