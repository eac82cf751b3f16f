/**
 * Checks that a compiled filter has the digest and options that the request or the saved definition expects. Also
 * rewrites compile errors so that their `field` points to the filter's place in the request.
 */
import { type ErrorCode, type Problem, Refusal, refuse } from '../../../core/error-codes.js';
import { type CompiledFilter, OPTION_FIELD } from '../../filter/dialect/compiled-filter.js';
import type { FilterTextSpec } from '../plan/spec.js';

/** Throws `conflict` if the filter's digest isn't the one that the caller expects. */
export function checkDigest(
  filter: FilterTextSpec,
  { digest, formerDigest }: Pick<CompiledFilter, 'digest' | 'formerDigest'>,
): void {
  if (filter.expectDigest === undefined || filter.expectDigest === digest) return;
  if (filter.savedOptions !== undefined) refuseSaved(filter);
  if (filter.expectDigest === formerDigest) return;
  refuse(
    'conflict',
    `The filter's digest is ${digest}, but \`expect_digest\` is ${filter.expectDigest}. Check the filter, or update \`expect_digest\`.`,
    {
      field: optionPointer(filter, 'expect_digest'),
      given: filter.expectDigest,
    },
  );
}

/** Returns the pointer to a sibling of the filter: `/filters/0/filter` and `codec` give `/filters/0/codec`. */
function optionPointer({ pointer }: FilterTextSpec, name: string): string {
  return pointer.replace(/\/[^/]*$/, `/${name}`);
}

/** Throws `conflict` if a saved filter had other options. */
export function checkOptions(filter: FilterTextSpec, options: string): void {
  if (filter.savedOptions !== undefined && filter.savedOptions !== options) refuseSaved(filter);
}

/**
 * Makes the `field` of a compiler's problem relative to the request: `/expr` becomes `/filters/0/filter/expr`. With
 * `filter_text`, `field` names that member, and `filter_field` and `position` point into the text.
 */
export function inRequest(problem: Problem, filter: FilterTextSpec): Problem {
  if (filter.savedOptions !== undefined) return savedProblem(filter, problem.code);
  const { field = '', position, errors, ...rest } = problem;
  const inner = errors === undefined ? {} : { errors: errors.map((error) => inRequest(error, filter)) };
  if (field.startsWith(OPTION_FIELD)) {
    return { ...rest, ...inner, field: optionPointer(filter, field.slice(OPTION_FIELD.length)) };
  }
  if (!filter.asText) return { ...rest, ...inner, field: filter.pointer + field };
  return {
    ...rest,
    ...inner,
    field: filter.pointer,
    ...(field === '' ? {} : { filter_field: field }),
    ...(position === undefined ? {} : { position }),
  };
}

/**
 * The problem for a saved filter that no longer runs as it was saved. It reveals nothing about the filter, because a
 * group's readers may not be allowed to see it. The request isn't at fault, so `invalid_request` becomes `conflict`.
 */
function savedProblem({ pointer }: FilterTextSpec, code: ErrorCode): Problem {
  return {
    code: code === 'invalid_request' ? 'conflict' : code,
    detail:
      'The saved filter can no longer run as it was saved: its version differs, or a writer schema that it uses is ' +
      "missing or has changed. Restore the schema, or save a new revision. If it was saved for another cluster's " +
      'schema registry, name this cluster in `registry` (--schema-registry NAME).',
    field: pointer,
  };
}

function refuseSaved(filter: FilterTextSpec): never {
  throw new Refusal(savedProblem(filter, 'conflict'));
}
