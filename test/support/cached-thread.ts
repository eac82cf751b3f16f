/**
 * The bundle's thread, behind Node's compile cache. Tests start thousands of workers, and compiling the same code is a
 * third of each start.
 */
import { createRequire, enableCompileCache, flushCompileCache } from 'node:module';
import { fileURLToPath } from 'node:url';

enableCompileCache(fileURLToPath(new URL('../../../node_modules/.cache/workers', import.meta.url)));
const thread: { default: Promise<unknown> } = createRequire(import.meta.url)('../../bundle/thread.cjs');

// A pool terminates its threads, so they never reach the exit at which Node saves the cache.
export default thread.default.finally(flushCompileCache);
