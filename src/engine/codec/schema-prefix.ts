/**
 * Reads a record's schema name (an id, GUID or fingerprint) from the payload's prefix or from a header, and looks up
 * that schema, without allocating (docs/contract/schema-payloads.md). Below, bytes are in hex, sizes in parentheses,
 * and `message` selects a Protobuf message. The datum is the encoded value after the prefix.
 *
 *     prefix              00 id(4 or 8) [message]  |  01 guid(16) [message]  |  c3 01 fingerprint(8)
 *     Glue's frame        03 00 uuid(16) [index]  |  03 05 uuid(16)     see `core/record/glue-frame.ts`
 *     Confluent's header  00 id(4) [message]       |  01 guid(16) [message]
 *     Apicurio's header   id(8); another header has the name of a Protobuf message
 *     message             count index…             zigzag varints; a count of 0 stands for the one index 0
 *                         | n+2 0a n name(n)       Apicurio's form. Version 3 also puts it in front of the payload
 *                                                  if the name is in a header.
 */
import { SCHEMA_DEPTH_MAX } from '../../core/limits/limits.js';
import {
  GLUE_HEAD_BYTES,
  GLUE_NAME_START,
  GLUE_UUID_AT,
  GLUE_ZLIB,
  isGlueFrame,
} from '../../core/record/glue-frame.js';
import { SCHEMA_ID_MAX } from '../../core/record/header-value.js';
import { mayLackIndexes } from '../../core/record/message-indexes.js';
import type { SchemaHeaders } from '../../core/record/schema-headers.js';
import { SLOT_OBJECT, SLOT_STRING, type Slots } from '../../core/record/slots.js';
import {
  MALFORMED,
  MISSING_SCHEMA,
  NO_REASON,
  type Reason,
  SCHEMA_MISMATCH,
  SCHEMA_PENDING,
  UNKNOWN_SCHEMA,
} from '../../core/record/verdict.js';
import { isAt } from '../../core/record/is-at.js';
import { fingerprintOf } from './avro/fingerprint.js';
import type { AvroSchema } from './avro/schema.js';
import type { IndexedMessage, ProtobufSchema } from './protobuf/message.js';
import { someUnknownField } from './protobuf/unknown-fields.js';
import { asConfluentWrites, messageNamed, namedTypeOf } from './schema-roots.js';
import type { EncryptedFields, Encryption, FoundSchema, IdKind, SchemaFinder, SchemaName } from './schema-source.js';
import { UuidNames } from './uuid-names.js';
import { type NameReader, type NameRules, NO_ID } from './walker.js';

type Schema = AvroSchema | ProtobufSchema;

const ID_BYTES = 4;
const LONG_ID_BYTES = 8;
const GUID_BYTES = 16;
const FINGERPRINT_BYTES = 8;
const VARINT_BYTES_MAX = 5;
/** The tag of the name in Apicurio's message. */
const NAME_TAG = 0x0a;
/** The longest name whose two lengths take a byte each. */
const NAME_BYTES_MAX = 125;

// The values of `form`: where the last schema name was found.
const IN_PREFIX = 0;
const IN_CONFLUENT_HEADER = 1;
const IN_APICURIO_HEADER = 2;
const AS_FINGERPRINT = 3;
const IN_GLUE_FRAME = 4;
const IN_PACKED_GLUE_FRAME = 5;

const GUIDS = new UuidNames('');
const GLUE_VERSIONS = new UuidNames(GLUE_NAME_START);

