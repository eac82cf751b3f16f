/**
 * Reads the prefix with which a payload names its schema, without allocating (docs/contract/schema-payloads.md).
 *
 *     Avro       00 id(4)                    or  c3 01 fingerprint(8)
 *     Protobuf   00 id(4) count index…       zigzag varints; a count of 0 stands for the one index 0
 */
import { SCHEMA_DEPTH_MAX } from '../core/limits/limits.js';
import { MALFORMED, MISSING_SCHEMA, type Reason, SCHEMA_MISMATCH, UNKNOWN_SCHEMA } from '../core/record/verdict.js';
import { fingerprintOf } from './avro/fingerprint.js';
import type { AvroSchema } from './avro/schema.js';
import type { IndexedMessage, ProtobufSchema } from './protobuf/message.js';
import type { SchemaFamily } from './value.js';
import type { PrefixReader } from './walker.js';

type Schema = AvroSchema | ProtobufSchema;

const REGISTRY_BYTES = 5;
const SINGLE_OBJECT_BYTES = 10;
const VARINT_BYTES_MAX = 5;

/** Returns the id in what looks like a registry's prefix. It is for messages, and allocates. */
export function registryIdOf(payload: Uint8Array): number | undefined {
  if (payload.length < REGISTRY_BYTES || payload[0] !== 0) return undefined;
  return new DataView(payload.buffer, payload.byteOffset).getUint32(1);
}

export class SchemaPrefix implements PrefixReader<Schema> {
  datumStart = 0;
  private readonly codec: SchemaFamily;
  private readonly schemas: ReadonlyMap<number, Schema>;
  /** Computed for the first single-object prefix. */
  private fingerprints: readonly { readonly bytes: Uint8Array; readonly schema: Schema }[] | undefined;

  constructor(codec: SchemaFamily, schemas: ReadonlyMap<number, Schema>) {
    this.codec = codec;
    this.schemas = schemas;
  }

  read(bytes: Uint8Array, start: number, end: number): Schema | Reason {
    if (end - start >= REGISTRY_BYTES && bytes[start] === 0) return this.byId(bytes, start + 1, end);
    const isSingleObject = end - start >= SINGLE_OBJECT_BYTES && bytes[start] === 0xc3 && bytes[start + 1] === 1;
    return isSingleObject && this.codec === 'avro' ? this.byFingerprint(bytes, start + 2) : MISSING_SCHEMA;
  }

  private byId(bytes: Uint8Array, at: number, end: number): Schema | Reason {
    const id = ((bytes[at]! << 24) | (bytes[at + 1]! << 16) | (bytes[at + 2]! << 8) | bytes[at + 3]!) >>> 0;
    const schema = this.schemas.get(id);
    if (schema === undefined) return UNKNOWN_SCHEMA;
    if (schema.family !== this.codec) return SCHEMA_MISMATCH;
    this.datumStart = at + 4;
    return schema.family === 'avro' ? schema : this.byIndexes(schema, bytes, end);
  }

  private byIndexes(schema: ProtobufSchema, bytes: Uint8Array, end: number): Schema | Reason {
    const count = this.varint(bytes, end);
    if (count < 0 || count > SCHEMA_DEPTH_MAX) return MALFORMED;
    let message: IndexedMessage | undefined = schema.messages[0];
    for (let level = 0; level < count; level++) {
      const index = this.varint(bytes, end);
      if (index < 0) return MALFORMED;
      message = level === 0 ? schema.messages[index] : message?.nested[index];
    }
    return message?.schema ?? UNKNOWN_SCHEMA;
  }

  /** Reads the varint at `datumStart` and steps over it. Returns −1 if it is cut off, too long or negative. */
  private varint(bytes: Uint8Array, end: number): number {
    let zigzag = 0;
    for (let index = 0; index < VARINT_BYTES_MAX && this.datumStart < end; index++) {
      const byte = bytes[this.datumStart++]!;
      zigzag += (byte & 0x7f) * (1 << (7 * index));
      if (byte < 0x80) return zigzag % 2 === 0 ? zigzag / 2 : -1;
    }
    return -1;
  }

  private byFingerprint(bytes: Uint8Array, at: number): Schema | Reason {
    this.fingerprints ??= [...this.schemas.values()].flatMap((schema) =>
      schema.family === 'avro' ? [{ bytes: fingerprintOf(schema), schema }] : [],
    );
    this.datumStart = at + 8;
    for (let index = 0; index < this.fingerprints.length; index++) {
      const known = this.fingerprints[index]!;
      let same = 0;
      while (same < 8 && known.bytes[same] === bytes[at + same]) same++;
      if (same === 8) return known.schema;
    }
    return UNKNOWN_SCHEMA;
  }
}
