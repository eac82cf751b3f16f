/** Starts the pool of a command. The code for worker threads is loaded only with the first of them. */
import { CommandPool } from './command-pool.js';
import { forbidCodeFromStrings } from './forbid-code.js';
import { loadTaskRunner } from './modules.js';
import { type TaskSet, withTimeLimit } from './own-thread.js';
import { usableProcessors } from './processors.js';
import type { PoolOptions, TaskPool } from './scan-pool.js';
import { type Outlook, WorkerDemand } from './worker-demand.js';

/**
 * The own thread runs the `quick` tasks without a time limit. Until the pool is closed, it can't make code out of
 * strings.
 */
export function startOnOwnThread(options: PoolOptions, outlook: Outlook, quick: TaskSet): TaskPool {
  // Without `turns`, no slice goes on past its bounds.
  const { turns: _turns, ...setup } = options.setup;
  const pool = new CommandPool({
    threads: options.workers,
    processors: usableProcessors(),
    demand: new WorkerDemand(outlook),
    runHere: withTimeLimit(loadTaskRunner(setup), quick),
    startWorker: async (signal) => (await import('./scan-pool.js')).ScanPool.startOne(options, signal),
    onFault: options.onFault,
  });
  const allowCode = forbidCodeFromStrings();
  return { run: (...request) => pool.run(...request), close: () => pool.close().finally(allowCode) };
}
