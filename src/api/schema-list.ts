/**
 * The reply of `GET /v1/schemas`: the registered writer schemas, without their text.
 */
import * as Type from 'typebox';
import { SCHEMA_ID_MAX } from '../core/record/header-value.js';
import { Uint53, words } from './primitives.js';

export const SchemaListSchema = Type.Object(
  {
    schemas: Type.Array(
      Type.Object({
        id: Type.Integer({
          minimum: 0,
          maximum: SCHEMA_ID_MAX,
          description: 'The id that records carry in the header agdx.sid.',
        }),
        kind: words(['avro', 'protobuf', 'proto_text'], 'An Avro schema, a descriptor set, or .proto text.'),
        name: Type.Optional(Type.String({ description: 'The display name of an Avro schema.' })),
        message_type: Type.Optional(Type.String({ description: 'The full name of a Protobuf message.' })),
        hash: Type.String({
          pattern: '^[0-9a-f]{64}$',
          description: 'SHA-256 of the kind, the message type and the bytes. Equal schemas have equal hashes.',
        }),
        bytes: Uint53,
      }),
      { description: 'Sorted by id.' },
    ),
  },
  { $id: 'SchemaList' },
);
export type SchemaList = Type.Static<typeof SchemaListSchema>;
