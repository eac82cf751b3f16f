/** The bundle's entry point. It loads the program through the code cache. */
import { createRequire } from 'node:module';
import { fileURLToPath } from 'node:url';
import { loadCached } from '../server/pool/load-cached.js';
import type * as Program from './program.js';

export function runProgram(): Promise<void> {
  const path = fileURLToPath(new URL('program.js', import.meta.url));
  // `serve` starts rarely and gains little from the cache, so it runs only the installed code.
  const program: typeof Program = process.argv[2] === 'serve' ? createRequire(path)(path) : loadCached(path, true);
  return program.runProgram();
}
