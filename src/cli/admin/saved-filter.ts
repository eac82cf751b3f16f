/**
 * Finds saved filters by name or id, lists them, and reads a filter file so that it can be saved.
 */
import type { Command } from 'commander';
import type { FilterDefinition, FilterObject, Revision } from '../../client/change.js';
import type { FilterListOptions, ListOptions, SavedFilters } from '../../client/filters.js';
import { LIST_PAGE_MAX } from '../../core/limits/catalog-limits.js';
import { refuse } from '../../core/error-codes.js';
import type { SchemaInput } from '../../api/scan-request.js';
import { checkOptions } from '../check/check-first.js';
import { countOf } from '../command-output.js';
import {
  type FilterArguments,
  filterOf,
  type ExistingFilterText,
  jsonSchemaOptions,
  sentFilterOptions,
} from '../filter-options.js';
import { schemasOf } from '../schemas-option.js';
import { jsonSchemasIn } from './json-schemas.js';

/** Adds the options of a command that saves a filter. */
export function definitionOptions(command: Command): Command {
  return checkOptions(jsonSchemaOptions(sentFilterOptions(command)));
}

/** Reads the filter of `--where` or in `file` for saving. `--schema-registry` may name a service's broker or store. */
export function definitionOf(
  file: string | undefined,
  options: FilterArguments,
  present?: ExistingFilterText,
): FilterDefinition {
  const { filter_text: filter, ...filterOptions } = filterOf(file, options, present);
  const { schemaRegistry: registry = '', ...others } = options;
  const isName = /^[\w.-]+$/.test(registry);
  const schemas = sentSchemasOf(isName ? others : options);
  return {
    ...filterOptions,
    ...(isName && { registry }),
    ...jsonSchemasIn(filterOptions),
    filter,
    ...(schemas.length === 0 ? {} : { schemas }),
  };
}

/** Reads the schemas of `--schemas` in the form that a request carries. */
export function sentSchemasOf(options: FilterArguments): SchemaInput[] {
  if (options.schemaRegistry !== undefined)
    refuse(
      'invalid_request',
      'A service uses its own setting schemas.registry_url. Leave out --schema-registry here, and give it to winnow serve.',
    );
  if (options.schemaIdBytes !== undefined)
    refuse('invalid_request', 'A service uses its own setting schemas.id_bytes. Leave out --schema-id-bytes.');
  return schemasOf(options).map(({ id, source, file: name }): SchemaInput => {
    switch (source.kind) {
      case 'avro':
        return { id, source };
      case 'protobuf': {
        const { descriptorSet: descriptor_set, messageType: message_type } = source;
        return { id, source: { kind: 'protobuf', descriptor_set, message_type } };
      }
      case 'proto_text':
        return refuse(
          'unsupported',
          `${name}: Protobuf schemas can be sent to a service only as descriptor sets (.desc). Make one with protoc --include_imports --descriptor_set_out. Or start the service with WINNOW_SCHEMAS_FOLDER set to this folder, and leave out --schemas.`,
        );
    }
  });
}

/** Resolves a filter's name or id to its id. Text that has only digits counts as an id. */
export async function filterIdOf(filters: SavedFilters, text: string): Promise<number> {
  if (/^\d+$/.test(text)) return countOf(text, 'A filter');
  for await (const { id, name } of everyFilter(filters, { name_contains: text })) if (name === text) return id;
  return refuse(
    'not_found',
    `No filter is called ${JSON.stringify(text)}. List the saved filters with: winnow filter list`,
  );
}

/** Filters, newest first, through all pages of the list. */
export function everyFilter(filters: SavedFilters, wanted: FilterListOptions): AsyncGenerator<FilterObject> {
  return everyPage(
    (page) => filters.list({ ...wanted, ...page }),
    ({ id }) => id,
  );
}

/** Revisions of a filter, newest first, through all pages of the list. */
export function everyRevision(filters: SavedFilters, filterId: number): AsyncGenerator<Revision> {
  return everyPage(
    (page) => filters.revisions(filterId, page),
    ({ revision }) => revision,
  );
}

async function* everyPage<T>(
  list: (page: ListOptions) => Promise<readonly T[]>,
  idOf: (item: T) => number,
): AsyncGenerator<T, void, void> {
  let page = await list({ page_size: LIST_PAGE_MAX });
  for (;;) {
    yield* page;
    if (page.length < LIST_PAGE_MAX) return;
    page = await list({ page_size: LIST_PAGE_MAX, before_id: idOf(page.at(-1)!) });
  }
}
