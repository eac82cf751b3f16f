/** Views and searches of a topic whose older records lie in slow remote storage, at a mock broker. */
import { describe, expect, it } from 'vitest';
import { type Base, only, Stage } from '../../views/proxy/view-logs/stage.js';
import type { RemoteStorage } from '../../support/kafka/log-broker.js';

const stage: Stage = new Stage({
  kafka: { private_bases: 'topic*' },
  env: () => ({ WINNOW_BROKERS_MAIN: `kafka://${stage.broker.address}` }),
});
const [BATCHES, BATCH_BYTES, PARTITIONS] = [30, 10_000, [0, 1, 2]];
const MATCHES = Array.from({ length: BATCHES }, (_, batch) => 2 * batch);

const STORES: [string, Omit<RemoteStorage, 'localStart'>][] = [
  ["the fetch's own wait as its limit", { readMs: () => 1000 }],
  ['time for only two batches', { readMs: (bytes) => bytes / 50, waitMsMax: 500 }],
];

/** Only the last batch of each partition is on the broker's disk. */
function tiered(store: Omit<RemoteStorage, 'localStart'>): Base {
  const base = stage.base(PARTITIONS.length);
  for (const partition of PARTITIONS)
    for (let batch = 0; batch < BATCHES; batch++) base.write('ab', { partition, padding: BATCH_BYTES / 2 });
  stage.broker.remote.set(base.name, { ...store, localStart: MATCHES.at(-1)! });
  return base;
}

async function search(topic: string, broker = 'main'): Promise<number[][]> {
  const found = PARTITIONS.map((): number[] => []);
  for await (const record of stage.winnow.search({ broker, source: { stream: broker, topic }, filter: only('a') }))
    found[record.partition]!.push(Number(record.offset));
  return found;
}

const startsOf = (topic: string) => Object.fromEntries(PARTITIONS.map((index) => [`${topic}/${index}`, 0]));

describe.each(STORES)('remote storage with %s', (_, store) => {
  it.each([false, true])('gives a view all records of all partitions, private: %s', async (isPrivate) => {
    const view = await tiered(store).view('a', only('a'), isPrivate);
    const consumer = await stage.open(startsOf(view), { user: 'ann' });
    while (consumer.places.some(({ got }) => got.length < BATCHES)) await consumer.poll();
    expect(consumer.places.map(({ got }) => got)).toEqual(PARTITIONS.map(() => MATCHES));
  });

  it('gives a search all records, also of a view by its name', async () => {
    const base = tiered(store);
    expect(await search(base.name)).toEqual(PARTITIONS.map(() => MATCHES));
    expect(await search(await base.view('a'), 'kafka')).toEqual(PARTITIONS.map(() => MATCHES));
  });
});

it("doesn't let a partition that never comes starve the others", async () => {
  const base = tiered({ readMs: (_, index) => (index === 0 ? Infinity : 1), waitMsMax: 500 });
  const consumer = await stage.open(startsOf(await base.view('a')));
  while (consumer.places.slice(1).some(({ got }) => got.length < BATCHES)) await consumer.poll();
  expect(consumer.places.map(({ got }) => got)).toEqual([[], MATCHES, MATCHES]);
});

it("gives remote storage the client's whole wait for a topic that is read beside a view", async () => {
  const [base, view] = [tiered({ readMs: () => 100 }), await stage.base().view('a')];
  const consumer = await stage.open({ [base.name]: 0, [view]: 0 }, { waitMs: 500 });
  await consumer.nameGroup('unfiltered');
  while (consumer.got.length < 2 * BATCHES) await consumer.poll();
  expect(consumer.got).toEqual(MATCHES.flatMap((offset) => [offset, offset + 1]));
});

it("doesn't wait for new records in a search", async () => {
  const base = tiered({ readMs: () => Infinity });
  stage.broker.remote.delete(base.name);
  await search(base.name);
  expect(stage.broker.fetchesOf(base.name).filter(({ bytesMin }) => bytesMin > 0)).toEqual([]);
});
