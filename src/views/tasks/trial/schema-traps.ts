/**
 * Runs the checks of `hash-traps.ts` (hashes that no join matches, fields that no longer decrypt) on a topic's latest
 * schema, which also describes future records.
 */
import { compileSchema, type WriterSchema } from '../../../engine/codec/codecs.js';
import { SchemaEncryption } from '../../../engine/codec/encrypted-fields.js';
import type { ProtobufMessage } from '../../../engine/codec/protobuf/message.js';
import type { RegistrySchema } from '../../../engine/codec/schema-source.js';
import type { Finding } from '../../../api/filter-request.js';
import { mistake } from '../../../api/findings.js';
import { type RecordPath, rulesOf } from '../../../engine/scan/plan/field-lists.js';
import type { Field } from './field-tree.js';
import { type HashTraps, noteEmptied, noteHashed } from './hash-traps.js';

const ENCRYPTED_WHOLE =
  "A rule of the latest schema encrypts the whole payload, so its fields can't be hidden or hashed, and no such " +
  'record is delivered. List only the key and headers, and with `keep` also `payload`.';

/** `fields` are those of the schema. */
export function noteSchemaTraps(traps: HashTraps, schema: RegistrySchema, fields: readonly Field[]): void {
  const { source, encryption } = schema;
  const payload =
    encryption &&
    new SchemaEncryption(encryption).fieldsOf(source && shownIn(fields, compileSchema(source)), undefined);
  noteHashed(traps, fields, { payload });
  noteEmptied(traps, fields, { payload });
}

export function encryptedPayloadFindings(schema: RegistrySchema | undefined, paths: readonly RecordPath[]): Finding[] {
  if (schema?.encryption?.isWhole !== true || rulesOf(paths).payload.action === 'keep') return [];
  return [mistake('not_rewritable', ENCRYPTED_WHOLE)];
}

/** A Protobuf file has several messages. This returns the one that the fields are of. */
function shownIn(fields: readonly Field[], schema: WriterSchema): WriterSchema {
  if (schema.family === 'avro') return schema;
  const shown = fields.find(({ part }) => part === 'payload')?.contents[0]?.identity as ProtobufMessage | undefined;
  return schema.messages.find((message) => message.schema?.root.name === shown?.name)?.schema ?? schema;
}
