/**
 * Answers errors at the HTTP level: bad syntax (400), a request that is too slow (408) and oversized headers (431). See
 * docs/reference/http.md "Errors".
 *
 * The reply is written directly to the socket, because there may be no reply object yet.
 */
import { randomUUID } from 'node:crypto';
import type { Socket } from 'node:net';
import type { Problem } from '../../core/error-codes.js';
import { problemDocument, statusOf } from '../../api/problem.js';
import { PROBLEM_TYPE } from './accept.js';

const REASONS: Readonly<Record<number, string>> = {
  400: 'Bad Request',
  408: 'Request Timeout',
  413: 'Payload Too Large',
  431: 'Request Header Fields Too Large',
};

/** The HTTP parser's code for a connection that ended in the middle of a request. */
const ENDED_EARLY = 'HPE_INVALID_EOF_STATE';

/** A request whose reply is still open. */
export interface OpenRequest {
  readonly requestId: string;
  /** `sending` means that the status line has been sent, but the end of the reply hasn't. */
  readonly replyState: 'not_begun' | 'sending' | 'sent';
  /** Called if the request was answered directly on the socket, bypassing its reply object. */
  answeredOnSocket(problem: Problem): void;
}

/** Converts a parser or timeout error to a problem. */
export function problemOfClientError(code: string | undefined, headersBytesMax: number): Problem {
  switch (code) {
    case 'HPE_HEADER_OVERFLOW':
      return {
        code: 'invalid_request',
        status: 431,
        detail:
          `The headers are larger than ${headersBytesMax} bytes. Send fewer, or raise http.headers_max. A token with ` +
          'many groups can be this large: have the provider send only the groups that Winnow needs.',
        limit: headersBytesMax,
      };
    case 'HPE_CHUNK_EXTENSIONS_OVERFLOW':
      return { code: 'too_large', detail: 'The chunk extensions of the body are too large. Leave them out.' };
    case 'ERR_HTTP_REQUEST_TIMEOUT':
      return {
        code: 'invalid_request',
        status: 408,
        detail: 'The request did not arrive in time. Try again, or raise http.headers_timeout or http.request_timeout.',
      };
    default:
      return {
        code: 'invalid_request',
        detail: 'The request is not valid HTTP. This port expects HTTP/1.1, with TLS only if http.tls_cert is set.',
      };
  }
}

/**
 * Writes the problem to the socket and closes it. Writes nothing if the client is gone or another reply is in progress.
 *
 * If the error belongs to none of the open requests in `openRequests`, returns the problem and a new request id for logging.
 */
export function answerClientError(
  error: { readonly code?: string },
  socket: Socket,
  openRequests: Iterable<OpenRequest>,
  headersBytesMax: number,
): { readonly problem: Problem; readonly requestId: string } | undefined {
  const requests = [...openRequests];
  const isReplying = requests.some(({ replyState }) => replyState === 'sending');
  // After an error in TLS, a write would never end.
  const isLost = error.code === 'ECONNRESET' || error.code?.startsWith('ERR_SSL_');
  if (isLost || !socket.writable || isReplying) {
    socket.destroy();
    return undefined;
  }
  const problem = problemOfClientError(error.code, headersBytesMax);
  const status = statusOf(problem);
  const broken = requests.findLast(({ replyState }) => replyState === 'not_begun');
  const requestId = broken?.requestId ?? randomUUID();
  const body = JSON.stringify(problemDocument(problem, requestId));
  // A client that stops in the middle of a request counts as gone, even if it is still reading.
  if (error.code !== ENDED_EARLY) broken?.answeredOnSocket(problem);
  socket.end(
    `HTTP/1.1 ${status} ${REASONS[status]!}\r\nContent-Type: ${PROBLEM_TYPE}\r\nContent-Length: ${Buffer.byteLength(body)}\r\n` +
      `Connection: close\r\n\r\n${body}`,
    // Don't wait for the rest of the request.
    () => socket.destroy(),
  );
  return broken === undefined ? { problem, requestId } : undefined;
}
