/** Fetches pause while new connections are accepted. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { Arrivals } from '../../../src/listener/arrivals.js';
import { ARRIVAL_TURNS_MAX } from '../../../src/listener/limits.js';

it.each([
  ['ends with the first turn that brings no connection', 10, 11],
  ['is bounded, although connections keep coming', Infinity, ARRIVAL_TURNS_MAX + 1],
])('the pause %s', async (_, connections, expectedTurns) => {
  const arrivals = new Arrivals();
  let turns = 0;
  do {
    if (turns++ < connections) arrivals.note();
    await nextTurn();
  } while (arrivals.pause !== undefined);
  expect(turns).toBe(expectedTurns);
});
