/**
 * Finds the schema of a payload or key and decodes it, following docs/contract/schema-payloads.md step by step. This is
 * the reference evaluator's version. It shares no code with the fast evaluator's, so that tests can compare the two.
 */
import { mayRepair } from '../../codec/repairs.js';
import type { RecordDecoders, SchemaDecoder } from '../../codec/schema-decoders.js';
import {
  type EncryptedFields,
  type FoundSchema,
  hasRegistryFor,
  type IdKind,
  type SchemaFinder,
  type SchemaName,
} from '../../codec/schema-source.js';
import type { Decoded } from '../../codec/value.js';
import { type DecoderLimits, type NameRules, NO_ID } from '../../codec/walker.js';
import { SCHEMA_DEPTH_MAX } from '../../../core/limits/limits.js';
import { pastByteOrderMark } from '../../../core/record/byte-order-mark.js';
import { type Cause, NOT_LOOKED_UP } from '../../../core/record/diagnosis.js';
import { type HeaderValue, SCHEMA_ID_KEY, SCHEMA_ID_MAX } from '../../../core/record/header-value.js';
import { mayLackIndexes } from '../../../core/record/message-indexes.js';
import { KEY_SCHEMA_HEADERS, PAYLOAD_SCHEMA_HEADERS } from '../../../core/record/schema-headers.js';
import {
  MALFORMED,
  MISSING_SCHEMA,
  MISSING_SCHEMA_FAULT,
  type Reason,
  SCHEMA_MISMATCH,
  SCHEMA_NOT_ALLOWED,
  SCHEMA_PENDING,
  TOO_DEEP,
  TOO_LARGE,
  UNKNOWN_SCHEMA,
} from '../../../core/record/verdict.js';
import { type Naming, namingInFrame, namingInHeaders, namingInPrefix } from './schema-naming.js';

/** A decoded payload or key, and how it was read. */
export interface Datum {
  readonly decoded: Decoded;
  /** The schema id or GUID that the record refers to, even if that schema wasn't found or needed. */
  readonly name?: SchemaName | undefined;
  /** The id of the Avro or Protobuf schema that it was read with, and the full name of its type. */
  readonly writer?: {
    readonly id: number | undefined;
    readonly typeName: string | undefined;
    readonly describe?: SchemaDecoder['describe'];
    readonly rootNames?: SchemaDecoder['rootNames'];
    readonly hasKnownField?: SchemaDecoder['hasKnownField'];
    readonly someUnknownField?: SchemaDecoder['someUnknownField'];
  };
  /** The JSON Schema that was looked up for it. */
  readonly jsonSchema?: { readonly id: number | undefined };
  /** Set if some of its fields are ciphertext. */
  readonly encrypted?: EncryptedFields | undefined;
  /** The bytes after the prefix. */
  readonly bytes?: Uint8Array;
  /** True if the record refers to a schema, but was read as JSON because no source of schemas is configured for it. */
  readonly lacksSchemas?: boolean;
  /** The window suffix that Kafka Streams has appended to the key, if there is one. */
  readonly window?: Uint8Array;
  /** The decompressed bytes of a compressed key. */
  readonly unpacked?: Uint8Array;
  /** True for a compressed key that can't be unpacked. */
  readonly isPacked?: boolean;
}

export interface DatumSetting {
  readonly rules: NameRules;
  readonly isKey: boolean;
  readonly decoders: RecordDecoders;
  readonly limits: DecoderLimits;
  /** Returns all headers, or undefined if their block is malformed. */
  readonly headers: () => ReadonlyMap<string, HeaderValue> | undefined;
}

const STRICT_RULE =
  'the payload has a schema prefix, which the stricter rules of laser do not allow; cel and iii read it';
