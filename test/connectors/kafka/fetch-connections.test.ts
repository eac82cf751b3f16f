/** A search opens further connections to a distant broker only while they help. */
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { PROCESS_CLOCK } from '../../../src/core/clock.js';
import { FetchConnections } from '../../../src/connectors/kafka/client/fetch-connections.js';
import { BrokerFault } from '../../../src/connectors/remote/retries.js';

const FETCH_BYTES = 1e6;

beforeEach(() => {
  vi.useFakeTimers();
  vi.spyOn(PROCESS_CLOCK, 'nowMs').mockImplementation(() => Date.now());
});
afterEach(() => void (vi.useRealTimers(), vi.restoreAllMocks()));

/** A connection carries 8 MB/s, and all together `linkMb` a second. Each answers in order. */
function brokerAt(roundTripMs: number, { linkMb = 1000, connectionsMax = Infinity } = {}) {
  const open = new Map<string, Promise<unknown>>();
  let [sending, peak] = [0, 0];
  const connections: FetchConnections = new FetchConnections({
    connectionsMax: () => 16,
    retire: (name) => void open.delete(name),
    send: async (_, name) => {
      if (!open.has(name) && open.size >= connectionsMax) throw new BrokerFault('closed the connection');
      const answered = Promise.resolve(open.get(name)).then(async () => {
        sending += 1;
        await Promise.resolve();
        await new Promise((done) => setTimeout(done, FETCH_BYTES / 1000 / Math.min(8, linkMb / sending)));
        sending -= 1;
        connections.noteReply(FETCH_BYTES);
      });
      peak = Math.max(peak, open.set(name, answered).size);
      return answered.then(() => name);
    },
  });
  connections.roundTripMs = roundTripMs;
  /** Has 32 fetches under way, as a search does. */
  async function search(fetches: number, isWanted = () => true) {
    const startedAtMs = Date.now();
    let [begun, answered] = [0, 0];
    const fetchOn = async () => {
      while (begun++ < fetches)
        await connections.fetch({}, { isUrgent: false, isWanted }).then(() => (answered += 1), Boolean);
    };
    await Promise.all([...Array.from({ length: 32 }, fetchOn), vi.runAllTimersAsync()]);
    return { answered, peak, open: open.size, seconds: (Date.now() - startedAtMs) / 1000 };
  }
  return { connections, search };
}

it('keeps to one connection nearby', async () => {
  expect(await brokerAt(0.3).search(100)).toMatchObject({ answered: 100, peak: 1 });
});

it('fills a wide link with 16', async () => {
  const { peak, seconds } = await brokerAt(30).search(300);
  expect(peak).toBe(16);
  expect(seconds).toBeLessThan(300 / 8 / 8);
});

it.each([
  [5, 2],
  [25, 8],
])('stops doubling on a link of %d MB/s at %d', async (linkMb, peak) => {
  expect(await brokerAt(30, { linkMb }).search(300)).toMatchObject({ answered: 300, peak });
});

it('opens none for a few fetches', async () => {
  expect(await brokerAt(30).search(2)).toHaveProperty('peak', 1);
});

it.each([1, 2, 5, 9])('loses no fetch to a limit of %d connections, and leaves some free', async (connectionsMax) => {
  const { answered, open } = await brokerAt(30, { connectionsMax }).search(200);
  expect(answered).toBe(200);
  expect(open).toBeLessThanOrEqual(Math.ceil(connectionsMax / 2));
});

it('goes back to one under a quota, and tries again after a minute', async () => {
  const { connections, search } = brokerAt(30);
  await search(100);
  connections.shedConnections();
  expect(await search(100)).toHaveProperty('open', 1);
  await vi.advanceTimersByTimeAsync(60_000);
  expect(await search(100)).toHaveProperty('open', 16);
});

it('sends nothing for a search that has ended', async () => {
  expect(await brokerAt(30).search(50, () => false)).toMatchObject({ answered: 0, peak: 0 });
});
