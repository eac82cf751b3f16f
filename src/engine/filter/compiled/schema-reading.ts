/**
 * Decides which schema decodes a payload or a key, or that it is JSON, and runs the parser. It follows the tables of
 * docs/contract/schema-payloads.md §2.
 *
 * Invariant: a result never depends on what the worker has cached, unless it is SCHEMA_PENDING.
 */
import { mayRepair } from '../../codec/repairs.js';
import { type EncryptedFields, hasRegistryFor, type SchemaFinder } from '../../codec/schema-source.js';
import { type NameReader, type NameRules, NO_ID } from '../../codec/walker.js';
import { pastByteOrderMark } from '../../../core/record/byte-order-mark.js';
import { GLUE_HEAD_BYTES, GLUE_MARK, isLikelyGlueFrame, isPlainGlueFrame } from '../../../core/record/glue-frame.js';
import type { SchemaHeaders } from '../../../core/record/schema-headers.js';
import {
  MALFORMED,
  MISSING_SCHEMA,
  MISSING_SCHEMA_FAULT,
  NO_REASON,
  type Reason,
  SCHEMA_NOT_ALLOWED,
  SCHEMA_PENDING,
  TOO_DEEP,
  TOO_LARGE,
  UNKNOWN_SCHEMA,
} from '../../../core/record/verdict.js';
import type { FamilySchema } from './deps.js';
import type { Walk } from './payload-values.js';
import type { ProgramRecord } from './record.js';
import type { SchemaWalks } from './schema-walks.js';
import {
  ANY_BYTE,
  CONTAINER_START,
  type PayloadFormat,
  NEITHER_PREFIX_NOR_JSON,
  NO_JSON_OBJECT,
  NO_PREFIX,
} from './prefilter/payload-format.js';

const OPEN_OBJECT = 0x7b;
const OPEN_ARRAY = 0x5b;

/** A `Reader` processes the data of one schema: it extracts values for a filter, or masks a view's hidden fields. */
export interface ReadingParts<Schema extends FamilySchema, Reader> {
  readonly record: ProgramRecord;
  readonly finder: SchemaFinder<Schema>;
  readonly names: NameReader<Schema>;
  /** The slots of the headers that name a schema. */
  readonly headers: SchemaHeaders<number>;
  readonly isKey: boolean;
  readonly values: { read(reader: Reader, start: number, end: number): Reason; readonly isRepaired: boolean };
  readonly walks: Pick<SchemaWalks<Schema>, 'reader'> & { of(schema: Schema): Reader | null };
  /** Null if the codec is `avro` or `protobuf`. */
  readonly readJson: ((start: number, end: number) => Reason) | null;
}

export class SchemaReading<Schema extends FamilySchema = FamilySchema, Reader = Walk> {
  /** The id of the schema that was read with, or NO_ID. If none was looked up, only `findId` sets it. */
  id = NO_ID;
  /** The encrypted fields of what was read, or null if it has none. */
  encrypted: EncryptedFields | null = null;
  private isLookedUp = false;
  /** True after `readWithoutSchema`. */
  private isSchemaless = false;
  /** The schema that was read with, or null for JSON, and where its datum begins. */
  private schema: Schema | null = null;
  private datumStart = 0;
  /** The range that `read` was given. */
  private start = 0;
  private end = 0;
  private readonly rules: NameRules;
  private readonly parts: ReadingParts<Schema, Reader>;
  private readonly hasRegistry: boolean;
  /** True if the codec is `json`, or `auto` without any source of schemas. Everything is then read as JSON. */
  readonly isJsonOnly: boolean;
  /** The id of the schema for a record that names none, or NO_ID. */
  private readonly onlyId: number;

  constructor(rules: NameRules, parts: ReadingParts<Schema, Reader>) {
    const { codec, schemaRefs, findsSchemas } = rules;
    this.rules = rules;
    this.parts = parts;
    this.hasRegistry = parts.finder.options.hasRegistry;
    const hasSchemas = this.hasRegistry || schemaRefs.length > 0 || parts.finder.localIds().length > 0;
    this.isJsonOnly = codec === 'json' || (codec === 'auto' && !hasSchemas);
    this.onlyId = findsSchemas === true && schemaRefs.length === 1 ? schemaRefs[0]! : NO_ID;
  }

