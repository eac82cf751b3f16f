/**
 * Plants each mistake in a copy of the build and runs its check there. A mistake that goes unnoticed shows a gap in the
 * corpora or in the random inputs. `npm run mutants` runs only this folder.
 */
import { execFile } from 'node:child_process';
import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import ts from 'typescript';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { type Mutant, plant } from './mutant.js';
import { MUTANTS } from './mutants.js';

const ROOT = join(import.meta.dirname, '../..');
const KERNEL = 'workers/kernel';
const KERNEL_BINARY = 'workers/kernel.wasm';
/** A check takes up to ten seconds on an idle core. */
const CHECK_TIMEOUT_MS = 120_000;

const copy = mkdtempSync(join(tmpdir(), 'winnow-mutants-'));

beforeAll(() => {
  for (const folder of ['src', 'workers', 'test/support', 'test/mutants']) {
    cpSync(join(ROOT, 'dist', folder), join(copy, folder), { recursive: true });
  }
  for (const folder of ['test/conformance', KERNEL])
    cpSync(join(ROOT, folder), join(copy, folder), { recursive: true });
  symlinkSync(join(ROOT, 'node_modules'), join(copy, 'node_modules'));
  writeFileSync(join(copy, 'package.json'), '{"type":"module"}');
});

afterAll(() => rmSync(copy, { recursive: true }));

/** Returns the path of a file in the copy, and restores the file when the test ends. */
function borrow(file: string): string {
  const path = join(copy, file);
  const original = readFileSync(path);
  onTestFinished(() => writeFileSync(path, original));
  return path;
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
    const compilerOptions = { target: ts.ScriptTarget.ES2023, module: ts.ModuleKind.ESNext };
    writeFileSync(
      borrow(mutant.file.replace(/\.ts$/, '.js')),
      ts.transpileModule(source, { compilerOptions }).outputText,
    );
  }
}

/** Returns what the check prints: `agree`, or the first difference. Rejects if it runs out of time. */
function runCheck(check: string): Promise<string> {
  return new Promise((resolve, reject) => {
    const options = { cwd: copy, timeout: CHECK_TIMEOUT_MS };
    execFile(process.execPath, [`test/mutants/${check}.js`], options, (fault, out, error) => {
      if (fault?.killed) reject(new Error(`${check} did not end within ${CHECK_TIMEOUT_MS} ms.`));
      else resolve(fault === null ? out.trim() : error);
    });
  });
}

describe.each(Object.entries(MUTANTS))('%s', { timeout: 2 * CHECK_TIMEOUT_MS }, (check, mutants) => {
  it('passes without a mistake', async () => {
    expect(await runCheck(check)).toBe('agree');
  });

  it.each(mutants.map((mutant) => [mutant.rule, mutant] as const))('guards the rule: %s', async (_, mutant) => {
    await buildWith(mutant);
    const printed = await runCheck(check);
    const change = `\`${mutant.to}\` in place of \`${mutant.from}\` in ${mutant.file}`;
    expect(printed, `No input noticed ${change}. Add one to test/mutants/${check}.ts`).not.toBe('agree');
    expect(printed, `${change} is not valid code. Update test/mutants/mutants.ts`).not.toMatch(
      /^(Reference|Syntax)Error/m,
    );
  });
});
