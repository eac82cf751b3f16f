/** Scans over more records than one batch of the kernel holds. */
import { expect, it } from 'vitest';
import { compareEngineScans } from '../../support/scan/engine-scans.js';
import { fuzzScale, fuzzSeed } from '../../support/fuzz-mode.js';
import { Seeded } from '../../support/random/seeded.js';

const SEED = fuzzSeed(6);

it(`scans of many batches answer over the kernel as over the walkers (seed ${SEED})`, () => {
  expect(() => compareEngineScans(new Seeded(SEED), fuzzScale(20), 700)).not.toThrow();
});
