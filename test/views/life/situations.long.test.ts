/** The scripted lives of a view, on a mock broker. `situations.ts` has the scripts. */
import { describe, expect, it } from 'vitest';
import { testSituations } from './lives.js';
import { mockCluster } from './mock-cluster.js';
import { OPERATIONS } from './operations.js';

describe('a view', () => {
  const commandsDone = testSituations(mockCluster, true);

  it('has run each command that its operations name', () => {
    const commands = Object.values(OPERATIONS).flatMap((one) => one.commands);
    expect(commands.filter((command) => !commandsDone.has(command))).toEqual([]);
  });
});
