/**
 * Reads a record's values at the paths that `--select` prints or `--count-by` counts. This file defines the resulting
 * row; `slot-rows.ts` is a faster way to the same row.
 *
 * Invariant: a value is JSON text, cut out of what `--json` prints. So it is the same in every codec, and is exact.
 * Only times in `--csv` differ: their fractions are padded to the precision of their type.
 */
import type { Path } from '../../../core/record/path.js';
import { base64Of } from '../../segment/header-reply.js';
import { withFraction } from '../describe/padded-times.js';
import {
  type LogRecord,
  type PartsToDecode,
  payloadOf,
  type Readable,
  type Undecoded,
} from '../describe/record-decoder.js';
import { headersByName, textOf, TIME_END_US, timeOf } from '../describe/record-text.js';
import type { RowField, RowSpec } from '../plan/spec.js';
import type { FieldMisses } from '../pages/plain-page.js';
import { everyRow, follow, gathered, type Reached } from './elements.js';
import { RECORD_ROWS } from './limits.js';
import { PrintedValue } from './printed-value.js';
import type { Row } from './row-text.js';

/** A record of a log, or a line of a file, which has only a payload and a line number. */
export type RowRecord = Undecoded & {
  readonly offset?: number;
  readonly topic?: string | undefined;
  readonly partition?: number | undefined;
};

/** The decoded parts of a record, as far as the row needs them. */
export interface DecodedParts {
  /** Undefined if it doesn't decode. */
  readonly payload: string | undefined;
  readonly names: Readable['names'];
  readonly key: string | undefined;
}

/** Stands for a payload that isn't needed in decoded form. */
export const UNREAD: Readable = { json: 'null', isPlain: true, names: {} };

export function partsOfRow(fields: readonly RowField[], padsTimes: boolean): PartsToDecode {
  return { payload: fields.some(needsPayload), key: fields.some(needsKey), padsTimes };
}

export function needsPayload({ root, path }: RowField): boolean {
  return root === 'payload' || (root === 'record' && String(path[0]).startsWith('schema'));
}

export function needsKey({ root, path }: RowField): boolean {
  return root === 'record' && path[0] === 'key';
}

export function allFields({ fields, each = [] }: RowSpec): RowField[] {
  return [...fields, ...each];
}

/** The fields of each way to group the matches: first all of `fields` together, then each of `each` on its own. */
export function groupingsOf({ fields, each = [] }: RowSpec): (readonly RowField[])[] {
  return [fields, ...each.map((field) => [field])];
}

export function noMisses({ fields }: RowSpec): FieldMisses[] {
  return fields.map(() => ({ packed: 0, dotted: 0, cut: 0 }));
}

/** The interval of a record that has no `record.time`. */
const NO_INTERVAL = -1;

/** Returns the start of a time's interval, in milliseconds. */
export function intervalOf(timeUs: number, everyMs: number): number {
  if (timeUs <= 0 || timeUs >= TIME_END_US) return NO_INTERVAL;
  return Math.floor(Math.floor(timeUs / 1000) / everyMs) * everyMs;
}

/** Puts the interval in front of a row, if the spec has intervals. */
export function withInterval({ everyMs }: RowSpec, timeUs: number, row: Row): Row {
  if (everyMs === undefined) return row;
  const startMs = intervalOf(timeUs, everyMs);
  return [startMs === NO_INTERVAL ? undefined : String(startMs), ...row];
}

/** The rows of one record. The methods count in `misses` the known reasons why a value is missing. */
export class RecordRows {
  private readonly found: RowRecord;
  private readonly parts: DecodedParts;
  private readonly padsTimes: boolean;
  private readonly payload: PrintedValue | undefined;
  private headers: PrintedValue | undefined;
  private decodedKey: PrintedValue | undefined;
  private storedKey: PrintedValue | undefined;

  constructor(found: RowRecord, parts: DecodedParts, padsTimes: boolean) {
    this.found = found;
    this.parts = parts;
    this.padsTimes = padsTimes;
    this.payload = printed(parts.payload);
  }

  get isUndecoded(): boolean {
    return this.payload === undefined;
  }

