/** No test that guards against a lost, invented or leaked record leaves CI, as a whole file or as a `releaseTest`. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { GUARDS, LEFT_TO_RELEASE } from './guards.js';
import { filesOf, ROOT } from './suites.js';

const IN_CI = new Set((['quick', 'integration', 'long'] as const).flatMap(filesOf));

it.each(GUARDS)('CI runs %s, apart from the tests that guards.ts leaves to the release suite', (guard) => {
  const file = `test/${guard}.test.ts`;
  expect(IN_CI.has(file), `${file} must stay in a suite that CI runs. If you renamed it, update guards.ts`).toBe(true);
  const calls = readFileSync(join(ROOT, file), 'utf8').matchAll(/\breleaseTests?\(\s*(.*)/g);
  const allowed = (LEFT_TO_RELEASE[guard] ?? []).map((name) => expect.stringContaining(name));
  expect([...calls].map(([, start]) => start)).toEqual(allowed);
});
