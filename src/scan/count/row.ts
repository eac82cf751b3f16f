/**
 * Reads the values that a record has at some paths, as `--select` prints them and `--count-by` counts them. This is the
 * definition of a row. `slot-rows.ts` is a shortcut to the same result.
 *
 * Invariant: a value is JSON text, cut out of what `--json` prints. So it is the same in every codec, and is exact. Only
 * the times of `--csv` differ: they have the width of their type.
 */
import { textAt } from '../../core/json/text-at.js';
import { TYPE_MEMBER } from '../../core/record/any.js';
import type { Path } from '../../core/record/path.js';
import { base64Of } from '../../segment/header-reply.js';
import { withFraction } from '../describe/padded-times.js';
import type { LogRecord, Readable } from '../describe/record-decoder.js';
import { headersByName, textOf, timeOf } from '../describe/record-text.js';
import type { RowField, RowSpec } from '../plan/spec.js';
import type { FieldMisses } from '../pages/plain-page.js';
import type { Row } from './row-text.js';

/** A record of a log, or a line, which has nothing but its payload and its offset. */
export type RowRecord =
  | { readonly record: LogRecord; readonly partition?: number | undefined }
  | { readonly offset?: number };

/** The decoded parts of a record, as far as the row needs them. */
export interface DecodedParts {
  readonly payload: string;
  readonly names: Readable['names'];
  readonly key: string | undefined;
}

/** Stands for a payload that no field needs. */
export const UNREAD: Pick<Readable, 'json' | 'names'> = { json: 'null', names: {} };

export function needsPayload({ root, path }: RowField): boolean {
  return root === 'payload' || (root === 'record' && String(path[0]).startsWith('schema'));
}

export function needsKey({ root, path }: RowField): boolean {
  return root === 'record' && path[0] === 'key';
}

export function noMisses({ fields }: RowSpec): FieldMisses[] {
  return fields.map(() => ({ packed: 0, dotted: 0 }));
}

/** Adds to `misses` what it learns about the values that are missing. */
export function readRow(spec: RowSpec, found: RowRecord, parts: DecodedParts, misses: readonly FieldMisses[]): Row {
  return spec.fields.map(({ root, path }, at) => {
    if (root === 'payload') return payloadValue(parts, path, misses[at]!);
    if (!('record' in found)) return root === 'record' && path[0] === 'offset' ? `${found.offset}` : undefined;
    const { record, partition } = found;
    if (root === 'headers') return headerValue(record, path, misses[at]!);
    if (path[0] === 'key') return valueAt(parts.key ?? keyText(record), path.slice(1));
    if (path[0] === 'time') return JSON.stringify(recordTime(record, spec.padsTimes));
    return textAt(JSON.stringify({ ...parts.names, partition, offset: record.offset }), path);
  });
}

function payloadValue({ payload, names }: DecodedParts, path: Path, misses: FieldMisses): string | undefined {
  const value = valueAt(payload, path);
  // Without a schema, `type_url` is a field like any other.
  if (value === undefined && names.schema !== undefined && isInPackedAny(payload, path)) misses.packed += 1;
  return value;
}

function headerValue(record: LogRecord, path: Path, misses: FieldMisses): string | undefined {
  const headers = JSON.stringify(headersByName(record));
  const value = textAt(headers, path);
  if (value === undefined && path.length > 1 && textAt(headers, [path.join('.')]) !== undefined) misses.dotted += 1;
  return value;
}

/** An `Any` that is unpacked prints its `type_url` under another name. */
function valueAt(json: string | undefined, path: Path): string | undefined {
  const value = textAt(json, path);
  return value ?? (path.at(-1) === 'type_url' ? textAt(json, [...path.slice(0, -1), TYPE_MEMBER]) : undefined);
}

/** Only an `Any` that stays packed prints a `type_url`. */
function isInPackedAny(json: string, path: Path): boolean {
  if (!json.includes('"type_url":')) return false;
  return path.some((_, depth) => textAt(json, [...path.slice(0, depth), 'type_url']) !== undefined);
}

/** Iggy's records, which have an id, count microseconds. Kafka's count milliseconds, and so have one width anyway. */
function recordTime({ id, timestamp }: LogRecord, isPadded: boolean): string | undefined {
  const time = timeOf(timestamp);
  return time !== undefined && isPadded && id !== undefined ? withFraction(time, 6) : time;
}

function keyText({ key }: LogRecord): string | undefined {
  return key ? JSON.stringify(textOf(key) ?? { base64: base64Of(key) }) : undefined;
}
