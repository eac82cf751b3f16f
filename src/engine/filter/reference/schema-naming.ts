/** Parses a record's schema id or GUID for the reference evaluator (docs/contract/schema-payloads.md §1). */
import type { IdKind, SchemaName, SchemaOptions } from '../../codec/schema-source.js';
import type { NameRules } from '../../codec/walker.js';
import { type HeaderValue, SCHEMA_ID_MAX } from '../../../core/record/header-value.js';
import type { SchemaHeaders } from '../../../core/record/schema-headers.js';

/** A record's reference to its schema, from a prefix or a header. The *name* is the schema's id or GUID. */
export interface Naming {
  readonly form: 'prefix' | 'fingerprint' | 'confluent' | 'apicurio' | 'glue' | 'glue_zlib';
  /** Where the reference is, for messages: "the prefix", "the frame" or "the header …". */
  readonly location: string;
  readonly kind?: IdKind;
  /** Undefined for a fingerprint, and for an id that no schema can have. */
  readonly name: SchemaName | undefined;
  readonly fingerprint?: Uint8Array;
  /** The bytes after the name. For Apicurio's headers, the name of a Protobuf message. */
  readonly rest: Uint8Array;
}

export function namingInPrefix(bytes: Uint8Array, rules: NameRules, options: SchemaOptions): Naming | undefined {
  const { idBytes, isGlue } = options;
  const frame = isGlue === true && rules.schemaRefs.length === 0 ? namingInFrame(bytes, rules) : undefined;
  if (frame !== undefined) return frame;
  const location = 'the prefix';
  if (rules.codec !== 'protobuf' && bytes.length >= 10 && bytes[0] === 0xc3 && bytes[1] === 1) {
    return {
      form: 'fingerprint',
      location,
      name: undefined,
      fingerprint: bytes.subarray(2, 10),
      rest: bytes.subarray(10),
    };
  }
  const named = rules.findsSchemas === true ? nameIn(bytes, idBytes) : bytes[0] === 0 ? nameIn(bytes, 4) : undefined;
  return named && { form: 'prefix', location, name: named.name, rest: named.rest };
}

/** Parses AWS Glue's 18-byte prefix, even if no Glue registry is configured. */
export function namingInFrame(bytes: Uint8Array, rules: NameRules): Naming | undefined {
  if (rules.findsSchemas !== true || bytes.length < 18 || bytes[0] !== 3) return undefined;
  const form = bytes[1] === 0 ? 'glue' : bytes[1] === 5 ? 'glue_zlib' : undefined;
  return (
    form && { form, location: 'the frame', name: `glue:${guidOf(bytes.subarray(2, 18))}`, rest: bytes.subarray(18) }
  );
}

/** Parses Confluent's or Apicurio's schema header. Returns an error message if the header is malformed. */
export function namingInHeaders(
  headers: ReadonlyMap<string, HeaderValue>,
  keys: SchemaHeaders<string>,
): Naming | string | undefined {
  const bytesOf = (key: string): Uint8Array | undefined => {
    const header = headers.get(key);
    if (header?.kind === 'string') return new TextEncoder().encode(header.value);
    return header?.kind === 'raw' ? header.value : undefined;
  };
  const key = [keys.confluent, keys.globalId, keys.contentId].find((one) => bytesOf(one) !== undefined);
  if (key === undefined) return undefined;
  const value = bytesOf(key)!;
  const location = `the header ${key}`;
  if (key === keys.confluent) {
    const named = nameIn(value, 4);
    return named ? { form: 'confluent', location, ...named } : `${location} must be 00 and an id, or 01 and a GUID`;
  }
  if (value.length !== 8) return `${location} must have 8 bytes`;
  const kind = key === keys.globalId ? 'globalId' : 'contentId';
  return { form: 'apicurio', location, kind, name: idOf(value), rest: bytesOf(keys.messageType) ?? new Uint8Array(0) };
}

function nameIn(bytes: Uint8Array, idBytes: number): Pick<Naming, 'name' | 'rest'> | undefined {
  const end = 1 + (bytes[0] === 0 ? idBytes : 16);
  if (bytes.length < end || bytes[0]! > 1) return undefined;
  const name = bytes[0] === 0 ? idOf(bytes.subarray(1, end)) : guidOf(bytes.subarray(1, end));
  return { name, rest: bytes.subarray(end) };
}

function idOf(bytes: Uint8Array): number | undefined {
  const id = bytes.reduce((sum, byte) => sum * 256 + byte, 0);
  return id > SCHEMA_ID_MAX ? undefined : id;
}

function guidOf(bytes: Uint8Array): string {
  const hex = (start: number, end: number): string => Buffer.from(bytes.subarray(start, end)).toString('hex');
  return [hex(0, 4), hex(4, 6), hex(6, 8), hex(8, 10), hex(10, 16)].join('-');
}
