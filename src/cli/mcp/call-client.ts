/** Creates the Winnow client for one MCP tool call. Its requests are aborted with the call, and retry only briefly. */
import type { ConnectionOptions } from '../../client/connection.js';
import { WaitBudget } from '../../client/network/patience.js';
import { Winnow } from '../../client/winnow.js';

/**
 * No retry starts later than this after the first attempt. A service that reports a broker as down has already tried
 * for this long, and many MCP hosts time out a whole call after 30 s.
 */
const RETRY_MS_MAX = 5_000;

export type ServiceAddress = Pick<ConnectionOptions, 'address' | 'token' | 'fetch' | 'tlsAdvice'>;

export function callClient(access: ServiceAddress, signal: AbortSignal): Winnow {
  const send = access.fetch ?? fetch;
  const options: ConnectionOptions = {
    ...access,
    patience: new CallPatience(signal),
    fetch: (input, init) => send(input, { ...init, signal: AbortSignal.any([signal, init?.signal ?? signal]) }),
  };
  return new Winnow(options);
}

class CallPatience extends WaitBudget {
  readonly #signal: AbortSignal;

  constructor(signal: AbortSignal) {
    super();
    this.#signal = signal;
  }

  override allowsRetry(afterMs: number): boolean {
    return !this.#signal.aborted && afterMs <= RETRY_MS_MAX && super.allowsRetry(afterMs);
  }
}
