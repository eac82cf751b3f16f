/** The simulation of `simulation.ts`, with each setting that changes how readers share work. */
import { describe, expect, it } from 'vitest';
import { FUZZ_SUITE, fuzzScale, fuzzSeed, testSize } from '../../../support/fuzz-mode.js';
import { Simulation } from './simulation.js';
import { Stage } from './stage.js';

const [PHASES, STEPS] = [2, 70];
const RARE_CASES = ['abort', 'change', 'cut', 'diverged', 'outage', 'pause', 'reset', 'retention', 'skip'];

describe.each([
  { kafka: { fetch_once: 'false' }, paddingMax: 300, seed: 1000 },
  { kafka: { fetch_once: 'true' }, paddingMax: 300, seed: 2000 },
  { kafka: { tail_interval: '0ms', compression: 'keep' }, paddingMax: 300, seed: 3000 },
  { kafka: { tail_interval: '2ms', cache_max: '1 MiB' }, paddingMax: 40_000, seed: 4000 },
  { kafka: { fetch_once: 'false', private_bases: '*' }, paddingMax: 300, seed: 5000 },
  { kafka: { fetch_once: 'true', private_bases: '*' }, paddingMax: 300, seed: 6000 },
])('with $kafka', ({ kafka, paddingMax, seed }) => {
  const stage = new Stage({ kafka, nodes: 2, env: () => ({ WINNOW_POOL_WORKERS: '2' }) });

  it('each reader gets exactly what it would get alone', FUZZ_SUITE, async () => {
    const counts: Record<string, number> = {};
    const rounds = fuzzScale(20, 400);
    for (let round = 0; round < rounds; round++)
      await new Simulation(stage, fuzzSeed(1) + seed + round, paddingMax, counts).run(PHASES, STEPS);
    expect(counts['record']).toBeGreaterThan(100 * rounds);
    if (testSize !== 'quick') expect(Object.keys(counts)).toEqual(expect.arrayContaining(RARE_CASES));
    const isShared = (await stage.metric('bytes_fetched_total', { login: 'own' })) > 0;
    expect(isShared).toBe(kafka.fetch_once !== 'false' || 'private_bases' in kafka);
  });
});
