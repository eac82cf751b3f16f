#!/usr/bin/env node
/**
 * The entry point of the `winnow` command. It loads `program.ts`.
 *
 * The program comes from the bundle (`src/build/bundle.ts`), which starts several times faster than the hundreds of
 * files it is made from. A checkout that was built without the bundler loads those files instead.
 */
import type * as Program from './program.js';

// An `import` of a built-in module also loads all its lazy parts, for example the streams of `node:fs`.
const { existsSync } = process.getBuiltinModule('node:fs');
const modules = process.getBuiltinModule('node:module');

const BUNDLE = '../../bundle/start.cjs';

const { runProgram }: Pick<typeof Program, 'runProgram'> = existsSync(new URL(BUNDLE, import.meta.url))
  ? modules.createRequire(import.meta.url)(BUNDLE)
  : await import('./program.js');
await runProgram();
