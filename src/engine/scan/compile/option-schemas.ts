/**
 * Checks the `schema_refs` and `reader_schema` that an entry gives next to its filter
 * (docs/contract/scan-protocol.md §3 "Nothing widens"). An unknown id refuses a scan and is a warning in `validate`,
 * just like an unknown id inside a filter (docs/contract/codecs.md §2).
 */
import { resolveSchema } from '../../codec/codecs.js';
import { needsSchema } from '../../../core/codecs.js';
import { Refusal, refuse } from '../../../core/error-codes.js';
import { OPTION_FIELD, type FilterOptions, type FilterWarning } from '../../filter/dialect/compiled-filter.js';
import type { KnownSchemas } from '../../filter/dialect/known-schemas.js';
import { resolveSchemaIds } from '../../filter/dialect/schema-ids.js';
import { schemaIdsOf } from '../../filter/ir.js';
import type { SeenSchemas } from './schema-cache.js';

type Schemas = Pick<SeenSchemas, 'find' | 'fetched' | 'options' | 'localIds'> & Pick<KnownSchemas, 'mayLack'>;

const READER_FIELD = `${OPTION_FIELD}reader_schema`;

/** Refusals point at the id. Warnings point at the filter as a whole. */
export function checkOptionSchemas(options: FilterOptions, known: Schemas): readonly FilterWarning[] {
  const { codec, schemaRefs, readerSchema } = options;
  if (needsSchema(codec) && schemaRefs.length === 0 && !known.mayLack) checkAnySchema(codec, known);
  // A schema from the registry that has no compiled form is a JSON Schema.
  const isJson = (id: number): boolean => known.fetched.has(id) && known.find(id) === undefined;
  const fieldOf = (id: number): string =>
    schemaRefs.includes(id) ? `${OPTION_FIELD}schema_refs/${schemaRefs.indexOf(id)}` : READER_FIELD;
  const json = schemaIdsOf(options).find((id) => isJson(id) && (codec !== 'auto' || id === readerSchema));
  if (json !== undefined) {
    const remedy = json === readerSchema ? 'A reader schema must be an Avro schema' : 'The codec auto of cel reads it';
    refuse('invalid_request', `Schema ${json} is a JSON Schema. ${remedy}.`, { field: fieldOf(json), given: json });
  }
  const ids = [...new Set(schemaIdsOf(options))].filter((id) => !isJson(id));
  const { warnings } = resolveSchemaIds(ids, codec, known, {
    refuse: (index, detail, more) => refuse('invalid_request', detail, { ...more, field: fieldOf(ids[index]!) }),
    pointerOf: () => '',
  });
  const reader = readerSchema === undefined ? undefined : known.find(readerSchema);
  if (reader !== undefined && reader.family !== 'avro' && schemaRefs.length === 0) {
    refuse('invalid_request', 'A reader schema must be an Avro schema.', { field: READER_FIELD });
  }
  if (readerSchema !== undefined) for (const id of schemaRefs) checkReadable(id, readerSchema, known);
  return warnings;
}

function checkAnySchema(codec: string, known: Schemas): void {
  if (known.options.hasRegistry || known.localIds().length > 0) return;
  refuse(
    'invalid_request',
    `Codec \`${codec}\` needs schemas, but there are none. A service takes them from schemas.registry_url, schemas.folder or the request's \`schemas\`. For one of [registries], give its name as \`registry\` or --schema-registry. A command such as winnow grep needs --schema-registry URL or --schemas FOLDER.`,
    { field: `${OPTION_FIELD}schema_refs` },
  );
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
