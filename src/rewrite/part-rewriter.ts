/**
 * Rewrites the payloads, or the keys, of one view with the codec and schema that each needs. The filters' own
 * `SchemaReading` chooses those, so a record is rewritten as it was judged. Its prefix stays.
 */
import type { WriterSchema } from '../codec/codecs.js';
import { SchemaPrefix } from '../codec/schema-prefix.js';
import type { SchemaFinder } from '../codec/schema-source.js';
import { NO_ID } from '../codec/walker.js';
import type { SchemaHeaders } from '../core/record/schema-headers.js';
import { NO_REASON, NOT_REWRITABLE, type Reason, SCHEMA_PENDING, UNKNOWN_SCHEMA } from '../core/record/verdict.js';
import { needsSchema } from '../core/codecs.js';
import type { ProgramRecord } from '../filter/engine/record.js';
import { SchemaReading } from '../filter/engine/schema-reading.js';
import { KEY_RULES, type LoweredFilter, readsNames } from '../filter/ir.js';
import { avroRewriter } from './avro/rewriter.js';
import { RewriteFault } from './fault.js';
import type { FieldRule } from './field-rule.js';
import type { JsonTools } from './json/edit.js';
import { jsonRewriter } from './json/rewriter.js';
import { protobufRewriter } from './protobuf/rewriter.js';
import type { RewriteTools, ValueRewriter } from './value-rewriter.js';

export interface PartSetting {
  readonly isKey: boolean;
  /** Says how the part is read. */
  readonly filter: LoweredFilter;
  readonly rule: FieldRule;
  readonly tools: RewriteTools & JsonTools;
  readonly record: ProgramRecord;
  /** The slots of the headers that name the part's schema. */
  readonly headers: SchemaHeaders<number>;
  readonly finder: SchemaFinder<WriterSchema>;
}

export class PartRewriter {
  /** What was wrong in the last try, if a codec could say. */
  detail: string | undefined;
  readonly names: SchemaPrefix;
  readonly reading: SchemaReading<WriterSchema, ValueRewriter>;
  private readonly setting: PartSetting;
  /** A filter reads JSON without its schema, so `reading` doesn't always look that up. */
  private readonly jsonNames: SchemaPrefix;
  private readonly plainJson: ValueRewriter;
  private readonly bySchema = new WeakMap<object, ValueRewriter>();
  /** Where the current part begins in the record, and in `out`. */
  private start = 0;
  private outStart = 0;

  constructor(setting: PartSetting) {
    const { filter, finder, rule, tools } = setting;
    this.setting = setting;
    this.names = new SchemaPrefix(filter, finder);
    this.jsonNames = new SchemaPrefix(KEY_RULES, finder);
    this.plainJson = jsonRewriter(undefined, rule, tools);
    this.reading = new SchemaReading(filter, {
      ...setting,
      names: this.names,
      walks: { reader: undefined, of: (schema) => this.rewriterOf(schema) },
      values: { read: (rewriter, start, end) => this.tryWith(rewriter, start, end) },
      readJson: needsSchema(filter.codec) ? null : (start, end) => this.tryJson(start, end),
    });
  }

  /** Appends the new part to `out`. Returns why it can't be read, and throws a `RewriteFault` if the rule doesn't fit it. */
  rewrite(start: number, end: number): Reason {
    const { tools, filter } = this.setting;
    this.start = start;
    this.outStart = tools.out.length;
    this.detail = undefined;
    this.names.name = NO_ID;
    return readsNames(filter) ? this.reading.read(start, end) : this.tryJson(start, end);
  }

  /** Some records get a second try with another schema, so each try begins anew. */
  private tryWith(rewriter: ValueRewriter, datumStart: number, end: number): Reason {
    const { tools, record } = this.setting;
    tools.out.length = this.outStart;
    try {
      tools.out.copy(record.bytes, this.start, datumStart);
      rewriter.rewrite(record.bytes, datumStart, end);
      return NO_REASON;
    } catch (thrown) {
      if (!(thrown instanceof RewriteFault) || thrown.reason === NOT_REWRITABLE) throw thrown;
      this.detail = thrown.detail;
      return thrown.reason;
    }
  }

  private tryJson(datumStart: number, end: number): Reason {
    const { record, rule, tools } = this.setting;
    const { jsonNames, bySchema } = this;
    const named = this.namesJsonSchema(datumStart, end) ? jsonNames.resolve(record.bytes) : undefined;
    if (named === SCHEMA_PENDING || named === UNKNOWN_SCHEMA) return named;
    const schema = named === null ? jsonNames.jsonSchema : undefined;
    if (schema === undefined) return this.tryWith(this.plainJson, datumStart, end);
    if (!bySchema.has(schema)) bySchema.set(schema, jsonRewriter(schema, rule, tools));
    return this.tryWith(bySchema.get(schema)!, datumStart, end);
  }

  /** Only a registry has JSON Schemas. */
  private namesJsonSchema(datumStart: number, end: number): boolean {
    const { record, headers, finder } = this.setting;
    if (!finder.options.hasRegistry) return false;
    if (datumStart > this.start) return this.jsonNames.readPrefix(record.bytes, this.start, end);
    return record.hasHeaders() && this.jsonNames.readHeaders(record.bytes, record.headerSlots, headers) === NO_REASON;
  }

  private rewriterOf(schema: WriterSchema): ValueRewriter {
    const { rule, tools } = this.setting;
    let rewriter = this.bySchema.get(schema);
    if (rewriter === undefined) {
      rewriter = schema.family === 'avro' ? avroRewriter(schema, rule, tools) : protobufRewriter(schema, rule, tools);
      this.bySchema.set(schema, rewriter);
    }
    return rewriter;
  }
}
