/**
 * Checks the `schema_refs` that an entry gives next to its filter (docs/contract/scan-protocol.md §3 "Nothing widens").
 * An unknown id refuses a scan and is a warning in `validate`, just like an unknown id inside a filter
 * (docs/contract/laser-filter.md §5).
 */
import { refuse } from '../core/error-codes.js';
import type { BesideFilter, FilterWarning } from '../filter/dialect/compiled-filter.js';
import type { KnownSchemas } from '../filter/dialect/known-schemas.js';
import { schemasOfIds } from '../filter/dialect/schema-ids.js';

/** Checks the ids. `field` points at `schema_refs` in the request. Warnings point at the filter as a whole. */
export function checkBesideSchemas(
  { codec, schemaRefs }: BesideFilter,
  known: KnownSchemas,
  field: string,
): readonly FilterWarning[] {
  const { warnings } = schemasOfIds(schemaRefs, codec, known, {
    refuse: (index, detail, more) => refuse('invalid_request', detail, { ...more, field: `${field}/${index}` }),
    pointerOf: () => '',
  });
  return warnings;
}
