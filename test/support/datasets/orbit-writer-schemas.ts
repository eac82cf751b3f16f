/** Compiles the schemas of `orbit` for the engine. */
import { compileSchema, type WriterSchema } from '../../../src/engine/codec/codecs.js';
import { ORBIT_SCHEMAS } from './orbit-schemas.js';
import type { AnyFilter } from './other-languages.js';

/** The writer schemas of `orbit` that filters refer to, compiled, by id. */
export function orbitSchemasOf(filters: readonly AnyFilter[]): ReadonlyMap<number, WriterSchema> {
  const ids = new Set(filters.flatMap((filter) => ('schema_refs' in filter ? filter.schema_refs : [])));
  const referred = ORBIT_SCHEMAS.filter(({ id }) => ids.has(id));
  return new Map(referred.map(({ id, source }) => [id, compileSchema(source())]));
}
