/**
 * Reads the counted fields of a match without decoding it: the payload's from the program's slots, and headers and the
 * key from the header block.
 *
 * It declines a field whose printed text those don't determine: a list or an object outside plain JSON, a part of a
 * value with a logical type, a key that isn't plain text, and anything compressed, embedded or encrypted.
 *
 * Invariant: a field that isn't declined has the value that `row.ts` gives, which counts no `FieldMisses` for it.
 */
import { bufferOf } from '../../../core/record/buffer-of.js';
import { TEXT_KEY_KIND } from '../../../core/record/header-value.js';
import { type Meaning, meaningAt } from '../../../core/record/meaning.js';
import type { Path } from '../../../core/record/path.js';
import { MARK_KEY_LAST } from '../../../core/record/record-marks.js';
import { KEY_SCHEMA_HEADERS } from '../../../core/record/schema-headers.js';
import {
  SLOT_ARRAY,
  SLOT_DOUBLE,
  SLOT_MISSING,
  SLOT_OBJECT,
  SLOT_PLAIN,
  SLOT_STRING_ESCAPED,
  SLOT_TYPED,
  SLOT_UNSET,
} from '../../../core/record/slots.js';
import { NO_REASON } from '../../../core/record/verdict.js';
import type { Payload } from '../../filter/compiled/payloads.js';
import { plainCodecOf } from '../../filter/compiled/payload-values.js';
import { type ProgramValueSources, ValueReader } from '../../filter/compiled/value-reader.js';
import type { LoweredFilter } from '../../filter/ir.js';
import { FIELD_PREFIX_BYTES, findFieldEnd } from '../../segment/header-block.js';
import { recordKeyStart } from '../../segment/kafka/stored-record.js';
import { COLUMN_VALUE_BYTES_MAX } from '../columns/limits.js';
import type { ValueWriter } from '../columns/value-bytes.js';
import { printed, startsLikeWord, windowedText } from '../describe/record-decoder.js';
import { headersByName } from '../describe/record-text.js';
import { MatchJson } from '../lines/match-json.js';
import type { RowField } from '../plan/spec.js';
import { groupingsOf, keyText } from './row.js';
import { type FieldReader, hasSlot, type Match, parentsOf, type RowSlots, SlotRows, typeUrlsOf } from './slot-rows.js';
import { valueInSlot } from './slot-value.js';

/** The logical types that are stored as a list or an object, but printed as one number or string. */
const SCALAR_MEANINGS: readonly Meaning['kind'][] = ['decimal', 'Decimal', 'Timestamp', 'Duration', 'uuid'];

/** The parser turns a lone surrogate into this, but the printed value keeps the escape. */
const REPLACEMENT = '\uFFFD';

const KEY_SCHEMA_NAMES = Object.values(KEY_SCHEMA_HEADERS).map((name) => Buffer.from(name));

const DECLINED: FieldReader = { json: () => null };

/** Keyed by what a compiled program has for counting, so that all its scans share one cache of rows. */
const slotRows = new WeakMap<RowSlots, SlotRows>();

export function slotRowsOf(slots: RowSlots): SlotRows {
  return slotRows.getOrInsertComputed(
    slots,
    () => new SlotRows(groupingsOf(slots.spec).map((fields) => fields.map((field) => createFieldReader(field, slots)))),
  );
}

function createFieldReader(field: RowField, sources: RowSlots): FieldReader {
  const { program, reader } = sources;
  if (hasSlot(field)) return reader === undefined ? DECLINED : new PayloadField(field.path, reader, sources);
  const [name, ...rest] = field.path;
  if (field.inner !== undefined || typeof name !== 'string' || rest.length > 0) return DECLINED;
  // A name that isn't text is printed with this prefix.
  if (field.root === 'headers') return name.startsWith('base64:') ? DECLINED : headerField(name, program);
  if (field.root !== 'record') return DECLINED;
  if (name === 'topic' || name === 'partition') return { json: (match) => JSON.stringify(match[name]) };
  if (name === 'schema' && reader !== undefined) return schemaField(reader, program);
  return name === 'key' ? { json: keyJson } : DECLINED;
}

