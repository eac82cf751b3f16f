/** The request and the reply of `POST /v1/fields` (docs/contract/logs.md §7). */
import * as Type from 'typebox';
import { READING_MEMBERS } from '../filter-options.js';
import { FAULT_SCHEMA_MEMBERS, FaultDetailSchema } from '../page.js';
import { PROGRESS_MEMBERS, RANGE_MEMBERS } from '../preview.js';
import { CLOSED, Uint53 } from '../primitives.js';

export const FieldsRequestSchema = Type.Object(
  { ...READING_MEMBERS, ...RANGE_MEMBERS },
  { ...CLOSED, $id: 'FieldsRequest' },
);
export type FieldsRequest = Type.Static<typeof FieldsRequestSchema>;

const TopValueSchema = Type.Object({
  value: Type.String({ description: 'A CEL literal, so that no digit is lost.' }),
  is_cut: Type.Optional(Type.Literal(true, { description: 'Stands for all strings that begin with `value`.' })),
  records: Uint53,
  filter: Type.String({ description: 'The CEL condition that selects these records.' }),
});
export type TopValue = Type.Static<typeof TopValueSchema>;

const DeclaredFieldSchema = Type.Object({
  path: Type.String({ description: 'As CEL.' }),
  schema_types: Type.Array(Type.String(), { description: "The types that the records' schemas allow." }),
  is_float32: Type.Optional(Type.Literal(true, { description: 'Its `double` has only 32 bits in a schema.' })),
  enum_values: Type.Optional(Type.Array(Type.String(), { description: "CEL literals, in the schema's order." })),
  has_more_enum_values: Type.Optional(Type.Literal(true)),
  default_values: Type.Optional(
    Type.Array(Type.String(), {
      description: 'CEL literals that an unset Protobuf integer, string or enum equals, such as `0` and `"ACME"`.',
    }),
  ),
});
export type DeclaredField = Type.Static<typeof DeclaredFieldSchema>;

const FieldSchema = Type.Object({
  ...DeclaredFieldSchema.properties,
  schema_types: Type.Optional(DeclaredFieldSchema.properties.schema_types),
  records: Type.Integer({ minimum: 1, description: 'The examined records that have it.' }),
  types: Type.Record(Type.String(), Uint53, { description: 'Those records by the type of their value.' }),
  top_values: Type.Array(TopValueSchema),
  is_approximate: Type.Optional(
    Type.Literal(true, { description: 'It has too many values to count all. Their `records` may be too low.' }),
  ),
});
export type Field = Type.Static<typeof FieldSchema>;

const UndecodedSchema = Type.Object(
  { reason: Type.String(), records: Uint53, detail: Type.Optional(FaultDetailSchema), ...FAULT_SCHEMA_MEMBERS },
  { description: 'Records whose payload did not decode. The detail and the schema are those of the first.' },
);

export const FieldsReplySchema = Type.Object(
  {
    ...PROGRESS_MEMBERS,
    fields: Type.Array(FieldSchema),
    declared_fields: Type.Optional(
      Type.Array(DeclaredFieldSchema, { description: 'Fields of the schemas that are not in `fields`.' }),
    ),
    undecoded: Type.Array(UndecodedSchema),
    records_with_more: Type.Integer({ minimum: 0, description: 'Records with a field that is beyond the limits.' }),
  },
  { $id: 'FieldsReply' },
);
export type FieldsReply = Type.Static<typeof FieldsReplySchema>;
