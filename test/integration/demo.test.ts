/** Runs the demo on a small data set. */
import { expect, it } from 'vitest';
import { runBuilt } from '../support/built-program.js';

it('the demo serves every group exactly what the independent evaluator selects', async () => {
  const { out, error } = await runBuilt([
    'dist/bench/demo/main.js',
    '--orbit',
    '2000',
    '--webhooks',
    '329',
    '--broker',
    '0',
  ]);
  expect(error).toBe('');
  // Four groups on each of two logs, and one on the Kafka partition.
  expect(out.match(/ equal$/gm)).toHaveLength(9);
  expect(out).not.toContain('DIFFERS');
});
