/**
 * Combines abort signals and a timeout. Unlike `AbortSignal.any`, the result can be aborted itself, which ends the
 * timer and removes its listeners from long-lived signals at once.
 */
import { setMaxListeners } from 'node:events';

/** Aborts as soon as one of the `causes` does, or after `msMax`. Declare it with `using`, or abort it afterwards. */
export function abortedBy(causes: readonly AbortSignal[], msMax?: number): AbortController & Disposable {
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
  return Object.assign(controller, { [Symbol.dispose]: abort });
}
