/** Is loaded into a service that runs with `--expose-gc`. At SIGUSR2 it logs the main thread's heap after a full GC. */
import { isMainThread } from 'node:worker_threads';

if (isMainThread) {
  process.on('SIGUSR2', () => {
    globalThis.gc!();
    console.error(`heap after GC: ${process.memoryUsage().heapUsed}`);
  });
}