class PayloadField implements FieldReader {
  private readonly whole: ValueReader;
  private readonly payload: Payload;
  private readonly value: ValueReader;
  private readonly parents: readonly ValueReader[];
  /** The member `type_url` of each parent. */
  private readonly typeUrls: readonly ValueReader[];
  /** The parents that a number follows in the path. In a printed object, that number finds a string key too. */
  private readonly indexed: readonly ValueReader[];
  private readonly readsJson: boolean;
  private readonly padsTimes: boolean;
  private readonly storedJson: MatchJson | undefined;

  constructor(path: Path, reader: LoweredFilter, { program, spec, jsonReader, kernel }: RowSlots) {
    const slotOf = (at: Path): ValueReader => new ValueReader(program, reader, { from: 'payload', path: at });
    this.whole = new ValueReader(program, reader, null);
    this.payload = program.payloadOf(reader);
    this.value = slotOf(path);
    this.parents = parentsOf(path).map(slotOf);
    this.typeUrls = typeUrlsOf(path).map(slotOf);
    this.indexed = this.parents.filter((_, depth) => typeof path[depth] === 'number');
    this.readsJson = plainCodecOf(reader) === 'json';
    this.padsTimes = spec.padsTimes;
    this.storedJson = jsonReader && new MatchJson(program, jsonReader, { isAvro: false }, kernel);
  }

  encode(writer: ValueWriter): boolean {
    const { whole, value } = this;
    const kind = whole.texts.record.isPayloadNull ? undefined : this.findKind();
    if (kind === undefined || !this.isDetermined(kind)) return false;
    // The reader of the whole payload has no slot, so it stands for a missing value.
    writer.append(kind === SLOT_MISSING && value.presence === 'default' ? whole : value, 'whole');
    return true;
  }

  json(match: Match): string | undefined | null {
    const { value } = this;
    if (value.texts.record.isPayloadNull) return this.parents.length === 0 ? 'null' : undefined;
    const kind = this.findKind();
    if (kind === undefined) return null;
    if (hasNoValue(kind)) return undefined;
    if (!this.isDetermined(kind)) return this.asStored(match) ?? null;
    const json = printed(valueInSlot(value), this.padsTimes);
    return json.includes(REPLACEMENT) ? null : json;
  }

  /** Returns the value's kind, or undefined if the path leads to another value in the printed payload than in the filter's. */
  private findKind(): number | undefined {
    const { whole, value, parents, typeUrls, indexed } = this;
    if (whole.read() !== NO_REASON || whole.texts.record.needsGuards) return undefined;
    for (let at = 0; at < parents.length; at++) if (!isPrintedAsSeen(parents[at]!)) return undefined;
    const kind = printedKind(value);
    return !hasNoValue(kind) || (typeUrls.every(isMissing) && !indexed.some(isObject)) ? kind : undefined;
  }

  /** False for what JSON prints as it is written: `1.0` is not `1.00`, and escapes count towards a value's length. */
  private isDetermined(kind: number): boolean {
    const { value } = this;
    const plain = kind & SLOT_PLAIN;
    if (plain === SLOT_DOUBLE) return !this.isPlainJson();
    if (plain === SLOT_STRING_ESCAPED && this.isPlainJson())
      return value.slots.ends[value.index]! - value.slots.starts[value.index]! <= COLUMN_VALUE_BYTES_MAX;
    return plain < SLOT_ARRAY || (kind >= SLOT_TYPED && SCALAR_MEANINGS.includes(meaningOf(value)));
  }

  private asStored({ bytes, frame }: Match): string | undefined {
    const { storedJson } = this;
    if (!this.isPlainJson() || storedJson?.open(bytes, frame, true) !== true) return undefined;
    return storedJson.findValue(this.value)?.replaceAll('\n', '');
  }

  private isPlainJson(): boolean {
    return this.readsJson && this.payload.values.plainStart >= 0;
  }
}

function schemaField(reader: LoweredFilter, program: ProgramValueSources): FieldReader {
  const whole = new ValueReader(program, reader, null);
  const payload = program.payloadOf(reader);
  const { record } = whole.texts;
  return {
    json() {
      if (record.isPayloadNull) return undefined;
      if (whole.read() !== NO_REASON || record.needsGuards) return null;
      const name = payload.values.plainStart < 0 ? payload.named?.typeName() : null;
      return name ? JSON.stringify(bufferOf(name).toString()) : null;
    },
  };
}

