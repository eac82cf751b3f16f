/** Consumers against a whole service: members, stuck partitions and skips (docs/contract/catalog.md §4). */
import { expect, it, vi } from 'vitest';
import type { ConsumerGroup, ConsumerOptions, WinnowRecord } from '../../../src/client/client.js';
import { SYSTEM_TIMER } from '../../../src/client/timer.js';
import { winnow } from '../../support/command.js';
import { sharedTopic } from '../../support/client/shared-topic.js';

const eventually = (check: () => unknown) => vi.waitFor(check, { timeout: 60_000 });

function running(group: ConsumerGroup, options: ConsumerOptions, handle?: (record: WinnowRecord) => Promise<unknown>) {
  const seen: string[] = [];
  const closing = new AbortController();
  const run = group.consumer(options).run(async (record) => {
    seen.push(`${record.partitionId}:${record.offset}`);
    await handle?.(record);
  }, closing.signal);
  const stop = (): Promise<void> => {
    closing.abort();
    return run;
  };
  return { seen, stop };
}

it('a handler that is slower than the lease keeps its partition, while an idle one moves', async () => {
  const topic = await sharedTopic(['mm', 'm']);
  let beats = 0;
  const counting: typeof fetch = (url, init) => {
    if (String(url).endsWith('/heartbeat')) beats++;
    return fetch(url, init);
  };
  const slow = running(topic.group({ fetch: counting }), { leaseMs: 2000 }, () =>
    eventually(() => expect(beats).toBeGreaterThan(14)),
  );
  await eventually(() => expect(slow.seen).toEqual(['0:0']));
  const other = running(topic.group(), { leaseMs: 2000 });
  await eventually(() => expect([slow.seen, other.seen]).toEqual([['0:0', '0:1'], ['1:0']]));
  await Promise.all([slow.stop(), other.stop()]);
});

it('a handler that never yields to the event loop does not starve the heartbeats', async () => {
  const topic = await sharedTopic(['m'.repeat(12)]);
  let busyMs = 0;
  const timer = { ...SYSTEM_TIMER, nowMs: () => SYSTEM_TIMER.nowMs() + busyMs };
  const beats: number[] = [];
  const noting: typeof fetch = (url, init) => {
    if (String(url).endsWith('/heartbeat')) beats.push(busyMs);
    return fetch(url, init);
  };
  const leaseMs = 100_000;
  const { seen, stop } = running(topic.group({ timer, fetch: noting }), { leaseMs }, async () => (busyMs += 11_000));
  await eventually(() => expect(seen).toHaveLength(12));
  await stop();
  const gaps = beats.map((atMs, at) => (beats[at + 1] ?? busyMs) - atMs);
  expect(Math.max(...gaps)).toBeLessThan(leaseMs);
});

it('a member whose handler throws hands over at once, at the record that failed', async () => {
  const group = (await sharedTopic(['mmm'])).group();
  const failing = group.consumer({ leaseMs: 300_000 }).run(({ offset }) => {
    if (offset === 1) throw new Error('no disk');
  });
  await expect(failing).rejects.toThrow('no disk');
  const next = running(group, {});
  await eventually(() => expect(next.seen).toEqual(['0:1', '0:2']));
  await next.stop();
});

it('a member of an unknown group fails, and options that cannot work are refused', async () => {
  const group = (await sharedTopic(['m'])).group();
  await group.delete();
  await expect(group.consumer().run(() => undefined)).rejects.toMatchObject({ code: 'not_found' });
  for (const options of [{ start: 'first' }, { leaseMs: 5 }, { partitions: [0], leaseMs: 5000 }] as const) {
    expect(() => group.consumer(options)).toThrow(expect.objectContaining({ code: 'invalid_request' }));
  }
});

it.each([
  [0, 'group.skip(0, 1)'],
  [7, 'No such partition'],
])('partition %i fails only after the others are read and stored', async (bad, message) => {
  const group = (await sharedTopic(['mf', 'm'.repeat(500)])).group();
  await expect(group.consumer({ partitions: [bad, 1] }).run(() => undefined)).rejects.toThrow(message);
  expect((await group.offsets()).get(1)).toBe(499);
});

it.each([
  [{}, [0]],
  [{ partitions: [0, 1] }, [0, 1]],
])(
  'a consumer with %j reads a new partition beside a stuck one, and goes on after a skip',
  async (options, reported) => {
    const topic = await sharedTopic(['mfm']);
    const stuck: number[] = [];
    const { seen, stop } = running(topic.group(), { ...options, onPartitionError: (_, id) => void stuck.push(id) });
    await eventually(() => expect(stuck.toSorted()).toEqual(reported));
    topic.append(1, 'm');
    await eventually(() => expect(seen).toEqual(['0:0', '1:0']));
    await topic.group().skip(0, 1);
    await eventually(() => expect(seen).toEqual(['0:0', '1:0', '0:2']));
    await stop();
    expect(stuck.toSorted()).toEqual(reported);
  },
);

it('a skip passes only the next record, and can be repeated', async () => {
  const topic = await sharedTopic(['rmrfr']);
  const group = topic.group();
  await expect(group.skip(0, 3)).rejects.toMatchObject({ code: 'conflict' });
  expect([await group.skip(0, 1), await group.skip(0, 1)]).toEqual([1, 1]);
  const words = `group skip shop orders g --partition 0 --offset 3 --address ${topic.addresses[0]}`.split(' ');
  expect(await winnow(words)).toMatchObject({ code: 0, out: 'partition 0 goes on at offset 4\n' });
  await expect(group.skip(0, 99)).rejects.toMatchObject({ code: 'conflict' });
  expect(await group.offsets()).toEqual(new Map([[0, 3]]));
});
