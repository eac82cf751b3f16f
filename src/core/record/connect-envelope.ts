/**
 * Collapses the `schema` of Kafka Connect's JSON envelope, `{"schema": …, "payload": …}`, for display.
 *
 * Invariant: only a `schema` with `type` and `optional`, as the converter writes it, is collapsed. Others may be data.
 */
import { childOf, childrenOf, type Json, jsonOf } from '../json/json-levels.js';

/** A quick test, so that other records needn't be parsed. */
const ENVELOPE_START = /^\{\s*"(schema|payload)"/;

const SCHEMA_PATH = /^(record\.key\.)?schema(?=[.[])/;

/** Returns the data of an envelope. Undefined for any other value, and for one that is cut off before its data. */
export function envelopeData(value: Json): Json | undefined {
  if (!ENVELOPE_START.test(value.text)) return undefined;
  const [first, second, third] = childrenOf(value);
  if (second === undefined || third !== undefined) return undefined;
  const { schema, payload } = Object.fromEntries([first!, second]);
  return schema && childOf(schema, 'type') && childOf(schema, 'optional') && payload;
}

/** Writes an envelope as `{"schema":…,"payload":DATA}`, which still shows the data's path. Other JSON stays as it is. */
export function withFoldedSchema(text: string): string {
  const data = envelopeData(jsonOf(text));
  return data === undefined ? text : `{"schema":…,"payload":${data.text}${data.isCut ? '' : '}'}`;
}

/** Leaves out the fields inside `schema`, if in every sampled record that member is a Kafka Connect schema. */
export function withoutSchemaFields<Field extends { readonly path: string; readonly records?: number }>(
  fields: readonly Field[],
): Field[] {
  const counts = new Map(fields.map(({ path, records }) => [path, records]));
  const isConnects = (schema: string): boolean =>
    counts.has(schema === 'schema' ? 'payload.payload' : 'record.key.payload') &&
    ['type', 'optional'].every((name) => counts.get(`${schema}.${name}`) === counts.get(schema));
  return fields.filter(({ path }) => {
    const schema = SCHEMA_PATH.exec(path)?.[0];
    return schema === undefined || !isConnects(schema);
  });
}
