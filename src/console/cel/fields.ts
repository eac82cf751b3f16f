/** The fields that a filter can test, as known from a sample of records and from their schemas. */
import type { Field, FieldsReply } from '../../client/client.js';

/** A field that only a schema has lacks the sample's counts. */
export type KnownField = Pick<Field, 'path'> & Partial<Field>;

export function fieldsOf(sample: FieldsReply | undefined): KnownField[] {
  return [...(sample?.fields ?? []), ...(sample?.declared_fields ?? [])];
}

/** Returns a field's types: those seen in the sample, most frequent first, then those that only the schema has. */
export function typesOf(field: KnownField | undefined): string[] {
  const seen = Object.entries(field?.types ?? {}).toSorted(([, a], [, b]) => b - a);
  const types = [...seen.map(([type]) => type), ...(field?.schema_types ?? [])];
  return [...new Set(types.map((type) => (type === 'string' && field?.enum_values ? 'enum' : type)))];
}
