/**
 * Describes a registered schema for `GET /v1/schemas`. The schema's text is never included.
 */
import type { SchemaList } from '../../api/schema-list.js';
import type { RegisteredSchema } from './schema-folder.js';

/** The entry of one schema. */
export function listedSchema({ id, source, name, hash, bytes }: RegisteredSchema): SchemaList['schemas'][number] {
  return {
    id,
    kind: source.kind,
    ...(name === undefined ? {} : { name }),
    ...(source.kind === 'avro' ? {} : { message_type: source.messageType }),
    hash,
    bytes,
  };
}
