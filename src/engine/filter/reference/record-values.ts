/**
 * Gives the reference evaluator the values of one record: its headers, payload and key, and metadata such as its offset
 * (docs/contract/codecs.md §1).
 *
 * The payload and the key are each decoded whole, once, when a leaf first needs them. So if a header decides the
 * filter, a malformed payload causes no fault. A value is *packed* while it is compressed or embedded, and not decoded.
 */
import { withinSmallHeap } from '../../codec/heap-budget.js';
import { decodeJson } from '../../codec/json/decode.js';
import type { PayloadDecoders, RecordDecoders } from '../../codec/schema-decoders.js';
import type { PackedParts } from '../../codec/schema-source.js';
import { childOf, type Decoded, Typed, type Value } from '../../codec/value.js';
import type { DecoderLimits, NameRules } from '../../codec/walker.js';
import { contentTypesOf, type HeaderCodec, isHeaderCodec } from '../../../core/codecs.js';
import { type Compression, compressionOf, isCompressedKey } from '../../../core/record/compression.js';
import type { Diagnosis } from '../../../core/record/diagnosis.js';
import { isLikelyGlueFrame } from '../../../core/record/glue-frame.js';
import { reportRecordSize } from '../../../core/large-record.js';
import { HEADER_MAP_ENTRIES_MAX } from '../../../core/limits/expression-limits.js';
import { CONTENT_TYPE_KEY, CONTENT_TYPE_NAMES, type HeaderValue } from '../../../core/record/header-value.js';
import { mayEndInWindow, WINDOW_BYTES, windowedTextEnd } from '../../../core/record/key-window.js';
import { FLOAT_MEANING } from '../../../core/record/meaning.js';
import type { Path } from '../../../core/record/path.js';
import { RECORD_KEY_HEADER } from '../../../core/record/record-marks.js';
import {
  Fault,
  FOREIGN_CODEC,
  MALFORMED,
  NO_REASON,
  PACKED,
  type Reason,
  TOO_LARGE,
  UNKNOWN_SCHEMA,
} from '../../../core/record/verdict.js';
import {
  isKeyFault,
  judgesHeaders,
  KEY_RULES,
  keyLimitsFor,
  limitsFor,
  mayBeCompressed,
  packedKeyFault,
  readsSchemaReference,
  readsPayload,
  readsTypedHeaders,
  unpacks,
} from '../ir.js';
import type { EvaluationLimits, LoweredFilter, ValueSource } from '../ir.js';
import { createSchemaFinder } from '../listed-schemas.js';
import { wholePacked } from '../term-packed.js';
import type { LeafRead } from '../term-reads.js';
import type { TermInput } from '../term.js';
import type { TermValue } from '../typed-values.js';
import { WorkBudget } from '../work-budget.js';
import { type Datum, DatumReader } from './decode-by-schema.js';
import { stepInto } from './evaluate-element.js';
import type { Subject } from './evaluate-leaf.js';
import { searchRecord } from './evaluate-search.js';
import { utf8Text } from '../../segment/header-block.js';

/** How much of a header block a filter needs (docs/contract/codecs.md §1). */
export type HeaderNeed = 'all' | 'content_type' | 'nothing';

/** A record as input to the evaluator. */
export interface EvaluatedRecord {
  /**
   * Returns the headers that have text keys; the last value of a repeated key wins. For `content_type`, only `agdx.ct`
   * has to be included. Returns undefined if the part of the block that was read is malformed.
   */
  headers(need: Exclude<HeaderNeed, 'nothing'>): ReadonlyMap<string, HeaderValue> | undefined;
  /** All values of headers with text keys, including repeats, without the record's key. Default: from `headers`. */
  headerValues?(): readonly HeaderValue[];
  /** Null for a tombstone. Every path is then missing, which is not a fault in any codec. */
  readonly payload: Uint8Array | null;
  /** This and the members below are only read by CEL expressions. Each is omitted if the record doesn't have it. */
  readonly key?: Uint8Array | null | undefined;
  readonly offset?: bigint | undefined;
  /** Absent or empty if the topic is unknown. */
  readonly topic?: string | undefined;
  readonly partition?: number | undefined;
  readonly timeNanos?: bigint | undefined;
}

