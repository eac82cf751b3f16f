/**
 * Stops a function that runs too long, on the thread that calls it. No timer can do that, but V8 can for a script.
 *
 * The function is stopped wherever it is, and its `finally` blocks don't run. So the caller must throw away whatever
 * the function was changing. A library that it was loading is forgotten here, so that its next user loads all of it.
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
  // Tasks load this module on first use, and one of Node's own can't be forgotten.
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
 * The cache lists files in the order in which their loading began. Those after the first unfinished one go too, because
 * they may hold its half-filled exports. Native code can be loaded only once, and is never unfinished.
 */
function forgetUnfinishedLoad(): void {
  const paths = Object.keys(modules);
  const first = paths.findIndex((path) => modules[path]?.loaded === false);
  if (first < 0) return;
  for (const path of paths.slice(first)) if (!path.endsWith('.node')) delete modules[path];
}
