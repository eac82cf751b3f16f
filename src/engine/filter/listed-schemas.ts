/** A fixed set of schemas, for evaluators that run without a worker's cache and so without a registry. */
import type { SchemaFinder } from '../codec/schema-source.js';
import { UNKNOWN_SCHEMA } from '../../core/record/verdict.js';

/** A null in `schemas` stands for a JSON Schema. `guids` maps the GUID of a schema to its id. */
export function createSchemaFinder<Schema>(
  schemas: ReadonlyMap<number, Schema | null>,
  idBytes: 4 | 8 = 4,
  guids: ReadonlyMap<string, number> = new Map(),
): SchemaFinder<Schema> {
  const found = new Map(Array.from(schemas, ([id, schema]) => [id, { id, schema }]));
  return {
    options: { hasRegistry: false, idBytes, origin: '' },
    named: (name) => found.get(typeof name === 'number' ? name : (guids.get(name) ?? -1)) ?? UNKNOWN_SCHEMA,
    localIds: () => [...schemas.keys()],
  };
}
