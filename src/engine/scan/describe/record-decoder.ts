/**
 * Decodes single records for display, in the way that a filter reads them, but without evaluating it. The command line
 * uses this on its main thread, and the service in a worker.
 *
 * The reference evaluator's code finds the schema. If that must first be fetched from the registry, the record stays
 * undecoded, and the schema cache's `takeWanted` returns its id. The caller fetches the schema and tries again.
 */
import { isUtf8 } from 'node:buffer';
import type { PayloadDecoders } from '../../codec/schema-decoders.js';
import type { Value } from '../../codec/value.js';
import type { DecoderLimits } from '../../codec/walker.js';
import { bufferOf } from '../../../core/record/buffer-of.js';
import { pastByteOrderMark } from '../../../core/record/byte-order-mark.js';
import { compressionOf, isPlainText } from '../../../core/record/compression.js';
import { isJson } from '../../../core/json/is-json.js';
import { NOT_LOOKED_UP } from '../../../core/record/diagnosis.js';
import { type NamedFault, schemaMembers } from '../../../core/record/fault-advice.js';
import { CONTENT_TYPE_KEY, SCHEMA_ID_KEY } from '../../../core/record/header-value.js';
import { type KeyWindow, windowedTextEnd, windowOf } from '../../../core/record/key-window.js';
import { KEY_SCHEMA_HEADERS, PAYLOAD_SCHEMA_HEADERS } from '../../../core/record/schema-headers.js';
import { type EvaluationLimits, limitsFor, type LoweredFilter } from '../../filter/ir.js';
import { findFaultCause } from '../../filter/reference/fault-cause.js';
import { RecordValues } from '../../filter/reference/record-values.js';
import { readableJson } from '../../filter/typed-values.js';
import type { Frame } from '../../segment/frame.js';
import { textHeaders } from '../../segment/header-block.js';
import { headersOf, type RecordParts } from '../../segment/record-parts.js';
import type { SchemaInput } from '../../../api/scan-request.js';
import type { ScanCompiler } from '../compile/compile.js';
import { sharedDecoders } from '../compile/payload-decoders.js';
import { faultMembers } from '../fault-detail.js';
import { type DeliveredRecord, partsOf } from '../pages/plain-page.js';
import { planReading } from '../plan/plan-filter.js';
import { planSchemas } from '../plan/plan-schemas.js';
import type { FilterTextSpec, SchemaSpec } from '../plan/spec.js';
import { msgpackJson } from './msgpack-json.js';
import { withPaddedTimes } from './padded-times.js';

/**
 * A line of a text file, or a record of a log. A null payload is a tombstone. A record of an Avro container file counts
 * as a line, and has the `schemas` of its file.
 */
export type Undecoded = { readonly payload: Buffer | null; readonly schemas?: readonly SchemaInput[] } & (
  | { readonly line: number }
  | { readonly record: LogRecord; readonly partition?: number | undefined; readonly topic?: string | undefined }
);

/** A record of a log, apart from its payload. */
export interface LogRecord extends Omit<RecordParts, 'payload'> {
  readonly offset: number;
  /** In place of `headerBlock`, if a service has sent the record: its `headers` and `headers_text`. */
  readonly decodedHeaders?: { readonly list: readonly object[]; readonly byName: object } | undefined;
}

/** Takes a delivered record apart. Nothing is copied. */
export function splitDeliveredRecord(delivered: DeliveredRecord): { payload: Buffer | null; record: LogRecord } {
  const { id, timestamp, originTimestamp, key, headerBlock, hasOddHeaders, payload = null } = partsOf(delivered);
  const record = { offset: delivered.offset, id, timestamp, originTimestamp, key, headerBlock, hasOddHeaders };
  return { payload: payload && bufferOf(payload), record };
}

/** Returns the payload as a filter sees it: a line's carriage return is no part of it. */
export function payloadOf(found: Undecoded): Buffer | null {
  const { payload, schemas } = found;
  return 'line' in found && schemas === undefined && payload?.at(-1) === 0x0d ? payload.subarray(0, -1) : payload;
}

/** A payload, decoded for display. */
export interface Readable {
  /** The payload as JSON. Undefined if it doesn't decode. */
  readonly json: string | undefined;
  /** True if the stored bytes are readable as they are: JSON without a prefix, or text. */
  readonly isPlain: boolean;
  /** The schema that the record names. The members are named like those of `record` in an expression. */
  readonly names: { readonly schema?: string | undefined } & ReturnType<typeof schemaMembers>;
}

/** A key, decoded for display: its JSON, and the window that Kafka Streams has appended, if any. */
export interface ReadableKey {
  readonly json: string;
  readonly window: KeyWindow | undefined;
}

