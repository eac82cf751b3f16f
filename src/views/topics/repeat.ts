/** Runs a background check again and again. */
import { setTimeout as pause } from 'node:timers/promises';
import { Refusal } from '../../core/error-codes.js';

/**
 * Sleeps for `restMs()` and then runs `round`, in a loop until `stopped` aborts. A thrown `Refusal` (an expected error)
 * is ignored, and `onFault` gets anything else that is thrown.
 */
export async function repeat(
  stopped: AbortSignal,
  round: () => Promise<unknown>,
  restMs: () => number,
  onFault: (fault: unknown) => void,
): Promise<void> {
  while (await pause(restMs(), true, { signal: stopped }).catch(() => false)) {
    await round().catch((thrown: unknown) => {
      if (!(thrown instanceof Refusal) && !stopped.aborted) onFault(thrown);
    });
  }
}
