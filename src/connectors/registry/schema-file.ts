/**
 * Parses and builds file names in the schema registry: `ID[.NAME].avsc`, `ID.MESSAGE.TYPE.desc` (a FileDescriptorSet)
 * and `ID.MESSAGE.TYPE.proto`. The name determines the id and the kind, so neither is guessed from the content.
 */
import type { SchemaSource } from '../../engine/codec/schema-source.js';
import { refuse } from '../../core/error-codes.js';
import { SCHEMA_ID_MAX } from '../../core/record/header-value.js';

/** A parsed file name. */
export type SchemaFileName = { readonly id: number } & (
  | { readonly kind: 'avro'; readonly name?: string }
  | { readonly kind: 'protobuf' | 'proto_text'; readonly messageType: string }
);

/** The kind of schema for each file extension. */
const KINDS: Readonly<Record<string, SchemaSource['kind']>> = {
  avsc: 'avro',
  desc: 'protobuf',
  proto: 'proto_text',
};

const FORMS = 'ID.avsc, ID.NAME.avsc, ID.MESSAGE.TYPE.desc or ID.MESSAGE.TYPE.proto';
const NAME_PATTERN = /^[A-Za-z0-9_-]+(?:\.[A-Za-z0-9_-]+)*$/;
const MESSAGE_PATTERN = /^[A-Za-z_][A-Za-z0-9_]*(?:\.[A-Za-z_][A-Za-z0-9_]*)*$/;

/** True if `text` is a valid NAME in `ID.NAME.avsc`. */
export function isSchemaName(text: string): boolean {
  return NAME_PATTERN.test(text);
}

/** Parses a file name. Throws `invalid_request` if it has none of the forms above. */
export function readSchemaFileName(file: string): SchemaFileName {
  const parts = /^(0|[1-9][0-9]{0,9})(?:\.(.+))?\.([a-z]+)$/.exec(file);
  const kind = KINDS[parts?.[3] ?? ''];
  if (parts === null || kind === undefined)
    refuse('invalid_request', `${file} is not a valid name for a schema file. Remove the file, or name it ${FORMS}.`);
  const id = Number(parts[1]);
  if (id > SCHEMA_ID_MAX) {
    refuse('invalid_request', `${file}: the schema id must be at most ${SCHEMA_ID_MAX}.`, {
      limit: SCHEMA_ID_MAX,
      given: id,
    });
  }
  const inner = parts[2];
  if (kind === 'avro') {
    if (inner !== undefined && !isSchemaName(inner)) {
      refuse('invalid_request', `${file}: the name may only contain letters, digits, "_", "-" and single dots.`);
    }
    return { id, kind, ...(inner === undefined ? {} : { name: inner }) };
  }
  if (inner === undefined || !MESSAGE_PATTERN.test(inner)) {
    refuse(
      'invalid_request',
      `${file}: put the full name of a message between the id and the extension, as in 7.shop.Order.proto.`,
    );
  }
  return { id, kind, messageType: inner };
}

/** Returns the file name for a schema. Throws `invalid_request` for an invalid message type. */
export function schemaFileName(id: number, source: SchemaSource, name?: string): string {
  if (source.kind === 'avro') return name === undefined ? `${id}.avsc` : `${id}.${name}.avsc`;
  const messageType = source.messageType.replace(/^\./, '');
  if (!MESSAGE_PATTERN.test(messageType)) {
    refuse(
      'invalid_request',
      `${JSON.stringify(messageType.slice(0, 64))} is not the full name of a message, such as shop.Order.`,
    );
  }
  return `${id}.${messageType}.${source.kind === 'protobuf' ? 'desc' : 'proto'}`;
}

/** Returns the kind of schema for a file's extension, or undefined for an unknown extension. */
export function kindOfFile(file: string): SchemaSource['kind'] | undefined {
  return KINDS[/\.([a-z]+)$/.exec(file)?.[1] ?? ''];
}
