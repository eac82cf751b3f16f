/**
 * Chooses and compiles the WebAssembly that worker threads start with.
 *
 * It runs once per process on the main thread, which loads this file by its URL (`src/server/pool/modules.ts`).
 */
import type { EngineChoice } from '../src/core/engine.js';
import type { WorkerModules } from '../src/engine/scan/worker-setup.js';
import { hasWasmSimd, loadKernelModule } from './kernel-module.js';
import { withLazyRegex } from './regex-module.js';

/**
 * Returns the modules for an engine. Throws if `kernel` is chosen and the runtime has no SIMD. Also throws if a binary
 * is missing or damaged, even with `auto`, so that a broken installation doesn't go unnoticed.
 */
export function loadModules(choice: EngineChoice): WorkerModules {
  return withLazyRegex(takesKernel(choice) ? loadKernelModule() : null);
}

function takesKernel(choice: EngineChoice): boolean {
  if (choice === 'walker') return false;
  if (hasWasmSimd()) return true;
  if (choice === 'auto') return false;
  throw new Error(
    'pool.engine is "kernel", but this runtime or processor has no WebAssembly SIMD: use "auto" or "walker"',
  );
}
