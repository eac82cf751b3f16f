/**
 * Plans entries that name a group or a revision instead of sending a filter (docs/contract/catalog.md §3). The saved
 * definition is planned as if the request had contained it. The caller does the catalog lookup.
 *
 * Invariants:
 * - An entry runs unfiltered only if the catalog said that its group has no filter.
 * - A refusal reveals nothing about a saved filter, because a group's readers may not be allowed to see it.
 */
import { type SavedFilter, savedOptionsOf } from '../../../core/options/saved-filter.js';
import { refuse } from '../../../core/error-codes.js';
import { OFFSET_MAX } from '../../../core/limits/limits.js';
import { rewritesRecords, tableFormOf } from '../../../core/options/filter-options.js';
import { DIALECTS } from '../../filter/dialect/dialects.js';
import type { ResolvedPolicy } from '../../../api/policy.js';
import { checkedSavedMembers } from '../../../api/saved-members.js';
import type { FilterEntryInput, StartInput } from '../../../api/scan-request.js';
import { planFilterText } from './plan-filter.js';
import type { ReaderPosition } from '../../../core/same-log.js';
import type { FilterEntrySpec } from './spec.js';

type FilterMembers = Partial<FilterEntryInput>;

/** A filter as the catalog saved it. */
export interface SavedDefinition extends SavedFilter {
  readonly digest: string;
  /** Everything other than the digest that decides the selection. See `optionsOf` in `scan/compile/bound-options.ts`. */
  readonly options: string;
  readonly created_at_micros?: number;
}

/** The catalog's answer for one entry. */
export interface ResolvedEntry {
  readonly policy: ResolvedPolicy;
  /** The filter of the policy's revision, or null if the group has no filter. */
  readonly definition: SavedDefinition | null;
  /**
   * Set if the entry is a view that is read on its own source topic: whether the view delivers matching records or
   * faults (records that can't be evaluated). For `faults`, `definition` is the filter that produces the faults.
   */
  readonly view?: 'matches' | 'faults';
  /** With `view`: true if the view belongs to a tenant. */
  readonly isOfTenant?: true;
  /** With `view`: true if the view is private. Affects which records are delivered only if the view has `as_table`. */
  readonly isPrivate?: true;
  /** The group's stored offset, null if there is none. Absent if the scan doesn't need it. */
  readonly stored?: ReaderPosition | null;
  /** If the entry names a revision: the group that owns its filter. Absent if no group does. */
  readonly owner?: { readonly stream: string; readonly topic: string; readonly group: string };
}

/** The group or revision that an entry names. */
export type CatalogName = { readonly group: string } | { readonly revision: NonNullable<FilterMembers['revision']> };

/** The members allowed together with `group` or `revision`. The saved filter fixes all others. */
const ALLOWED_MEMBERS = ['id', 'start', 'expect_digest', 'validate', 'group', 'revision', 'resolved'];

/**
 * Returns the group or revision that the entry at `field` names, or undefined if it sends its own filter. Throws
 * `invalid_request` if it names both, or adds a member that the saved filter fixes, such as `codec`.
 */
export function catalogNameOf(entry: FilterMembers, field: string): CatalogName | undefined {
  const { group, revision } = entry;
  if (group === undefined && revision === undefined) return undefined;
  if (group !== undefined && revision !== undefined) {
    refuse('invalid_request', 'This entry has both `group` and `revision`. Remove one of them.', { field });
  }
  const name = group === undefined ? 'revision' : 'group';
  for (const [member, value] of Object.entries(entry)) {
    if (value === undefined || ALLOWED_MEMBERS.includes(member)) continue;
    refuse(
      'invalid_request',
      `\`${member}\` can't be combined with \`${name}\`, which runs the filter as it was saved. Remove \`${member}\`.`,
      {
        field: `${field}/${member}`,
      },
    );
  }
  return group === undefined ? { revision: revision! } : { group };
}

/** Returns the entry's own start, or else the query's. */
export function startInputOf(query: { readonly start?: StartInput | undefined }, entry: FilterMembers): StartInput {
  return entry.start ?? query.start ?? 'first';
}

/** Returns where a group resumes: right after its stored offset. */
export function nextStart(storedOffset: number | null): StartInput {
  return storedOffset === null ? 'first' : { offset: Math.min(storedOffset + 1, OFFSET_MAX) };
}

/** Plans the entry at `field`, using the catalog's answer as its filter. */
export function planResolvedFilter(
  entry: FilterMembers,
  resolved: ResolvedEntry,
  field: string,
): Omit<FilterEntrySpec, 'id' | 'start'> {
  const { policy, definition, view, isOfTenant } = resolved;
  const table = tableTermsOf(resolved);
  const pointer = `${field}/${entry.group === undefined ? 'revision' : 'group'}`;
  if (definition === null || policy.revision === undefined) {
    if (definition !== null || policy.revision !== undefined) throw new Error('a policy is a filter or none');
    checkExpected(entry, undefined, field);
    return { resolved: policy, dialect: '', text: '', pointer, asText: true, strict: false };
  }
  checkExpected(entry, definition.digest, field);
  const saved = planSavedFilter(definition, pointer);
  if (saved.faultsOf !== undefined || (view === undefined && rewritesRecords(saved)))
    refuse('conflict', 'This revision runs only as its view. Read the view by its name.', { field: pointer });
  return {
    ...saved,
    resolved: policy,
    savedOptions: definition.options,
    ...(entry.validate && { validate: entry.validate }),
    ...(view !== undefined && { isOfView: true }),
    ...(isOfTenant && { isOfTenant }),
    ...(table && { table }),
    ...(view === 'faults' && { deliversFaults: true }),
    pointer,
    asText: true,
    expectDigest: definition.digest,
    strict: false,
  };
}

/** Returns undefined unless the filter has `as_table`. The caller sets `created_at_micros` to that of revision 1. */
export function tableTermsOf({ definition, isPrivate }: ResolvedEntry): FilterEntrySpec['table'] {
  if (definition === null || tableFormOf(definition.beside) === undefined) return undefined;
  return { sinceMicros: definition.created_at_micros ?? 0, isPrivate: isPrivate === true };
}

/** Throws `unsupported` if the filter has anything that this release doesn't know. */
export function planSavedFilter(saved: SavedDefinition, pointer: string) {
  const { dialect, filter_text: text } = saved;
  if (!DIALECTS.has(dialect)) {
    refuse(
      'unsupported',
      "The saved filter uses a dialect that this version of Winnow doesn't support. Upgrade the service.",
      {
        field: pointer,
      },
    );
  }
  try {
    return planFilterText({ ...checkedSavedMembers(savedOptionsOf(saved)), dialect, filter_text: text }, pointer);
  } catch {
    // Another version of the service saved it. Ignoring an unknown option could widen the filter.
    return refuse(
      'unsupported',
      "The saved filter uses an option that this version of Winnow doesn't support. Upgrade the service.",
      {
        field: pointer,
      },
    );
  }
}

function checkExpected({ expect_digest: expected }: FilterMembers, digest: string | undefined, field: string): void {
  if (expected === undefined || expected.toLowerCase() === digest) return;
  const has = digest === undefined ? 'The group has no filter' : `The filter's digest is ${digest}`;
  refuse(
    'conflict',
    `${has}, but \`expect_digest\` is ${expected}. Check the saved filter, or change \`expect_digest\`.`,
    { field: `${field}/expect_digest`, given: expected },
  );
}