export class SchemaPrefix implements NameReader<Schema> {
  name: SchemaName = NO_ID;
  id = NO_ID;
  datumStart = 0;
  lacksIndexes = false;
  /** Set if the schema that was found last is a JSON Schema. */
  jsonSchema: FoundSchema<Schema>['jsonSchema'];
  private form = IN_PREFIX;
  /** Which of Apicurio's headers had the name. */
  private kind: IdKind = 'globalId';
  /** The encryption rules of the schema that was found last. */
  private encryption: Encryption<Schema> | undefined;
  /** The end of the payload or header value that is being read. The unread part is `datumStart`…`end`. */
  private end = 0;
  private readonly rules: NameRules;
  private readonly idBytes: number;
  /** False if the filter lists schema ids, because AWS Glue's schemas have no numeric ids. */
  private readonly readsGlue: boolean;
  private readonly finder: SchemaFinder<Schema>;
  /** The schemas whose ids the filter lists. Null if every schema is allowed. */
  private readonly listed: ReadonlyMap<number, FoundSchema<Schema> | Reason> | null;
  /** Computed when the first payload in Avro's single-object encoding is read. */
  private fingerprints: readonly { readonly bytes: Uint8Array; readonly id: number }[] | undefined;

  constructor(rules: NameRules, finder: SchemaFinder<Schema>) {
    const { schemaRefs, findsSchemas } = rules;
    this.rules = rules;
    this.idBytes = findsSchemas === true ? finder.options.idBytes : ID_BYTES;
    this.readsGlue = findsSchemas === true && finder.options.isGlue === true && schemaRefs.length === 0;
    this.finder = finder;
    this.listed = schemaRefs.length === 0 ? null : new Map(schemaRefs.map((id) => [id, finder.named(id)]));
  }

  readPrefix(bytes: Uint8Array, start: number, end: number): boolean {
    if (this.readsGlue && isGlueFrame(bytes, start, end)) {
      this.form = bytes[start + 1] === GLUE_ZLIB ? IN_PACKED_GLUE_FRAME : IN_GLUE_FRAME;
      this.name = GLUE_VERSIONS.at(bytes, start + GLUE_UUID_AT);
      this.datumStart = start + GLUE_HEAD_BYTES;
      this.end = end;
      return true;
    }
    this.form = IN_PREFIX;
    if (this.readName(bytes, start, end, this.idBytes)) return true;
    this.form = AS_FINGERPRINT;
    this.name = NO_ID;
    this.datumStart = start + 2 + FINGERPRINT_BYTES;
    return this.datumStart <= end && bytes[start] === 0xc3 && bytes[start + 1] === 1 && this.rules.codec !== 'protobuf';
  }

  readHeaders(bytes: Uint8Array, slots: Slots, headers: SchemaHeaders<number>): Reason {
    if (this.takeHeader(slots, headers.confluent)) {
      this.form = IN_CONFLUENT_HEADER;
      return this.readName(bytes, this.datumStart, this.end, ID_BYTES) ? NO_REASON : MALFORMED;
    }
    this.kind = this.takeHeader(slots, headers.globalId) ? 'globalId' : 'contentId';
    if (this.kind === 'contentId' && !this.takeHeader(slots, headers.contentId)) return MISSING_SCHEMA;
    if (this.end - this.datumStart !== LONG_ID_BYTES) return MALFORMED;
    this.form = IN_APICURIO_HEADER;
    this.name = idAt(bytes, this.datumStart, LONG_ID_BYTES);
    if (!this.takeHeader(slots, headers.messageType)) this.datumStart = this.end;
    return NO_REASON;
  }

  get isPacked(): boolean {
    return this.form === IN_PACKED_GLUE_FRAME;
  }

  resolve(bytes: Uint8Array): Schema | null | Reason {
    const { form } = this;
    this.lacksIndexes = false;
    const schema = this.schemaOf(
      form === AS_FINGERPRINT ? this.fingerprinted(bytes) : this.name,
      form === IN_APICURIO_HEADER ? this.kind : undefined,
    );
    if (typeof schema === 'number') return schema;
    // Like any compressed payload, a compressed Glue frame is malformed until it has been decompressed.
    if (form === IN_PACKED_GLUE_FRAME) return MALFORMED;
    if (schema === null) return schema;
    if (schema.family === 'protobuf') return this.messageOf(schema, bytes);
    const isConfluent = form === IN_CONFLUENT_HEADER || (form === IN_PREFIX && this.idBytes === ID_BYTES);
    return isConfluent && this.rules.findsSchemas === true ? asConfluentWrites(schema) : schema;
  }

