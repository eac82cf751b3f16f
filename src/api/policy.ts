/**
 * The `policy` member of pages and `begin` frames, which says what filter was applied
 * (docs/contract/scan-protocol.md §1 "A page", docs/contract/catalog.md §3).
 *
 * An inline filter is described by its dialect and digest. A filter from the catalog also has a `mode`, so that an
 * acknowledgment can state the policy under which the page was read. Only an unfiltered read has no digest.
 */
import * as Type from 'typebox';
import { anyObjectOf, Uint53, words } from './primitives.js';

export const PagePolicySchema = anyObjectOf(
  [
    Type.Object({
      mode: Type.Optional(Type.Literal('filtered')),
      dialect: Type.String(),
      digest: Type.String(),
      filter_id: Type.Optional(Uint53),
      revision: Type.Optional(Uint53),
      policy_generation: Type.Optional(Uint53),
      group_id: Type.Optional(Uint53),
    }),
    Type.Object({ mode: Type.Literal('unfiltered'), policy_generation: Uint53, group_id: Uint53 }),
  ],
  {
    $id: 'PagePolicy',
    description:
      'The filter that was applied. A saved filter adds `mode`, `filter_id` and `revision`. A group adds ' +
      '`policy_generation` and `group_id`. The mode `unfiltered` means that the group has no filter.',
  },
  { mode: words(['filtered', 'unfiltered'], 'Absent for a filter that came with the request.') },
);
export type PagePolicy = Type.Static<typeof PagePolicySchema>;

/** Identifies a saved revision. */
export interface ResolvedRevision {
  readonly filter_id: number;
  readonly revision: number;
}

/** Identifies the group that was read and the version of its policy. */
export interface ResolvedGroup {
  readonly group_id: number;
  readonly policy_generation: number;
}

/** The ids that a catalog lookup returned. A group without a revision is unfiltered. */
export type ResolvedPolicy =
  | { readonly revision: ResolvedRevision; readonly group?: ResolvedGroup }
  | { readonly revision?: undefined; readonly group: ResolvedGroup };