  /** 0 if it has none. */
  get timeUs(): number {
    return 'record' in this.found ? Number(this.found.record.timestamp) : 0;
  }

  selected(fields: readonly RowField[], misses?: readonly FieldMisses[]): Row {
    return this.reach(fields, misses).map(gathered);
  }

  /** Returns at least one row, and one for each element where a path has `[]`. */
  counted(fields: readonly RowField[], misses?: readonly FieldMisses[]): { rows: Row[]; isWhole: boolean } {
    const reached = this.reach(fields, misses);
    const rows: Row[] = [];
    let characters = 0;
    const isWhole = everyRow(reached, (row) => {
      if (rows.length === RECORD_ROWS.values || characters > RECORD_ROWS.characters) return false;
      rows.push(row);
      for (const json of row) characters += json?.length ?? 0;
      return true;
    });
    if (!isWhole) misses?.forEach((own, at) => (own.cut += reached[at]!.rest.length > 0 ? 1 : 0));
    return { rows, isWhole };
  }

  private reach(fields: readonly RowField[], misses: readonly FieldMisses[] | undefined): Reached[] {
    return fields.map((field, at) => {
      const value = this.outerValue(field);
      if (value === undefined && misses !== undefined) this.noteMiss(field, misses[at]!);
      return follow(value, field.inner);
    });
  }

  private outerValue(field: RowField): PrintedValue | undefined {
    const { root, path } = field;
    if (root === 'payload') return this.payload?.fieldAt(path);
    const { found } = this;
    const { topic, partition } = found;
    if (root === 'record' && path[0] === 'size') return printedOf({ size: payloadOf(found)?.length ?? 0 })?.at(path);
    if (!('record' in found))
      return root === 'record' ? printedOf({ topic, partition, offset: found.offset })?.at(path) : undefined;
    const { record } = found;
    if (root === 'headers') return (this.headers ??= printedOf(headersByName(record)))?.at(path);
    if (path[0] === 'key') return this.keyFor(field, record)?.fieldAt(path.slice(1));
    if (path[0] === 'time') return printedOf(recordTime(record, this.padsTimes));
    return printedOf({ topic, partition, offset: record.offset, ...this.parts.names })?.at(path);
  }

  /** As in a filter, `json(record.key)` reads the stored text. */
  private keyFor({ path, inner }: RowField, record: LogRecord): PrintedValue | undefined {
    const { key } = this.parts;
    const isAsStored = key === undefined || (path.length === 1 && inner?.[0]!.of === 'json');
    return isAsStored ? (this.storedKey ??= printed(keyText(record.key))) : (this.decodedKey ??= printed(key));
  }

  private noteMiss({ root, path }: RowField, misses: FieldMisses): void {
    const { payload, headers, parts } = this;
    // Without a schema, `type_url` is a field like any other.
    if (root === 'payload' && parts.names.schema !== undefined && isInPackedAny(payload, path)) misses.packed += 1;
    if (root === 'headers' && path.length > 1 && headers?.at([path.join('.')]) !== undefined) misses.dotted += 1;
  }
}

function printed(json: string | undefined): PrintedValue | undefined {
  return json === undefined ? undefined : new PrintedValue(json);
}

function printedOf(value: object | string | undefined): PrintedValue | undefined {
  return printed(JSON.stringify(value));
}

/** True if the path leads into a Protobuf `Any` that couldn't be decoded. Only such an `Any` prints a `type_url`. */
function isInPackedAny(payload: PrintedValue | undefined, path: Path): boolean {
  if (payload?.json.includes('"type_url":') !== true) return false;
  return path.some((_, depth) => payload.at([...path.slice(0, depth), 'type_url']) !== undefined);
}

/** Only Iggy's records (those with an `id`) need padding: they have microseconds, and Kafka's always have 3 digits. */
function recordTime({ id, timestamp }: LogRecord, isPadded: boolean): string | undefined {
  const time = timeOf(timestamp);
  return time !== undefined && isPadded && id !== undefined ? withFraction(time, 6) : time;
}

export function keyText(key: LogRecord['key']): string | undefined {
  return key ? JSON.stringify(textOf(key) ?? { base64: base64Of(key) }) : undefined;
}