  schemaOf(name: SchemaName, kind?: IdKind): Schema | null | Reason {
    const { listed } = this;
    const found = this.find(name, kind);
    if (typeof found === 'number') return found;
    this.encryption = found.encryption;
    this.jsonSchema = found.jsonSchema;
    this.id = found.id ?? NO_ID;
    if (found.mistake !== undefined) return UNKNOWN_SCHEMA;
    // The registry has translated the GUID to an id. Look that id up among the filter's listed schemas, because the
    // request's version of a schema takes precedence.
    if (listed !== null && typeof name === 'string') return this.schemaOf(this.id);
    const { codec } = this.rules;
    return codec === 'auto' || found.schema?.family === codec ? found.schema : SCHEMA_MISMATCH;
  }

  pastRepeatedName(bytes: Uint8Array, start: number, end: number): number {
    const { form, datumStart: nameStart } = this;
    const length = this.end - nameStart;
    if (form !== IN_APICURIO_HEADER || length === 0 || length > NAME_BYTES_MAX || start + 3 + length > end)
      return start;
    if (bytes[start] !== length + 2 || bytes[start + 1] !== NAME_TAG || bytes[start + 2] !== length) return start;
    for (let at = 0; at < length; at++) if (bytes[start + 3 + at] !== bytes[nameStart + at]) return start;
    return start + 3 + length;
  }

  encryptedFields(schema: Schema | null, reader: Schema | undefined): EncryptedFields | null {
    return this.encryption?.fieldsOf(schema, reader) ?? null;
  }

  encryptedInJson(bytes: Uint8Array, slots: Slots, headers: SchemaHeaders<number>): EncryptedFields | null | Reason {
    if (!this.takeHeader(slots, headers.confluent) || this.readHeaders(bytes, slots, headers) !== NO_REASON)
      return null;
    const found = this.finder.named(this.name);
    if (typeof found === 'number') return found === SCHEMA_PENDING ? found : null;
    return found.schema === null ? (found.encryption?.fieldsOf(null, undefined) ?? null) : null;
  }

  typeName(schema: Schema, bytes: Uint8Array, start: number): Uint8Array | null {
    const type = namedTypeOf(schema, bytes, start);
    if (type === undefined) return null;
    if (!TYPE_NAMES.has(type)) TYPE_NAMES.set(type, new TextEncoder().encode(type.name));
    return TYPE_NAMES.get(type)!;
  }

  someUnknownField(schema: Schema, datum: Uint8Array, test: (content: Uint8Array) => boolean): boolean {
    return schema.family === 'protobuf' && someUnknownField(schema.root, datum, test);
  }

  private find(name: SchemaName, kind?: IdKind): FoundSchema<Schema> | Reason {
    if (name === NO_ID) return UNKNOWN_SCHEMA;
    if (this.listed === null || typeof name === 'string') return this.finder.named(name, kind);
    if (kind !== undefined && this.listed.has(name)) return this.finder.named(name, kind);
    return this.listed.get(name) ?? UNKNOWN_SCHEMA;
  }

  /** Points `datumStart` and `end` at a header's value. Returns false unless the header holds text or bytes. */
  private takeHeader({ base, kinds, starts, ends }: Slots, slot: number): boolean {
    const kind = kinds[base + slot];
    if (kind !== SLOT_STRING && kind !== SLOT_OBJECT) return false;
    this.datumStart = starts[base + slot]!;
    this.end = ends[base + slot]!;
    return true;
  }

  private readName(bytes: Uint8Array, start: number, end: number, idBytes: number): boolean {
    const isGuid = bytes[start] === 1 && this.rules.findsSchemas === true;
    this.end = end;
    this.datumStart = start + 1 + (isGuid ? GUID_BYTES : idBytes);
    if (this.datumStart > end || (!isGuid && bytes[start] !== 0)) return false;
    this.name = isGuid ? GUIDS.at(bytes, start + 1) : idAt(bytes, start + 1, idBytes);
    return true;
  }

