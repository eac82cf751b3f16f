/** The simulation of `simulation/simulation.ts`, at several time scales. */
import { expect, it } from 'vitest';
import { DEFAULT_RETENTION_MS } from '../../../../src/core/limits/start-limits.js';
import { FUZZ_SUITE, fuzzScale, fuzzSeed, testSize } from '../../../support/fuzz-mode.js';
import { Simulation } from './simulation/simulation.js';

const STARTS = {
  durationMs: 30_000,
  eventMs: 1000,
  retentionMs: DEFAULT_RETENTION_MS,
  matchChance: 0.1,
  sharedChance: 0.4,
};
const RENEWALS = { ...STARTS, durationMs: 150_000, eventMs: 4000, retentionMs: 180_000, matchChance: 0.02 };
const CROWD = { ...STARTS, durationMs: 15_000, eventMs: 400, matchChance: 0.3, sharedChance: 1 };
const EXPIRY = { ...RENEWALS, durationMs: 400_000, eventMs: 15_000, matchChance: 0.001 };

it.each([
  {
    name: 'groups start and stop',
    ...STARTS,
    rounds: 200,
    rare: ['out of range', 'replica crash', 'down', 'read-only'],
  },
  {
    name: 'all groups share client ids',
    ...CROWD,
    rounds: 200,
    rare: ['lowered commit (lent)'],
  },
  { name: 'commits are renewed', ...RENEWALS, rounds: 50, rare: ['renewal (own principal)', 'transaction'] },
  {
    name: 'commits expire',
    ...EXPIRY,
    rounds: 50,
    rare: ['expiry'],
  },
])('each group gets what its control gets while $name', FUZZ_SUITE, async ({ rounds: full, rare, ...scenario }) => {
  const counts: Record<string, number> = {};
  const rounds = testSize === 'quick' ? full / 10 : fuzzScale(full, 40 * full);
  for (let round = 0; round < rounds; round++) await new Simulation(fuzzSeed(1) + round, scenario, counts).run();
  expect(counts['first commit (lent)']).toBeGreaterThan(rounds);
  if (testSize !== 'quick') expect(Object.keys(counts)).toEqual(expect.arrayContaining(rare));
});
