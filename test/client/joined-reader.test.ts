/** A reader that joins its group. The simulated service takes any acknowledgment, so only the client can refuse one. */
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { ClosedError, ConnectionError, PartitionLostError, type WinnowRecord } from '../../src/client/client.js';
import type { MemberOptions } from '../../src/client/reader-builder.js';
import { stagedGroup } from '../support/client/simulated-group.js';

/** No multiple of the time between heartbeats, so that a hand-over's end needs a timer of its own. */
const LEASE_MS = 10_500;
const HEARTBEAT_MS = 1000;

beforeEach(() => void vi.spyOn(console, 'warn').mockReturnValue());
afterEach(() => vi.restoreAllMocks());

function joined(logs: readonly string[], start: 'next' | 'first' | 'last' = 'next', options: MemberOptions = {}) {
  const { service, timer, group } = stagedGroup(...logs);
  const reader = group
    .reader()
    .join({ leaseMs: LEASE_MS, ...options })
    .start(start)
    .build();
  const pass = (ms: number) => timer.until(timer.sleep(ms));
  const next = () => timer.until(reader.nextRecord({ timeoutMs: 1 })) as Promise<WinnowRecord>;
  return {
    service,
    timer,
    reader,
    pass,
    next,
    /** Reads all that there is, as `PARTITION:OFFSET`. */
    async rest(): Promise<string[]> {
      const places: string[] = [];
      for (let record = await next(); record; record = await next())
        places.push(`${record.partitionId}:${record.offset}`);
      return places;
    },
    async assign(...share: number[]): Promise<void> {
      service.share = share;
      await pass(HEARTBEAT_MS);
    },
    /** The partitions that the last heartbeat claimed. */
    async held(): Promise<unknown> {
      await timer.settled();
      return service.bodies.get('/v1/groups/s/t/g/members/heartbeat')?.held;
    },
  };
}

describe('a joined reader', () => {
  it('is a member from its first read until it closes, and then has stored what is done', async () => {
    const { service, timer, reader, next, pass } = joined(['mmm']);
    await pass(LEASE_MS);
    expect(service.asked).toEqual([]);
    reader.finish(await next());
    const open = await next();
    expect(service.members.size).toBe(1);
    await timer.until(reader.close());
    await expect(reader.ack(open)).rejects.toThrow(PartitionLostError);
    await expect(next()).rejects.toThrow(ClosedError);
    expect([service.members.size, service.stored.get(0)]).toEqual([0, 0]);
  });

  it('uses its start only for the partitions that it gets at once', async () => {
    const { service, assign, rest, pass } = joined(['mm', 'mm'], 'first');
    service.stored.set(0, 0).set(1, 0);
    service.share = [0];
    expect(await rest()).toEqual(['0:0', '0:1']);
    await assign(1);
    expect(await rest()).toEqual(['1:1']);
    await pass(LEASE_MS);
    await assign(0, 1);
    expect(await rest()).toEqual(['0:1']);
  });

  it('waits without partitions, is not at the end then, and skips nothing of the one that comes', async () => {
    const { service, timer, reader, rest } = joined(['mm'], 'last');
    service.share = [];
    expect([await rest(), reader.isAtEnd]).toEqual([[], false]);
    service.share = [0];
    expect((await timer.until(reader.nextPage()))?.offsets).toEqual([0, 1]);
    expect(reader.isAtEnd).toBe(true);
  });

  it('holds its records back while heartbeats fail, says why, and then goes on in order', async () => {
    const { service, next, rest, pass } = joined(['mmm']);
    await next();
    service.mishap = () => 'request lost';
    await pass(LEASE_MS / 2);
    await expect(next()).rejects.toThrow(ConnectionError);
    service.mishap = () => undefined;
    await pass(LEASE_MS);
    expect(await rest()).toEqual(['0:1', '0:2']);
  });

  it('keeps its start until it has reached the service, and does not call that an empty log', async () => {
    const { service, next, rest, pass } = joined(['mm'], 'first');
    service.mishap = () => 'request lost';
    await expect(next()).rejects.toThrow(ConnectionError);
    service.mishap = () => undefined;
    await pass(LEASE_MS);
    service.stored.set(0, 1);
    expect(await rest()).toEqual(['0:0', '0:1']);
  });

  it('ends a waiting read with a failure in the background, and joins again at the next', async () => {
    const { service, timer, reader, next, rest } = joined(['mm']);
    reader.finish(await next());
    await next();
    service.share = [];
    service.policyGeneration++;
    await timer.until(timer.sleep(HEARTBEAT_MS));
    await expect(timer.until(reader.nextRecord())).rejects.toMatchObject({ name: 'PolicyChangedError' });
    expect(service.members.size).toBe(0);
    service.share = [0];
    reader.rejoin();
    expect(await rest()).toEqual(['0:0', '0:1']);
  });

  it('leaves at its poll limit, but not while a read waits, and comes back after the stored offset', async () => {
    const onGiveUp = vi.fn();
    const { service, timer, reader, next, rest, pass } = joined(['mm'], 'first', { maxPollIntervalMs: 500, onGiveUp });
    reader.finish(await next());
    const late = await next();
    await timer.until(reader.nextRecord({ timeoutMs: 1200 }));
    await pass(499);
    expect(service.members.size).toBe(1);
    await pass(2);
    expect([service.members.size, onGiveUp.mock.calls]).toEqual([0, [[[0]]]]);
    expect(await rest()).toEqual(['0:1']);
    await expect(reader.ack(late)).rejects.toThrow(PartitionLostError);
  });

  it('refuses partitions, a continuation and a lease out of range', () => {
    const { group } = stagedGroup('m');
    expect(() => group.reader().join().partition(0).build()).toThrow('Leave out partition(n)');
    expect(() => group.reader().join().start({ kind: 'continue', continuation: 'c' }).build()).toThrow('one partition');
    expect(() => group.reader().join({ leaseMs: 10 })).toThrow('leaseMs must be');
    expect(() => group.reader().join(5000 as never)).toThrow('{ leaseMs: 10000 }');
  });
});