/** Which parts of a record are needed. With `padsTimes`, fractions of times are padded to their type's precision. */
export interface PartsToDecode {
  readonly payload: boolean;
  readonly key: boolean;
  readonly padsTimes?: boolean;
}

export interface DecodedRecord {
  readonly readable: Readable;
  readonly key: ReadableKey | undefined;
}

const TAB = 0x09;
const OPENING_BRACE = 0x7b;
const SCHEMA_NAMES: readonly string[] = [SCHEMA_ID_KEY, ...Object.values(PAYLOAD_SCHEMA_HEADERS)];
const KEY_SCHEMA_NAMES: readonly string[] = Object.values(KEY_SCHEMA_HEADERS);

export class RecordDecoder {
  readonly filter: LoweredFilter;
  readonly limits: EvaluationLimits;
  private readonly decoderLimits: DecoderLimits;
  private readonly decoders: PayloadDecoders;
  private readonly decodersWith: (more: readonly SchemaSpec[]) => PayloadDecoders;
  private readonly ofFiles = new WeakMap<readonly SchemaInput[], PayloadDecoders>();

  /** Refuses a filter that doesn't compile. */
  constructor(compiler: ScanCompiler, filter: FilterTextSpec, schemas: readonly SchemaSpec[]) {
    const seen = compiler.schemaCache.seenBy(schemas);
    this.filter = compiler.compileText(filter, seen).lowered;
    this.decoders = sharedDecoders(seen)(this.filter);
    this.decodersWith = (more) => sharedDecoders(compiler.schemaCache.seenBy([...schemas, ...more]))(this.filter);
    this.limits = compiler.limits;
    this.decoderLimits = limitsFor(this.filter, this.limits);
  }

  /** True if the payload needs no decoding to be read. It is a quick test, so false proves nothing. */
  isPlain(found: Undecoded): boolean {
    const { codec } = this.filter;
    if (found.payload === null) return true;
    if (compressionOf(found.payload, 0, found.payload.length) !== undefined) return false;
    if (codec === 'text') return true;
    return (
      (codec === 'auto' || codec === 'json') && found.payload[0] === OPENING_BRACE && !hasHeader(found, SCHEMA_NAMES)
    );
  }

  /** Decodes the payload. With `padsTimes`, the fractions of times are padded to the precision of their type. */
  readable(found: Undecoded, padsTimes: boolean = false): Readable {
    const { payload } = found;
    if (payload === null) return { json: 'null', isPlain: true, names: {} };
    const { codec } = this.filter;
    const mayBeJson = (codec === 'auto' || codec === 'json') && !hasHeader(found, SCHEMA_NAMES);
    // The reference decoder is slow, and most records don't need it.
    const own = mayBeJson ? jsonText(payload) : undefined;
    if (own !== undefined && payload[0] === OPENING_BRACE) return { json: own, isPlain: true, names: {} };
    const isMsgpack = codec === 'msgpack' && !hasHeader(found, [CONTENT_TYPE_KEY]);
    const direct = isMsgpack ? msgpackJson(payloadOf(found)!, this.decoderLimits) : undefined;
    if (direct !== undefined) return { json: direct, isPlain: false, names: {} };
    const reading = this.readingOf(found).shown;
    const unpacked = reading.isUnpacked ? reading.payload! : undefined;
    const inside = mayBeJson && unpacked?.[0] === OPENING_BRACE ? jsonText(unpacked) : undefined;
    if (inside !== undefined) return { json: inside, isPlain: false, names: {} };
    const { decoded, name, writer, bytes = payload } = reading.datum!;
    const names = { schema: writer?.typeName };
    // An Avro container file's schema has only a synthetic id, so that is not shown.
    if (found.schemas === undefined) Object.assign(names, schemaMembers(name), schemaMembers(writer?.id));
    if (!decoded.ok && unpacked !== undefined && isPlainText(unpacked, 0, unpacked.length))
      return { json: JSON.stringify(bufferOf(unpacked).toString()), isPlain: false, names };
    if (!decoded.ok) return { json: own, isPlain: own !== undefined, names };
    const isReadAsJson = reading.mayBeJson && writer === undefined;
    return {
      json:
        (isReadAsJson ? jsonText(bytes.subarray(pastByteOrderMark(bytes))) : undefined) ??
        printed(decoded.value, padsTimes),
      isPlain: unpacked === undefined && (codec === 'text' || (isReadAsJson && bytes.length === payload.length)),
      names,
    };
  }