/** The result of a node if the record can't be evaluated, with the reason. */
export interface Unjudged {
  readonly unjudged: Reason;
}

/** An encrypted field that a leaf reads, and the payload or key that has it. */
export interface Ciphertext {
  readonly field: string;
  readonly datum: Datum;
  readonly isInKey: boolean;
}

const TOO_MANY_VALUES: Datum = { decoded: { ok: false, reason: TOO_LARGE } };

/** A filter needs all headers if it tests headers or uses schema ids, and the content type if it reads the payload. */
export function headerNeed(filter: LoweredFilter): HeaderNeed {
  if (!filter.heedsHeaders) return 'nothing';
  if (judgesHeaders(filter)) return 'all';
  return readsPayload(filter.root) ? 'content_type' : 'nothing';
}

/** Decodes the headers that the filter needs. Returns undefined if the header block is malformed. */
export function readRecord(
  filter: LoweredFilter,
  decoders: PayloadDecoders,
  record: EvaluatedRecord,
  limits: EvaluationLimits,
): RecordValues | undefined {
  const need = headerNeed(filter);
  const headers = need === 'nothing' ? new Map<string, HeaderValue>() : record.headers(need);
  return headers && new RecordValues(filter, decoders, limitsFor(filter, limits), headers, record);
}

/** The state of one record during evaluation. The payload is decoded on first use, and a mismatch stays flagged. */
export class RecordValues {
  /** Set by the evaluator when a leaf meets a type that it can't compare. */
  mismatched = false;
  /** Set by the evaluator when a leaf is unknown because a value stayed packed. The message names that value. */
  packedCause: string | undefined;
  /** What the leaves that are evaluated on these values may still spend. */
  budget: WorkBudget = new WorkBudget();
  readonly filter: LoweredFilter;
  /** The payload that is read, or null for a tombstone. */
  readonly payload: Uint8Array | null;
  readonly #decoders: RecordDecoders;
  readonly #limits: DecoderLimits;
  readonly #headers: ReadonlyMap<string, HeaderValue>;
  readonly #record: EvaluatedRecord;
  #storedBytes: number;
  #datum: Datum | undefined;
  #keyDatum: Datum | undefined;
  /** True if `payload` is the result of decompressing the stored payload. */
  isUnpacked = false;
  #unpacked: RecordValues | Diagnosis | undefined;

