/** Records as Kafka Connect's `JsonConverter` writes them with `schemas.enable`. */

const struct = (fields: readonly object[], field?: string): object => ({
  type: 'struct',
  fields,
  optional: false,
  field,
});
const ID = { type: 'int32', optional: false, field: 'id' };
const ROW = [
  ID,
  { type: 'string', optional: true, field: 'region' },
  { type: 'string', optional: true, field: 'email' },
];
const EVENT = struct([struct(ROW, 'before'), struct(ROW, 'after'), { type: 'string', optional: false, field: 'op' }]);

export function connectKey(id: number): string {
  return JSON.stringify({ schema: struct([ID]), payload: { id } });
}

/** Debezium's event for a new row. */
export function connectInsert(id: number, region: string): string {
  const after = { id, region, email: `user${id}@example.com` };
  return JSON.stringify({ schema: EVENT, payload: { before: null, after, op: 'c' } });
}
