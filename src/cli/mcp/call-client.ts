/** Makes the client for one call of a tool. All its requests end with the call, and an outage is told in time. */
import type { ConnectionOptions } from '../../client/connection.js';
import { Patience } from '../../client/network/patience.js';
import { Winnow } from '../../client/winnow.js';

/**
 * No attempt starts later than this after the first. A service has tried a broker for as long when it gives up, and
 * many hosts wait only 30 s for a whole call.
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

class CallPatience extends Patience {
  readonly #signal: AbortSignal;

  constructor(signal: AbortSignal) {
    super();
    this.#signal = signal;
  }

  override allowsRetry(afterMs: number): boolean {
    return !this.#signal.aborted && afterMs <= RETRY_MS_MAX && super.allowsRetry(afterMs);
  }
}
