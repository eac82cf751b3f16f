/**
 * Plants each mistake in a copy of the build and runs its check there. A mistake that goes unnoticed shows a gap in the
 * tests or in their inputs. CI tries the leaks, and `npm run mutants` all mistakes.
 */
import { execFile } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import ts from 'typescript';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import type { JsonTestResults } from 'vitest/node';
import { testSize } from '../support/fuzz-mode.js';
import { LEAKS } from './leaks.js';
import { type Mutant, plant } from './mutant.js';
import { MUTANTS } from './mutants.js';
import { POSITION_MUTANTS } from './position-mutants.js';

const ROOT = join(import.meta.dirname, '../..');
const KERNEL = 'workers/kernel';
const KERNEL_BINARY = 'workers/kernel.wasm';
/** A life asks the console for a view's state, and the build has the console only as a bundle. */
const CONSOLE_SOURCES = ['src/console/groups/standing.ts', 'src/console/parts/format.ts'];
/** A check takes up to ten seconds on an idle core. At full size, a simulation takes minutes on a busy one. */
const CHECK_TIMEOUT_MS = testSize === 'quick' ? 120_000 : 600_000;

/** Vitest transforms only the test file. Node loads the rest, which is built. */
const VITEST_CONFIG = String.raw`export default {
  test: {
    pool: 'threads',
    cache: false,
    bail: 1,
    clearMocks: false,
    testTimeout: 0,
    server: { deps: { external: [/\.js$/] } },
    provide: { onlyReleaseTestsOf: [] },
  },
};`;

const checkout = mkdtempSync(join(tmpdir(), 'winnow-mutants-'));
const copy = join(checkout, 'dist');

beforeAll(() => {
  for (const folder of [
    'src',
    'workers',
    'test/support',
    'test/mutants',
    'test/cli',
    'test/views/life',
    'test/views/proxy',
  ]) {
    cpSync(join(ROOT, 'dist', folder), join(copy, folder), { recursive: true });
  }
  for (const path of ['test/conformance', KERNEL, ...Object.keys({ ...LEAKS, ...POSITION_MUTANTS })])
    cpSync(join(ROOT, path), join(copy, path), { recursive: true });
  for (const file of CONSOLE_SOURCES) {
    const path = join(copy, file.replace(/\.ts$/, '.js'));
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, transpile(readFileSync(join(ROOT, file), 'utf8')));
  }
  // A test's commands and its service's workers have no mistake, so plant only those of the service's main thread.
  mkdirSync(join(copy, 'dist'));
  for (const folder of ['bundle', 'src', 'test', 'workers'])
    symlinkSync(join(ROOT, 'dist', folder), join(copy, 'dist', folder));
  // Built test helpers look for their fixtures beside `dist`.
  symlinkSync(join(ROOT, 'test'), join(checkout, 'test'));
  symlinkSync(join(ROOT, 'node_modules'), join(copy, 'node_modules'));
  writeFileSync(join(copy, 'package.json'), '{"type":"module"}');
  writeFileSync(join(copy, 'vitest.config.js'), VITEST_CONFIG);
});

afterAll(() => rmSync(checkout, { recursive: true }));

/** Returns the path of a file in the copy, and restores the file when the test ends. */
function borrow(file: string): string {
  const path = join(copy, file);
  const original = readFileSync(path);
  onTestFinished(() => writeFileSync(path, original));
  return path;
}

function transpile(source: string): string {
  const compilerOptions = { target: ts.ScriptTarget.ES2023, module: ts.ModuleKind.ESNext };
  return ts.transpileModule(source, { compilerOptions }).outputText;
}

async function buildWith(mutant: Mutant): Promise<void> {
  const source = plant(readFileSync(join(ROOT, mutant.file), 'utf8'), mutant);
  if (mutant.file.startsWith(`${KERNEL}/`)) {
    writeFileSync(borrow(mutant.file), source);
    const compile = [
      'node_modules/assemblyscript/bin/asc.js',
      `${KERNEL}/index.ts`,
      '--config',
      `${KERNEL}/asconfig.json`,
    ];
    // Optimizing takes most of the build's time, and a mistake shows without it.
    const options = ['--outFile', borrow(KERNEL_BINARY), '--optimizeLevel', '0'];
    await promisify(execFile)(process.execPath, [...compile, ...options], { cwd: copy });
  } else {
    writeFileSync(borrow(mutant.file.replace(/\.ts$/, '.js')), transpile(source));
  }
}

/** Runs Node in the copy. Rejects if it runs out of time. */
function runNode(...words: string[]): Promise<{ hasFailed: boolean; out: string; error: string }> {
  return new Promise((resolve, reject) => {
    execFile(process.execPath, words, { cwd: copy, timeout: CHECK_TIMEOUT_MS }, (fault, out, error) => {
      if (fault?.killed) reject(new Error(`${words.join(' ')} did not end within ${CHECK_TIMEOUT_MS} ms.`));
      else resolve({ hasFailed: fault !== null, out, error });
    });
  });
}

/** Returns what a script of this folder prints: `agree`, or the first difference. */
async function runScript(name: string): Promise<string> {
  const { hasFailed, out, error } = await runNode(`test/mutants/${name}.js`);
  return hasFailed ? error : out.trim();
}

/** Returns `agree`, or the failure of a test. A file that fails to load has noticed nothing, so that rejects. */
async function runTests(file: string): Promise<string> {
  const report = join(copy, 'report.json');
  rmSync(report, { force: true });
  const words = ['run', '--reporter=json', `--outputFile=${report}`, file];
  const { error } = await runNode('node_modules/vitest/vitest.mjs', ...words);
  expect(existsSync(report), error).toBe(true);
  const out = readFileSync(report, 'utf8');
  const { success, testResults } = JSON.parse(out) as JsonTestResults;
  if (success) return 'agree';
  const failures = testResults.flatMap((one) => one.assertionResults).flatMap((test) => test.failureMessages ?? []);
  expect(failures, out).not.toEqual([]);
  return failures.join('\n');
}

const CHECKS = [
  ...Object.entries({ ...LEAKS, ...(testSize !== 'quick' && POSITION_MUTANTS) }).map(([name, mutants]) => ({
    name,
    mutants,
    run: runTests,
  })),
  ...Object.entries(testSize === 'quick' ? {} : MUTANTS).map(([name, mutants]) => ({ name, mutants, run: runScript })),
];

describe.each(CHECKS)('$name', { timeout: 2 * CHECK_TIMEOUT_MS }, ({ name, mutants, run }) => {
  it('passes without a mistake', async () => {
    expect(await run(name)).toBe('agree');
  });

  it.each(mutants.map((mutant) => [mutant.rule, mutant] as const))('guards the rule: %s', async (_, mutant) => {
    await buildWith(mutant);
    const printed = await run(name);
    const change = `\`${mutant.to}\` in place of \`${mutant.from}\` in ${mutant.file}`;
    expect(printed, `No input noticed ${change}. Add one to ${name}`).not.toBe('agree');
    expect(printed, `${change} is not valid code. Update its entry`).not.toMatch(/^(Reference|Syntax)Error/m);
  });
});
