/** One short run of `simulation.ts`, so that the quick suite notices a fetch path that loses or invents a record. */
import { expect, it } from 'vitest';
import { Simulation } from './simulation.js';
import { Stage } from './stage.js';

const [SEED, PADDING_MAX, PHASES, STEPS] = [2001, 300, 1, 20];

const stage = new Stage({ kafka: { tail_interval: '0ms' }, nodes: 2 });

it('each reader gets exactly what it would get alone', async () => {
  const counts: Record<string, number> = {};
  await new Simulation(stage, SEED, PADDING_MAX, counts).run(PHASES, STEPS);
  expect(counts['record']).toBeGreaterThan(10);
  expect(await stage.metric('bytes_fetched_total', { login: 'own' })).toBeGreaterThan(0);
});
