/** The checkout resolves its own name to the bundle. `test/integration/package/` does the same in installed packages. */
import { it } from 'vitest';
import { fuzzSample } from '../support/fuzz-mode.js';
import { expectConformance } from '../support/guard-conformance.js';

it('the bundled evaluator passes the conformance cases', () =>
  expectConformance(import.meta.dirname, process.env, (all) => fuzzSample(all, 5)));
