/**
 * Stops a function that runs too long, on the thread that calls it. No timer can do that, but V8 can for a script.
 *
 * The function is stopped wherever it is, and its `finally` blocks don't run. So the caller must throw away whatever
 * the function was changing. If it was loading a library, that library is removed from the `require` cache.
 *
 * PERF: Node starts a thread for each call, which takes about 0.2 ms of CPU time.
 */
import { createRequire } from 'node:module';
import { Script } from 'node:vm';

/** A script takes no arguments, so it finds the function in this global. */
const GLOBAL_NAME = 'winnowTimedWork';

const { cache: modules } = createRequire(import.meta.url);

let script: Script | undefined;

/** Returns undefined if `work` was stopped. `limitMs` is time on the clock, so a pause by Ctrl-Z counts. */
export function runWithin<T extends object>(limitMs: number, work: () => T): T | undefined {
  script ??= new Script(`${GLOBAL_NAME}()`);
  // Load zlib now: tasks load it on first use, and a half-loaded built-in can't be removed from the cache.
  process.getBuiltinModule('node:zlib');
  Reflect.set(globalThis, GLOBAL_NAME, work);
  try {
    return script.runInThisContext({ timeout: limitMs, displayErrors: false }) as T;
  } catch (thrown) {
    if ((thrown as NodeJS.ErrnoException).code !== 'ERR_SCRIPT_EXECUTION_TIMEOUT') throw thrown;
    forgetUnfinishedLoad();
    return undefined;
  } finally {
    Reflect.set(globalThis, GLOBAL_NAME, undefined);
  }
}

/**
 * Removes half-loaded modules from the `require` cache, which lists files in the order in which their loading began.
 * All after the first unfinished one are removed too, because they may hold its incomplete exports. Native addons stay:
 * they can be loaded only once, and are never half loaded.
 */
function forgetUnfinishedLoad(): void {
  const paths = Object.keys(modules);
  const first = paths.findIndex((path) => modules[path]?.loaded === false);
  if (first < 0) return;
  for (const path of paths.slice(first)) if (!path.endsWith('.node')) delete modules[path];
}
