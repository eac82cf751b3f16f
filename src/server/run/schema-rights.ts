/**
 * Restricts a caller to the schemas of its own topics (docs/operating/access-control.md "Schemas").
 *
 * A caller can refer to a schema in two ways: in a filter that it sends, and in records that it sends. The runner calls
 * this file for both. Stored records and saved filters may refer to any schema.
 *
 * Invariant: the reply to a request that refers to another topic's schema reveals nothing about that schema's content.
 */
import { refuse } from '../../core/error-codes.js';
import { namedSchemaIds } from '../../engine/scan/plan/plan-filter.js';
import type { FilterSpec, SchemaSpec } from '../../engine/scan/plan/spec.js';
import type { OwnSchemas, WaitLimits } from './fetched-schemas.js';
import type { Registry } from './registries.js';
import type { Rights } from './run-request.js';

const CLOSED_REGISTRY =
  'Your API key or token may not name schemas of this schema registry. Leave the id out, set `registry` to your own ' +
  'broker or store, or ask for the role searcher:STREAM/TOPIC@NAME with the name of this one.';

interface Naming {
  readonly filters: readonly FilterSpec[];
  /** The schemas that were sent in the request. */
  readonly schemas: readonly SchemaSpec[];
  /** True if the caller supplied the data. False if the workers read only stored records. */
  readonly isAllSent: boolean;
}

/**
 * Throws `forbidden` if a filter sent by the caller lists a schema that the caller may not use. Returns the schemas
 * with which workers may decode the data that the caller sent, or undefined if there is no restriction.
 */
export async function checkNamedSchemas(
  { filters, schemas, isAllSent }: Naming,
  rights: Rights | undefined,
  registry: Registry,
  patience: WaitLimits,
): Promise<OwnSchemas | undefined> {
  if (rights === undefined) return undefined;
  const brought = new Set(schemas.map(({ id }) => id));
  const listedBy = (some: readonly FilterSpec[]): number[] =>
    some.flatMap(namedSchemaIds).filter((id) => !brought.has(id));
  const ids = new Set(listedBy(filters.filter(({ resolved }) => resolved === undefined)));
  if (ids.size === 0 && !isAllSent) return undefined;
  const own = await rights.ownSchemas(registry);
  if (own === undefined) return undefined;
  for (const id of ids) {
    if (own.folderIds.includes(id)) continue;
    if (!rights.mayUseRegistry(registry)) refuse('forbidden', CLOSED_REGISTRY, { given: id });
    const isInFolder = own.folder.schemas.some((schema) => schema.id === id);
    if (!isInFolder && (await (registry.fetched?.isOwn(id, own.owns, patience) ?? own.owns([])))) continue;
    refuse(
      'forbidden',
      `Your API key or token may name only the schemas of its own topics, and ${id} is none of them. Leave the id ` +
        'out, or register that schema under the subject TOPIC-value of your topic or view.',
      { given: id },
    );
  }
  return isAllSent ? { ...own, folderIds: [...new Set([...own.folderIds, ...listedBy(filters)])] } : undefined;
}
