/**
 * Gets the compiled WebAssembly that workers start with.
 *
 * The loader is in `workers/`, which `src/` may not import (docs/internals/architecture.md), so it is loaded by its
 * URL.
 */
import { createRequire } from 'node:module';
import { fileURLToPath } from 'node:url';
import type { EngineChoice, EngineName } from '../core/engine.js';
import type { WorkerModules } from '../scan/task.js';

/** Where the compiled loader is. */
export const MODULES_URL = new URL('../../workers/modules.js', import.meta.url);

/**
 * Compiles the modules that all workers share. Rejects with a message for the operator if the chosen engine can't run
 * here or the installation is broken.
 */
export async function loadModules(choice: EngineChoice, url: URL = MODULES_URL): Promise<WorkerModules> {
  const loader = createRequire(import.meta.url)(fileURLToPath(url)) as {
    readonly loadModules: (choice: EngineChoice) => WorkerModules;
  };
  return loader.loadModules(choice);
}

/** Returns the engine that workers use with these modules. */
export function engineOf({ kernel }: WorkerModules): EngineName {
  return kernel === null ? 'walker' : 'kernel';
}
