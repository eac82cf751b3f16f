/**
 * Combines abort signals and a timeout. Unlike `AbortSignal.any`, the result can be aborted itself, which ends the
 * timer and removes its listeners from long-lived signals at once.
 */
import { setMaxListeners } from 'node:events';
import { refuseClientGone, refuseShutdown } from './acquire.js';

/** Aborts as soon as one of the `causes` does, or after `msMax`. Abort it afterwards, to remove its listeners. */
export function abortedBy(causes: readonly AbortSignal[], msMax?: number): AbortController {
  const controller = new AbortController();
  setMaxListeners(0, controller.signal);
  const abort = (): void => controller.abort();
  const timer = msMax === undefined ? undefined : setTimeout(abort, msMax);
  for (const cause of causes) cause.addEventListener('abort', abort);
  controller.signal.addEventListener('abort', () => {
    clearTimeout(timer);
    for (const cause of causes) cause.removeEventListener('abort', abort);
  });
  if (causes.some(({ aborted }) => aborted)) abort();
  return controller;
}

/** Runs `work`, and ends it with a refusal if the client is `disconnected` or the service has `stopped`. */
export async function whileWanted<Result>(
  disconnected: AbortSignal,
  stopped: AbortSignal,
  work: (signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  const ending = abortedBy([disconnected, stopped]);
  try {
    return await work(ending.signal);
  } catch (thrown) {
    if (stopped.aborted) refuseShutdown();
    if (disconnected.aborted) refuseClientGone();
    throw thrown;
  } finally {
    ending.abort();
  }
}
