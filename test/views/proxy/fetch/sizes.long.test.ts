/** How much the broker is asked for, and that clients keep their limits. */
import { describe, expect, it, vi } from 'vitest';
import { ConnectionFault } from '../../../../src/views/proxy/connection-fault.js';
import { MessageMemory } from '../../../../src/views/proxy/message-memory.js';
import { fuzzScale, fuzzSeed } from '../../../support/fuzz-mode.js';
import { readBatches } from '../../../support/kafka/kafkajs-batches.js';
import { GROUP } from '../../../support/catalog/catalog-scene.js';
import { Seeded } from '../../../support/random/seeded.js';
import { listenTo, MIB, MockBroker, RawClient } from '../relay/stage.js';
import { batchOf, partitionsOf } from './stage.js';
import { BASE, type Consumer, JAVA, KAFKA_GO, type Library, ViewStage } from './view-stage.js';

const [NONE, ALL] = ['.'.repeat(20), 'x'.repeat(20)];
/** The client's limit is two batches. */
const LIMIT = 2 * batchOf(NONE).length;

const times = (count: number, pattern: string): string[] => Array.from({ length: count }, () => pattern);

async function open(positions: Record<string, number>, logs: string[][], library: Library = JAVA) {
  const views = await ViewStage.open(...logs);
  await views.putView('ones', 'n == 1');
  await views.putView('zeros', 'n == 0');
  await views.learn();
  views.stage.reader = { is: 'named', filter: null };
  const consumer = views.consumer(library, positions);
  consumer.partition = { bytesMax: LIMIT };
  /** Fetches, and returns the limits that the broker got for the partitions, as multiples of the client's. */
  const poll = async (): Promise<number[]> => {
    await expectWithinLimits(consumer);
    return partitionsOf(views.stage.forwarded.at(-1)!).map(({ bytesMax }) => bytesMax / LIMIT);
  };
  const polls = async (count: number): Promise<number[]> => {
    const factors: number[] = [];
    for (let round = 0; round < count; round++) factors.push(...(await poll()));
    return factors;
  };
  return { views, stage: views.stage, consumer, poll, polls };
}

/** Fetches once. As with a broker, one batch may exceed its partition's limit, and the reply's if it is alone. */
async function expectWithinLimits(consumer: Consumer): Promise<void> {
  const all = (await consumer.poll()).map(({ records }): Buffer => records);
  if ((await readBatches(Buffer.concat(all))).length <= 1) return;
  const tooLong = all.filter(({ length }) => length > Number(consumer.partition['bytesMax']));
  expect((await readBatches(Buffer.concat(tooLong))).length).toBeLessThanOrEqual(1);
  expect(Buffer.concat(all).length).toBeLessThanOrEqual(consumer.request['bytesMax'] ?? MIB);
}

describe('the broker is asked', () => {
  it.each([JAVA, KAFKA_GO])(
    'for more while little matches, and as the client asks at the end (%j)',
    async (library) => {
      const { stage, consumer, polls } = await open({ ones: 0 }, [times(42, NONE)], library);
      consumer.request = { bytesMax: LIMIT, bytesMin: 7, waitMs: 300 };
      // A Fetch without a match reads on, so these take five requests.
      await polls(3);
      const asked = stage.forwarded.flatMap(partitionsOf);
      expect(asked.map(({ bytesMax }) => bytesMax / LIMIT)).toEqual([1, 4, 16, 64, 1]);
      expect(stage.forwarded.map(({ bytesMax }) => bytesMax / LIMIT)).toEqual([1, 4, 16, 64, 1]);
      for (const request of stage.forwarded) expect(request).toMatchObject({ bytesMin: 7, waitMs: 300 });
    },
  );

  it('for no more than a slow link brings in a second', async () => {
    const { stage, polls } = await open({ ones: 0 }, [times(42, NONE)]);
    stage.whileBrokerWaits = () => stage.passTime(500);
    expect(await polls(2)).toEqual([1, 2]);
  });

  it('for what fills most of a reply, so nothing is fetched twice at a steady share', async () => {
    const { consumer, polls } = await open({ ones: 0 }, [times(60, `x${'.'.repeat(39)}`)]);
    consumer.partition = { bytesMax: 2 * LIMIT };
    const factors = await polls(4);
    expect(Math.min(...factors.slice(2))).toBeGreaterThan(8);
    const batchesSent = factors.map((factor) => Math.floor((factor * LIMIT) / batchOf('.'.repeat(40)).length));
    expect(consumer.got['ones']).toHaveLength(batchesSent.reduce((sum, count) => sum + count));
  });

  it('for too much only once when everything begins to match', async () => {
    const { consumer, polls } = await open({ ones: 0 }, [[...times(10, NONE), ...times(8, ALL)]]);
    expect((await polls(8)).map(Math.round)).toEqual([1, 4, 16, 1, 1, 1, 1, 1]);
    expect(consumer.got['ones']).toEqual(Array.from({ length: 160 }, (_, index) => 200 + index));
  });

  it('as the client asks after a seek, when memory is short, and when filtering is slow', async () => {
    const { stage, consumer, polls } = await open({ ones: 0 }, [times(60, NONE)]);
    expect(await polls(2)).toEqual([1, 4]);
    consumer.positions['ones'] = 20;
    expect(await polls(1)).toEqual([1]);
    stage.spareBytes = 2 * LIMIT;
    expect(await polls(1)).toEqual([2]);
    stage.spareBytes = 0;
    expect(await polls(1)).toEqual([1]);
    stage.spareBytes = Infinity;
    const { fetchFilter } = stage.filtering;
    const filter = fetchFilter.filter.bind(fetchFilter);
    const slow = vi.spyOn(fetchFilter, 'filter');
    slow.mockImplementationOnce((...asked) => filter(...asked).finally(() => stage.passTime(2000)));
    expect(await polls(2)).toEqual([4, 1]);
  });

  it('for more of a filtered partition only, which takes no room from the others', async () => {
    const logs = [times(60, NONE), times(20, NONE), times(20, NONE)];
    const { consumer, poll } = await open({ ones: 0, [`${BASE}/1`]: 0, 'zeros/2': 0 }, logs);
    await poll();
    const before = consumer.got['zeros/2']!.length;
    expect([await poll(), await poll()]).toEqual([
      [4, 1, 1],
      [16, 1, 1],
    ]);
    expect(consumer.got[`${BASE}/1`]).toHaveLength(3 * 40);
    expect(consumer.got['zeros/2']!.length).toBeGreaterThanOrEqual(2.5 * before);
  });

  it('for no more than a base needs that shares its entry with a view', async () => {
    const { consumer, polls } = await open({ [BASE]: 0, ones: 0 }, [times(20, NONE)]);
    expect(await polls(3)).toEqual([1, 1, 1]);
    expect(consumer.positions).toEqual({ [BASE]: 120, ones: 120 });
  });
});

