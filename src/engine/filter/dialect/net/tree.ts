/**
 * The syntax tree of a `net` filter, with the source location of each object and the parts of it that were ignored.
 *
 * It records whether an equality used `$eq` or the shorthand, because the canonical text keeps that. `parse.ts` builds
 * it, `validate.ts` checks it, and `canonical.ts`, `lower.ts` and `warn.ts` read it.
 */
import type { ProblemExtras } from '../../../../core/text-place.js';
import type { JsonLocation } from '../filter-reader.js';
import type { Literal } from '../../ir.js';
import type { WarningReason } from '../../advice/warning-reasons.js';

/** Why a filter object is not valid as one form (`$and`, `$eq`, …): the message and location for a refusal. */
export interface Misfit {
  readonly at: JsonLocation;
  readonly detail: string;
  readonly more?: ProblemExtras;
}

/** A part that strict mode refuses and `net_compat` ignores (docs/contract/net-filter.md §1). */
export interface IgnoredForm {
  readonly reason: WarningReason;
  readonly at: JsonLocation;
  /** What is wrong and what is used instead. The wording has to suit both a warning and a refusal. */
  readonly hint: string;
  /** The error inside the part, if there is one. Strict mode reports it instead of the hint. */
  readonly misfit?: Misfit;
}

/** The content of a filter object, in the form that the parser chose. */
export type NetForm =
  | { readonly node: 'and' | 'or'; readonly children: readonly NetNode[] }
  | { readonly node: 'not'; readonly child: NetNode }
  | {
      readonly node: 'eq';
      /** Written as `$eq`, not as the shorthand. */
      readonly isWrapped: boolean;
      readonly path: string;
      readonly pathSpot: JsonLocation;
      /** Object members are sorted by the UTF-8 bytes of their keys. */
      readonly value: Literal;
      readonly valueSpot: JsonLocation;
    };

export type NetNode = NetForm & {
  readonly spot: JsonLocation;
  /** What was ignored in this object and its literal. Nested filters have their own lists. */
  readonly ignoredForms: readonly IgnoredForm[];
};
