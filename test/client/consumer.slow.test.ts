/** When a consumer stores its progress, policy by policy, and what a crash or an error in the application leaves to come again. */
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { Commit, type ConsumerOptions } from '../../src/client/consumer.js';
import { Winnow } from '../../src/client/winnow.js';
import { stagedGroup } from '../support/client/simulated-group.js';

const partitions = [0];

/** What is stored each time a record reaches the application, and after the consumer is closed at the last one. */
async function storedUnder(commit: ConsumerOptions['commit'], log: string): Promise<(number | undefined)[]> {
  const { service, timer, group } = stagedGroup(log);
  const consumer = group.consumer({ partitions, batchLength: 3, ...(commit === undefined ? {} : { commit }) });
  const stored: (number | undefined)[] = [];
  const last = log.lastIndexOf('m');
  await timer.until(
    consumer.run(async (record) => {
      stored.push(service.stored.get(0));
      await timer.sleep(100);
      if (record.offset === last) void consumer.close();
    }),
  );
  return [...stored, service.stored.get(0)];
}

describe('a consumer', () => {
  it.each([
    ['polling', undefined, [undefined, undefined, undefined, 2, 2, 4]],
    ['each', Commit.each, [undefined, 0, 1, 2, 3, 4]],
    ['all', Commit.all, [undefined, undefined, undefined, 2, 2, 4]],
    ['every(2)', Commit.every(2), [undefined, undefined, 1, 1, 3, 4]],
    ['interval(150)', Commit.interval(150), [undefined, undefined, undefined, 1, 1, 4]],
    ['disabled', Commit.disabled, [undefined, undefined, undefined, undefined, undefined, undefined]],
  ] as const)('stores by %s', async (_, policy, stored) => {
    expect(await storedUnder(policy, 'mmmmm')).toEqual(stored);
  });

  it.each(['polling', 'each', 'all', 'disabled'] as const)('takes the word %s for that policy', async (word) => {
    expect(await storedUnder(word, 'mmmmm')).toEqual(await storedUnder(Commit[word], 'mmmmm'));
  });

  it.each(['always', 'every', 'constructor', true, null, {}, Commit.interval])('refuses the policy %s', (commit) => {
    expect(() => stagedGroup('m').group.consumer({ partitions, commit: commit as never })).toThrow(
      "commit must be 'polling'",
    );
  });

  it('takes a word for its start, and refuses an unknown one', async () => {
    const { service, timer, group } = stagedGroup('m');
    await timer.until(group.consumer({ partitions, start: 'first' })[Symbol.asyncIterator]().next());
    expect(service.bodies.get('/v1/scan')).toMatchObject({ start: 'first' });
    expect(() => group.consumer({ partitions, start: 'earliest' as never })).toThrow(/start must be .*earliest/);
  });

  it('names the last good offset before damage', async () => {
    const { service, timer } = stagedGroup('mm');
    const fault = { reason: 'source_corrupt', segment: 0, position: 128, offset_before: 1 };
    const damaged: typeof fetch = async (...request) => {
      const reply = await service.fetch(...request);
      const page = JSON.parse(await reply.text()) as object;
      return { ...reply, text: async () => JSON.stringify({ ...page, stop: 'corrupt', fault }) };
    };
    const topic = new Winnow({ address: 'http://simulated', fetch: damaged, timer })
      .stream('s')
      .topic('t', { store: 'data' });
    const reading = topic
      .consumerGroup('g')
      .consumer({ partitions })
      .run(() => undefined);
    await expect(timer.until(reading)).rejects.toThrow('damaged at byte 128 of segment 0, after offset 1.');
  });

  it('asks for as many records as it examines', async () => {
    const { service, timer, group } = stagedGroup('m');
    const consumer = group.consumer({ partitions, batchLength: 17 });
    await timer.until(consumer[Symbol.asyncIterator]().next());
    expect(service.bodies.get('/v1/scan')).toMatchObject({ count: 17, max_examined: 17 });
  });

  it.each([
    [{}, undefined],
    [{ batchLength: 5, maxExamined: 900 }, 900],
  ])('with %j limits the records examined to %s', async (options, limit) => {
    const { service, timer, group } = stagedGroup('m');
    const consumer = group.consumer({ partitions, ...options });
    await timer.until(consumer[Symbol.asyncIterator]().next());
    expect(service.bodies.get('/v1/scan')!['max_examined']).toBe(limit);
  });

  it('throws for a stuck partition even if another one stays busy', async () => {
    const { service, timer, group } = stagedGroup('f', 'm'.repeat(100));
    const run = group.consumer({ partitions: [0, 1], batchLength: 1 }).run(() => timer.sleep(1000));
    await expect(timer.until(run)).rejects.toMatchObject({ partitionId: 0, offset: 0 });
    expect(service.stored.get(1)).toBe(29);
  });

  it('gives a record again that its handler failed on, and stores only what is before', async () => {
    const { service, timer, group } = stagedGroup('mmmm');
    const consumer = group.consumer({ partitions });
    const seen: number[] = [];
    const failingOnce = async ({ offset }: { readonly offset: number }): Promise<void> => {
      seen.push(offset);
      if (offset === 2 && seen.length === 3) throw new Error('no disk');
      if (offset === 3) void consumer.close();
    };
    await expect(timer.until(consumer.run(failingOnce))).rejects.toThrow('no disk');
    await timer.until(consumer.run(failingOnce));
    expect(seen).toEqual([0, 1, 2, 2, 3]);
    expect(service.stored.get(0)).toBe(3);
  });

  it('stores nothing of the record that a closed consumer left in the middle', async () => {
    const { service, timer, group } = stagedGroup('mmmm');
    const consumer = group.consumer({ partitions });
    const leave = async (): Promise<void> => {
      for await (const record of consumer) if (record.offset === 1) break;
      await consumer.close();
    };
    await timer.until(leave());
    expect(service.stored.get(0)).toBe(0);
  });

  it('hands out nothing more of its batch once it is closed', async () => {
    const { service, timer, group } = stagedGroup('mmmm');
    const closing = new AbortController();
    const offsets: number[] = [];
    const read = group.consumer({ partitions }).run(({ offset }) => {
      offsets.push(offset);
      if (offset === 1) closing.abort();
    }, closing.signal);
    await timer.until(read);
    expect([offsets, service.stored.get(0)]).toEqual([[0, 1], 1]);
  });

  it('stores by hand, in the middle of a batch too', async () => {
    const { service, timer, group } = stagedGroup('mrmm');
    const consumer = group.consumer({ partitions, commit: Commit.disabled });
    const offsets: number[] = [];
    const read = async (until: number): Promise<void> => {
      for await (const record of consumer) {
        offsets.push(record.offset);
        if (record.offset === 2) await consumer.commit(record);
        if (record.offset === until) break;
      }
    };
    await timer.until(read(2));
    expect(service.stored.get(0)).toBe(2);
    await timer.until(read(3));
    expect(offsets).toEqual([0, 2, 3]);
  });

  it('goes on at what is not stored when it joins again in the middle of a batch', async () => {
    const { service, timer, group } = stagedGroup('mmmm');
    const consumer = group.consumer({ partitions, commit: Commit.each });
    const offsets: number[] = [];
    await timer.until(
      consumer.run(({ offset }) => {
        offsets.push(offset);
        if (offsets.length === 2) {
          service.policyGeneration++;
          consumer.rejoin();
        }
        if (offset === 3) void consumer.close();
      }),
    );
    expect([offsets, service.stored.get(0)]).toEqual([[0, 1, 1, 2, 3], 3]);
  });

  it('waits for a service that is away, and loses nothing', async () => {
    const { service, timer, retries, group } = stagedGroup('mm');
    let exchanges = 0;
    service.mishap = () => (++exchanges > 1 && exchanges < 30 ? 'request lost' : undefined);
    const consumer = group.consumer({ partitions, commit: Commit.each });
    const offsets: number[] = [];
    await timer.until(
      consumer.run(({ offset }) => {
        offsets.push(offset);
        if (offset === 1) void consumer.close();
      }),
    );
    expect([offsets, service.stored.get(0)]).toEqual([[0, 1], 1]);
    expect(retries.length).toBeGreaterThan(20);
  });
});

it('warns when a partition pauses because nothing is committed', async () => {
  const { timer, group } = stagedGroup('m'.repeat(1030));
  const consumer = group.consumer({ partitions, commit: 'disabled', batchLength: 1 });
  const warn = vi.spyOn(console, 'warn').mockImplementation(() => void consumer.close());
  onTestFinished(() => warn.mockRestore());
  let handled = 0;
  await timer.until(consumer.run(() => void handled++));
  expect([handled, warn.mock.calls]).toEqual([1024, [[expect.stringContaining('Partition 0 pauses')]]]);
});
