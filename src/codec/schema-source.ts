/**
 * A writer schema before it is compiled (`schemas` in docs/contract/scan-protocol.md §1), and the hash that identifies
 * it. These are plain data, because they are sent from the main thread to the workers.
 */
import { bytesDigest } from '../core/digest.js';

/** A schema that another one uses: an Avro type, or a `.proto` file under the name by which it is imported. */
export interface SchemaReference {
  readonly name: string;
  readonly text: string;
}

/**
 * Requests bring descriptor sets, never `proto_text`. Only a schema registry gives `references`, each after those that it
 * uses, and an empty `messageType`, which means the file's first message.
 */
export type SchemaSource =
  | { readonly kind: 'avro'; readonly schema: string; readonly references?: readonly SchemaReference[] }
  | { readonly kind: 'protobuf'; readonly descriptorSet: Uint8Array; readonly messageType: string }
  | {
      readonly kind: 'proto_text';
      readonly text: string;
      readonly messageType: string;
      readonly references?: readonly SchemaReference[];
    };

/** A schema under the id that records carry in `agdx.sid` (u32). */
export interface IdentifiedSchema {
  readonly id: number;
  /** {@link schemaHash} of `source`. */
  readonly hash: string;
  readonly source: SchemaSource;
}

/**
 * Returns the SHA-256 of a schema's kind, message name, references and bytes, in lower-case hex. A leading dot in the
 * name makes no difference.
 */
export function schemaHash(source: SchemaSource): string {
  const messageType = source.kind === 'avro' ? '' : source.messageType.replace(/^\./, '');
  const references = source.kind === 'protobuf' ? [] : (source.references ?? []);
  const used = references.map(({ name, text }) => JSON.stringify([name, text]));
  const texts = [source.kind, messageType, ...used].map((text) => Buffer.from(`${text}\0`, 'utf8'));
  return bytesDigest('winnow.writer-schema', [...texts, schemaBytes(source)]);
}

/** Returns the bytes that count against the size limits. */
export function schemaBytes(source: SchemaSource): Uint8Array {
  switch (source.kind) {
    case 'avro':
      return Buffer.from(source.schema, 'utf8');
    case 'protobuf':
      return source.descriptorSet;
    case 'proto_text':
      return Buffer.from(source.text, 'utf8');
  }
}
