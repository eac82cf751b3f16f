/**
 * Error replies as RFC 9457 problem documents (docs/contract/scan-protocol.md §3).
 *
 * The rest of the code passes around a plain `Problem`. This file adds `type`, `title`, `status`, `instance` and
 * `request_id`, using the table in `core/error-codes.ts`.
 */
import * as Type from 'typebox';
import { ERROR_CATALOGUE, type ErrorCode, type Problem } from '../core/error-codes.js';
import { masked } from '../core/safe-text.js';
import { numberOrText, words } from './primitives.js';
import { FindingSchema, RemedySchema } from './warnings.js';

const CODES = Object.keys(ERROR_CATALOGUE) as ErrorCode[];

/** The members that describe the specific error. */
export const PROBLEM_MEMBERS = {
  code: words(CODES, 'A stable error code that programs can match on.'),
  detail: Type.String(),
  field: Type.Optional(Type.String({ description: 'JSON pointer into the request body.' })),
  filter_field: Type.Optional(Type.String({ description: 'JSON pointer into the filter given as filter_text.' })),
  filter_code: Type.Optional(words(['INVALID_FILTER', 'INVALID_FILTER_PATH'], 'Only for the iii dialect.')),
  limit: Type.Optional(numberOrText('The limit that the request broke')),
  given: Type.Optional(numberOrText('What the request had')),
  position: Type.Optional(Type.Integer({ minimum: 0 })),
  segment: Type.Optional(Type.Integer({ minimum: 0 })),
  offset_before: Type.Optional(Type.Integer({ minimum: 0 })),
} as const;

export const ProblemSchema = Type.Object(
  {
    type: Type.String(),
    title: Type.String(),
    status: Type.Integer({ minimum: 400, maximum: 599 }),
    instance: Type.Optional(Type.String()),
    ...PROBLEM_MEMBERS,
    remedy: Type.Optional(RemedySchema),
    retryable: Type.Boolean({ description: 'True if the same request may succeed later.' }),
    request_id: Type.String(),
    operation_id: Type.Optional(Type.String({ description: 'Set for catalog changes. Use this id when you retry.' })),
    catalog_position: Type.Optional(
      Type.Integer({
        minimum: 0,
        description: 'Set if the rejection is final: a retry with the same id gets the same answer.',
      }),
    ),
    errors: Type.Optional(
      Type.Array(Type.Object(PROBLEM_MEMBERS, { $id: 'ProblemItem' }), {
        description: 'All faults, if there are several.',
      }),
    ),
    findings: Type.Optional(
      Type.Array(FindingSchema, { description: 'Set if the checks refuse a change: all that they found.' }),
    ),
    overrule: Type.Optional(
      Type.Array(Type.String(), { description: 'Set if the change is accepted when it is sent with this `overrule`.' }),
    ),
    is_strict: Type.Optional(Type.Boolean({ description: 'True if `views.strict` applies to the refused change.' })),
  },
  { $id: 'Problem' },
);
export type ProblemDocument = Type.Static<typeof ProblemSchema>;

/** Returns the problem's own HTTP status if it has one (such as 405), otherwise the status of its code. */
export function statusOf(problem: Problem): number {
  return problem.status ?? ERROR_CATALOGUE[problem.code].status;
}

/**
 * Builds the document for a problem. `instance` is the request path, if known. A 408 is retryable regardless of its
 * code. `retry_after_s` is left out, because it is sent as the `Retry-After` header.
 */
export function problemDocument(problem: Problem, requestId: string, instance?: string): ProblemDocument {
  const row = ERROR_CATALOGUE[problem.code];
  const { status: _status, retryable, retry_after_s: _retryAfter, errors, findings, overrule, ...members } = problem;
  const status = statusOf(problem);
  return {
    type: `urn:winnow:problem:${problem.code}`,
    title: row.title,
    status,
    ...(instance === undefined ? {} : { instance }),
    ...members,
    // Mask secrets here: a streamed reply also holds records, so its frames aren't masked as a whole.
    detail: masked(problem.detail),
    retryable: retryable ?? (row.retryable || status === 408),
    request_id: requestId,
    ...(errors === undefined ? {} : { errors: errors.map(membersOf) }),
    ...(overrule && { overrule: [...overrule] }),
    ...(findings === undefined ? {} : { findings: findings.map((one) => ({ ...one, hint: masked(one.hint) })) }),
  };
}

/** Converts a problem to an entry of `errors`. Entries don't nest. */
function membersOf(problem: Problem): NonNullable<ProblemDocument['errors']>[number] {
  const { status: _status, retryable: _retryable, retry_after_s: _after, errors: _errors, ...members } = problem;
  return members;
}
