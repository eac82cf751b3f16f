/**
 * Byte rates, and consumers that poll without waiting (docs/contract/kafka-progress.md). These consumers ignore
 * throttle times.
 */
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { FETCH } from '../../../../src/connectors/kafka/protocol/messages.js';
import { PollBackoff } from '../../../../src/views/proxy/fetch/poll-backoff.js';
import { type Consumer, LIBRARIES } from '../view-logs/consumer.js';
import { only, Stage } from '../view-logs/stage.js';

async function throttleOf(consumer: Consumer, version: number): Promise<number> {
  const { topic: name, offset } = consumer.place;
  const topics = [{ name, partitions: [{ index: 0, offset: BigInt(offset), bytesMax: 2 ** 20 }] }];
  return (await consumer.ask(FETCH, version, { waitMs: 300, bytesMin: 1, bytesMax: 2 ** 20, topics })).throttleMs;
}

describe.each(['true', 'false'])('with kafka.fetch_once = %s', (fetch_once) => {
  const stage = new Stage({ kafka: { fetch_once, private_bases: 'topic*' } });

  /** The consumer has read the first of two records, each of which takes five minutes to pay for. */
  async function inDebt(isPrivate = false) {
    const base = stage.base();
    const name = await base.view('a', only('a'), isPrivate);
    const view = stage.winnow.view(name);
    await view.setByteRate(1024);
    base.write('a', { padding: 300 * 1024 });
    base.write('a', { padding: 300 * 1024 });
    const consumer = await stage.open({ [name]: 0 }, { user: 'ann' });
    await consumer.read(1);
    return { base, name, view, consumer };
  }

  describe('a view with a byte rate', () => {
    it.each([false, true])('makes even a new connection wait, and is not stuck (private: %s)', async (isPrivate) => {
      const counted = await stage.metric('fetches_throttled_total');
      const { view, consumer } = await inDebt(isPrivate);
      await consumer.disconnect();
      for (let round = 0; round < 12; round++) {
        stage.skipTime(1000);
        expect(await consumer.poll()).toMatchObject([{ error: 0, bytes: 0, highWatermark: -1 }]);
      }
      const status = await view.status();
      expect([status.throttled, status.stuck, status.waiting]).toEqual([true, false, undefined]);
      expect(await stage.metric('fetches_throttled_total')).toBe(counted + 13);
      stage.skipTime(300_000);
      expect(await view.status()).not.toHaveProperty('throttled');
      expect(await consumer.read(2)).toEqual([0, 1]);
    });

    it('tells a new client how long to wait, and an old one how long it has waited', async () => {
      const { consumer } = await inDebt();
      expect(await throttleOf(consumer, 8)).toBe(1000);
      expect(await throttleOf(consumer, 7)).toSatisfy((ms: number) => ms > 0 && ms <= 300);
    });

    it('still refuses a reader without the right, and tells it no throttle time', async () => {
      const { name } = await inDebt(true);
      stage.broker.unreadable.add(`eve ${name}`);
      const eve = await stage.open({ [name]: 0 }, { user: 'eve' });
      expect([await eve.poll(), await throttleOf(eve, 11)]).toMatchObject([[{ error: 29 }], 0]);
    });

    it.each([null, 2 ** 30])('goes on when the rate becomes %s', async (rate) => {
      const { view, consumer } = await inDebt();
      await view.setByteRate(rate);
      expect(await consumer.read(2)).toEqual([0, 1]);
    });

    it('holds up no other view in the same Fetch', async () => {
      const { base, name } = await inDebt();
      base.write('b');
      const both = await stage.open({ [name]: 1, [await base.view('b')]: 0 });
      expect(await both.read(1)).toEqual([2]);
    });

    it('gives every record to many connections, which share the rate', async () => {
      const base = stage.base(2);
      const name = await base.view('a');
      await stage.winnow.view(name).setByteRate(200_000);
      for (let batch = 0; batch < 20; batch++) base.write('aaaaab', { padding: 1000, partition: batch % 2 });
      const readers = await Promise.all(
        Object.values(LIBRARIES).map((library) =>
          stage.open({ [name]: 0, [`${name}/1`]: 0 }, { library, bytesMax: 20_000 }),
        ),
      );
      const startMs = performance.now();
      const offsets = [...Array(60).keys()].filter((offset) => offset % 6 < 5);
      for (const got of await Promise.all(readers.map((reader) => reader.read(100))))
        expect(got).toEqual([...offsets, ...offsets]);
      // Of 600 kB, 200 were saved up, and the six last replies aren't paid for.
      expect(performance.now() - startMs).toBeGreaterThan(1400);
    });
  });

  describe('a consumer that polls without waiting', () => {
    it.each([
      ['no wait', 0, { waitMs: 0 }, 400],
      ['a wait of 1 ms', 0, { waitMs: 1 }, 400],
      ['no least size', 0, { waitMs: 500, bytesMin: 0 }, 400],
      ['an error', 7, { waitMs: 500 }, 160],
    ])('is paced with %s', async (_, offset, terms, leastMs) => {
      const consumer = await stage.open({ [await stage.base().view('a')]: offset }, terms);
      await consumer.poll();
      const startMs = performance.now();
      for (let round = 0; round < 9; round++) await consumer.poll();
      expect(performance.now() - startMs).toBeGreaterThan(leastMs);
    });

    it.each([LIBRARIES.java, LIBRARIES.old])(
      'is not held in a gap or at a match: version $version',
      async (library) => {
        const base = stage.base();
        for (const kind of `${'b'.repeat(30)}a`) base.write(kind, { padding: 2000 });
        const consumer = await stage.open({ [await base.view('a')]: 0 }, { library, waitMs: 0, bytesMax: 100 });
        const holds = vi.spyOn(PollBackoff.prototype, 'noteReply');
        onTestFinished(() => holds.mockRestore());
        expect(await consumer.read(1)).toEqual([30]);
        expect(new Set(holds.mock.results.map(({ value }) => value))).toEqual(new Set([0]));
      },
    );
  });
});
