/**
 * Caches what filter checks read from the broker, for requests with the same value in the header `SAMPLE_HEADER`. So
 * checking thousands of views in one run reads the records only once.
 *
 * Invariant: a cached result goes only to the caller for whom it was read, and only for SAMPLE_MS_MAX.
 */
import { PROCESS_CLOCK } from '../../../core/clock.js';
import { onceForEach } from '../../../core/once-for-each.js';
import { RecentlyUsed } from '../../../core/recently-used.js';
import { SAMPLE_HEADER } from '../../../api/tenant-sample.js';
import type { RouteCall } from '../../../server/http/route.js';

/** Time enough to check and create a few thousand views. It bounds the age of the records that clear a change. */
const SAMPLE_MS_MAX = 10 * 60_000;

/** Checking one definition caches up to six results, so eight definitions fit. A result takes at most 0.5 MB. */
const RESULTS_MAX = 48;

interface Kept {
  readonly result: unknown;
  readonly staleAtMs: number;
}

const keptBy = onceForEach((_service: object) => new RecentlyUsed<Kept>(RESULTS_MAX, Infinity));

export function namesSample({ request }: RouteCall): boolean {
  return request.headers[SAMPLE_HEADER] !== undefined;
}

/** Calls `read` once for each header value and `cacheKey`. Without the header, nothing is cached. */
export async function oncePerSample<Result>(
  call: RouteCall,
  cacheKey: unknown,
  read: () => Promise<Result>,
): Promise<Result> {
  if (!namesSample(call)) return read();
  const { request, trace, config } = call;
  const key = JSON.stringify([trace.callerId, request.headers[SAMPLE_HEADER], cacheKey]);
  const nowMs = PROCESS_CLOCK.nowMs();
  const kept = keptBy(config).get(key);
  if (kept !== undefined && nowMs < kept.staleAtMs) return kept.result as Result;
  const result = await read();
  // Don't cache the result if the caller has disconnected, since the read was then cut short.
  if (!trace.disconnected.aborted) keptBy(config).set(key, { result, staleAtMs: nowMs + SAMPLE_MS_MAX }, 1);
  return result;
}
