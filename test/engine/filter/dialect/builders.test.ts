/** Builders are shipped to browsers: nothing that they reach needs Node. */
import { readFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { expect, it } from 'vitest';

const DIALECTS = resolve(import.meta.dirname, '../../../../src/engine/filter/dialect');

/** What a file imports when it runs; types are gone by then. */
const RUNNING_IMPORT = /^(?:import|export) (?!type )[^;]*?from '([^']+)'/gm;

it.each(['laser', 'net'])('the builder of %s runs without Node', (dialect) => {
  const reached = new Set<string>();
  const queue = [`${DIALECTS}/${dialect}/build.ts`];
  for (let path = queue.pop(); path !== undefined; path = queue.pop()) {
    if (reached.has(path)) continue;
    reached.add(path);
    const text = readFileSync(path, 'utf8');
    const code = text.replaceAll(/\/\*[\s\S]*?\*\/|\/\/.*/g, '');
    expect(code, path).not.toMatch(/\b(?:Buffer|process|require)\b/);
    for (const [, specifier] of text.matchAll(RUNNING_IMPORT)) {
      expect(specifier, path).toMatch(/^\./);
      queue.push(resolve(dirname(path), specifier!.replace(/\.js$/, '.ts')));
    }
  }
  expect([...reached].some((path) => path.endsWith('canonical.ts'))).toBe(true);
});