/** Matches a version 4 UUID, the kind that AWS Glue uses for schema versions. */
const RANDOM_UUID = /-4\w{3}-[89ab]\w{3}-\w{12}$/;
const OTHER_FRAMING = 'the payload begins like a schema prefix or like compressed data, and is not valid as it is';
const UNCERTAIN_ROOT =
  '; if the producer writes no indexes, name its message: add the schema to the schema folder as ID.PACKAGE.MESSAGE.proto';
const NO_NAME = 'the record names no schema, so schema_refs must list exactly one of this codec';

export class DatumReader {
  readonly #bytes: Uint8Array;
  readonly #setting: DatumSetting;
  readonly #rules: NameRules;
  readonly #finder: SchemaFinder<SchemaDecoder>;
  readonly #prefix: Naming | undefined;

  constructor(bytes: Uint8Array, setting: DatumSetting) {
    const { rules, isKey, decoders } = setting;
    this.#bytes = bytes;
    this.#setting = setting;
    this.#rules = rules;
    this.#finder = isKey ? decoders.ofKeys : decoders.ofPayloads;
    this.#prefix = namingInPrefix(bytes, rules, this.#finder.options);
  }

  read(): Datum {
    const datum = this.#read();
    const frame = this.#prefix === undefined ? namingInFrame(this.#bytes, this.#rules) : undefined;
    const isUnreadFrame = frame?.form === 'glue' && RANDOM_UUID.test(String(frame.name));
    return isUnreadFrame && !datum.decoded.ok ? { ...datum, lacksSchemas: true } : datum;
  }

