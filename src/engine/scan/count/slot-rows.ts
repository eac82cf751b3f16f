/**
 * The fast path for counting. It finds the values of a record's counted fields without decoding the record
 * (`slot-fields.ts`). The values are encoded as in the column cache, and a dictionary maps each encoding to its row.
 *
 * Invariant: looking up a known row allocates nothing, and takes a bounded number of hash probes, whatever the values.
 */
import type { Kernel } from '../../../core/kernel.js';
import { TYPE_MEMBER } from '../../../core/record/any.js';
import type { Path } from '../../../core/record/path.js';
import type { ProgramValueSources } from '../../filter/compiled/value-reader.js';
import type { Leaf, LoweredFilter } from '../../filter/ir.js';
import type { Frame } from '../../segment/frame.js';
import { CODE_NOT_KEPT } from '../columns/block.js';
import { Dictionary } from '../columns/dictionary.js';
import { COLUMN_VALUE_BYTES_MAX } from '../columns/limits.js';
import { ValueWriter } from '../columns/value-bytes.js';
import type { RowField, RowSpec } from '../plan/spec.js';
import { KNOWN_BYTES_MAX, KNOWN_ROWS_MAX } from './limits.js';
import { type Row, rowText } from './row-text.js';

export interface CountedRow {
  /** Its `rowText`. */
  readonly text: string;
  /** The row's matches since its counts were last sent to the main thread. */
  count: number;
}

/** A row from the cache, the values of a row that isn't cached, or null if the record has to be decoded. */
export type FoundRow = CountedRow | Row | null;

/** The program's current record, and where it is from. */
export interface Match {
  bytes: Uint8Array;
  frame: Frame;
  readonly topic: string | undefined;
  readonly partition: number | undefined;
}

export interface FieldReader {
  /** Appends bytes that determine the value, and allocates nothing. Returns false if there are no such bytes. */
  encode?(writer: ValueWriter, match: Match): boolean;
  /** Returns the value as JSON, undefined if it is missing, and null to decline it. */
  json(match: Match): string | undefined | null;
}

/** What a compiled program has for counting by the fields of `spec`. */
export interface RowSlots {
  readonly spec: RowSpec;
  readonly program: ProgramValueSources;
  /** The filter from `createSlotReader`, and one that accepts only strict JSON. Both are compiled into the program. */
  readonly reader: LoweredFilter | undefined;
  readonly jsonReader: LoweredFilter | undefined;
  readonly kernel: Kernel | undefined;
}

/** True if one slot holds the field's value. An `Any` is printed with other members than a filter sees. */
export function hasSlot({ root, path, inner }: RowField): boolean {
  return root === 'payload' && inner === undefined && !path.includes('type_url') && !path.includes(TYPE_MEMBER);
}

/** Returns the paths that need a slot for this field to be read. */
function slotPathsOf(field: RowField): Path[] {
  const { root, path } = field;
  if (root === 'record' && path[0] === 'schema') return [[]];
  return hasSlot(field) ? [path, ...parentsOf(path), ...typeUrlsOf(path)] : [];
}

/** Returns a filter that reads all the slots that the rows need, or undefined if there are none. */
export function createSlotReader(filter: LoweredFilter, { fields, each = [] }: RowSpec): LoweredFilter | undefined {
  const children = [...fields, ...each]
    .flatMap(slotPathsOf)
    .map((path): Leaf => ({ node: 'presence', source: { from: 'payload', path }, wanted: true }));
  if (children.length === 0 || filter.codec === 'headers_only') return undefined;
  return { ...filter, root: { node: 'all', children } };
}

export class SlotRows {
  private readonly groupings: readonly (readonly FieldReader[])[];
  private readonly writer = new ValueWriter();
  private dictionary = new Dictionary(KNOWN_BYTES_MAX);
  /** The rows by dictionary code. Null if the encoding is ambiguous, so that the record must be decoded. */
  private known: (CountedRow | null)[] = [];

  constructor(groupings: readonly (readonly FieldReader[])[]) {
    this.groupings = groupings;
  }

  /** Returns the row of the program's current record. `grouping` is an index into `groupingsOf(spec)`. */
  find(grouping: number, match: Match): FoundRow {
    const { writer } = this;
    const fields = this.groupings[grouping]!;
    // All groupings share the dictionary, and so its limit on memory.
    writer.bytes[0] = grouping;
    writer.length = 1;
    for (let at = 0; at < fields.length; at++)
      if (fields[at]!.encode?.(writer, match) !== true || writer.length > COLUMN_VALUE_BYTES_MAX)
        return valuesOf(fields, match);
    const code = this.dictionary.codeOf(writer.bytes, writer.length);
    const row = this.known[code];
    return row === undefined ? this.learn(code, valuesOf(fields, match)) : row;
  }

  private learn(code: number, values: Row | null): CountedRow | null {
    const row = values && { text: rowText(values), count: 0 };
    if (code !== CODE_NOT_KEPT && code < KNOWN_ROWS_MAX) {
      this.known[code] = row;
    } else {
      this.dictionary = new Dictionary(KNOWN_BYTES_MAX);
      this.known = [];
    }
    return row;
  }
}

export function parentsOf(path: Path): Path[] {
  return path.map((_, depth) => path.slice(0, depth));
}

export function typeUrlsOf(path: Path): Path[] {
  return parentsOf(path).map((parent) => [...parent, 'type_url']);
}

function valuesOf(fields: readonly FieldReader[], match: Match): Row | null {
  const values = fields.map((field) => field.json(match));
  return values.every((json) => json !== null) ? values : null;
}
