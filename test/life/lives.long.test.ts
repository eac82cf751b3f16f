/** Random lives of a view, on a mock broker. `lives.ts` says how to run more of them, or a single one. */
import { describe, expect, it } from 'vitest';
import { fuzzScale } from '../support/fuzz-mode.js';
import { testLives } from './lives.js';
import { mockCluster } from './mock-cluster.js';
import { OPERATIONS } from './operations.js';

describe('a view', () => {
  const commandsDone = testLives(mockCluster, fuzzScale(1200, 2000));

  // A few chosen lives can't have run them all.
  if (process.env['TEST_LIVES'] !== undefined) return;
  it('has run each command that its operations name', () => {
    const commands = Object.values(OPERATIONS).flatMap((one) => one.commands);
    expect(commands.filter((command) => !commandsDone.has(command))).toEqual([]);
  });
});
