/**
 * The format of a block of the column cache: a MessagePack map of the members of `Block`. A block has one row per
 * record, and one dictionary-encoded column per cached field, so that scans can skip records without parsing them.
 *
 * A segment is divided into byte ranges of equal size. Block `i` describes the records whose frame or batch starts in
 * range `i`. So a worker finds the block for a position without a directory, and blocks are built and dropped one by
 * one.
 *
 * Invariant: the rows are the span's first records, in order, with none left out. A block ends early at damage or at a
 * limit, and says nothing about what follows.
 */
import type { IdKind, SchemaName } from '../../codec/schema-source.js';
import { BLOCK_ROWS_MAX } from './limits.js';
import { decodeMsgpack, encodeMsgpack } from '../../../api/msgpack.js';
import { isWellFormed, type PackedIntegers, unpackIntegers } from './packed-integers.js';
import { unlessThrown } from '../../../core/unless-thrown.js';

/** Part of every cache key. Increase it when this format changes, or when a reader or codec decodes differently. */
export const BLOCK_FORMAT = 4;

/** The dictionary code for a record whose header block is malformed. */
export const CODE_BROKEN_HEADERS = 0;
/**
 * The code for a value that isn't cached: it is too long, the dictionary was full, or the payload couldn't be decoded.
 * Scans read such a record itself, so a temporary failure such as an unknown schema is never cached.
 */
export const CODE_NOT_KEPT = 1;

/** A schema that records named, with the hash of its content when the column was built. */
export interface ColumnSchema {
  readonly name: SchemaName;
  readonly kind?: IdKind;
  readonly hash: string;
}

export interface Column {
  readonly name: string;
  /** One for each row. */
  readonly codes: PackedIntegers;
  /** The dictionary: the value of each code (`value-bytes.ts`), back to back. The two codes above have no bytes. */
  readonly values: Uint8Array;
  readonly valueLengths: PackedIntegers;
  /** The schemas that decoded the values. A value is valid only while its schema has the same content. */
  readonly schemas: readonly ColumnSchema[];
  /** For each row: its index in `schemas` plus one, or 0 if no schema was looked up for it. */
  readonly schemaCodes: PackedIntegers;
}

export interface Block {
  readonly firstOffset: number;
  readonly firstPosition: number;
  /** For each row after the first, its distance from the row before. Rows of one batch have the same position. */
  readonly offsetSteps: PackedIntegers;
  readonly positionSteps: PackedIntegers;
  readonly frameLengths: PackedIntegers;
  /** Newest first. */
  readonly columns: readonly Column[];
}

/** Where the records of a block are. `frameStarts` and `frameEnds` count frame bytes from the first row on. */
export interface BlockRows {
  readonly count: number;
  readonly offsets: Float64Array;
  readonly positions: Float64Array;
  readonly frameStarts: Int32Array;
  readonly frameEnds: Int32Array;
}

export function encodeBlock(block: Block): Uint8Array {
  return encodeMsgpack(block);
}

/** Returns undefined if the bytes aren't a block. The store has already checked them for damage. */
export function decodeBlock(bytes: Uint8Array): Block | undefined {
  const block = unlessThrown(() => decodeMsgpack(bytes) as Block);
  return block && unlessThrown(() => hasWholeParts(block)) ? block : undefined;
}

function hasWholeParts({ offsetSteps, positionSteps, frameLengths, columns }: Block): boolean {
  const rows = frameLengths.count;
  const has = (packed: PackedIntegers, count: number): boolean =>
    packed.count === count && isWellFormed(packed, BLOCK_ROWS_MAX);
  return (
    has(frameLengths, rows) &&
    [offsetSteps, positionSteps].every((steps) => has(steps, Math.max(0, rows - 1))) &&
    columns.every(
      ({ codes, schemaCodes, valueLengths }) =>
        has(codes, rows) && has(schemaCodes, rows) && isWellFormed(valueLengths, rows + 2),
    )
  );
}

export function unpackRows(block: Block): BlockRows {
  const frameStarts = startsOf(block.frameLengths);
  return {
    count: block.frameLengths.count,
    offsets: sums(block.firstOffset, block.offsetSteps),
    positions: sums(block.firstPosition, block.positionSteps),
    frameStarts,
    frameEnds: frameStarts.subarray(1),
  };
}

/** Turns the lengths 3, 4 into the starts 0, 3, 7. */
export function startsOf(packed: PackedIntegers): Int32Array {
  const lengths = unpackIntegers(packed);
  const starts = new Int32Array(lengths.length + 1);
  for (let at = 0; at < lengths.length; at++) starts[at + 1] = starts[at]! + lengths[at]!;
  return starts;
}

function sums(first: number, packed: PackedIntegers): Float64Array {
  const steps = unpackIntegers(packed);
  const values = new Float64Array(steps.length + 1);
  values[0] = first;
  for (let at = 0; at < steps.length; at++) values[at + 1] = values[at]! + steps[at]!;
  return values;
}
