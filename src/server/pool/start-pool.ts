/** Starts the pool of a CLI command. The code for worker threads is loaded only when the first worker starts. */
import { CommandPool } from './command-pool.js';
import { forbidCodeFromStrings } from './forbid-code.js';
import { loadTaskRunner } from './modules.js';
import { type TaskSet, withTimeLimit } from './own-thread.js';
import { usableProcessors } from './processors.js';
import type { PoolOptions, TaskPool } from './scan-pool.js';
import { type Outlook, WorkerDemand } from './worker-demand.js';

/**
 * Tasks start on the main thread, where those in `quick` have no time limit. Until the pool is closed, `eval` and `new
 * Function` are disabled on that thread.
 */
export function startOnOwnThread(options: PoolOptions, outlook: Outlook, quick: TaskSet): TaskPool {
  // Leave out `turns`, which lets a slice run past its bounds while no other task waits.
  const { turns: _turns, ...setup } = options.setup;
  // PERF: leave out the regex engine, because loading it would block this thread. A worker that needs the engine loads
  // it (`workers/scan-worker.ts`).
  const modules = { kernel: setup.modules.kernel } as typeof setup.modules;
  const ofWorker = { ...options, setup: { ...options.setup, modules } };
  const pool = new CommandPool({
    threads: options.workers,
    processors: usableProcessors(),
    demand: new WorkerDemand(outlook),
    runHere: withTimeLimit(loadTaskRunner(setup), quick),
    startWorker: async (signal) => (await import('./scan-pool.js')).ScanPool.startOne(ofWorker, signal),
    onFault: options.onFault,
  });
  const allowCode = forbidCodeFromStrings();
  return { run: (...request) => pool.run(...request), close: () => pool.close().finally(allowCode) };
}
