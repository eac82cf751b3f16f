/**
 * Enforces the limit on each caller's concurrent requests, `admission.scans_per_caller` (docs/contract/scan-protocol.md
 * §4).
 *
 * Invariants:
 * - A route is counted unless it is known to hold no resources, so a new route is limited by default.
 * - A request is counted before it waits in any shared queue, and until its reply closes for any reason.
 */
import type { FastifyRequest } from 'fastify';
import type { CallerCount } from '../admission/callers.js';
import { DEADLINE_MS_DEFAULT } from '../../core/limits/limits.js';
import { SMALL_BODY_BYTES_MAX } from '../../core/limits/service-limits.js';
import { refuseClientGone } from '../run/acquire.js';
import type { CallerLimits } from '../run/caller-limits.js';
import type { RouteConfig } from './app-options.js';

export interface CountedRoute extends RouteConfig {
  /**
   * How the route counts towards its caller's limit. `scan`: a request that may stay open for long. `nothing`: not
   * counted, because it must not queue behind the caller's other requests. With a large body it is counted anyway.
   */
  readonly countsAs?: 'scan' | 'nothing';
}

/** Waits until the caller is within its limit, and counts the request. Throws `capacity_exhausted` otherwise. */
export async function admitCaller(route: CountedRoute, request: FastifyRequest, limits: CallerLimits): Promise<void> {
  const count = countOf(route, request);
  if (count === undefined) return;
  const { trace, socket } = request;
  trace.callerId = trace.caller?.identity ?? `address:${socket.remoteAddress}`;
  const leave = await limits.enter(count, trace.callerId, trace.arrivedAtMs + DEADLINE_MS_DEFAULT, trace.disconnected);
  // The reply may have closed just after the request was admitted. Nothing else would release the count then.
  if (trace.disconnected.aborted) leave?.();
  if (leave === null || trace.disconnected.aborted) refuseClientGone();
  trace.whenClosed(leave);
}

function countOf(
  { countsAs, access, isOperation }: CountedRoute,
  { headers }: FastifyRequest,
): CallerCount | undefined {
  if (countsAs === 'scan') return 'scans';
  if (isOperation === true || access === 'open' || access === 'known') return undefined;
  const mayBeLarge = 'transfer-encoding' in headers || Number(headers['content-length']) > SMALL_BODY_BYTES_MAX;
  return countsAs === 'nothing' && !mayBeLarge ? undefined : 'requests';
}
