/** Ends work that nobody wants any more. */
import { refuseClientGone, refuseShutdown } from './acquire.js';
import { abortedBy } from '../../connectors/remote/aborted-by.js';

/** Runs `work`, and ends it with a refusal if the client is `disconnected` or the service has `stopped`. */
export async function whileWanted<Result>(
  disconnected: AbortSignal,
  stopped: AbortSignal,
  work: (signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  using ending = abortedBy([disconnected, stopped]);
  try {
    return await work(ending.signal);
  } catch (thrown) {
    if (stopped.aborted) refuseShutdown();
    if (disconnected.aborted) refuseClientGone();
    throw thrown;
  }
}
