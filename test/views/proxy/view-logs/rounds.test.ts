/** What the rounds of a broker keep in memory, and how long they rest. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { RoundRest } from '../../../../src/views/proxy/view-logs/round-rest.js';
import { Rounds } from '../../../../src/views/proxy/view-logs/rounds.js';

it('rounds keep no connection while all readers are behind, so that none runs', async () => {
  const unused = undefined as never;
  const rounds = new Rounds(unused, unused, unused, unused);
  const connection = new WeakRef({});
  rounds.noteReply(connection.deref()!, 1);
  await nextTurn();
  gc!();
  expect([connection.deref(), rounds]).toEqual([undefined, expect.any(Rounds)]);
});

/** Returns the rests after 200 rounds of ten readers of 96 partitions, for each time that a round takes the main thread. */
function restsAt(costsMs: number[], intervalMs = 20, size = {}): number[] {
  const times = { active: 0, idle: 0 };
  const rest = new RoundRest(() => ({ ...times }));
  return costsMs.map((costMs) => {
    let restMs = 0;
    for (let round = 0; round < 200; round++) {
      restMs = rest.msAfter({ replies: 10, partitions: 11 * 96, crowdReaders: 0, ...size }, intervalMs);
      times.active += costMs;
      times.idle += Math.max(restMs - costMs, 0);
    }
    return Math.round(restMs);
  });
}

it('the rest settles by the load, between kafka.tail_interval and what the size of a round gives', () => {
  // Between those, rest = 65 ms × (cost ÷ rest) ÷ 0.8.
  expect(restsAt([12, 1, 100, 12, 6])).toEqual([31, 20, 65, 31, 22]);
});

it('a thousand readers keep their whole rest while the main thread is half busy', () => {
  expect(restsAt([75, 15], 20, { crowdReaders: 3000 })).toEqual([150, 75]);
});

it('rounds never rest if kafka.tail_interval is 0', () => {
  expect(restsAt([100], 0)).toEqual([0]);
});

it.each([
  ['auto is short at 100 records a second', 'auto', 1, 1, 0.1, 8],
  ['auto is as short on a machine that is three times slower', 'auto', 1, 1, 0.3, 8],
  ['auto is whole with many records, even on a fast machine', 'auto', 10, 1, 0.05, 20],
  ['auto is whole if few records make many replies', 'auto', 1, 10, 0.1, 20],
  ['auto is whole if other work fills the main thread', 'auto', 1, 1, 0.9, 20],
  ['an interval that is set is never shortened', 20, 1, 1, 0.1, 20],
] as const)('%s', (_name, interval, records, replies, load, expectedMs) => {
  const times = { active: 0, idle: 0 };
  const rest = new RoundRest(() => ({ ...times }));
  let restMs = 0;
  for (let round = 0; round < 300; round++) {
    times.active += 10 * load;
    times.idle += 10 * (1 - load);
    rest.noteTraffic(records, replies);
    restMs = rest.msAfter({ replies, partitions: 6, crowdReaders: 0 }, interval);
  }
  expect(Math.round(restMs)).toBe(expectedMs);
});
