/**
 * The table of error codes, with each one's HTTP status and whether a retry can help
 * (docs/reference/http.md "Errors").
 *
 * Within a thread, errors are thrown as a `Refusal` that carries a plain `Problem`. Only the `Problem` crosses threads
 * or goes on the wire, because an error object loses its fields on the way. Match on `code`, never on the class. A
 * retired code is never reused.
 */
import type { Remedy } from './remedy.js';

/** Catalogue: HTTP status, title, whether a retry may help and whether the reply carries `Retry-After`. */
export const ERROR_CATALOGUE = {
  invalid_request: { status: 400, title: 'Invalid request', retryable: false, retryAfter: false },
  unauthenticated: { status: 401, title: 'Unauthenticated', retryable: false, retryAfter: false },
  forbidden: { status: 403, title: 'Forbidden', retryable: false, retryAfter: false },
  not_found: { status: 404, title: 'Not found', retryable: false, retryAfter: false },
  conflict: { status: 409, title: 'Conflict', retryable: false, retryAfter: false },
  source_changed: { status: 409, title: 'Source changed', retryable: false, retryAfter: false },
  version_skew: { status: 409, title: 'Version skew', retryable: false, retryAfter: false },
  too_large: { status: 413, title: 'Too large', retryable: false, retryAfter: false },
  source_corrupt: { status: 422, title: 'Source corrupt', retryable: false, retryAfter: false },
  capacity_exhausted: { status: 429, title: 'Capacity exhausted', retryable: true, retryAfter: true },
  backend: { status: 500, title: 'Internal fault', retryable: false, retryAfter: false },
  unsupported: { status: 501, title: 'Unsupported', retryable: false, retryAfter: false },
  unavailable: { status: 503, title: 'Unavailable', retryable: true, retryAfter: true },
  catalog_unavailable: { status: 503, title: 'Catalog unavailable', retryable: true, retryAfter: true },
  revision_disabled: { status: 503, title: 'Revision disabled', retryable: true, retryAfter: true },
} as const satisfies Record<string, { status: number; title: string; retryable: boolean; retryAfter: boolean }>;

export type ErrorCode = keyof typeof ERROR_CATALOGUE;

/**
 * A refusal as plain data. On the wire it also gets `type`, `title`, `instance` and `request_id`.
 *
 * `field` is an RFC 6901 pointer into the request body. While a filter is being compiled it is relative to the filter,
 * and the caller adds the prefix. `position` is a UTF-8 byte offset into the text that failed.
 */
export interface Problem {
  readonly code: ErrorCode;
  readonly detail: string;
  readonly remedy?: Remedy;
  /** Overrides the code's usual status, for the contract's 405, 406, 408, 415 and 431. */
  readonly status?: number;
  readonly field?: string;
  /** With `filter_text`: the pointer inside the filter, while `field` names `/…/filter_text`. */
  readonly filter_field?: string;
  readonly filter_code?: 'INVALID_FILTER' | 'INVALID_FILTER_PATH';
  readonly limit?: string | number;
  readonly given?: string | number;
  readonly position?: number;
  readonly retryable?: boolean;
  readonly retry_after_s?: number;
  /** source_corrupt: index of the damaged segment in the request. */
  readonly segment?: number;
  /** source_corrupt: offset of the last whole frame before the damage. */
  readonly offset_before?: number;
  /** For a catalog change: the id to retry it with. */
  readonly operation_id?: string;
  /** For a catalog change that was rejected for good: the catalog's position at that time. */
  readonly catalog_position?: number;
  readonly errors?: readonly Problem[];
  /** For a change that its checks refuse: every finding, including mere notes. */
  readonly findings?: readonly RefusedFinding[];
  /** With `findings`: the reasons to overrule, if that is enough for the change. */
  readonly overrule?: readonly string[];
  /** With `findings`: true if `views.strict` applies. */
  readonly is_strict?: boolean;
}

interface RefusedFinding {
  readonly level: 'mistake' | 'unchecked' | 'note';
  readonly pointer: string;
  readonly position?: number;
  readonly reason: string;
  readonly hint: string;
}

/** The project's only error class. Code that catches it reads `problem`. */
export class Refusal extends Error {
  override readonly name = 'Refusal';
  readonly code: ErrorCode;
  readonly problem: Problem;

  constructor(problem: Problem) {
    super(problem.detail);
    this.code = problem.code;
    this.problem = problem;
  }
}

/** Throws a {@link Refusal}. */
export function refuse(code: ErrorCode, detail: string, more: Omit<Problem, 'code' | 'detail'> = {}): never {
  throw new Refusal({ code, detail, ...more });
}

/** The answer to a bug of ours. The details go to the log only. */
export const INTERNAL_FAULT: Problem = {
  code: 'backend',
  detail: 'The request failed because of an internal error. See the service log for details.',
};

/** Returns a refusal's problem. Any other exception becomes `backend`, so its message never reaches the caller. */
export function problemOf(thrown: unknown): Problem {
  if (thrown instanceof Error && 'problem' in thrown && isProblem(thrown.problem)) return thrown.problem;
  return INTERNAL_FAULT;
}

function isProblem(value: unknown): value is Problem {
  return typeof value === 'object' && value !== null && 'code' in value && String(value.code) in ERROR_CATALOGUE;
}

/** False if `check` throws a {@link Refusal}. */
export function isAllowed(check: () => void): boolean {
  try {
    check();
    return true;
  } catch (thrown) {
    if (thrown instanceof Refusal) return false;
    throw thrown;
  }
}

/** For `catch`: returns a refusal, and throws anything else again. */
export function asRefusal(thrown: unknown): Refusal {
  if (thrown instanceof Refusal) return thrown;
  throw thrown;
}
