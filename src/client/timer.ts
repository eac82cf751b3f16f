/** The client's clock and sleep function, which tests replace, and the parser for the `Retry-After` header. */
import { type Clock, PROCESS_CLOCK, WALL_CLOCK, type WallClock } from '../core/clock.js';

export interface Timer extends Clock {
  /** Resolves after so many milliseconds, or at once when `signal` is aborted; it never rejects. */
  sleep(ms: number, signal?: AbortSignal): Promise<void>;
}

/** The longest delay that `setTimeout` supports. */
const SLEEP_MS_MAX = 2 ** 31 - 1;

/** Uses the process clock. A sleep ends after about 24 days at the latest. */
export const SYSTEM_TIMER: Timer = {
  nowMs: () => PROCESS_CLOCK.nowMs(),
  sleep: (ms, signal) =>
    new Promise((resolve) => {
      if (signal?.aborted === true) return resolve();
      const wake = (): void => {
        clearTimeout(timer);
        signal?.removeEventListener('abort', wake);
        resolve();
      };
      const timer = setTimeout(wake, Math.min(ms, SLEEP_MS_MAX));
      signal?.addEventListener('abort', wake, { once: true });
    }),
};

/** Caps `Retry-After` at the most that the service ever asks. A proxy's wrong date mustn't stop a consumer for days. */
const WAIT_MS_MAX = 60_000;

/**
 * Returns the wait in `Retry-After` (RFC 9110 §10.2.3), or `undefined` if that is missing or invalid. The service sends
 * seconds, but a proxy may send a date.
 */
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
