/** Who waits when clients seek or ask for offsets without pause, and for how long. */
import { expect, test } from 'vitest';
import { type NamedPartition, RateLimiter, type RateLimitedKind } from '../../../../src/views/proxy/rate-limiter.js';
import { POLL_MS } from '../../../../src/search/limits.js';

const ONE = [{ topic: 'view', index: 0 }];

function scene() {
  const clock = { atMs: 0, nowMs: () => clock.atMs };
  const limiter = new RateLimiter(clock);
  const connect = (client = 'app') => {
    const disconnected = new AbortController();
    const ask = (kind: RateLimitedKind = 'seek', partitions: readonly NamedPartition[] = ONE): number =>
      limiter.charge(disconnected.signal, client, kind, partitions);
    /** Uses up the bucket. */
    const flood = (): number[] => Array.from({ length: 20 }, () => ask());
    return { ask, flood, close: () => disconnected.abort() };
  };
  return { clock, connect };
}

function partitionsOf(views: number, count: number): NamedPartition[] {
  return Array.from({ length: views * count }, (_, at) => ({
    topic: `view${at % views}`,
    index: Math.floor(at / views),
  }));
}

test('a connection may seek in a partition 20 times in a row, and then twice a second for ever', () => {
  const { clock, connect } = scene();
  const { ask, flood } = connect();
  expect(new Set(flood())).toEqual(new Set([0]));
  expect(ask()).toBe(20);
  for (let count = 0; count < 100; count++) {
    clock.atMs += 500;
    expect(ask()).toBe(0);
  }
  expect(ask('offsets')).toBe(5);
});

test('a live search never waits, however long it looks for new records', () => {
  const { clock, connect } = scene();
  const { ask } = connect();
  for (let poll = 0; poll < 1000; poll++, clock.atMs += POLL_MS) expect(ask('offsets')).toBe(0);
});

test('connections that flood share one line, and none waits over 500 ms', () => {
  const { connect } = scene();
  const connections = Array.from({ length: 27 }, () => connect());
  for (const { flood } of connections) flood();
  const waits = connections.map(({ ask }) => ask());
  expect([...waits.slice(0, 3), ...waits.slice(-4)]).toEqual([20, 40, 60, 480, 500, 500, 500]);
});

test('a full line delays neither another connection of the same client, nor another partition', () => {
  const { connect } = scene();
  const flooder = connect();
  for (let count = 0; count < 3; count++) flooder.flood();
  expect(flooder.ask()).toBe(500);
  expect(connect().ask()).toBe(0);
  expect(flooder.ask('seek', [{ topic: 'view', index: 1 }])).toBe(0);
});

test('a client that reconnects in a loop gets no new allowance, and uses up that of no other', () => {
  const { connect } = scene();
  const waits = Array.from({ length: 21 }, () => {
    const { ask, close } = connect();
    const waitMs = ask();
    close();
    return waitMs;
  });
  expect(waits.slice(-2)).toEqual([0, 20]);
  expect(connect('other').ask()).toBe(0);
});

test('a lag exporter that asks for both ends of 3,000 partitions one by one never waits', () => {
  const { clock, connect } = scene();
  const { ask } = connect();
  const partitions = partitionsOf(500, 6);
  for (let scrape = 0; scrape < 3; scrape++, clock.atMs += 15_000)
    expect(partitions.filter((one) => ask('offsets', [one]) + ask('offsets', [one]) > 0)).toEqual([]);
});

test('a request for many partitions takes longer in the line', () => {
  const { ask } = scene().connect();
  const partitions = partitionsOf(1, 1000);
  expect(Array.from({ length: 81 }, () => ask('offsets', partitions)).slice(-2)).toEqual([0, 105]);
});
