/**
 * Gets the compiled WebAssembly that workers start with, and the code that runs tasks.
 *
 * Both are in `workers/`, which `src/` may not import (docs/internals/architecture.md), so they are loaded by their
 * URL.
 */
import { createRequire } from 'node:module';
import { fileURLToPath } from 'node:url';
import type { EngineChoice, EngineName } from '../../core/engine.js';
import type { WorkerReply, WorkerTask } from '../../engine/scan/task.js';
import type { WorkerModules, WorkerSetup } from '../../engine/scan/worker-setup.js';

/** Where the compiled loader is. */
export const MODULES_URL = new URL('../../../workers/modules.js', import.meta.url);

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

/** Returns a function that runs tasks on the calling thread. */
export function loadTaskRunner(setup: WorkerSetup): (task: WorkerTask) => WorkerReply<unknown> {
  const url = new URL('../../../workers/task-runner.js', import.meta.url);
  return createRequire(import.meta.url)(fileURLToPath(url)).newTaskRunner(setup);
}

/** Returns the engine that workers use with these modules. */
export function engineOf({ kernel }: WorkerModules): EngineName {
  return kernel === null ? 'walker' : 'kernel';
}
