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

/**
 * Other versions can't `require` an ES module, which some of our libraries are. `engines` also leaves out 22.12 and 23.
 * They work, but Node may print a warning about that.
 */
function canRun(version: string): boolean {
  const [major = 0, minor = 0] = version.split('.').map(Number);
  return major > 22 || (major === 22 && minor >= 12) || (major === 20 && minor >= 19);
}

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

if (canRun(process.versions.node)) {
  process.once('beforeExit', failUnfinished);
  void run().then(() => process.off('beforeExit', failUnfinished));
} else {
  console.error(`winnow: Node ${process.versions.node} is too old. Use Node 22.13 or later, or Node 20 from 20.19 on.`);
  process.exitCode = 2;
}