  /** Decodes a key that is a JSON object, names its schema or has a window. */
  readableKey(found: Undecoded, padsTimes: boolean = false): ReadableKey | undefined {
    const key = 'record' in found ? found.record.key : null;
    if (!key) return undefined;
    // Most keys are plain words, on which the decoder fails slowly. No JSON object or schema prefix starts like a word.
    const isWord = startsLikeWord(key) && !hasHeader(found, KEY_SCHEMA_NAMES);
    const datum = isWord ? null : this.readingOf(found).keyDatum;
    if (datum?.decoded.ok !== true || (datum.name === undefined && !(datum.decoded.value instanceof Map)))
      return windowedText(key);
    const json =
      (datum.writer === undefined ? jsonText(datum.bytes!) : undefined) ?? printed(datum.decoded.value, padsTimes);
    return { json, window: datum.window && windowOf(datum.window) };
  }

  /** Finds out what is wrong with a bad record. */
  faultOf(found: Undecoded, reason: string, isRegistryDown: boolean): NamedFault {
    const reading = this.readingOf(found);
    const { maxPayloadBytes } = this.limits;
    const isLong = (found.payload?.length ?? Infinity) > maxPayloadBytes;
    const size = isLong
      ? `the record has over ${maxPayloadBytes} bytes`
      : 'the expression needs too much work for this record';
    const isOfSize = reason === 'too_large' && (isLong || reading.decoded?.ok === true);
    // This second decoding has its own limit on registry requests, so it can find a schema that the scan didn't get.
    const isFoundNow = reason === 'unknown_schema' && !isRegistryDown && reading.decoded?.ok !== false;
    const fault = { reason, ...faultMembers(findFaultCause(reading)) };
    if (fault.detail !== undefined) return fault;
    if (isOfSize) return { ...fault, detail: size };
    return isFoundNow ? { ...fault, detail: `its schema ${NOT_LOOKED_UP}`, cause: 'not_looked_up' } : fault;
  }

  readingOf(found: Undecoded): RecordValues {
    const stored = 'record' in found ? found.record : undefined;
    const headers = textHeaders(stored === undefined ? [] : headersOf(stored));
    const { schemas } = found;
    if (schemas && !this.ofFiles.has(schemas)) this.ofFiles.set(schemas, this.decodersWith(planSchemas(schemas)));
    const decoders = schemas ? this.ofFiles.get(schemas)! : this.decoders;
    const ofLog = 'record' in found && {
      offset: BigInt(found.record.offset),
      timeNanos: found.record.timestamp === 0n ? undefined : found.record.timestamp * 1000n,
      partition: found.partition,
      topic: found.topic,
    };
    const record = { payload: payloadOf(found), key: stored?.key, headers: () => headers, ...ofLog };
    return new RecordValues(this.filter, decoders, this.decoderLimits, headers, record);
  }
}

/** Creates a decoder with the filter's codec, or a default one if there is no filter or it reads only headers. */
export function createMatchDecoder(
  compiler: ScanCompiler,
  filter: FilterTextSpec,
  schemas: readonly SchemaSpec[],
): RecordDecoder {
  const own = filter.dialect === '' ? undefined : new RecordDecoder(compiler, filter, schemas);
  return own === undefined || own.filter.codec === 'headers_only'
    ? new RecordDecoder(compiler, planReading({}), schemas)
    : own;
}

export function printed(value: Value, padsTimes: boolean): string {
  return readableJson(padsTimes ? withPaddedTimes(value) : value);
}

export function startsLikeWord(key: Uint8Array): boolean {
  return /\w/.test(String.fromCharCode(key[0] ?? 0));
}

export function windowedText(key: Uint8Array): ReadableKey | undefined {
  const end = windowedTextEnd(key, 0, key.length);
  if (end < 0) return undefined;
  return { json: JSON.stringify(bufferOf(key).toString('utf8', 0, end)), window: windowOf(key.subarray(end)) };
}

/** False proves that no header of the frame names the payload's schema. */
export function mayNameSchema(bytes: Uint8Array, { headersStart, headersEnd }: Frame): boolean {
  const block = Buffer.prototype.toString.call(bytes, 'latin1', headersStart, headersEnd) as string;
  return SCHEMA_NAMES.some((name) => block.includes(name));
}

function hasHeader(found: Undecoded, names: readonly string[]): boolean {
  if (!('record' in found) || !found.record.headerBlock?.length) return false;
  // Few records have such a header, and searching the block costs less than decoding it.
  const block = bufferOf(found.record.headerBlock).toString('latin1');
  if (!names.some((name) => block.includes(name))) return false;
  return headersOf(found.record).some(({ key }) => typeof key === 'string' && names.includes(key));
}

/** Returns valid JSON as its own text on one line, so numbers keep every digit. Undefined for anything else. */
function jsonText(bytes: Uint8Array): string | undefined {
  // A schema's prefix begins with a lower byte than any JSON, and a parser that fails is slow.
  if ((bytes[0] ?? 0) < TAB || !isUtf8(bytes)) return undefined;
  const text = bufferOf(bytes).toString();
  return isJson(text) ? text.replaceAll(/[\t\r\n]/g, '') : undefined;
}
