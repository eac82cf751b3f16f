/** Shows a caller the groups that run a filter (docs/contract/catalog.md §2). */
import type { FastifyRequest } from 'fastify';
import type { FilterWithGroups, Outcome } from '../../catalog/catalog.js';
import { isRuledOut } from '../../config/permission.js';
import { domainDigest } from '../../core/digest.js';

/**
 * Leaves out the names of groups on which the caller is denied `filter:read`. They are still counted. Access to the
 * filter covers the other groups: an owned filter has only its owner, and a shared one needs permission on all groups.
 */
export function visibleFilter({ trace: { caller } }: FastifyRequest, filter: FilterWithGroups): FilterWithGroups {
  if (caller === undefined || filter.groups === undefined) return filter;
  const { permissions } = caller.grant;
  return { ...filter, groups: filter.groups.filter((group) => !isRuledOut(permissions, 'filter:read', group)) };
}

/** Applies {@link visibleFilter} to the outcome of a drop. */
export function visibleOutcome(request: FastifyRequest, outcome: Outcome): Outcome {
  if (outcome.status !== 'applied' || !('groups' in outcome.result)) return outcome;
  return { ...outcome, result: visibleFilter(request, outcome.result) };
}

/**
 * Returns the parts of a filter's ETag. Groups come and go without changing the filter, so 48 bits of their digest go
 * first. A cached list then gets no 304 once it is stale, while `If-Match` still compares only the filter's part.
 */
export function filterTagParts({ groups, group_count, changed_at }: FilterWithGroups): [number, number?] {
  if (groups === undefined) return [changed_at];
  const digest = domainDigest('winnow.filter-groups', JSON.stringify([groups, group_count]));
  return [Number.parseInt(digest.slice(0, 12), 16), changed_at];
}
