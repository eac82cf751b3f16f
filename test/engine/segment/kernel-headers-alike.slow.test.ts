/** The kernel's header walker on batches of blocks that are nearly the same. */
import { expect, it } from 'vitest';
import { fuzzScale, fuzzSeed } from '../../support/fuzz-mode.js';
import { alikeBlocks } from '../../support/segment/alike-blocks.js';
import { compareBatch, kernelReader } from '../../support/segment/header-batch.js';
import { newKernel } from '../../support/kernel.js';
import { Seeded } from '../../support/random/seeded.js';

const SEED = fuzzSeed(11);

it(`blocks that differ from the one before in one entry are judged by themselves (seed ${SEED})`, () => {
  const random = new Seeded(SEED);
  const kernel = newKernel();
  const reader = kernelReader(kernel);
  let blocks = 0;
  let good = 0;
  for (let round = 0; round < fuzzScale(300); round += 1) {
    const batch = alikeBlocks(random, 1 + random.below(kernel.frames.rows));
    blocks += batch.length;
    good += compareBatch(kernel, reader, batch, random);
  }
  expect(good).toBeGreaterThan(blocks / 20);
  expect(good).toBeLessThan(blocks / 2);
});
