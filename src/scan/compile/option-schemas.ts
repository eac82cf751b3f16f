/**
 * Checks the `schema_refs` and `reader_schema` that an entry gives next to its filter
 * (docs/contract/scan-protocol.md §3 "Nothing widens"). An unknown id refuses a scan and is a warning in `validate`, just
 * like an unknown id inside a filter (docs/contract/laser-filter.md §5).
 */
import { resolveSchema } from '../../codec/codecs.js';
import { Refusal, refuse } from '../../core/error-codes.js';
import { OPTION_FIELD, type FilterOptions, type FilterWarning } from '../../filter/dialect/compiled-filter.js';
import type { KnownSchemas } from '../../filter/dialect/known-schemas.js';
import { schemasOfIds } from '../../filter/dialect/schema-ids.js';
import { schemaIdsOf } from '../../filter/ir.js';
import type { SeenSchemas } from './schema-cache.js';

type Schemas = Pick<SeenSchemas, 'find'> & Pick<KnownSchemas, 'mayLack'>;

const READER_FIELD = `${OPTION_FIELD}reader_schema`;

/** Refusals point at the id. Warnings point at the filter as a whole. */
export function checkOptionSchemas(options: FilterOptions, known: Schemas): readonly FilterWarning[] {
  const { codec, schemaRefs, readerSchema } = options;
  const fieldOf = (index: number): string =>
    index < schemaRefs.length ? `${OPTION_FIELD}schema_refs/${index}` : READER_FIELD;
  const { warnings } = schemasOfIds([...new Set(schemaIdsOf(options))], codec, known, {
    refuse: (index, detail, more) => refuse('invalid_request', detail, { ...more, field: fieldOf(index) }),
    pointerOf: () => '',
  });
  if (readerSchema !== undefined) for (const id of schemaRefs) checkReadable(id, readerSchema, known);
  return warnings;
}

function checkReadable(writerId: number, readerId: number, known: Schemas): void {
  const writer = known.find(writerId);
  const reader = known.find(readerId);
  if (writer === undefined || reader === undefined) return;
  try {
    resolveSchema(writer.schema, reader.schema);
  } catch (thrown) {
    if (!(thrown instanceof Refusal)) throw thrown;
    const detail = `Reader schema ${readerId} can't read the records of schema ${writerId}. ${thrown.problem.detail}`;
    refuse('invalid_request', detail, { field: READER_FIELD, given: readerId });
  }
}