  private messageOf(schema: ProtobufSchema, bytes: Uint8Array): Schema | Reason {
    const { form, datumStart: at, end } = this;
    if (form === IN_GLUE_FRAME) {
      const index = this.varint(bytes);
      return index < 0 ? MALFORMED : (schema.sortedByName[index] ?? UNKNOWN_SCHEMA);
    }
    if (form !== IN_PREFIX && at === end) return schema;
    if (form === IN_APICURIO_HEADER) return messageNamed(schema, bytes, at, end) ?? UNKNOWN_SCHEMA;
    const nameEnd = at + 1 + bytes[at]!;
    if (bytes[at + 1] === NAME_TAG && nameEnd <= end && nameEnd === at + 3 + bytes[at + 2]!) {
      const message = this.rules.findsSchemas === true ? messageNamed(schema, bytes, at + 3, nameEnd) : undefined;
      if (message !== undefined) {
        this.datumStart = nameEnd;
        return message;
      }
    }
    const indexed = this.byIndexes(schema, bytes);
    if (typeof indexed !== 'number' || form !== IN_PREFIX || this.rules.findsSchemas !== true) return indexed;
    if (this.rules.followsCelGo === false) return indexed;
    if (schema.isRootUncertain === true || !mayLackIndexes(bytes, at, end)) return indexed;
    this.datumStart = at;
    this.lacksIndexes = true;
    return schema;
  }

  private byIndexes(schema: ProtobufSchema, bytes: Uint8Array): Schema | Reason {
    const count = this.zigzag(bytes);
    if (count < 0 || count > SCHEMA_DEPTH_MAX) return MALFORMED;
    let message: IndexedMessage | undefined = schema.messages[0];
    for (let level = 0; level < count; level++) {
      const index = this.zigzag(bytes);
      if (index < 0) return MALFORMED;
      message = level === 0 ? schema.messages[index] : message?.nested[index];
    }
    return message?.schema ?? UNKNOWN_SCHEMA;
  }

  /** Reads the unsigned varint at `datumStart` and steps over it. Returns −1 if it is cut off or too long. */
  private varint(bytes: Uint8Array): number {
    let value = 0;
    for (let index = 0; index < VARINT_BYTES_MAX && this.datumStart < this.end; index++) {
      const byte = bytes[this.datumStart++]!;
      value += (byte & 0x7f) * (1 << (7 * index));
      if (byte < 0x80) return value;
    }
    return -1;
  }

  /** Like `varint`, for a zigzag varint. A negative value also gives −1. */
  private zigzag(bytes: Uint8Array): number {
    const value = this.varint(bytes);
    return value % 2 === 0 ? value / 2 : -1;
  }

  /**
   * Returns the id of the first local or listed schema with the prefix's fingerprint, or NO_ID. Registries have no
   * lookup by fingerprint.
   */
  private fingerprinted(bytes: Uint8Array): number {
    this.fingerprints ??= [...(this.listed?.keys() ?? this.finder.localIds())].flatMap((id) => {
      const found = this.find(id);
      const schema = typeof found === 'number' ? null : found.schema;
      return schema?.family === 'avro' ? [{ bytes: fingerprintOf(schema), id }] : [];
    });
    for (let index = 0; index < this.fingerprints.length; index++) {
      const known = this.fingerprints[index]!;
      if (isAt(known.bytes, bytes, this.datumStart - FINGERPRINT_BYTES)) return known.id;
    }
    return NO_ID;
  }
}

const TYPE_NAMES = new WeakMap<object, Uint8Array>();

/** Reads a big-endian schema id. Returns NO_ID if it is above SCHEMA_ID_MAX. */
function idAt(bytes: Uint8Array, start: number, length: number): number {
  let id = 0;
  for (let at = start; at < start + length; at++) id = id * 256 + bytes[at]!;
  return id > SCHEMA_ID_MAX ? NO_ID : id;
}
