/**
 * Rewrites one part of a view's records, either the payload or the key. The codec and schema are chosen by the same
 * `SchemaReading` that filters use, so the rewriter decodes a record just as the filter did. The prefix with the schema
 * id is copied unchanged.
 *
 * A zlib-compressed value in AWS Glue's wire format (a Glue frame) is delivered uncompressed. Compressing it again
 * would make its bytes depend on the zlib version, so two replicas could deliver different keys for one stored key.
 */
import type { WriterSchema } from '../codec/codecs.js';
import { SchemaPrefix } from '../codec/schema-prefix.js';
import type { JsonSchemaTexts, SchemaFinder } from '../codec/schema-source.js';
import { NO_ID } from '../codec/walker.js';
import { GLUE_ZLIB, isGlueFrame } from '../../core/record/glue-frame.js';
import type { SchemaHeaders } from '../../core/record/schema-headers.js';
import { NO_REASON, NOT_REWRITABLE, type Reason, SCHEMA_PENDING, UNKNOWN_SCHEMA } from '../../core/record/verdict.js';
import { needsSchema } from '../../core/codecs.js';
import type { ProgramRecord } from '../filter/compiled/record.js';
import { SchemaReading } from '../filter/compiled/schema-reading.js';
import { KEY_RULES, type LoweredFilter, packedKeyFault, readsSchemaReference, unpacks } from '../filter/ir.js';
import { unpackPayload } from '../segment/compressed-payload.js';
import { avroRewriter } from './avro/rewriter.js';
import { RewriteFault } from './fault.js';
import type { FieldRule } from './field-rule.js';
import type { JsonTools } from './json/edit.js';
import { jsonRewriter } from './json/rewriter.js';
import { protobufRewriter } from './protobuf/rewriter.js';
import type { RewriteTools, ValueRewriter } from './value-rewriter.js';

export type PartTools = RewriteTools & JsonTools;

/** Makes the rewriter for each schema. All of them append to `out`. */
interface PartCodecs extends Pick<RewriteTools, 'out'> {
  json(schema: JsonSchemaTexts | undefined): ValueRewriter;
  avro(schema: Extract<WriterSchema, { family: 'avro' }>): ValueRewriter;
  protobuf(schema: Extract<WriterSchema, { family: 'protobuf' }>): ValueRewriter;
}

/** Returns the codecs whose rewriters hide fields according to `rule`. */
export function codecsOf(rule: FieldRule, tools: PartTools): PartCodecs {
  return {
    out: tools.out,
    json: (schema) => jsonRewriter(schema, rule, tools),
    avro: (schema) => avroRewriter(schema, rule, tools),
    protobuf: (schema) => protobufRewriter(schema, rule, tools),
  };
}

export interface PartSetting {
  readonly isKey: boolean;
  /** The filter whose codec settings say how the part is decoded. */
  readonly filter: LoweredFilter;
  readonly codecs: PartCodecs;
  readonly record: ProgramRecord;
  /** The indexes in `record.headerSlots` of the headers that identify the part's schema. */
  readonly headers: SchemaHeaders<number>;
  readonly finder: SchemaFinder<WriterSchema>;
  readonly maxPayloadBytes: number;
}

export class PartRewriter {
  /** Why the last attempt failed, if the codec gave a description. */
  detail: string | undefined;
  /** True if the last part was a zlib-compressed Glue frame and was decompressed. */
  wasUnpacked = false;
  readonly names: SchemaPrefix;
  readonly reading: SchemaReading<WriterSchema, ValueRewriter>;
  private readonly setting: PartSetting;
  /** Looks up JSON Schemas. A filter reads JSON without its schema, so `reading` doesn't always look the schema up. */
  private readonly jsonNames: SchemaPrefix;
  private readonly values = {
    isRepaired: false,
    read: (rewriter: ValueRewriter, start: number, end: number): Reason => this.tryWith(rewriter, start, end),
  };
  private readonly plainJson: ValueRewriter;
  private readonly bySchema = new WeakMap<object, ValueRewriter>();
  /** Where the current part begins in the record, and in `out`. */
  private start = 0;
  private outStart = 0;

  constructor(setting: PartSetting) {
    const { filter, finder, codecs } = setting;
    this.setting = setting;
    this.names = new SchemaPrefix(filter, finder);
    this.jsonNames = new SchemaPrefix(KEY_RULES, finder);
    this.plainJson = codecs.json(undefined);
    this.reading = new SchemaReading(filter, {
      ...setting,
      names: this.names,
      walks: { reader: undefined, of: (schema) => this.rewriterOf(schema) },
      values: this.values,
      readJson: needsSchema(filter.codec) ? null : (start, end) => this.tryJson(start, end),
    });
  }

