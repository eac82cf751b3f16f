/**
 * Lets the requests that name one sample share what the checks read from the broker.
 *
 * Invariant: a result goes only to the caller for whom it was made, and only for SAMPLE_MS_MAX.
 */
import { PROCESS_CLOCK } from '../../../core/clock.js';
import { onceForEach } from '../../../core/once-for-each.js';
import { RecentlyUsed } from '../../../core/recently-used.js';
import { SAMPLE_HEADER } from '../../../api/tenant-sample.js';
import type { RouteCall } from '../../../server/http/route.js';

/** Time enough to check and create a few thousand views. It bounds the age of what `views.strict` decides by. */
const SAMPLE_MS_MAX = 10 * 60_000;

/** A definition needs up to four, so eight fit. A sample's tenants take at most 0.5 MB. */
const RESULTS_MAX = 32;

interface Kept {
  readonly result: unknown;
  readonly staleAtMs: number;
}

const keptBy = onceForEach((_service: object) => new RecentlyUsed<Kept>(RESULTS_MAX, Infinity));

export function namesSample({ request }: RouteCall): boolean {
  return request.headers[SAMPLE_HEADER] !== undefined;
}

/** Calls `read` once for each sample and `question`, and each time for a request that names no sample. */
export async function oncePerSample<Result>(
  call: RouteCall,
  question: unknown,
  read: () => Promise<Result>,
): Promise<Result> {
  if (!namesSample(call)) return read();
  const { request, trace, config } = call;
  const key = JSON.stringify([trace.callerId, request.headers[SAMPLE_HEADER], question]);
  const nowMs = PROCESS_CLOCK.nowMs();
  const kept = keptBy(config).get(key);
  if (kept !== undefined && nowMs < kept.staleAtMs) return kept.result as Result;
  const result = await read();
  // A caller that has left has cut the reading short.
  if (!trace.disconnected.aborted) keptBy(config).set(key, { result, staleAtMs: nowMs + SAMPLE_MS_MAX }, 1);
  return result;
}
