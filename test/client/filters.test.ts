/** What `winnow/client` offers to those who write filters in programs. */
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, it } from 'vitest';
import { compileFilter } from '../../src/engine/filter/dialect/dialects.js';
import { cachedRegexEngine } from '../support/filter/regex-engine.js';
import { entries } from '../../examples/build-filters.js';

const ROOT = join(import.meta.dirname, '../..');

it.each(entries)('writes $dialect filters as the service spells them', ({ dialect, filter_text: text }) => {
  expect(compileFilter(dialect, text, { strict: true, regex: cachedRegexEngine }).canonical).toBe(text);
});

it('is what the package exports, and needs nothing of Node', () => {
  const { exports } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as {
    exports: Record<string, { types: string }>;
  };
  const entry = exports['./client']!.types.replace('./dist/bundle/types/', '').replace(/\.d\.ts$/, '.ts');
  const seen = new Set<string>();
  const visit = (path: string): void => {
    if (seen.has(path)) return;
    seen.add(path);
    for (const [statement, from] of readFileSync(join(ROOT, path), 'utf8').matchAll(
      /^(?:import|export) [^;]*?from '([^']+)';/gms,
    )) {
      if (/^(?:import|export) type /.test(statement)) continue;
      expect(from, path).toMatch(/^\./);
      visit(join(dirname(path), from!.replace(/\.js$/, '.ts')));
    }
  };
  visit(entry);
  expect(seen.size).toBeGreaterThan(5);
});