  /** Reads `record.bytes` at `start`…`end`. */
  read(start: number, end: number): Reason {
    const { record, readJson } = this.parts;
    this.isLookedUp = this.isSchemaless = false;
    this.encrypted = null;
    this.start = start;
    this.end = end;
    if (readJson !== null) {
      if (this.isJsonOnly) return readJson(this.jsonStart(start, end), end);
      if (this.firstToken(start, end) === OPEN_OBJECT) {
        const result = readJson(start, end);
        if (result === NO_REASON) return this.hasRegistry ? this.checkJsonEncryption() : result;
      }
      record.expectHeaders();
    }
    return record.hasHeaders() ? this.readNamed(start, end) : MALFORMED;
  }

  /** Reads a payload that has no schema, whatever its headers and first bytes look like, such as CBOR. */
  readWithoutSchema(reader: Reader, start: number, end: number): Reason {
    this.isLookedUp = this.isSchemaless = true;
    this.encrypted = this.schema = null;
    this.id = NO_ID;
    return this.parts.values.read(reader, start, end);
  }

  /**
   * Describes how `read` would decode payloads with the current record's headers and prefix, without decoding one.
   * Returns null if their schema is unavailable. The headers must be valid.
   */
  format(): PayloadFormat | null {
    const { record, names, headers, walks, readJson } = this.parts;
    const { bytes, payloadStart: start, payloadEnd: end } = record;
    const { codec, findsSchemas = false, isLenient = false } = this.rules;
    if (this.isJsonOnly) {
      const datumStart = this.jsonStart(start, end);
      const allows = datumStart > start ? CONTAINER_START : codec === 'json' ? ANY_BYTE : NO_PREFIX;
      return {
        encoding: 'json',
        datumStart,
        allows: codec === 'auto' && this.lacksSchemas() ? CONTAINER_START : allows,
      };
    }
    const inHeader = findsSchemas ? names.readHeaders(bytes, record.headerSlots, headers) : MISSING_SCHEMA;
    let schema: Schema | null | Reason = readJson === null ? MISSING_SCHEMA : null;
    let datumStart = start;
    let isNamed = true;
    if (record.schemaId !== NO_ID) schema = names.schemaOf(record.schemaId);
    else if (inHeader !== MISSING_SCHEMA) {
      schema = inHeader === NO_REASON ? names.resolve(bytes) : inHeader;
      datumStart = this.startBehindHeaders(schema, start, end);
    } else if (isLenient && names.readPrefix(bytes, start, end)) {
      [schema, datumStart] = [names.resolve(bytes), names.datumStart];
      // Records of other messages begin with the same bytes, followed by their indexes.
      if (names.lacksIndexes) return null;
    } else if (this.onlyId !== NO_ID) schema = names.schemaOf(this.onlyId);
    else isNamed = false;
    if (typeof schema === 'number' || (schema !== null && walks.of(schema) === null)) return null;
    const encrypted = isNamed ? names.encryptedFields(schema, walks.reader) : null;
    if (schema === null)
      return { encoding: 'json', encrypted, datumStart, allows: datumStart > start ? ANY_BYTE : NO_PREFIX };
    let bare = readJson !== null ? NEITHER_PREFIX_NOR_JSON : isLenient ? NO_PREFIX : ANY_BYTE;
    // The headers name the schema, so a first byte that looks like a registry prefix is data, such as an Avro null.
    if (record.schemaId === NO_ID && inHeader === NO_REASON) bare = readJson !== null ? NO_JSON_OBJECT : ANY_BYTE;
    return {
      encoding: schema.family,
      schema,
      reader: walks.reader,
      encrypted,
      datumStart,
      allows: datumStart > start ? ANY_BYTE : bare,
    };
  }

  /** True if these bytes or the headers name a schema. A small 8-byte integer only looks like schema id 0. */
  namesSchema(start: number, end: number): boolean {
    const { record, names, headers, isKey } = this.parts;
    if (names.readHeaders(record.bytes, record.headerSlots, headers) !== MISSING_SCHEMA) return true;
    if (!isKey && record.schemaId !== NO_ID) return true;
    return names.readPrefix(record.bytes, start, end) && (names.name !== 0 || end - start > 8);
  }

  /** True if the payload names a schema that is unavailable, and was read without it. The headers must be valid. */
  lacksSchemas(): boolean {
    if (this.isSchemaless) return false;
    const { record, names } = this.parts;
    const { bytes, payloadStart: start, payloadEnd: end } = record;
    const isFrame = this.rules.findsSchemas === true && isLikelyGlueFrame(bytes, start, end);
    return (isFrame && !names.readPrefix(bytes, start, end)) || (this.isJsonOnly && this.namesSchema(start, end));
  }

  /** The schema that the payload was read with. JSON has none. */
  get writer(): Schema | undefined {
    return (this.isLookedUp && this.schema) || undefined;
  }

