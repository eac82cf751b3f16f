/**
 * Chooses and compiles the WebAssembly that worker threads start with.
 *
 * It runs once per process on the main thread, which loads this file by its URL (`src/server/pool/modules.ts`).
 */
import type { EngineChoice } from '../src/core/engine.js';
import type { WorkerModules } from '../src/engine/scan/worker-setup.js';
import { hasWasmSimd, loadKernelModule } from './kernel-module.js';
import { loadRegexModule } from './regex-module.js';

/**
 * Returns the modules for an engine. Throws if `kernel` is chosen and the runtime has no SIMD. Also throws if a binary
 * is missing or damaged, even with `auto`, so that a broken installation doesn't go unnoticed.
 */
export function loadModules(choice: EngineChoice): WorkerModules {
  let regex: WebAssembly.Module | undefined;
  return {
    // Lazy, as few CLI commands use a regex. Starting a worker reads this getter, so the service compiles at start-up.
    get regex() {
      return (regex ??= loadRegexModule());
    },
    kernel: takesKernel(choice) ? loadKernelModule() : null,
  };
}

function takesKernel(choice: EngineChoice): boolean {
  if (choice === 'walker') return false;
  if (hasWasmSimd()) return true;
  if (choice === 'auto') return false;
  throw new Error(
    'pool.engine is "kernel", but this runtime or processor has no WebAssembly SIMD: use "auto" or "walker"',
  );
}