  #read(): Datum {
    const { codec, schemaRefs } = this.#rules;
    if (this.#bytes.length > this.#setting.limits.maxPayloadBytes) return failure(TOO_LARGE);
    const hasSchemas = this.#finder.options.hasRegistry || schemaRefs.length + this.#finder.localIds().length > 0;
    if (codec === 'json' || (codec === 'auto' && !hasSchemas)) {
      const json = this.#asJsonOnly(hasSchemas);
      return json.decoded.ok || !this.namesSchema ? json : { ...json, lacksSchemas: true };
    }
    const json = codec === 'auto' && firstToken(this.#bytes, codec) === '{' ? this.#asJson(this.#bytes) : undefined;
    if (json?.decoded.ok === true) return { ...this.#withRules(json), name: this.#nameOfJson() };
    if (this.#setting.headers() === undefined) return failure(MALFORMED);
    const id = this.#idInHeaders();
    if (id !== undefined) return this.#byId(id);
    const inHeader = this.#inHeaders();
    if (typeof inHeader === 'string') return failure(MALFORMED, inHeader);
    if (inHeader !== undefined) return this.#byNaming(inHeader);
    if (this.#rules.isLenient !== true) return this.#strictly(failure(MISSING_SCHEMA));
    if (this.#prefix !== undefined) return this.#byPrefix(this.#prefix);
    const bare = this.#asBare();
    if (bare.decoded.ok || codec !== 'auto') return bare;
    const other = this.#asJson((schemaRefs.length === 0 ? this.#jsonBehindPrefix() : undefined) ?? this.#bytes);
    return other.decoded.ok || bare.decoded.reason === MISSING_SCHEMA_FAULT ? other : bare;
  }

  /** True if a prefix or header refers to a schema. A small 8-byte integer only looks like a prefix with id 0. */
  get namesSchema(): boolean {
    const hasPrefix = this.#prefix !== undefined && (this.#prefix.name !== 0 || this.#bytes.length > 8);
    return hasPrefix || this.#inHeaders() !== undefined || this.#idInHeaders() !== undefined;
  }

  #idInHeaders(): number | undefined {
    const id = this.#setting.isKey ? undefined : this.#setting.headers()?.get(SCHEMA_ID_KEY);
    return id?.kind === 'uint' && id.value <= SCHEMA_ID_MAX ? Number(id.value) : undefined;
  }

  #inHeaders(): Naming | string | undefined {
    const headers = this.#rules.findsSchemas === true ? this.#setting.headers() : undefined;
    const keys = this.#setting.isKey ? KEY_SCHEMA_HEADERS : PAYLOAD_SCHEMA_HEADERS;
    return headers && namingInHeaders(headers, keys);
  }

  #nameOfJson(): SchemaName | undefined {
    const inHeader = this.#inHeaders();
    return (typeof inHeader === 'object' ? inHeader : this.#prefix)?.name;
  }

  /** JSON decodes without its schema, but the schema in Confluent's header is looked up to find encrypted fields. */
  #withRules(json: Datum): Datum {
    const naming =
      this.#finder.options.hasRegistry && this.#idInHeaders() === undefined ? this.#inHeaders() : undefined;
    if (typeof naming !== 'object' || naming.form !== 'confluent') return json;
    const found = this.#finder.named(naming.name!);
    if (typeof found === 'number') return found === SCHEMA_PENDING ? failure(found) : json;
    return found.schema === null ? { ...json, encrypted: found.encryption?.fieldsOf(null, undefined) } : json;
  }

  #asJson(bytes: Uint8Array): Datum {
    return { decoded: this.#setting.decoders.plain(bytes, this.#setting.limits), bytes };
  }

  /** Returns the bytes behind a registry's prefix if they begin like an object or array. */
  #jsonBehindPrefix(): Uint8Array | undefined {
    const prefix = this.#prefix ?? namingInFrame(this.#bytes, this.#rules);
    const token =
      prefix?.form === 'prefix' || prefix?.form === 'glue' ? firstToken(prefix.rest, this.#rules.codec) : undefined;
    return token === '{' || token === '[' ? prefix?.rest : undefined;
  }

  #asJsonOnly(hasSchemas: boolean): Datum {
    const afterPrefix = this.#jsonBehindPrefix();
    const json = { ...this.#asJson(afterPrefix ?? this.#bytes), name: this.#nameOfJson() };
    const { decoded, name } = json;
    if (decoded.ok || name === undefined || firstToken(afterPrefix ?? this.#bytes, this.#rules.codec) === '{')
      return json;
    const remedies = [
      ...(this.#rules.codec === 'json' ? ['use the codec auto'] : []),
      ...(hasSchemas ? [] : ['give a schema registry or a schema folder']),
    ];
    const advice = `for Avro or Protobuf, ${remedies.join(' and ')}${this.#otherIdLength()}`;
    const detail = `the payload is not JSON, and names schema ${name}; ${advice}`;
    return { ...failure(decoded.reason, detail, hasSchemas ? 'auto_codec' : 'no_registry'), name };
  }

  /** Decodes with the schema id from the header `agdx.sid`. A prefix in the payload is only tried if that fails. */
  #byId(id: number): Datum {
    const { schemaRefs, isLenient } = this.#rules;
    if (schemaRefs.length > 0 && !schemaRefs.includes(id)) return { ...failure(SCHEMA_NOT_ALLOWED), name: id };
    const found = this.#find(id, `the header ${SCHEMA_ID_KEY}`);
    if ('decoded' in found) return { ...found, name: id };
    const bare = { ...this.#decode(found, found.schema, this.#bytes, true), name: id };
    if (bare.decoded.ok || this.#prefix === undefined) return bare;
    if (isLenient !== true) return this.#strictly(bare);
    const prefixed = this.#byNaming(this.#prefix);
    const { decoded } = prefixed;
    return decoded.ok || ([TOO_LARGE, TOO_DEEP, SCHEMA_PENDING] as Reason[]).includes(decoded.reason) ? prefixed : bare;
  }

  /** For `laser`, which ignores prefixes: keeps the fault, but adds a hint if the prefix would have worked. */
  #strictly(failed: Datum): Datum {
    if (failed.decoded.ok || this.#prefix === undefined || !this.#byNaming(this.#prefix).decoded.ok) return failed;
    return failure(failed.decoded.reason, STRICT_RULE, 'stricter_rules');
  }

  #byPrefix(prefix: Naming): Datum {
    const { codec, schemaRefs, findsSchemas } = this.#rules;
    const prefixed = this.#byNaming(prefix);
    const { decoded } = prefixed;
    const isUnknown = !decoded.ok && decoded.reason === UNKNOWN_SCHEMA && decoded.cause !== 'reader_schema';
    if (!isUnknown || findsSchemas !== true || hasRegistryFor(prefix.name ?? NO_ID, this.#finder.options))
      return prefixed;
    // Without a registry, the prefix may be a coincidence, or hold the id of a JSON Schema. So try without the schema.
    const afterPrefix = codec === 'auto' && schemaRefs.length === 0 ? this.#jsonBehindPrefix() : undefined;
    const isListed = prefix.name !== undefined && prefix.name === schemaRefs[0];
    const other = afterPrefix
      ? { ...this.#asJson(afterPrefix), name: prefix.name }
      : isListed
        ? prefixed
        : this.#asBare();
    return other.decoded.ok ? other : prefixed;
  }

  #asBare(): Datum {
    const { schemaRefs, findsSchemas } = this.#rules;
    if (findsSchemas !== true) return failure(MISSING_SCHEMA);
    const found = schemaRefs.length === 1 ? this.#find(schemaRefs[0]!, 'the filter') : undefined;
    if (found === undefined || 'decoded' in found) return failure(MISSING_SCHEMA_FAULT, NO_NAME);
    return this.#decode(found, found.schema, this.#bytes, true);
  }

  #byNaming(naming: Naming): Datum {
    const name = naming.form === 'fingerprint' ? this.#fingerprinted(naming.fingerprint!) : naming.name;
    if (name === undefined) {
      const referenceLocation = this.#rules.schemaRefs.length > 0 ? 'schema_refs' : 'the request or the schema folder';
      const detail =
        naming.form === 'fingerprint'
          ? `no schema in ${referenceLocation} has the fingerprint in the prefix`
          : `${naming.location} has an id above ${SCHEMA_ID_MAX}${this.#otherIdLength()}`;
      return failure(UNKNOWN_SCHEMA, detail);
    }
    const found = this.#find(name, naming.location, naming.kind);
    return { name, ...('decoded' in found ? found : this.#afterPrefix(naming, name, found)) };
  }

  #fingerprinted(wanted: Uint8Array): number | undefined {
    const { schemaRefs } = this.#rules;
    return (schemaRefs.length > 0 ? schemaRefs : this.#finder.localIds()).find((id) => {
      const found = this.#finder.named(id);
      return typeof found !== 'number' && found.schema?.fingerprint?.().every((byte, at) => byte === wanted[at]);
    });
  }

  /** Returns the schema if the filter allows it, or else the fault. `location` says where the id was, for messages. */
  #find(name: SchemaName, referenceLocation: string, kind?: IdKind): FoundSchema<SchemaDecoder> | Datum {
    const { codec, schemaRefs } = this.#rules;
    const unknown = (cause: Cause, why: string): Datum =>
      failure(UNKNOWN_SCHEMA, `${referenceLocation} names schema ${name}, which ${why}${this.#otherIdLength()}`, cause);
    const unlisted = (): Datum => unknown('not_listed', 'is not in schema_refs');
    const isListed = (id: number | undefined): boolean => schemaRefs.some((listed) => listed === id);
    if (schemaRefs.length > 0 && typeof name === 'number' && !isListed(name)) return unlisted();
    const found = this.#finder.named(name, kind);
    if (found === SCHEMA_PENDING) return failure(SCHEMA_PENDING);
    if (typeof found === 'number') {
      if (this.#finder.isUnasked?.(name, kind) === true) return unknown('not_looked_up', NOT_LOOKED_UP);
      const { options } = this.#finder;
      if (hasRegistryFor(name, options)) return unknown('not_in_registry', "the schema registry doesn't have");
      if (options.isGlue) return unknown('not_of_glue', "can't be looked up, because the schema registry is AWS Glue");
      return unknown('no_registry', 'is not in the request or the schema folder');
    }
    if (schemaRefs.length > 0 && typeof name === 'string') {
      return isListed(found.id) ? this.#find(found.id!, referenceLocation) : unlisted();
    }
    if (found.mistake !== undefined) return failure(UNKNOWN_SCHEMA, found.mistake, found.cause);
    return codec === 'auto' || found.schema?.family === codec ? found : failure(SCHEMA_MISMATCH);
  }

  /** Hints at a wrong `schemas.id_bytes`: an 8-byte id read as 4 bytes is 0, and a 4-byte id read as 8 is huge. */
  #otherIdLength(): string {
    const prefix = this.#prefix;
    if (prefix?.form !== 'prefix' || this.#rules.findsSchemas !== true) return '';
    if (prefix.name === undefined) return '; if its id has 4 bytes, set schemas.id_bytes to 4';
    const isCut = prefix.name === 0 && this.#finder.options.idBytes === 4 && prefix.rest.length >= 4;
    return isCut ? "; if it is Apicurio's prefix with an 8-byte id, set schemas.id_bytes to 8" : '';
  }

  /** Decodes what follows the schema id: for Protobuf, the message indexes or message name, and then the data. */
  #afterPrefix(
    { form, rest, location: referenceLocation }: Naming,
    name: SchemaName,
    found: FoundSchema<SchemaDecoder>,
  ): Datum {
    const { schema } = found;
    const findsSchemas = this.#rules.findsSchemas === true;
    if (form === 'glue_zlib') return failure(MALFORMED);
    const isInHeader = form === 'confluent' || form === 'apicurio';
    if (schema?.family !== 'protobuf') {
      const isConfluent = form === 'confluent' || (form === 'prefix' && this.#finder.options.idBytes === 4);
      const decoder = isConfluent && findsSchemas ? schema?.asConfluentWrites?.() : undefined;
      return this.#decode(found, decoder ?? schema, isInHeader ? this.#bytes : rest);
    }
    const decode = (message: SchemaDecoder, after: Uint8Array) =>
      this.#decode(found, message, isInHeader ? this.#bytes : after);
    const noMessage = (which: string) => failure(UNKNOWN_SCHEMA, `schema ${name} has no readable message ${which}`);
    if (form === 'glue') {
      const index = readVarint(rest);
      if (index === undefined) return failure(MALFORMED, `byte 19: expected the message index of ${referenceLocation}`);
      const message = schema.message?.(index.value);
      return message === undefined ? noMessage(`at the index ${index.value}`) : decode(message, index.rest);
    }
    if (isInHeader && rest.length === 0) return decode(schema, rest);
    if (form === 'apicurio') {
      const message = schema.message?.(rest);
      if (message === undefined) return noMessage('with the name in the headers');
      const repeated = [rest.length + 2, 0x0a, rest.length, ...rest];
      const isRepeated = repeated[0]! < 0x80 && repeated.every((byte, at) => byte === this.#bytes[at]);
      return this.#decode(found, message, this.#bytes.subarray(isRepeated ? repeated.length : 0));
    }
    const [length = 0, tag, nameLength = 0] = rest;
    const isName = findsSchemas && tag === 0x0a && length === nameLength + 2 && length < rest.length;
    const named = isName ? schema.message?.(rest.subarray(3, 1 + length)) : undefined;
    if (named !== undefined) return decode(named, rest.subarray(1 + length));
    const read = readIndexes(rest);
    const message = read && schema.message?.(read.indexes);
    if (message !== undefined) return decode(message, read!.rest);
    const isBare = this.#setting.limits.celRules !== undefined && !isInHeader && mayLackIndexes(rest, 0, rest.length);
    if (isBare && schema.isRootUncertain !== true) return decode(schema, rest);
    const advice = isBare ? UNCERTAIN_ROOT : '';
    if (read === undefined) {
      const at = isInHeader ? '' : `byte ${this.#bytes.length - rest.length + 1}: `;
      return failure(MALFORMED, `${at}expected the message indexes of ${referenceLocation}${advice}`);
    }
    // Bytes that may be the message itself must not be quoted.
    return noMessage(isBare ? `at the record's indexes${advice}` : `at the indexes [${read.indexes.join(', ')}]`);
  }

  /** `bytes` are the end of the payload or key. For `mayHavePrefix`, see `mayRepair`. */
  #decode(
    { id, encryption }: FoundSchema<SchemaDecoder>,
    decoder: SchemaDecoder | null,
    bytes: Uint8Array,
    mayHavePrefix = false,
  ): Datum {
    if (decoder === null)
      return { ...this.#asJson(bytes), jsonSchema: { id }, encrypted: encryption?.fieldsOf(null, undefined) };
    const decoded = decoder.decode(bytes, this.#setting.limits);
    if (!decoded.ok) {
      if (decoded.position === undefined) return { decoded };
      const byte = this.#bytes.length - bytes.length + decoded.position + 1;
      return failure(decoded.reason, `byte ${byte}: ${decoded.detail}`);
    }
    if (decoded.isRepaired && this.#setting.limits.celRules === undefined)
      return failure(MALFORMED, 'it has invalid UTF-8 or zero bytes at its end, which only cel_version 2 reads');
    if (decoded.isRepaired && !mayRepair(this.#bytes, 0, this.#bytes.length, mayHavePrefix))
      return failure(MALFORMED, `byte 1: ${OTHER_FRAMING}`);
    const writer = {
      id,
      typeName: decoder.typeName?.(bytes),
      describe: decoder.describe,
      rootNames: decoder.rootNames,
      hasKnownField: decoder.hasKnownField,
      someUnknownField: decoder.someUnknownField,
    };
    return { decoded, bytes, writer, encrypted: decoder.encrypted };
  }
}

/** Reads a count and that many indexes. Each is a zigzag varint of up to five bytes, and not negative. */
function readIndexes(bytes: Uint8Array): { indexes: number[]; rest: Uint8Array } | undefined {
  // Confluent's serializers write the first message as a count of 0.
  if (bytes[0] === 0) return { indexes: [0], rest: bytes.subarray(1) };
  const numbers: number[] = [];
  let rest = bytes;
  do {
    const zigzag = readVarint(rest);
    if (zigzag === undefined || zigzag.value % 2 === 1) return undefined;
    numbers.push(zigzag.value / 2);
    if (numbers[0]! > SCHEMA_DEPTH_MAX) return undefined;
    rest = zigzag.rest;
  } while (numbers.length <= numbers[0]!);
  return { indexes: numbers.length === 1 ? [0] : numbers.slice(1), rest };
}

/** Reads an unsigned varint of up to five bytes. */
function readVarint(bytes: Uint8Array): { value: number; rest: Uint8Array } | undefined {
  const length = bytes.subarray(0, 5).findIndex((byte) => byte < 0x80) + 1;
  const value = bytes.subarray(0, length).reduceRight((sum, byte) => sum * 128 + (byte % 128), 0);
  return length === 0 ? undefined : { value, rest: bytes.subarray(length) };
}

/** Returns the first character that is not white space in JSON. `auto` skips a byte order mark too. */
function firstToken(json: Uint8Array, codec: NameRules['codec']): string {
  const bytes = json.subarray(codec === 'auto' ? pastByteOrderMark(json) : 0);
  return String.fromCharCode(bytes.find((byte) => !' \t\r\n'.includes(String.fromCharCode(byte))) ?? 0);
}

function failure(reason: Reason, detail?: string, cause?: Cause): Datum {
  return { decoded: { ok: false, reason, ...(detail === undefined ? {} : { detail, cause }) } };
}