  /** The full name of the type that was read, in UTF-8, or null. */
  typeName(): Uint8Array | null {
    const { names, record } = this.parts;
    return this.isLookedUp && this.schema !== null ? names.typeName(this.schema, record.bytes, this.datumStart) : null;
  }

  /** True if `test` is true for an unknown Protobuf field of what was read. The last read must have succeeded. */
  someUnknownField(test: (content: Uint8Array) => boolean): boolean {
    const { names, record } = this.parts;
    const { writer } = this;
    if (writer?.family !== 'protobuf') return false;
    return names.someUnknownField(writer, record.bytes.subarray(this.datumStart, this.end), test);
  }

  /** Sets `id` after a payload was read. JSON is read without its schema, so a schema GUID may still need a lookup. */
  findId(): Reason {
    if (this.isLookedUp) return NO_REASON;
    const { record, names, headers, finder } = this.parts;
    const { bytes, payloadStart, payloadEnd } = record;
    const isNamed =
      (record.hasHeaders() && names.readHeaders(bytes, record.headerSlots, headers) === NO_REASON) ||
      names.readPrefix(bytes, payloadStart, payloadEnd);
    const name = isNamed ? names.name : NO_ID;
    this.id = typeof name === 'number' ? name : NO_ID;
    if (typeof name === 'number') return NO_REASON;
    const found = finder.named(name);
    if (typeof found === 'number') return this.hasRegistry ? found : NO_REASON;
    this.id = found.id ?? NO_ID;
    return NO_REASON;
  }

  private readNamed(start: number, end: number): Reason {
    const { record, names, headers, isKey, readJson } = this.parts;
    const { findsSchemas = false, isLenient = false } = this.rules;
    const id = isKey ? NO_ID : record.schemaId;
    if (id !== NO_ID) return this.readById(id, start, end);
    const inHeader = findsSchemas ? names.readHeaders(record.bytes, record.headerSlots, headers) : MISSING_SCHEMA;
    if (inHeader === NO_REASON) return this.readWithHeaders(start, end);
    if (inHeader === MALFORMED) return MALFORMED;
    if (isLenient && names.readPrefix(record.bytes, start, end)) return this.readBehindPrefix(start, end);
    const bare = this.readBare(start, end);
    if (bare === NO_REASON || readJson === null) return bare;
    const json = readJson(this.rules.schemaRefs.length === 0 ? this.jsonStartInFrame(start, end) : start, end);
    return json === NO_REASON || bare === MISSING_SCHEMA_FAULT ? json : bare;
  }

  private readWithHeaders(start: number, end: number): Reason {
    const { names, record } = this.parts;
    const schema = names.resolve(record.bytes);
    return this.readWith(schema, this.startBehindHeaders(schema, start, end), end);
  }

  private startBehindHeaders(schema: Schema | null | Reason, start: number, end: number): number {
    const { names, record } = this.parts;
    const isProtobuf = typeof schema === 'object' && schema?.family === 'protobuf';
    return isProtobuf ? names.pastRepeatedName(record.bytes, start, end) : start;
  }

  /** A JSON object needs no schema, but the one in Confluent's header may encrypt its fields. */
  private checkJsonEncryption(): Reason {
    const { record, names, headers, isKey } = this.parts;
    if (record.headersStart === record.headersEnd) return NO_REASON;
    record.expectHeaders();
    if (!record.hasHeaders() || (!isKey && record.schemaId !== NO_ID)) return NO_REASON;
    const encrypted = names.encryptedInJson(record.bytes, record.headerSlots, headers);
    if (typeof encrypted === 'number') return encrypted;
    this.noteEncrypted(encrypted);
    return NO_REASON;
  }

  private noteEncrypted(encrypted: EncryptedFields | null): void {
    this.encrypted = encrypted;
    if (encrypted !== null) this.parts.record.requireGuards();
  }

  /** Reads a record with the schema id header `agdx.sid`. A registry prefix is tried only if that schema fails. */
  private readById(id: number, start: number, end: number): Reason {
    const { names, record } = this.parts;
    const schema = names.schemaOf(id);
    if (schema === UNKNOWN_SCHEMA && this.rules.schemaRefs.length > 0) return SCHEMA_NOT_ALLOWED;
    const bare = this.readWith(schema, start, end, true);
    if (bare === NO_REASON || typeof schema === 'number') return bare;
    if (this.rules.isLenient !== true || !names.readPrefix(record.bytes, start, end)) return bare;
    const prefixed = this.readWith(names.resolve(record.bytes), names.datumStart, end);
    const counts =
      prefixed === NO_REASON || prefixed === TOO_LARGE || prefixed === TOO_DEEP || prefixed === SCHEMA_PENDING;
    return counts ? prefixed : bare;
  }

