/**
 * Resolves the writer schema ids that a filter refers to (docs/contract/codecs.md §2).
 *
 * An unknown id is refused if the filter is going to read records, and is a warning if it is only being validated. A
 * schema of another codec is always a warning.
 */
import type { CodecName } from '../../../core/codecs.js';
import type { ProblemExtras } from '../../../core/text-place.js';
import type { FilterWarning } from './compiled-filter.js';
import type { KnownSchema, KnownSchemas } from './known-schemas.js';

/** Locates an id in the request, given its index in the list of ids. */
export interface SchemaIdLocations {
  refuse(index: number, detail: string, more: ProblemExtras): never;
  pointerOf(index: number): string;
}

/** A schema and its id. */
export interface NamedSchema {
  readonly id: number;
  readonly schema: KnownSchema;
}

/** Returns the schemas in `ids` that belong to the filter's codec, and warnings about the other ids. */
export function resolveSchemaIds(
  ids: readonly number[],
  codec: CodecName,
  known: KnownSchemas,
  locations: SchemaIdLocations,
): { readonly schemas: readonly NamedSchema[]; readonly warnings: readonly FilterWarning[] } {
  const schemas: NamedSchema[] = [];
  const warnings: FilterWarning[] = [];
  for (const [index, id] of ids.entries()) {
    const schema = known.find(id);
    if (schema === undefined) {
      const detail = `There is no schema with the id ${id}. Give a schema folder or registry that has it, or send it with the request.`;
      if (!known.mayLack) locations.refuse(index, detail, { given: id });
      const hint = `${detail} Without it, a scan refuses this filter.`;
      warnings.push({ pointer: locations.pointerOf(index), reason: 'unknown_schema', hint });
    } else if (schema.family === codec || codec === 'auto') {
      schemas.push({ id, schema });
    } else {
      const hint = `Schema ${id} is for \`${schema.family}\`, but the filter reads \`${codec}\`, so its records count as foreign.`;
      warnings.push({ pointer: locations.pointerOf(index), reason: 'schema_of_other_codec', hint });
    }
  }
  return { schemas, warnings };
}
