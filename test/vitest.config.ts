/**
 * Chooses the files of the suite that `TEST_SUITE` names. docs/development.md has the commands.
 *
 *   long          `*.long.test.ts` and test/bench/, and the quick suite's random tests at full size
 *   integration   the rest of test/integration/, and the quick suite's catalog tests on PostgreSQL
 *   quick         every other file
 *   fuzz          the quick suite's random tests, larger and with a new seed
 *
 * It then sorts them into projects by what they need from their process:
 *
 *   no-eval   most files; `eval` and `new Function` are forbidden, as they are in the workers
 *   plain     `*.plain.test.ts`: they use a library that generates code, such as the HTTP router
 *   walker    the scan tests once more, with the adapter instead of the kernel
 *   long      `*.long.test.ts`, each in its own process
 *
 * The files of a project share their processes, because loading our modules takes longer than most tests do. So a test
 * must undo what it changes in the process. A file that can't share one runs in the project's `-isolated` twin.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { defineConfig, type TestProjectInlineConfiguration } from 'vitest/config';
import { testSuite } from './support/fuzz-mode.js';

type Options = NonNullable<TestProjectInlineConfiguration['test']>;

const root = resolve(import.meta.dirname, '..');

/** A mock needs freshly loaded modules, and memory figures depend on what the process has run before. */
const NEEDS_OWN_PROCESS = /\bvi\.mock\(|\bheapGrowth\b|\bmemoryUsage\b/;
const GROWS_WITH_TEST_SIZE = /\b(fuzzScale|testSize)\b/;
const RUNS_ON_BOTH_DATABASES = /\btestDatabases\(/;
const SCAN_TESTS = /^test\/scan\/(pages\/)?(continuation|flush|many-filters|pages\.property|preview|slice)\.test\.ts$/;

const PLAIN: Options = {
  pool: 'forks',
  maxWorkers: '100%',
  execArgv: ['--expose-gc'],
  testTimeout: testSuite === 'fuzz' ? 3_600_000 : 120_000,
  hookTimeout: 60_000,
  // The examples import the package by its name. Tests should see its source, not the last build.
  alias: { 'winnow/client': join(root, 'src/client/client.ts') },
};
const NO_EVAL: Options = { ...PLAIN, execArgv: ['--expose-gc', '--disallow-code-generation-from-strings'] };

function contains(file: string, pattern: RegExp): boolean {
  return pattern.test(readFileSync(join(root, file), 'utf8'));
}

function isInSuite(file: string): boolean {
  if (file.endsWith('.long.test.ts') || file.startsWith('test/bench/')) return testSuite === 'long';
  if (file.startsWith('test/integration/')) return testSuite === 'integration';
  if (testSuite === 'quick') return true;
  return contains(file, testSuite === 'integration' ? RUNS_ON_BOTH_DATABASES : GROWS_WITH_TEST_SIZE);
}

function sharedAndIsolated(name: string, files: readonly string[], options: Options): Options[] {
  const isolated = files.filter((file) => contains(file, NEEDS_OWN_PROCESS));
  return [
    { ...options, name, include: files.filter((file) => !isolated.includes(file)), isolate: false },
    { ...options, name: `${name}-isolated`, include: isolated },
  ];
}

const chosen = readdirSync(join(root, 'test'), { recursive: true, encoding: 'utf8' })
  .filter((name) => name.endsWith('.test.ts'))
  .map((name) => `test/${name}`)
  .filter(isInSuite);
const long = chosen.filter((file) => file.endsWith('.long.test.ts'));
const plain = chosen.filter((file) => file.endsWith('.plain.test.ts'));
const noEval = chosen.filter((file) => !long.includes(file) && !plain.includes(file));
const scans = chosen.filter((file) => SCAN_TESTS.test(file));

const projects: Options[] = [
  ...sharedAndIsolated('no-eval', noEval, NO_EVAL),
  ...sharedAndIsolated('plain', plain, PLAIN),
  ...sharedAndIsolated('walker', scans, { ...NO_EVAL, env: { TEST_ENGINE: 'walker' } }),
  { ...PLAIN, name: 'long', include: long },
];

// On Node 22 the command keeps a compile cache. The commands that tests start keep theirs inside the checkout.
process.env['XDG_CACHE_HOME'] = join(root, 'node_modules/.cache');

if (testSuite === 'fuzz') {
  process.env['TEST_SEED'] ??= String(Date.now() % 2 ** 31);
  console.log(`To repeat this run, set TEST_SEED=${process.env['TEST_SEED']}`);
}

export default defineConfig({
  root,
  test: {
    // The report lists every slow test. With the default of 300 ms, hundreds of such lines bury the failures.
    slowTestThreshold: 10_000,
    projects: projects.map((test) => ({ root, test })),
  },
});
