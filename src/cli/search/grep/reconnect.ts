/** How long `winnow grep` waits for a cluster or service that it has lost, and what it says meanwhile. */
import type { Problem } from '../../../core/error-codes.js';
import { RECONNECT_TIMEOUT_MS_DEFAULT } from '../../../search/limits.js';
import type { GrepArguments } from './arguments.js';

export function reconnectTimeoutMsOf({ reconnectTimeout }: GrepArguments): number {
  return reconnectTimeout ?? RECONNECT_TIMEOUT_MS_DEFAULT;
}

export function waitingText({ detail }: Problem, timeoutMs: number): string {
  const [count, unit] = timeoutMs % 60_000 === 0 ? [timeoutMs / 60_000, 'minute'] : [timeoutMs / 1000, 'second'];
  const time = `${count} ${unit}${count === 1 ? '' : 's'}`;
  return `The connection is lost. Waiting up to ${time} to go on (--reconnect-timeout), or press Ctrl-C. ${detail}`;
}
