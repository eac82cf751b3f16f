#!/usr/bin/env node
/**
 * The entry point of the `winnow` command. It checks Node's version, and loads `program.ts`.
 *
 * The program comes from the bundle (`src/build/bundle.ts`), which starts several times faster than the hundreds of
 * files it is made from. A checkout that was built without the bundler loads those files instead.
 *
 * Node 12 must be able to parse this file, or it can't say that it is too old. So it has no `?.`, `??` or top-level
 * `await`.
 */
import type * as Program from './program.js';

const BUNDLE = '../../bundle/start.cjs';

async function run(): Promise<void> {
  // An `import` of a built-in module also loads all its lazy parts, for example the streams of `node:fs`.
  const { existsSync } = process.getBuiltinModule('node:fs');
  const { createRequire } = process.getBuiltinModule('node:module');
  const { runProgram }: Pick<typeof Program, 'runProgram'> = existsSync(new URL(BUNDLE, import.meta.url))
    ? createRequire(import.meta.url)(BUNDLE)
    : await import('./program.js');
  await runProgram();
}

// Node ends with 0 when nothing is left to wait for. A command that never finished must not look like a success.
function failUnfinished(): void {
  if (process.exitCode !== undefined) return;
  console.error('winnow: The command ended before it had finished. This is a bug in Winnow.');
  process.exitCode = 2;
}

if (parseInt(process.versions.node) >= 26) {
  process.once('beforeExit', failUnfinished);
  void run().then(() => process.off('beforeExit', failUnfinished));
} else {
  console.error(`winnow: Node ${process.versions.node} is too old. Use Node 26 or later.`);
  process.exitCode = 2;
}
