/** The engine of a command, for tests that call its parts without starting it. */
import { loadConfig } from '../../src/config/load.js';
import { PROCESS_CLOCK } from '../../src/core/clock.js';
import { ScanPool } from '../../src/pool/scan-pool.js';
import { NO_METRICS } from '../../src/run/run-metrics.js';
import { startRuntime } from '../../src/runtime.js';
import { workerModules } from './kernel.js';
import { KEYS } from './scan/scan-harness.js';
import { TEST_SETTINGS } from './test-settings.js';

/** It has two workers, and `folder` as the store `file`. */
export async function startLocalEngine(folder: string, replyBytesMax: number) {
  const config = loadConfig('', TEST_SETTINGS);
  const runtime = await startRuntime({
    config: { ...config, stores: { file: { folder } } },
    workers: 2,
    modules: workerModules,
    schemas: [],
    continuationKeys: KEYS,
    metrics: NO_METRICS,
    startPool: (options, warmUp) =>
      ScanPool.start(
        {
          ...options,
          workerUrl: new URL('../../dist/workers/scan-worker.js', import.meta.url),
          threadUrl: new URL('../../dist/src/pool/thread.js', import.meta.url),
          onRestart: (reason) => expect.unreachable(reason),
          onFault: (fault) => expect.unreachable(fault.message),
        },
        warmUp,
      ),
  });
  return { engine: { runner: runtime.runner, clock: PROCESS_CLOCK, replyBytesMax }, close: runtime.close };
}
