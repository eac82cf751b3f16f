/** What the rounds of a broker keep in memory. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { Rounds } from '../../../src/listener/view-logs/rounds.js';

it('rounds keep no connection while all readers are behind, so that none runs', async () => {
  const unused = undefined as never;
  const rounds = new Rounds(unused, unused, unused, unused);
  const connection = new WeakRef({});
  rounds.noteReply(connection.deref()!, 1);
  await nextTurn();
  gc!();
  expect([connection.deref(), rounds]).toEqual([undefined, expect.any(Rounds)]);
});