describe('a partition that another member is to get', () => {
  it('gives no more records, and moves as soon as those in hand are stored', async () => {
    const { service, timer, reader, next, rest, assign, held, pass } = joined(['mmm', 'm']);
    const [first, second] = [await next(), await next()];
    await assign(1);
    expect(await rest()).toEqual(['1:0']);
    await timer.until(reader.ack(second));
    await pass(HEARTBEAT_MS);
    expect(await held()).toEqual([0, 1]);
    await timer.until(reader.ack(first));
    expect([service.stored.get(0), await held()]).toEqual([1, [1]]);
  });

  it('waits for every record of a page', async () => {
    const { timer, reader, assign, held } = joined(['mm']);
    const page = (await timer.until(reader.nextPage()))!;
    await assign();
    await timer.until(reader.ack(page.records[0]!));
    expect(await held()).toEqual([0]);
    await timer.until(reader.ackPage(page));
    expect(await held()).toEqual([]);
  });

  it('moves after one lease without a read, and a late acknowledgment stores nothing even when it is back', async () => {
    const { service, reader, next, rest, assign, held, pass } = joined(['mmm']);
    reader.finish(await next());
    const late = await next();
    await assign();
    await pass(LEASE_MS - 1);
    expect(await held()).toEqual([0]);
    await pass(2);
    expect(await held()).toEqual([]);
    await assign(0);
    expect(await rest()).toEqual(['0:1', '0:2']);
    await expect(reader.ack(late)).rejects.toThrow(PartitionLostError);
    expect(service.stored.get(0)).toBe(0);
  });

  it('loses none of the records that were held back, if the other member leaves meanwhile', async () => {
    const { timer, reader, next, rest, assign } = joined(['mmm']);
    const first = await next();
    await assign();
    expect(await rest()).toEqual([]);
    await assign(0);
    await timer.until(reader.ack(first));
    expect(await rest()).toEqual(['0:1', '0:2']);
  });
});
