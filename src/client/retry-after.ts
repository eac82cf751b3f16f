/** Reads the `Retry-After` header (RFC 9110 §10.2.3). The service sends seconds, but a proxy may send a date. */
import { WALL_CLOCK, type WallClock } from '../core/clock.js';

/** The longest wait that the service asks for. A proxy's wrong date must not stop a consumer for days. */
const WAIT_MS_MAX = 60_000;

/** Returns the wait that a reply asks for, or `undefined` if the header is missing or invalid. */
export function retryAfterMsOf(headers: Headers, clock: WallClock = WALL_CLOCK): number | undefined {
  const text = headers.get('retry-after') ?? '';
  // A date is compared with the reply's own `Date`, because our clock may differ from the sender's.
  const sentAtMs = unixMsOf(headers.get('date') ?? '');
  const nowMs = Number.isNaN(sentAtMs) ? clock.unixMs() : sentAtMs;
  const ms = /^\d+(?:\.\d+)?$/.test(text) ? Number(text) * 1000 : unixMsOf(text) - nowMs;
  return Number.isNaN(ms) ? undefined : Math.min(Math.max(ms, 0), WAIT_MS_MAX);
}

/** Parses an HTTP date, or returns NaN. All three forms begin with the weekday and are in GMT, but one doesn't say so. */
function unixMsOf(text: string): number {
  if (!/^(?:Mon|Tue|Wed|Thu|Fri|Sat|Sun)/.test(text)) return Number.NaN;
  return Date.parse(text.endsWith('GMT') ? text : `${text} GMT`);
}
