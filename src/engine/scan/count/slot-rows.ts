/**
 * The fast path for counting. It finds a record's *row* (the values of the counted fields) in the *slots*, the values
 * that the filter program has already extracted, so the payload is never fully decoded. The slots are encoded as in the
 * column cache, and a dictionary maps each encoding to its row.
 *
 * It declines a record whose slots don't determine the printed text: a list, an object, a JSON number with a fraction
 * (`1.0` is not `1.00`), a part of a value with a logical type, and anything compressed, embedded or encrypted.
 *
 * Invariants:
 * - Records that get the same row here have the same row in `row.ts`, which counts no `FieldMisses` for them.
 * - Looking up a known row allocates nothing, and takes a bounded number of hash probes, whatever the values are.
 */
import { TYPE_MEMBER } from '../../../core/record/any.js';
import { bufferOf } from '../../../core/record/buffer-of.js';
import { type Meaning, meaningAt } from '../../../core/record/meaning.js';
import type { Path } from '../../../core/record/path.js';
import {
  SLOT_ARRAY,
  SLOT_DOUBLE,
  SLOT_FALSE,
  SLOT_INTEGER,
  SLOT_MISSING,
  SLOT_NULL,
  SLOT_OBJECT,
  SLOT_PLAIN,
  SLOT_STRING,
  SLOT_STRING_ESCAPED,
  SLOT_TRUE,
  SLOT_TYPED,
  SLOT_UNSET,
} from '../../../core/record/slots.js';
import { NO_REASON } from '../../../core/record/verdict.js';
import type { PayloadValues } from '../../filter/compiled/payload-values.js';
import { type ProgramValueSources, ValueReader } from '../../filter/compiled/value-reader.js';
import type { Leaf, LoweredFilter } from '../../filter/ir.js';
import { CODE_NOT_KEPT } from '../columns/block.js';
import { Dictionary } from '../columns/dictionary.js';
import { COLUMN_VALUE_BYTES_MAX } from '../columns/limits.js';
import { ValueWriter } from '../columns/value-bytes.js';
import type { RowField, RowSpec } from '../plan/spec.js';
import { KNOWN_BYTES_MAX, KNOWN_ROWS_MAX } from './limits.js';
import { rowText } from './row-text.js';

export interface CountedRow {
  /** Its `rowText`. For a typed value it is undefined, until the caller has decoded one record with that value. */
  text: string | undefined;
  /** The row's matches since its counts were last sent to the main thread. */
  count: number;
}

interface FieldSlots {
  readonly value: ValueReader;
  readonly parents: readonly ValueReader[];
  /** The member `type_url` of each parent. */
  readonly typeUrls: readonly ValueReader[];
  /** The parents that a number follows in the path. In a printed object, that number finds a string key too. */
  readonly indexed: readonly ValueReader[];
}

/** The logical types that are stored as a list or an object, but printed as one number or string. */
const SCALAR_MEANINGS: readonly Meaning['kind'][] = ['decimal', 'Decimal', 'Timestamp', 'Duration', 'uuid'];

/** The parser turns a lone surrogate into this, but the printed value keeps the escape, so such rows are declined. */
const REPLACEMENT = '\uFFFD';

/** True if one slot holds the field's value. An `Any` is printed with other members than a filter sees. */
export function hasSlot({ root, path, inner }: RowField): boolean {
  return root === 'payload' && inner === undefined && !path.includes('type_url') && !path.includes(TYPE_MEMBER);
}

/** Returns a filter that reads all the slots that the rows need, or undefined if slots can't give them. */
export function createSlotReader(filter: LoweredFilter, { fields, each = [] }: RowSpec): LoweredFilter | undefined {
  if (fields.length === 0 || each.length > 0 || !fields.every(hasSlot) || filter.codec === 'headers_only')
    return undefined;
  const children = fields
    .flatMap(({ path }) => [path, ...parentsOf(path), ...typeUrlsOf(path)])
    .map((path): Leaf => ({ node: 'presence', source: { from: 'payload', path }, wanted: true }));
  return { ...filter, root: { node: 'all', children } };
}

export class SlotRows {
  private readonly payload: ValueReader;
  private readonly values: PayloadValues;
  private readonly fields: readonly FieldSlots[];
  private readonly writer = new ValueWriter();
  private readonly ofTombstones: CountedRow = { text: undefined, count: 0 };
  private dictionary = new Dictionary(KNOWN_BYTES_MAX);
  /** The rows by dictionary code. Null if the encoding is ambiguous, so that the record must be decoded. */
  private known: (CountedRow | null)[] = [];

