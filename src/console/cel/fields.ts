/** What a sample and the schemas of its records tell of the fields that a filter can test. */
import type { Field, FieldsReply } from '../../client/client.js';

/** A field that only a schema has lacks the sample's counts. */
export type KnownField = Pick<Field, 'path'> & Partial<Field>;

export function fieldsOf(sample: FieldsReply | undefined): KnownField[] {
  return [...(sample?.fields ?? []), ...(sample?.declared_fields ?? [])];
}

/** The most frequent first, then those that only the schema allows. */
export function typesOf(field: KnownField | undefined): string[] {
  const seen = Object.entries(field?.types ?? {}).toSorted(([, a], [, b]) => b - a);
  const types = [...seen.map(([type]) => type), ...(field?.schema_types ?? [])];
  return [...new Set(types.map((type) => (type === 'string' && field?.enum_values ? 'enum' : type)))];
}
