/** The rules of tidy.test.ts that must parse every file. No compiler checks the tests and the benchmarks. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type ParseResult, parseSync } from 'rolldown/utils';
import { expect, it } from 'vitest';
import { filesIn, ROOT } from './suites.js';

const modules = new Map<string, ParseResult['module']>();

function moduleOf(file: string): ParseResult['module'] {
  if (!modules.has(file)) modules.set(file, parseSync(file, readFileSync(join(ROOT, file), 'utf8')).module);
  return modules.get(file)!;
}

function canImport(importer: string, specifier: string, name: string): boolean {
  const stem = join(importer, '..', specifier).replaceAll(/^dist\/|\.js$/g, '');
  const file = existsSync(join(ROOT, `${stem}.tsx`)) ? `${stem}.tsx` : `${stem}.ts`;
  const exported = moduleOf(file).staticExports.flatMap(({ entries }) => entries);
  // An export without a name is `export * from`.
  return exported.some(({ exportName, moduleRequest }) =>
    exportName.kind === 'None' ? canImport(file, moduleRequest!.value, name) : exportName.name === name,
  );
}

it('tests and benchmarks import only names that are exported', () => {
  const files = ['test', 'bench'].flatMap(filesIn).filter((file) => file.endsWith('.ts'));
  const imports = files.flatMap((file) =>
    moduleOf(file).staticImports.flatMap(({ moduleRequest, entries }) =>
      entries.map(({ importName }) => ({ file, from: moduleRequest.value, name: importName.name })),
    ),
  );
  const named = imports.filter(({ from, name }) => from.startsWith('.') && name !== null);
  expect(named.length).toBeGreaterThan(1000);
  expect(named.filter(({ file, from, name }) => !canImport(file, from, name!))).toEqual([]);
  expect(canImport('test/tidy.long.test.ts', './suites.js', 'nameOf'), 'a private name').toBe(false);
});

it('only the tests in test/bench import benchmarks', () => {
  const files = filesIn('test').filter((file) => file.endsWith('.ts'));
  const importers = files.filter((file) =>
    moduleOf(file).staticImports.some(
      ({ moduleRequest: { value } }) => value.startsWith('.') && /^(dist\/)?bench\//.test(join(file, '..', value)),
    ),
  );
  expect(importers).toContain('test/bench/comparison.test.ts');
  expect(importers.filter((file) => !file.startsWith('test/bench/'))).toEqual([]);
});

it('each property of fast-check is awaited, because it would otherwise pass without running', () => {
  const files = filesIn('test').filter((file) => file.endsWith('.ts'));
  const isUnawaited = (file: string) =>
    /(?<!await )\bfc\.(assert|sample)\(/.test(readFileSync(join(ROOT, file), 'utf8'));
  expect(files.filter(isUnawaited)).toEqual([]);
});