  /** `reader` is the filter from `createSlotReader`. It must be compiled into the program. */
  constructor(programLayout: ProgramValueSources, reader: LoweredFilter, { fields }: RowSpec) {
    const slotOf = (path: Path): ValueReader => new ValueReader(programLayout, reader, { from: 'payload', path });
    this.payload = new ValueReader(programLayout, reader, null);
    this.values = programLayout.payloadOf(reader).values;
    this.fields = fields.map(({ path }) => ({
      value: slotOf(path),
      parents: parentsOf(path).map(slotOf),
      typeUrls: typeUrlsOf(path).map(slotOf),
      indexed: parentsOf(path)
        .filter((_, depth) => typeof path[depth] === 'number')
        .map(slotOf),
    }));
  }

  /** Returns the row of the program's current record, or null if the record has to be decoded. */
  current(): CountedRow | null {
    const { payload, fields, writer } = this;
    const { record } = payload.texts;
    if (record.isPayloadNull) return this.ofTombstones;
    if (payload.read() !== NO_REASON || record.needsGuards) return null;
    writer.length = 0;
    for (let at = 0; at < fields.length; at++) {
      if (!this.determinesPrintedValue(fields[at]!)) return null;
      const { value } = fields[at]!;
      // The reader of the whole payload has no slot, so it stands for a missing value.
      writer.append(value.presence === 'default' ? this.payload : value, 'whole');
      if (writer.length > COLUMN_VALUE_BYTES_MAX) return null;
    }
    const code = this.dictionary.codeOf(writer.bytes, writer.length);
    const row = this.known[code];
    return row === undefined ? this.learn(code) : row;
  }

  private determinesPrintedValue({ value, parents, typeUrls, indexed }: FieldSlots): boolean {
    for (let at = 0; at < parents.length; at++) if (!isPrintedAsSeen(parents[at]!)) return false;
    const kind = printedKind(value);
    const plain = kind & SLOT_PLAIN;
    if (plain === SLOT_MISSING) return typeUrls.every(isMissing) && !indexed.some(isObject);
    if (plain === SLOT_DOUBLE) return this.values.plainStart < 0;
    return plain < SLOT_ARRAY || (kind >= SLOT_TYPED && SCALAR_MEANINGS.includes(meaningOf(value)));
  }

  private learn(code: number): CountedRow | null {
    const cells = this.fields.map(({ value }) => (value.presence === 'default' ? undefined : plainJson(value)));
    const text = cells.every((json) => json !== null) ? rowText(cells) : undefined;
    const row = cells.some((json) => json?.includes(REPLACEMENT)) ? null : { text, count: 0 };
    if (code !== CODE_NOT_KEPT && code < KNOWN_ROWS_MAX) {
      this.known[code] = row;
    } else {
      this.dictionary = new Dictionary(KNOWN_BYTES_MAX);
      this.known = [];
    }
    return row;
  }
}

function parentsOf(path: Path): Path[] {
  return path.map((_, depth) => path.slice(0, depth));
}

function typeUrlsOf(path: Path): Path[] {
  return parentsOf(path).map((parent) => [...parent, 'type_url']);
}

/** An unset Protobuf field with presence isn't printed, although a filter sees its default. */
function printedKind(value: ValueReader): number {
  return value.presence === 'default' ? SLOT_MISSING : value.kind;
}

function isObject({ kind }: ValueReader): boolean {
  return (kind & SLOT_PLAIN) === SLOT_OBJECT;
}

function isMissing(value: ValueReader): boolean {
  return printedKind(value) === SLOT_MISSING;
}

/** False for a value such as a `Timestamp`, whose `seconds` a filter sees although it is printed as a text. */
function isPrintedAsSeen(parent: ValueReader): boolean {
  const kind = printedKind(parent);
  return kind < SLOT_TYPED || (kind !== SLOT_UNSET && meaningOf(parent) === 'message');
}

function meaningOf({ texts, slots, index }: ValueReader): Meaning['kind'] {
  return meaningAt(texts.walker, slots, index).kind;
}

/** Returns undefined for a missing value, and null for one that only the decoder can print. */
function plainJson({ kind, texts, slots, index }: ValueReader): string | undefined | null {
  switch (kind) {
    case SLOT_MISSING:
      return undefined;
    case SLOT_NULL:
      return 'null';
    case SLOT_FALSE:
      return 'false';
    case SLOT_TRUE:
      return 'true';
    case SLOT_INTEGER:
      return String(slots.numbers[index]);
    case SLOT_STRING:
    case SLOT_STRING_ESCAPED:
      return JSON.stringify(bufferOf(texts.ofValue(slots, index)).toString('utf8', texts.start, texts.end));
    default:
      return null;
  }
}