/** A header's slot has only its last value, but a repeated header is printed as a list. So this reads the block. */
function headerField(name: string, { headers: { record } }: ProgramValueSources): FieldReader {
  const nameBytes = Buffer.from(name);
  return {
    encode(writer, match) {
      if (!record.hasHeaders()) return false;
      const { bytes, frame } = match;
      for (let at = findHeader(match, nameBytes, frame.headersStart); at >= 0;) {
        const valueStart = fieldEnd(match, at);
        const end = fieldEnd(match, valueStart);
        if (writer.length + end - valueStart >= COLUMN_VALUE_BYTES_MAX) return false;
        for (let from = valueStart; from < end; from++) writer.bytes[writer.length++] = bytes[from]!;
        at = findHeader(match, nameBytes, end);
      }
      // No value begins with the kind 0.
      writer.bytes[writer.length++] = 0;
      return true;
    },
    json(match) {
      if (!record.hasHeaders()) return undefined;
      const entries: Uint8Array[] = [];
      for (let at = findHeader(match, nameBytes, match.frame.headersStart); at >= 0;) {
        const end = fieldEnd(match, fieldEnd(match, at));
        entries.push(match.bytes.subarray(at, end));
        at = findHeader(match, nameBytes, end);
      }
      const byName = headersByName({ headerBlock: Buffer.concat(entries), hasOddHeaders: true });
      return JSON.stringify(Object.entries(byName).find(([key]) => key === name)?.[1]);
    },
  };
}

function keyJson(match: Match): string | undefined | null {
  const { bytes, frame } = match;
  if ((frame.marks & MARK_KEY_LAST) === 0) return undefined;
  const key = bufferOf(bytes.subarray(recordKeyStart(bytes, frame.headersStart, frame.headersEnd), frame.headersEnd));
  if (!startsLikeWord(key) || KEY_SCHEMA_NAMES.some((name) => findHeader(match, name, frame.headersStart) >= 0))
    return null;
  return windowedText(key)?.json ?? keyText(key);
}

/** Returns where the first header with this name begins, from `start` on, or −1. The block must be valid. */
function findHeader(match: Match, name: Uint8Array, start: number): number {
  const { bytes, frame } = match;
  for (let at = start; at < frame.headersEnd;) {
    const valueStart = fieldEnd(match, at);
    const end = fieldEnd(match, valueStart);
    if (end === frame.headersEnd && (frame.marks & MARK_KEY_LAST) !== 0) break;
    if (bytes[at] === TEXT_KEY_KIND && valueStart - at - FIELD_PREFIX_BYTES === name.length) {
      let same = 0;
      while (same < name.length && bytes[at + FIELD_PREFIX_BYTES + same] === name[same]) same++;
      if (same === name.length) return at;
    }
    at = end;
  }
  return -1;
}

function fieldEnd({ bytes, frame }: Match, at: number): number {
  return findFieldEnd(bytes, at, frame.headersEnd, true);
}

/** An unset Protobuf field with presence isn't printed, although a filter sees its default. */
function printedKind(value: ValueReader): number {
  return value.presence === 'default' ? SLOT_MISSING : value.kind;
}

function isObject({ kind }: ValueReader): boolean {
  return (kind & SLOT_PLAIN) === SLOT_OBJECT;
}

/** True for an unset Protobuf wrapper too. */
function hasNoValue(kind: number): boolean {
  return (kind & SLOT_PLAIN) === SLOT_MISSING;
}

function isMissing(value: ValueReader): boolean {
  return printedKind(value) === SLOT_MISSING;
}

/** False for a value such as a `Timestamp`, whose `seconds` a filter sees although it is printed as a text. */
function isPrintedAsSeen(parent: ValueReader): boolean {
  // PERF: most parents are plain objects, whose presence needn't be looked up.
  if (parent.kind < SLOT_TYPED) return true;
  const kind = printedKind(parent);
  return kind < SLOT_TYPED || (kind !== SLOT_UNSET && meaningOf(parent) === 'message');
}

function meaningOf({ texts, slots, index }: ValueReader): Meaning['kind'] {
  return meaningAt(texts.walker, slots, index).kind;
}
