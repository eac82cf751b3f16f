/** Requests pause while new connections are accepted, and handshakes take turns. */
import { once } from 'node:events';
import type { Socket } from 'node:net';
import { PassThrough } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { PROCESS_CLOCK } from '../../../../src/core/clock.js';
import { Arrivals } from '../../../../src/views/proxy/arrivals.js';
import { ARRIVAL_TURNS_MAX, HANDSHAKE_LIMITS } from '../../../../src/views/proxy/limits.js';

it.each([
  ['ends with the first turn that brings no connection', 10, 11],
  ['is bounded, although connections keep coming', Infinity, ARRIVAL_TURNS_MAX + 1],
])('the pause %s', async (_, connections, expectedTurns) => {
  const arrivals = new Arrivals(PROCESS_CLOCK);
  let turns = 0;
  do {
    if (turns++ < connections) arrivals.note();
    await nextTurn();
  } while (arrivals.pause !== undefined);
  expect(turns).toBe(expectedTurns);
});

/** Lets a crowd wait, and returns who begins in each turn, which takes `turnMs`. */
async function turnsOf(count: number, turnMs: number): Promise<number[][]> {
  let nowMs = 0;
  const arrivals = new Arrivals({ nowMs: () => nowMs });
  const turns: number[][] = [[]];
  for (let at = 0; at < count; at++) arrivals.enqueue(new PassThrough() as never, () => turns.at(-1)!.push(at), noOne);
  while (turns.flat().length < count) {
    nowMs += turnMs;
    await nextTurn();
    turns.push([]);
  }
  return turns.filter(({ length }) => length > 0);
}

const noOne = (): never => expect.unreachable();

it('begins the newest handshakes first, and more of them while turns are short', async () => {
  const turns = await turnsOf(1000, 10);
  expect(turns[0]).toContain(999);
  expect(turns.at(-1)).toContain(0);
  expect(Math.max(...turns.map(({ length }) => length))).toBe(HANDSHAKE_LIMITS.most);
});

it('begins few handshakes while turns are long, but always some', async () => {
  expect((await turnsOf(40, 5000)).map(({ length }) => length)).toEqual(Array(10).fill(HANDSHAKE_LIMITS.least));
});

it('spends no handshake on a client that has left, and keeps the first bytes of one that stays', async () => {
  const arrivals = new Arrivals(PROCESS_CLOCK);
  const [left, probe, stays] = Array.from({ length: 3 }, () => new PassThrough() as unknown as Socket);
  let leavers = 0;
  arrivals.enqueue(left, noOne, () => leavers++);
  arrivals.enqueue(probe, noOne, noOne);
  const begun = new Promise<void>((resolve) => arrivals.enqueue(stays, resolve, noOne));
  left.end('hello');
  probe.end();
  stays.write('hel');
  stays.write('lo');
  await Promise.all([begun, once(left, 'close')]);
  expect([String(stays.read()), leavers]).toEqual(['hello', 1]);
});