describe("a reply keeps the client's limits", () => {
  it('if the filter is taken away while the broker is asked for more', async () => {
    const { stage, consumer, polls } = await open({ [BASE]: 0 }, [times(20, NONE)]);
    stage.reader = { is: 'group', group: GROUP.group };
    await polls(1);
    await stage.scene.done({ kind: 'release', group: GROUP });
    expect(await polls(2)).toEqual([4, 1]);
    expect(consumer.got[BASE]).toEqual(Array.from({ length: 80 }, (_, index) => 40 + index));
  });

  it('and every partition gets all its records, whatever the limits and the bursts', async () => {
    const random = new Seeded(fuzzSeed(1));
    for (let round = 0; round < fuzzScale(40); round++) {
      const stretch = (): string[] => times(1 + random.below(12), random.pick([NONE, NONE, ALL, `x${NONE}`, '.']));
      const logs = [0, 1, 2].map(() => [stretch(), stretch(), stretch(), stretch()].flat());
      const marks: Record<string, string> = {
        ones: 'x',
        zeros: '.',
        'ones/1': 'x',
        [`${BASE}/1`]: 'x.',
        [`${BASE}/2`]: 'x.',
        'ones/2': 'x',
      };
      const keys = Object.keys(marks).filter((_, index) => index === 0 || random.below(2) === 0);
      const { consumer } = await open(Object.fromEntries(keys.map((key) => [key, 0])), logs);
      consumer.partition = { bytesMax: 100 + random.below(3 * LIMIT) };
      consumer.request = { bytesMax: 100 + random.below(6 * LIMIT) };
      const logOf = (key: string): string => logs[Number(key.split('/')[1] ?? 0)]!.join('');
      while (keys.some((key) => consumer.positions[key]! < logOf(key).length)) await expectWithinLimits(consumer);
      for (const key of keys) {
        const wanted = [...logOf(key)].flatMap((mark, offset) => (marks[key]!.includes(mark) ? [offset] : []));
        expect(consumer.got[key], key).toEqual(wanted);
      }
    }
  });
});

it("one confirmation of the catalog's position serves all views of a fetch", async () => {
  const { stage, poll } = await open({ ones: 0, 'zeros/1': 0 }, [times(4, NONE), times(4, NONE)]);
  await poll();
  const position = vi.spyOn(stage.scene.catalog, 'position');
  await poll();
  expect(position).toHaveBeenCalledTimes(1);
});

describe('spare memory', () => {
  it('is shared by many, stays within half of the bound, and is not given while a reply waits', () => {
    const memory = new MessageMemory(128 * MIB, MIB);
    const given = Array.from({ length: 1000 }, () => memory.expect(Infinity));
    expect(given.slice(0, 2)).toEqual([8 * MIB, 7 * MIB]);
    expect(given.reduce((sum, bytes) => sum + bytes)).toBeLessThanOrEqual(64 * MIB);
    for (const bytes of given) memory.arrived(bytes);
    const giveBack = memory.count(64 * MIB);
    expect(memory.expect(MIB)).toBe(0);
    giveBack();
    memory.count(MIB);
    const stopWaiting = memory.borrow(128 * MIB, () => undefined);
    expect(memory.expect(MIB)).toBe(0);
    stopWaiting();
    expect(memory.expect(MIB)).toBe(MIB);
  });

  it('comes back when the broker has answered, and when the fetch has failed', async () => {
    const given: number[] = [];
    const broker = await MockBroker.start();
    broker.answers.Fetch = () => new Uint8Array(8);
    const { port } = await listenTo(broker, { buffer_max: '16 MiB' }, async (call) => {
      given.push(call.spare(Infinity));
      if (given.length === 2) throw new ConnectionFault('planted');
      return [await call.forward(call.body)];
    });
    for (let round = 0; round < 3; round++) await new RawClient(port).ask('Fetch', 4);
    expect(given).toEqual([MIB, MIB, MIB]);
  });
});
