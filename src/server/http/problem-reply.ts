/**
 * Turns errors into `application/problem+json` replies (docs/contract/scan-protocol.md §3).
 *
 * A `Refusal` carries its own problem. Fastify's errors are recognised by their code. Any other error is logged and
 * becomes `backend`, and its message is never sent to the client.
 */
import type { FastifyReply, FastifyRequest } from 'fastify';
import { ERROR_CATALOGUE, problemOf, type Problem } from '../../core/error-codes.js';
import { safeJson } from '../../core/safe-text.js';
import { problemDocument, statusOf } from '../../api/problem.js';
import { PROBLEM_TYPE } from './accept.js';

/** The `Retry-After` value if the problem has no estimate. */
const RETRY_AFTER_S_DEFAULT = 1;

/** Returns the problem for a `Refusal` or a Fastify error, or `undefined` for an unexpected error. */
export function problemOfError(error: unknown): Problem | undefined {
  const code = typeof error === 'object' && error !== null && 'code' in error ? String(error.code) : '';
  switch (code) {
    case 'FST_ERR_CTP_INVALID_MEDIA_TYPE':
    case 'FST_ERR_CTP_INVALID_TYPE':
    case 'FST_ERR_CTP_EMPTY_TYPE':
      return unsupportedMediaType();
    case 'FST_ERR_CTP_INVALID_CONTENT_LENGTH':
      return { code: 'invalid_request', detail: 'The length of the body does not match the Content-Length header.' };
    case 'FST_ERR_MAX_PARAM_LENGTH':
      return { code: 'invalid_request', detail: 'A name in the path is too long. Names can have at most 255 bytes.' };
    case 'FST_ERR_BAD_URL':
      return {
        code: 'invalid_request',
        detail: 'The path is not a valid URL path. Percent-encode special characters, for example % as %25.',
      };
    default: {
      const problem = problemOf(error);
      return problem.code === 'backend' && !(error instanceof Error && 'problem' in error) ? undefined : problem;
    }
  }
}

/** 415: the body's type or encoding isn't supported. */
export function unsupportedMediaType(): Problem {
  return {
    code: 'invalid_request',
    status: 415,
    detail:
      'Unsupported Content-Type or Content-Encoding. Send application/json (UTF-8) or application/msgpack, ' +
      'uncompressed.',
  };
}

/** Answers a request with a problem and notes it as the request's outcome. */
export function replyWithProblem(request: FastifyRequest, reply: FastifyReply, problem: Problem): FastifyReply {
  request.trace.outcome = problem.code;
  request.trace.field = problem.field;
  if (problem.code === 'capacity_exhausted') request.trace.reason = problem.detail;
  if (ERROR_CATALOGUE[problem.code].retryAfter && problem.retryable !== false) {
    reply.header('retry-after', problem.retry_after_s ?? RETRY_AFTER_S_DEFAULT);
  }
  const instance = request.url.split('?', 1)[0]!;
  const document = problemDocument(problem, request.trace.requestId, instance);
  // Send bytes. For a string Fastify would add a charset parameter, which this media type doesn't define.
  return reply
    .code(statusOf(problem))
    .type(PROBLEM_TYPE)
    .send(Buffer.from(safeJson(JSON.stringify(document))));
}
