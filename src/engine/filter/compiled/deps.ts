/**
 * The dependencies of a program (a set of compiled filters). The caller supplies them, because this folder knows
 * codecs, schemas and header blocks only through interfaces. A walker parses payloads and extracts values into slots.
 */
import type { SchemaFinder, ValueRead } from '../../codec/schema-source.js';
import type { SchemaFamily } from '../../codec/value.js';
import type { DecoderLimits, NameReader, NameRules, PayloadWalker, SchemaWalker } from '../../codec/walker.js';
import type { PlainCodec } from '../../../core/codecs.js';
import type { Diagnosis } from '../../../core/record/diagnosis.js';
import type { Path } from '../../../core/record/path.js';
import type { Slots } from '../../../core/record/slots.js';
import type { ValueTape } from '../../../core/record/value-tape.js';
import type { EvaluationLimits } from '../ir.js';
import type { RegexEngine } from '../text/regex.js';

/** Reads header blocks; the segment formats implement it. Slot `i` gets the value of the reader's key `i`. */
export interface HeaderReader {
  readonly slots: Slots;
  /**
   * Reads and validates the whole block. Returns false if it is malformed; the slots must then not be used. If `isOdd`
   * is true, keys and values may be null or of any length.
   */
  readAll(bytes: Uint8Array, start: number, end: number, isOdd?: boolean): boolean;
  /** Reads one key and skips the other entries without validating them. Returns false if the block is malformed. */
  readOnly(slot: number, bytes: Uint8Array, start: number, end: number, isOdd?: boolean): boolean;
  /**
   * Reads the header blocks of one or more of the rows `[from, end)` of the kernel's frame table, and returns the first
   * row not read. Each result goes into the table's `headerReasons`. Afterwards the current row of slots belongs to
   * `from`, and the other rows follow it. Only available with a kernel.
   */
  readRows?(from: number, end: number): number;
}

/** A compiled writer schema. A program only needs to know its codec. */
export interface FamilySchema {
  readonly family: SchemaFamily;
}

/**
 * Appends a validated header block to the tape as the object `{"headers": {…}}` (docs/contract/iii-filter.md §1). The
 * key `headers` has the kind SLOT_STRING_ESCAPED.
 */
export type WriteHeadersTape = (tape: ValueTape, bytes: Uint8Array, start: number, end: number) => void;

export interface ProgramDeps<Schema extends FamilySchema = FamilySchema> {
  readonly regex: RegexEngine;
  readonly limits: EvaluationLimits;
  /** Scratch space for arrays and objects. Programs that never run at the same time share one tape. */
  readonly tape: ValueTape;
  /**
   * Creates a walker for a codec without schemas. Called once per codec and depth limit. The paths are distinct and
   * sorted by `comparePaths`.
   */
  makeWalker(codec: PlainCodec, paths: readonly Path[], limits: DecoderLimits): PayloadWalker;
  /**
   * Creates a walker for a codec with schemas. `schemas` lists each of its schemas that the filters use, once. Given
   * `reads`, the walker may skip unpacking a value, such as a Protobuf `Any`, that no read looks into.
   */
  makeSchemaWalker(
    codec: SchemaFamily,
    paths: readonly Path[],
    limits: DecoderLimits,
    schemas: readonly Schema[],
    reads?: readonly ValueRead[],
  ): SchemaWalker;
  /** Creates readers that don't use the shared WebAssembly kernel. They are slow, but isolated and take any schema. */
  readonly portable: Pick<ProgramDeps<Schema>, 'makeWalker' | 'makeSchemaWalker' | 'makeHeaders'>;
  /** The kernel's read buffer. Its walkers are fast only for bytes in there. */
  readonly readBuffer: Uint8Array | undefined;
  /** Returns the dependencies of a program that runs in the middle of another program's record. */
  nested(): ProgramDeps<Schema>;
  /** Decompresses a payload or key, or returns a diagnosis of why that failed. */
  unpackPayload(payload: Uint8Array, maxPayloadBytes: number, isKey?: boolean): Uint8Array | Diagnosis;
  makeNameReader(rules: NameRules, finder: SchemaFinder<Schema>): NameReader<Schema>;
  /** Returns a schema that reads the payloads of `writer` as `reader` sees them. */
  resolveSchema(writer: Schema, reader: Schema): Schema;
  /**
   * Returns false only if searching the raw bytes for `text` is safe: every string or key at or below `path` (null:
   * anywhere) that contains `text` is stored verbatim in the payload, right after its length.
   */
  mayHideText(writer: Schema, reader: Schema | undefined, path: Path | null, text: string): boolean;
  /** Returns false only if no read looks into a packed value, such as a Protobuf `Any`, which may hide any text. */
  mayReadPacked(writer: Schema, reads: readonly ValueRead[]): boolean;
  /** Returns false only if a filter sees no field of bytes in the writer's payloads. */
  mayHaveBytes(writer: Schema, reader: Schema | undefined): boolean;
  readonly writeHeadersTape: WriteHeadersTape;
  /** Calls `test` with each header's value in slot 0, until one passes. Skips the record key, stored at `keyStart`. */
  readonly someHeader: (
    bytes: Uint8Array,
    start: number,
    end: number,
    keyStart: number,
    test: (slots: Slots, nameStart: number, nameEnd: number) => boolean,
  ) => boolean;
  /** Returns where the key begins in the header block of a record with MARK_KEY_LAST. It ends with the block. */
  readonly recordKeyStart: (bytes: Uint8Array, start: number, end: number) => number;
  /** Called once; the keys are distinct. */
  makeHeaders(keys: readonly string[]): HeaderReader;
}
