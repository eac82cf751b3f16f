/** When each connection moves, at a stop and at another replica's return. */
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { readBalancerCheck } from '../../../src/core/balancer-check.js';
import { Handover } from '../../../src/views/proxy/handover.js';
import { Link, Readers } from '../../../src/views/proxy/readers.js';

const [BALANCER, OTHER] = ['192.0.2.1', '192.0.2.2'];
const BOTH_READY = { replica: 0, replicas: 2, ready: 2, isChosen: true };
const ALONE = { ...BOTH_READY, ready: 1 };
const NOTICED = { ...ALONE, isChosen: false };
const CLOCK = { nowMs: () => Date.now() };

beforeEach(() => void vi.useFakeTimers({ now: 0 }));
afterEach(() => void vi.useRealTimers());

function handoverWith(settings: object = {}): Handover {
  return new Handover({ handover_time: 30_000, behind_balancer: false, connection_age: 0, ...settings }, CLOCK);
}

/** The result gets the time at which each connection is closed. */
function open(
  handover: Handover,
  count: number,
  { broker = 0, needsOneReplica = false, mayAge = true } = {},
): number[] {
  const times: number[] = [];
  for (let at = 0; at < count; at++) {
    const drain = (): void => {
      times.push(Date.now());
      remove();
    };
    const remove = handover.add({ needsOneReplica, mayAge, drain }, BALANCER, broker);
  }
  return times;
}

async function timeToLeave(handover: Handover): Promise<number> {
  const left = handover.leave().then(Date.now);
  await vi.runAllTimersAsync();
  return left;
}

it.each([
  ['without a balancer', 500, undefined, {}, 0],
  ['with few connections', 20, BOTH_READY, {}, 0],
  ["as a balancer's only replica", 500, { ...ALONE, replicas: 1 }, {}, 0],
  ['without time for a handover', 500, BOTH_READY, { handover_time: 0 }, 0],
  ['if no other replica gets ready', 500, { ...NOTICED, ready: 0 }, {}, 5000],
])('stops early %s', async (_, count, check, settings, ms) => {
  const handover = handoverWith(settings);
  const times = open(handover, count);
  if (check !== undefined) handover.noteCheck(BALANCER, check);
  expect([await timeToLeave(handover), times]).toEqual([ms, []]);
});

it('waits until HAProxy has noticed, and then spreads many connections evenly over the time', async () => {
  const handover = handoverWith();
  const times = open(handover, 2800);
  handover.noteCheck(BALANCER, BOTH_READY);
  setTimeout(() => handover.noteCheck(BALANCER, NOTICED), 1900);
  expect(await timeToLeave(handover)).toBe(30_000);
  expect([times[0], times[1400], times[2799]]).toEqual([2000, 16_000, 29_750]);
});

it('gives another balancer 5 s, but lets no client wait that needs one replica', async () => {
  const handover = handoverWith({ behind_balancer: true });
  const [views, groups] = [open(handover, 100), open(handover, 50, { needsOneReplica: true })];
  expect([await timeToLeave(handover), views[0]]).toEqual([15_000, 5000]);
  expect(groups).toEqual(Array(50).fill(0));
});

it('moves no connection for its age unless that is set', async () => {
  const times = open(handoverWith({ behind_balancer: true }), 10);
  await vi.advanceTimersByTimeAsync(86_400_000);
  expect(times).toEqual([]);
});

it('moves a crowd for its age a few at a time, and all within two ages', async () => {
  const times = open(handoverWith({ connection_age: 60_000 }), 3000);
  await vi.advanceTimersByTimeAsync(150_000);
  expect(times).toHaveLength(3000);
  expect(times[0]).toBeGreaterThanOrEqual(30_000);
  expect(times[2900]).toBeLessThan(120_000);
  expect(Math.min(...times.slice(100).map((time, at) => time - times[at]!))).toBeGreaterThan(1000);
});

it('keeps producers, members and clients that need one replica at any age', async () => {
  const handover = handoverWith({ connection_age: 1000 });
  const kept = [open(handover, 5, { mayAge: false }), open(handover, 5, { needsOneReplica: true })];
  await vi.advanceTimersByTimeAsync(60_000);
  expect(kept).toEqual([[], []]);
});

it("gives another replica's brokers back gradually, on the word of their own balancer only", async () => {
  const handover = handoverWith();
  const [own, foreign] = [open(handover, 100, { broker: 9194 }), open(handover, 100, { broker: 9193 })];
  for (const check of [ALONE, BOTH_READY]) handover.noteCheck(OTHER, check);
  for (const check of [BOTH_READY, ALONE, ALONE]) handover.noteCheck(BALANCER, check);
  await vi.runAllTimersAsync();
  expect(foreign).toEqual([]);
  handover.noteCheck(BALANCER, BOTH_READY);
  await vi.runAllTimersAsync();
  expect([own, foreign[0], foreign[99]]).toEqual([[], 250, 12_500]);
});

it.each([
  ['a view', 'flink-1', undefined, false],
  ['a topic without filtered groups', 'app', false, false],
  ['a topic with filtered groups', 'app', true, true],
  ['a topic under a pattern', 'flink-1', false, true],
])("knows whether a fetch of %s ties the client's other connections to it", (_, clientId, needsGroup, isTied) => {
  const readers = new Readers({ clients: new Map([['flink-*', null]]), settle_time: 0 }, CLOCK);
  const [coordinator, fetcher] = [new Link(OTHER, clientId), new Link(OTHER, clientId)];
  readers.note(coordinator, ['group'], true);
  readers.note(fetcher, [], false);
  readers.readerOf(fetcher, needsGroup);
  expect(readers.needsOneReplica(coordinator)).toBe(isTied);
});

it.each([undefined, '', '1/0', '1/1', '1/99999', 'one/two'])('ignores a check with the counts %s', (counts) => {
  const state = 'UP; address=192.0.2.11; port=; name=winnow-checks/replica-1; node=one';
  expect(readBalancerCheck({ 'x-haproxy-server-state': state, 'winnow-replicas': counts })).toBeUndefined();
});

it('ignores a check that an HTTP proxy has passed on', () => {
  const check = { 'x-haproxy-server-state': 'UP; name=winnow-checks/replica-1;', 'winnow-replicas': '2/2' };
  expect(readBalancerCheck(check)).toEqual({ replica: 1, replicas: 2, ready: 2, isChosen: true });
  expect(readBalancerCheck({ ...check, host: 'winnow.example' })).toBeUndefined();
});