  private readBehindPrefix(start: number, end: number): Reason {
    const { names, record, finder, readJson } = this.parts;
    const schema = names.resolve(record.bytes);
    if (names.isPacked && this.isIncompatibleWithReader(names.schemaOf(names.name))) return UNKNOWN_SCHEMA;
    if (schema !== UNKNOWN_SCHEMA || hasRegistryFor(names.name, finder.options))
      return this.readWith(schema, names.datumStart, end);
    // Without a registry, the apparent prefix may be data, or may name a JSON Schema, which isn't needed for reading.
    if (this.onlyId !== NO_ID) {
      return names.name !== this.onlyId && this.readBare(start, end) === NO_REASON ? NO_REASON : schema;
    }
    const jsonStart = this.jsonStart(start, end);
    if (readJson === null || this.rules.schemaRefs.length > 0 || jsonStart === start) return schema;
    const json = readJson(jsonStart, end);
    return json === NO_REASON ? json : schema;
  }

  /**
   * True if the reader schema can't read this writer schema. A compressed record is checked too, so that it gets the
   * same fault as an uncompressed one. If it counted as `malformed`, the policy `drop` would lose it.
   */
  private isIncompatibleWithReader(schema: Schema | null | Reason): boolean {
    return typeof schema !== 'number' && schema !== null && this.parts.walks.of(schema) === null;
  }

  /** Reads a record that names no schema with the one that the filter lists. */
  private readBare(start: number, end: number): Reason {
    if (this.rules.findsSchemas !== true) return MISSING_SCHEMA;
    const schema = this.parts.names.schemaOf(this.onlyId);
    return typeof schema === 'number' ? MISSING_SCHEMA_FAULT : this.readWith(schema, start, end, true);
  }

  /** `schema` is what `names` has just returned. For `mayHavePrefix`, see `mayRepair`. */
  private readWith(schema: Schema | null | Reason, start: number, end: number, mayHavePrefix = false): Reason {
    if (typeof schema === 'number') return schema;
    const { names, values, walks, readJson } = this.parts;
    const walk = schema && walks.of(schema);
    if (schema !== null && walk === null) return UNKNOWN_SCHEMA;
    const reason = walk === null ? readJson!(start, end) : values.read(walk, start, end);
    if (reason === NO_REASON) {
      if (values.isRepaired && this.rules.followsCelGo === false) return MALFORMED;
      if (values.isRepaired && !mayRepair(this.parts.record.bytes, this.start, end, mayHavePrefix)) return MALFORMED;
      this.isLookedUp = true;
      this.schema = schema;
      this.id = names.id;
      this.datumStart = start;
      this.noteEncrypted(names.encryptedFields(schema, walks.reader));
    }
    return reason;
  }

  /** Steps over a registry's prefix if an object or array follows. Other JSON, such as `2`, could be Avro as well. */
  private jsonStart(start: number, end: number): number {
    const { names, record } = this.parts;
    const first = record.bytes[start]!;
    if (first === GLUE_MARK) return this.jsonStartInFrame(start, end);
    if (first > 1 || !names.readPrefix(record.bytes, start, end)) return start;
    return this.beginsContainer(names.datumStart, end) ? names.datumStart : start;
  }

  /** Like `jsonStart`, for AWS Glue's uncompressed header. It looks up no schema, so it needs no Glue registry. */
  private jsonStartInFrame(start: number, end: number): number {
    const { bytes } = this.parts.record;
    const isPlain = this.rules.findsSchemas === true && isPlainGlueFrame(bytes, start, end);
    return isPlain && this.beginsContainer(start + GLUE_HEAD_BYTES, end) ? start + GLUE_HEAD_BYTES : start;
  }

  private beginsContainer(start: number, end: number): boolean {
    const token = this.firstToken(start, end);
    return token === OPEN_OBJECT || token === OPEN_ARRAY;
  }

  /** Returns the first byte that is not white space in JSON, or −1. `auto` skips a byte order mark too. */
  private firstToken(start: number, end: number): number {
    const { bytes } = this.parts.record;
    for (let at = this.rules.codec === 'auto' ? pastByteOrderMark(bytes, start, end) : start; at < end; at++) {
      const byte = bytes[at]!;
      if (byte !== 0x20 && byte !== 0x0a && byte !== 0x0d && byte !== 0x09) return byte;
    }
    return -1;
  }
}