  /**
   * Appends the rewritten part to `out` and returns NO_REASON, or returns why the part can't be decoded. Throws a
   * `RewriteFault` if the rule can't be applied, such as a path that continues inside a number.
   */
  rewrite(start: number, end: number): Reason {
    const { codecs, filter, record } = this.setting;
    this.outStart = codecs.out.length;
    this.wasUnpacked = false;
    const reason = this.read(start, end);
    if (reason === NO_REASON || reason === SCHEMA_PENDING || reason === UNKNOWN_SCHEMA) return reason;
    const isPacked = isGlueFrame(record.bytes, start, end) && record.bytes[start + 1] === GLUE_ZLIB;
    return isPacked && unpacks(filter) ? this.readUnpacked(start, end) : reason;
  }

  /**
   * Decompresses a Glue frame and rewrites it, with `record` pointing at the decompressed bytes meanwhile. As in a
   * filter, a payload keeps the stored headers, and any bytes after its zlib stream are dropped. A key is read without
   * headers, and bytes after its zlib stream count as the end of its body.
   */
  private readUnpacked(start: number, end: number): Reason {
    const { record, maxPayloadBytes, isKey } = this.setting;
    const { bytes, payloadStart, payloadEnd, headersStart, headersEnd, marks, entry } = record;
    const plain = unpackPayload(bytes.subarray(start, end), maxPayloadBytes, isKey);
    if ('detail' in plain) throw new RewriteFault(packedKeyFault(plain), plain.detail);
    const whole = isKey ? plain : Buffer.concat([plain, bytes.subarray(headersStart, headersEnd)]);
    this.wasUnpacked = true;
    record.begin(whole, 0, plain.length, plain.length, whole.length, marks, entry);
    try {
      return this.read(0, plain.length);
    } finally {
      record.begin(bytes, payloadStart, payloadEnd, headersStart, headersEnd, marks, entry);
    }
  }

  private read(start: number, end: number): Reason {
    const { filter } = this.setting;
    this.start = start;
    this.detail = undefined;
    this.names.name = NO_ID;
    return readsSchemaReference(filter) ? this.reading.read(start, end) : this.tryJson(start, end);
  }

  /**
   * Some records are retried with another schema, so each attempt first discards the output of the previous attempt.
   */
  private tryWith(rewriter: ValueRewriter, datumStart: number, end: number): Reason {
    const { codecs, record } = this.setting;
    codecs.out.length = this.outStart;
    try {
      codecs.out.copy(record.bytes, this.start, datumStart);
      rewriter.rewrite(record.bytes, datumStart, end);
      this.values.isRepaired = rewriter.isRepaired === true;
      return NO_REASON;
    } catch (thrown) {
      if (!(thrown instanceof RewriteFault) || thrown.reason === NOT_REWRITABLE) throw thrown;
      this.detail = thrown.detail;
      return thrown.reason;
    }
  }

  private tryJson(datumStart: number, end: number): Reason {
    const { record, codecs } = this.setting;
    const { jsonNames, bySchema } = this;
    const named = this.namesJsonSchema(datumStart, end) ? jsonNames.resolve(record.bytes) : undefined;
    if (named === SCHEMA_PENDING || named === UNKNOWN_SCHEMA) return named;
    const schema = named === null ? jsonNames.jsonSchema : undefined;
    if (schema === undefined) return this.tryWith(this.plainJson, datumStart, end);
    if (!bySchema.has(schema)) bySchema.set(schema, codecs.json(schema));
    return this.tryWith(bySchema.get(schema)!, datumStart, end);
  }

  /** True if the prefix or the headers have a schema id. False without a registry, the only source of JSON Schemas. */
  private namesJsonSchema(datumStart: number, end: number): boolean {
    const { record, headers, finder } = this.setting;
    if (!finder.options.hasRegistry) return false;
    if (datumStart > this.start) return this.jsonNames.readPrefix(record.bytes, this.start, end);
    return record.hasHeaders() && this.jsonNames.readHeaders(record.bytes, record.headerSlots, headers) === NO_REASON;
  }

  private rewriterOf(schema: WriterSchema): ValueRewriter {
    const { codecs } = this.setting;
    return this.bySchema.getOrInsertComputed(schema, () =>
      schema.family === 'avro' ? codecs.avro(schema) : codecs.protobuf(schema),
    );
  }
}
