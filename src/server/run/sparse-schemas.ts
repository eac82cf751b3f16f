/**
 * Isolates schema errors in a sparse scan, which runs many filters ("entries") at once. Each entry may belong to a
 * different subscriber, so an entry's schemas must neither choose the scan's schema registry nor fail the whole
 * request.
 */
import { type Problem, Refusal, refuse } from '../../core/error-codes.js';
import { SCHEMAS_PER_SCAN_MAX } from '../../core/limits/limits.js';
import { withRefusedEntries } from '../../engine/scan/plan/plan-entries.js';
import { namedSchemaIds, namedSchemaStream } from '../../engine/scan/plan/plan-filter.js';
import type { FilterEntrySpec, ScanSpec } from '../../engine/scan/plan/spec.js';
import type { FetchedSchemas, WaitLimits } from './fetched-schemas.js';
import type { Registry } from './registries.js';

export const OTHER_REGISTRY =
  "The filter's `schema_stream` has another schema registry than this scan. Send the filter in another scan, and name " +
  'that broker or store in `registry`.';

/**
 * Refuses the entries whose `schema_stream` leads to another registry than the request's own. `registryFor` returns the
 * registry that the request would have with only this entry.
 */
export function refuseOtherRegistries(
  spec: ScanSpec,
  registry: Registry,
  registryFor: (entry: FilterEntrySpec) => Registry,
): ScanSpec {
  const refusals = new Map<number, Problem>();
  spec.filters.forEach((entry, index) => {
    if (namedSchemaStream(entry) === undefined) return;
    try {
      if (registryFor(entry) !== registry) refuse('invalid_request', OTHER_REGISTRY);
    } catch (thrown) {
      refusals.set(index, problemOfEntry(thrown, entry));
    }
  });
  return withRefusedEntries(spec, refusals);
}

/** Fetches the schemas that the entries list, in the request's order. Refuses each entry whose schemas can't be used. */
export async function fetchSchemasByEntry(
  spec: ScanSpec,
  fetched: FetchedSchemas,
  patience: WaitLimits,
): Promise<ScanSpec> {
  const refusals = new Map<number, Problem>();
  // Unknown ids count too, because each costs a request to the registry.
  const askedIds = new Set<number>();
  let schemas = await fetched.trustedSchemas(spec, spec.filters, patience);
  for (let index = 0; index < spec.filters.length; index += 1) {
    const entry = spec.filters[index]!;
    const ids = namedSchemaIds(entry);
    if (ids.length === 0) continue;
    try {
      const given = askedIds.size + ids.filter((id) => !askedIds.has(id)).length;
      if (given > SCHEMAS_PER_SCAN_MAX) {
        const detail = `With this filter, the scan would list ${given} schemas, but it allows ${SCHEMAS_PER_SCAN_MAX}. Send this filter in another scan.`;
        refuse('too_large', detail, { limit: SCHEMAS_PER_SCAN_MAX, given });
      }
      for (const id of ids) askedIds.add(id);
      schemas = await fetched.complete(schemas, [entry], patience);
    } catch (thrown) {
      refusals.set(index, problemOfEntry(thrown, entry));
    }
  }
  return { ...withRefusedEntries(spec, refusals), schemas };
}

/** Returns the error as the entry's problem. Rethrows errors of the whole request, such as a registry that is down. */
function problemOfEntry(thrown: unknown, { pointer }: FilterEntrySpec): Problem {
  if (!(thrown instanceof Refusal) || !['invalid_request', 'too_large'].includes(thrown.code)) throw thrown;
  return { ...thrown.problem, field: pointer };
}
