/** The simulation of `simulation.ts`, where the brokers' and the catalog's answers may be outdated when they arrive. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { type DistantPostgres, startDistantPostgres } from '../../../support/catalog/distant-postgres.js';
import { FUZZ_SUITE, fuzzScale, fuzzSeed } from '../../../support/fuzz-mode.js';
import { Simulation } from './simulation.js';
import { Stage } from './stage.js';

const [PADDING_MAX, PHASES, STEPS] = [300, 1, 70];

let postgres: DistantPostgres;
beforeAll(async () => {
  postgres = await startDistantPostgres();
}, 120_000);
afterAll(() => postgres.stop());

describe.each([
  { kafka: { fetch_once: 'false' }, brokerMs: 5, catalogMs: 15, seed: 7000 },
  { kafka: { fetch_once: 'true' }, brokerMs: 15, catalogMs: 5, seed: 8000 },
  { kafka: { fetch_once: 'true', private_bases: '*' }, brokerMs: 5, catalogMs: 15, seed: 9000 },
])('with $kafka, brokers at $brokerMs ms and PostgreSQL at $catalogMs', ({ kafka, brokerMs, catalogMs, seed }) => {
  const stage = new Stage({ kafka, nodes: 2, env: () => ({ WINNOW_POOL_WORKERS: '2', ...postgres.newCatalog() }) });
  afterAll(() => void (postgres.relay.roundTripMs = 0));

  it('each reader gets exactly what it would get alone', FUZZ_SUITE, async () => {
    stage.broker.roundTripMs = brokerMs;
    postgres.relay.roundTripMs = catalogMs;
    const counts: Record<string, number> = {};
    const rounds = fuzzScale(8, 60);
    for (let round = 0; round < rounds; round++)
      await new Simulation(stage, fuzzSeed(1) + seed + round, PADDING_MAX, counts).run(PHASES, STEPS);
    expect(counts['record']).toBeGreaterThan(50 * rounds);
  });
});
