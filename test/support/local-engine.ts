/** The engine of a command, for tests that call its parts without starting it. */
import { fail } from 'node:assert';
import { loadConfig } from '../../src/config/load.js';
import { PROCESS_CLOCK } from '../../src/core/clock.js';
import { ScanPool } from '../../src/server/pool/scan-pool.js';
import { NO_METRICS } from '../../src/server/run/run-metrics.js';
import { startRuntime } from '../../src/app/runtime.js';
import { workerModules } from './kernel.js';
import { KEYS } from './scan/scan-harness.js';
import { TEST_SETTINGS } from './test-settings.js';

/** It has two workers, and `folder` as the store `file`. `settings` are variables, such as that of a registry. */
export async function startLocalEngine(folder: string, replyBytesMax: number, settings: Record<string, string> = {}) {
  const config = loadConfig('', { ...TEST_SETTINGS, ...settings });
  const runtime = await startRuntime({
    config: { ...config, stores: { file: { folder } } },
    workers: 2,
    modules: workerModules,
    schemas: [],
    registry: config.schemas.registry,
    triesWithSecret: true,
    continuationKeys: KEYS,
    metrics: NO_METRICS,
    startPool: (options, warmUp) =>
      ScanPool.start(
        {
          ...options,
          workerUrl: new URL('../../dist/workers/scan-worker.js', import.meta.url),
          threadUrl: new URL('../../dist/src/server/pool/thread.js', import.meta.url),
          onRestart: (reason) => fail(reason),
          onFault: (fault) => fail(fault.message),
        },
        warmUp,
      ),
  });
  return { engine: { runner: runtime.runner, clock: PROCESS_CLOCK, replyBytesMax }, close: runtime.close };
}
