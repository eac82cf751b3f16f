/** A member whose program stops reading, and one without partitions (docs/contract/clients.md §4). */
import { afterEach, describe, expect, it, vi } from 'vitest';
import { Commit, type ConsumerOptions, PartitionLostError, type WinnowRecord } from '../../src/client/client.js';
import { logOf, stagedGroup } from '../support/client/simulated-group.js';

const LIMIT_MS = 60_000;

afterEach(() => vi.restoreAllMocks());

/** A member with a poll limit. The simulated service takes any acknowledgment, so only the client can hold one back. */
function member(options: ConsumerOptions, ...logs: readonly string[]) {
  const { service, timer, group } = stagedGroup(...logs);
  const onGiveUp = vi.fn();
  const consumer = group.consumer({ maxPollIntervalMs: LIMIT_MS, onGiveUp, ...options });
  const records = consumer[Symbol.asyncIterator]();
  return {
    service,
    timer,
    consumer,
    records,
    onGiveUp,
    next: async (loop = records) => (await timer.until(loop.next())).value as WinnowRecord,
    pass: (ms: number) => timer.until(timer.sleep(ms)),
  };
}

describe('at the limit, a member', () => {
  it.each([
    ['polling', Commit.polling, 1],
    ['interval', Commit.interval(10 * LIMIT_MS), 1],
    ['disabled', Commit.disabled, undefined],
  ])('with the commit policy %s stores what is done, leaves, and then says so', async (_, commit, stored) => {
    const { service, onGiveUp, next, pass } = member({ commit }, 'mrmm', '');
    onGiveUp.mockImplementation(() => [service.members.size, service.stored.get(0)]);
    await next();
    await next();
    await pass(LIMIT_MS - 1);
    expect([service.members.size, service.stored.size]).toEqual([1, 0]);
    await pass(2);
    expect(onGiveUp).toHaveBeenCalledExactlyOnceWith([0, 1]);
    expect(onGiveUp).toHaveReturnedWith([0, stored]);
    service.asked.length = 0;
    await pass(10 * LIMIT_MS);
    expect(service.asked).toEqual([]);
  });

  it('warns if it has no callback', async () => {
    const warn = vi.spyOn(console, 'warn').mockReturnValue();
    const { group, timer } = stagedGroup('m', '');
    await timer.until(group.consumer({ maxPollIntervalMs: 5 })[Symbol.asyncIterator]().next());
    await timer.until(timer.sleep(6));
    expect(warn).toHaveBeenCalledExactlyOnceWith(expect.stringMatching(/s\/t\/g has not read for 5 ms.*\[0, 1]/));
  });

  it('gives up during an outage too, and later repeats what it could not store', async () => {
    const { service, onGiveUp, next, pass } = member({}, 'mm');
    await next();
    await next();
    service.mishap = () => 'request lost';
    await pass(2 * LIMIT_MS);
    expect(onGiveUp).toHaveBeenCalledOnce();
    service.mishap = () => undefined;
    expect((await next()).offset).toBe(0);
  });
});

describe('a program that comes back', () => {
  it('joins as a new member, gets its late record again, and can commit only the new copy', async () => {
    const { service, consumer, next, pass } = member({}, 'mmm');
    await next();
    const late = await next();
    const [before] = service.members;
    await pass(2 * LIMIT_MS);
    const again = await next();
    expect(again.offset).toBe(1);
    expect([...service.members]).toEqual([expect.not.stringMatching(before!)]);
    await expect(consumer.commit(late)).rejects.toThrow(PartitionLostError);
    expect(service.stored.get(0)).toBe(0);
    await consumer.commit(again);
    expect(service.stored.get(0)).toBe(1);
  });

  it('delivers and stores nothing of a partition that has moved', async () => {
    const { service, next, pass } = member({ commit: 'each' }, 'mmm', 'm');
    await next();
    await pass(2 * LIMIT_MS);
    service.share = [1];
    expect(await next()).toMatchObject({ partitionId: 1, offset: 0 });
    expect(service.stored.size).toBe(0);
  });

  it('gets the error of its callback', async () => {
    const { service, onGiveUp, next, pass } = member({}, 'mm');
    onGiveUp.mockRejectedValue(new Error('too slow'));
    await next();
    await pass(2 * LIMIT_MS);
    await expect(next()).rejects.toThrow('too slow');
    expect(service.members.size).toBe(0);
  });

  it('does not join if it was closed meanwhile', async () => {
    const { service, consumer, next, pass } = member({}, 'mm');
    await next();
    await pass(2 * LIMIT_MS);
    service.asked.length = 0;
    await consumer.close();
    expect([await next(), service.asked]).toEqual([undefined, []]);
  });
});

describe('the limit', () => {
  it('is for each record, not for a batch', async () => {
    const { onGiveUp, next, pass } = member({}, 'mmm');
    for (const offset of [0, 1, 2]) {
      expect((await next()).offset).toBe(offset);
      await pass(LIMIT_MS - 1);
    }
    expect(onGiveUp).not.toHaveBeenCalled();
  });

  it.each([
    ['on an idle topic', undefined],
    ['for a commit during an outage', 'refused'],
  ] as const)('does not count a wait %s', async (_, mishap) => {
    const { service, timer, records, onGiveUp, next, pass } = member({ commit: 'each', maxPollIntervalMs: 2000 }, 'm');
    await next();
    service.mishap = () => mishap;
    const waiting = records.next();
    await pass(5000);
    service.mishap = () => undefined;
    service.logs.set(0, logOf('mm'));
    expect((await timer.until(waiting)).value).toMatchObject({ offset: 1 });
    expect(onGiveUp).not.toHaveBeenCalled();
  });

  it('lets another loop take the record of one that hangs, and leave when it ends', async () => {
    const { service, timer, consumer, onGiveUp, next } = member({ maxPollIntervalMs: 2000 }, 'm');
    const other = consumer[Symbol.asyncIterator]();
    await next();
    expect((await next(other)).offset).toBe(0);
    expect(onGiveUp).toHaveBeenCalledOnce();
    await timer.until(other.return());
    expect(service.members.size).toBe(0);
  });

  it('is off by default', async () => {
    const { group, service, timer } = stagedGroup('m');
    await timer.until(group.consumer()[Symbol.asyncIterator]().next());
    await timer.until(timer.sleep(10 * LIMIT_MS));
    expect(service.members.size).toBe(1);
  });

  it.each([{ maxPollIntervalMs: 0 }, { maxPollIntervalMs: Number.NaN }, { partitions: [0] }])('refuses %o', (options) =>
    expect(() => member(options, 'm')).toThrow(/^maxPollIntervalMs must be/),
  );
});

it('a member warns once for each time that it has no partitions for a lease', async () => {
  const warn = vi.spyOn(console, 'warn').mockReturnValue();
  const { service, records, pass } = member({ leaseMs: 8000 }, '');
  void records.next();
  for (const [share, ms, warnings] of [
    [[], 7000, 0],
    [[], 20_000, 1],
    [[0], 2000, 1],
    [[], 11_000, 2],
  ] as const) {
    service.share = share;
    await pass(ms);
    expect(warn).toHaveBeenCalledTimes(warnings);
  }
  expect(warn).toHaveBeenLastCalledWith(expect.stringContaining('A member of group s/t/g has no partitions.'));
});