  constructor(
    filter: LoweredFilter,
    decoders: PayloadDecoders,
    limits: DecoderLimits,
    headers: ReadonlyMap<string, HeaderValue>,
    record: EvaluatedRecord,
  ) {
    this.filter = filter;
    this.#decoders = recordDecodersOf(decoders);
    this.#limits = limits;
    this.#headers = headers;
    this.payload = record.payload;
    this.#record = record;
    this.#storedBytes = record.payload?.length ?? 0;
    reportRecordSize(this.#storedBytes + (record.key?.length ?? 0));
  }

  /** Like `find`, for an input of an expression. */
  findInput(input: TermInput): { readonly subject: TermValue | undefined } | Unjudged {
    if (input.from === 'search') {
      try {
        if (!this.budget.spend((input.byteWork ?? 0) * (this.payload?.length ?? 0))) return { unjudged: TOO_LARGE };
        const found = searchRecord(input, this, this.payload, this.#record.key);
        if (typeof found === 'boolean') return { subject: found };
        this.packedCause ??= found;
        return { unjudged: PACKED };
      } catch (thrown) {
        if (thrown instanceof Fault) return { unjudged: thrown.reason };
        throw thrown;
      }
    }
    if (input.from === 'key') {
      const decoded = this.keyDatum?.decoded;
      if (decoded?.ok === true) return { subject: follow(decoded.value, input.keyPath) };
      return this.isKeyFault ? { unjudged: decoded!.reason } : { subject: undefined };
    }
    if (input.from === 'headers') return this.#headerMap();
    if (input.from === 'payload' && input.isBytes && this.filter.codec === 'text' && this.decoded?.ok === true)
      return { subject: this.payload! };
    if (input.from !== 'record') return this.find(input);
    const { key = null, offset, timeNanos, topic, partition } = this.#record;
    switch (input.field) {
      case 'key':
        return { subject: key && headerSubject({ kind: 'raw', value: withoutWindow(key) }) };
      case 'stored_key':
        return { subject: key && headerSubject({ kind: 'raw', value: key }) };
      case 'offset':
        return { subject: offset };
      case 'time':
        return { subject: timeNanos === undefined ? undefined : { kind: 'time', nanos: timeNanos } };
      case 'topic':
        return { subject: topic || undefined };
      case 'partition':
        return { subject: partition === undefined ? undefined : BigInt(partition) };
      case 'size':
        return { subject: BigInt(this.#storedBytes) };
      case 'schema':
        return { subject: this.datum?.writer?.typeName };
      case 'schema_id':
        return this.#schemaId();
    }
  }

  /** Returns the value at a source, or the reason why the payload can't be read. */
  find(source: ValueSource): { readonly subject: Subject } | Unjudged {
    if (source.from === 'header') return { subject: this.#header(this.#headers.get(source.key)) };
    const payload = this.decoded;
    if (payload?.ok === false) return { unjudged: payload.reason };
    const root = payload?.value;
    switch (source.from) {
      case 'payload':
        return { subject: follow(root, source.path) };
      case 'within':
        return { subject: stepInto(follow(root, source.path), source.steps) };
      case 'metadata':
        return { subject: stepInto(metadataOf(this.#headers), source.steps) };
      case 'element':
        throw new Error('a leaf reads an element outside of `some`');
    }
  }

  /** The whole payload, or null for a tombstone. */
  get decoded(): Decoded | null {
    return this.datum && this.datum.decoded;
  }

  /** The payload and how it was read, or null for a tombstone. */
  get datum(): Datum | null {
    const { payload } = this;
    return payload === null ? null : (this.#datum ??= this.#lookIntoPayload(payload));
  }

  /** The payload's compression format. Undefined if it isn't compressed, or if the filter doesn't decompress. */
  get compression(): Compression | undefined {
    const { payload, filter } = this;
    if (payload === null || !unpacks(filter) || payload.length > this.#limits.maxPayloadBytes) return undefined;
    const name = compressionOf(payload, 0, payload.length);
    if (name === undefined || this.#isForeign()) return undefined;
    const decoded = this.decoded!;
    return mayBeCompressed(filter, decoded.ok ? NO_REASON : decoded.reason) ? name : undefined;
  }

  /** The same record with its payload decompressed, or why that failed. Undefined if it isn't compressed. */
  get unpacked(): RecordValues | Diagnosis | undefined {
    if (this.#unpacked !== undefined || this.compression === undefined) return this.#unpacked;
    if (this.isUnpacked)
      return {
        detail: `the payload is compressed with ${this.compression} inside another compression`,
        cause: 'compressed',
      };
    const payload = this.#decoders.unpack?.(this.payload!, this.#limits.maxPayloadBytes);
    if (!(payload instanceof Uint8Array)) return (this.#unpacked = payload);
    const record = { ...this.#record, payload };
    const values = new RecordValues(this.filter, this.#decoders, this.#limits, this.#headers, record);
    values.isUnpacked = true;
    values.#storedBytes = this.#storedBytes;
    return (this.#unpacked = values);
  }

  /** The record as it is shown to users: decompressed if possible, and otherwise as stored. */
  get shown(): RecordValues {
    return this.unpacked instanceof RecordValues ? this.unpacked : this;
  }

  /** Returns the parts of the payload or the key that stayed packed, if there are any. */
  packedOf(part: LeafRead['part']): PackedParts | undefined {
    if (part === 'payload' && this.compression !== undefined) return wholePacked('the payload is compressed');
    const decoded = (part === 'key' ? this.keyDatum : this.datum)?.decoded;
    return decoded?.ok === true ? decoded.packed : undefined;
  }

  /** The key as JSON, Avro or Protobuf, or null if the record has none. */
  get keyDatum(): Datum | null {
    const { key } = this.#record;
    return key ? (this.#keyDatum ??= this.#lookIntoKey(key)) : null;
  }

  get keyNamesSchema(): boolean {
    const { key } = this.#record;
    if (!key) return false;
    const isFrame = isLikelyGlueFrame(key, 0, key.length) || isCompressedKey(key, 0, key.length);
    return isFrame || this.#keyReaderOf(key).namesSchema;
  }

  #lookIntoKey(key: Uint8Array): Datum {
    const stored = this.#readKey(key, true);
    if (stored.decoded.ok || stored.decoded.reason !== MALFORMED || !isCompressedKey(key, 0, key.length)) return stored;
    const unpacked = this.unpack?.(key, this.maxPayloadBytes, true);
    if (unpacked === undefined) return stored;
    if ('detail' in unpacked)
      return { ...stored, decoded: { ok: false, reason: packedKeyFault(unpacked), ...unpacked }, isPacked: true };
    return { ...(withinSmallHeap(unpacked.length, () => this.#readKey(unpacked, false)) ?? TOO_MANY_VALUES), unpacked };
  }

  /** Decodes a key. If that fails, tries again without a possible Kafka Streams window suffix. */
  #readKey(key: Uint8Array, heedsHeaders: boolean): Datum {
    const whole = this.#keyReaderOf(key, heedsHeaders).read();
    if (whole.decoded.ok || whole.decoded.reason !== MALFORMED) return whole;
    for (const length of WINDOW_BYTES.filter((one) => mayEndInWindow(key, 0, key.length, one))) {
      const datum = this.#keyReaderOf(key.subarray(0, -length), heedsHeaders).read();
      if (datum.decoded.ok) return { ...datum, window: key.subarray(-length) };
    }
    // Without any schemas, the key was only tried as JSON.
    const isUnknown = whole.lacksSchemas === true && whole.name !== undefined;
    return isUnknown ? { ...whole, decoded: { ...whole.decoded, reason: UNKNOWN_SCHEMA } } : whole;
  }

  #keyReaderOf(key: Uint8Array, heedsHeaders = true): DatumReader {
    return this.#readerOf(key, KEY_RULES, keyLimitsFor(this.filter, this.#limits), heedsHeaders);
  }

  get headerValues(): readonly HeaderValue[] {
    const { key } = this.#record;
    return this.#record.headerValues?.() ?? [...this.#headers.values()].filter(({ value }) => value !== key);
  }

  get unpack(): RecordDecoders['unpack'] {
    return this.#decoders.unpack;
  }

  get maxPayloadBytes(): number {
    return this.#limits.maxPayloadBytes;
  }

  /** True if a payload without a schema is read as JSON. */
  get mayBeJson(): boolean {
    return (this.filter.codec === 'auto' && this.#headerCodec === undefined) || this.filter.codec === 'json';
  }

  /** Returns the first encrypted field that one of `reads` touches. */
  ciphertextIn(reads: readonly LeafRead[]): Ciphertext | undefined {
    for (const read of reads) {
      const isInKey = read.part === 'key';
      const datum = isInKey ? this.keyDatum : this.datum;
      const field = datum?.decoded.ok === true ? datum.encrypted?.(read) : undefined;
      if (field !== undefined) return { field, datum: datum!, isInKey };
    }
    return undefined;
  }

  /** What the decoders advise for a payload that may be in another codec, or undefined. */
  get payloadAdvice(): Diagnosis | undefined {
    return this.payload === null ? undefined : this.#decoders.advise?.(this.payload);
  }

  /** True if the key fails to decode in a way that is a fault. Other undecodable keys just have no fields. */
  get isKeyFault(): boolean {
    const datum = this.keyDatum;
    if (datum?.decoded.ok !== false) return false;
    return datum.isPacked === true || isKeyFault(datum.decoded.reason, datum.name);
  }

  #header(header: HeaderValue | undefined): Subject {
    const isTyped = header?.kind === 'float' && header.is32Bit && readsTypedHeaders(this.filter);
    return isTyped ? new Typed(header.value, FLOAT_MEANING) : headerSubject(header);
  }

  #headerMap(): { readonly subject: TermValue } | Unjudged {
    if (this.headerValues.length > HEADER_MAP_ENTRIES_MAX) return { unjudged: TOO_LARGE };
    const map = new Map(Array.from(this.#headers, ([name, header]) => [name, this.#header(header) as Value]));
    if (this.#record.key) map.delete(RECORD_KEY_HEADER);
    return { subject: map };
  }

  /** The value of `record.schema_id`. JSON is decoded without its schema, so a GUID may still have to be looked up. */
  #schemaId(): { readonly subject: bigint | undefined } | Unjudged {
    const { writer, jsonSchema, name } = this.datum ?? {};
    const finder = this.#decoders.ofPayloads;
    const found = writer ?? jsonSchema ?? (typeof name === 'string' ? finder.named(name) : { id: name });
    if (typeof found === 'number') return finder.options.hasRegistry ? { unjudged: found } : { subject: undefined };
    return { subject: found.id === undefined ? undefined : BigInt(found.id) };
  }

  /** Checks the content type, then the size, then the schema. The decoder makes the remaining checks. */
  #lookIntoPayload(payload: Uint8Array): Datum {
    if (this.#isForeign()) {
      const detail = `the header ${CONTENT_TYPE_KEY} says ${this.#contentType}, which Winnow can't read`;
      return { decoded: { ok: false, reason: FOREIGN_CODEC, ...(this.filter.codec === 'auto' && { detail }) } };
    }
    const codec = this.#headerCodec;
    if (codec !== undefined) return { decoded: this.#decoders.ofCodec(codec)(payload, this.#limits), bytes: payload };
    if (readsSchemaReference(this.filter)) return this.#readerOf(payload, this.filter, this.#limits).read();
    return { decoded: this.#decoders.plain(payload, this.#limits), bytes: payload };
  }

  #readerOf(bytes: Uint8Array, rules: NameRules, limits: DecoderLimits, heedsHeaders = true): DatumReader {
    const isKey = rules === KEY_RULES;
    const decoders = isKey ? { ...this.#decoders, plain: decodeJson } : this.#decoders;
    return new DatumReader(bytes, {
      rules,
      isKey,
      decoders,
      limits,
      headers: () => (heedsHeaders ? this.#record.headers('all') : new Map()),
    });
  }

  /** The format that `agdx.ct` names, if that header is an integer. */
  get #contentType(): string | undefined {
    const header = this.#headers.get(CONTENT_TYPE_KEY);
    return header?.kind === 'int' || header?.kind === 'uint' ? CONTENT_TYPE_NAMES.get(Number(header.value)) : undefined;
  }

  get #headerCodec(): HeaderCodec | undefined {
    const name = this.#contentType;
    return this.filter.codec === 'auto' && isHeaderCodec(name) ? name : undefined;
  }

  /** True if `agdx.ct` names a format that the filter's codec doesn't read. */
  #isForeign(): boolean {
    const name = this.#contentType;
    return name !== undefined && !contentTypesOf(this.filter.codec).includes(name);
  }
}

/** Fills in what a caller left out: without a plain decoder it is JSON, and without schemas none is found. */
export function recordDecodersOf(decoders: PayloadDecoders): RecordDecoders {
  if ('plain' in decoders) return decoders;
  const isPlain = typeof decoders === 'function';
  const finder = createSchemaFinder(isPlain ? new Map() : decoders);
  const plain = isPlain ? decoders : decodeJson;
  return { plain, ofCodec: () => plain, ofPayloads: finder, ofKeys: finder };
}

function withoutWindow(key: Uint8Array): Uint8Array {
  const end = windowedTextEnd(key, 0, key.length);
  return end < 0 ? key : key.subarray(0, end);
}

/** Raw bytes that are valid UTF-8 compare as text; other raw bytes are composite and stay bytes. */
function headerSubject(header: HeaderValue | undefined): Subject {
  if (header?.kind !== 'raw') return header?.value;
  return utf8Text(header.value) ?? header.value;
}

/** Builds the `metadata` object of a record from its headers (docs/contract/iii-filter.md §1). */
function metadataOf(headers: ReadonlyMap<string, HeaderValue>): Value {
  const values = [...headers].map(([key, header]): [string, Value] => {
    const value = headerSubject(header);
    if (value instanceof Uint8Array) return [key, Array.from(value, BigInt)];
    return [key, Number.isNaN(value) ? null : value!];
  });
  return new Map([['headers', new Map(values)]]);
}

/** Walks a path; a step that does not fit the value makes the field missing. */
function follow(payload: Value | undefined, path: Path): Value | undefined {
  return path.reduce<Value | undefined>(childOf, payload);
}
