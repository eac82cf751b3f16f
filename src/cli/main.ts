#!/usr/bin/env node
/**
 * The entry point of the `winnow` command. It turns on Node's compile cache and loads `program.ts`.
 *
 * The program comes from the bundle (`src/build/bundle.ts`), which starts several times faster than the hundreds of
 * files it is made from. A checkout that was built without the bundler loads those files instead.
 */
import type * as Program from './program.js';

// An `import` of a built-in module also loads all its lazy parts, for example the streams of `node:fs`.
const { existsSync } = process.getBuiltinModule('node:fs');
const modules = process.getBuiltinModule('node:module');

const BUNDLE = '../../bundle/program.cjs';

/**
 * Keeps compiled code between starts, on Node 22.8 and later. The cache is in the user's own folder, because Node's
 * default is below the temporary folder, where another user could plant code. Node ignores a folder it can't write to.
 */
function enableCompileCache(): void {
  if (!('enableCompileCache' in modules) || typeof modules.enableCompileCache !== 'function') return;
  const { XDG_CACHE_HOME, LOCALAPPDATA, HOME } = process.env;
  const caches = XDG_CACHE_HOME || LOCALAPPDATA || (HOME && `${HOME}/.cache`);
  if (!caches) return;
  // Worker threads find the cache through this variable.
  process.env['NODE_COMPILE_CACHE'] ||= `${caches}/winnow/compiled`;
  modules.enableCompileCache();
}

enableCompileCache();
const { runProgram }: typeof Program = existsSync(new URL(BUNDLE, import.meta.url))
  ? modules.createRequire(import.meta.url)(BUNDLE)
  : await import('./program.js');
await runProgram();
