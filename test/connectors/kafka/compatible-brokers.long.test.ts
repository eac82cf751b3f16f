/** Views, groups' filters and searches at mock brokers that answer a Fetch without records although the log has some. */
import { describe, expect, it } from 'vitest';
import { type Consumer, LIBRARIES } from '../../views/proxy/view-logs/consumer.js';
import { type Base, only, Stage } from '../../views/proxy/view-logs/stage.js';

const MATCHES = [0, 3, 6];

function filled(stage: Stage): Base {
  const base = stage.base();
  for (const kinds of ['ab', 'bab', 'bab']) base.write(kinds);
  return base;
}

/** Reads as `kcat -e` does: until the high watermark is its position. */
async function readToEnd(consumer: Consumer): Promise<number[]> {
  while ((await consumer.poll())[0]!.highWatermark !== consumer.place.offset);
  return consumer.got;
}

async function search(stage: Stage, topic: string): Promise<number[]> {
  const found: number[] = [];
  const asked = { broker: 'main', source: { stream: 'main', topic }, filter: only('a') };
  for await (const { offset } of stage.winnow.search(asked)) found.push(Number(offset));
  return found;
}

describe('with fetch_once', () => {
  const stage: Stage = new Stage({
    kafka: { private_bases: 'topic*' },
    env: () => ({ WINNOW_BROKERS_MAIN: `kafka://${stage.broker.address}` }),
  });

  it.each([1, 1000])('old records that need a wait of %i ms reach a view and a search', async (waitMs) => {
    const base = filled(stage);
    stage.broker.cold.set(base.name, { end: 5, waitMs });
    const consumer = await stage.open({ [await base.view('a')]: 0 }, { library: LIBRARIES.kcat });
    expect(await readToEnd(consumer)).toEqual(MATCHES);
    expect(await search(stage, base.name)).toEqual(MATCHES);
  });

  it('a preferred replica keeps no record from a private view or a search', async () => {
    const base = filled(stage);
    stage.broker.redirected.add(base.name);
    const consumer = await stage.open({ [await base.view('a', only('a'), true)]: 0 }, { user: 'ann' });
    expect(await readToEnd(consumer)).toEqual(MATCHES);
    base.write('a');
    expect(await consumer.read(4)).toEqual([...MATCHES, 8]);
    expect(await search(stage, base.name)).toEqual([...MATCHES, 8]);
  });

  it("a view gets no record of a topic that takes its base's name while the login fetches by name", async () => {
    const base = filled(stage);
    stage.broker.redirected.add(base.name);
    const consumer = await stage.open({ [await base.view('a', only('a'), true)]: 0 }, { user: 'ann' });
    stage.broker.beforeFetch = ({ bytesMax }) => {
      if (bytesMax === 1) return undefined;
      stage.broker.add(base.name, { partitions: 1 });
      base.write('aaaaaaaa');
      return undefined;
    };
    for (let polls = 0; polls < 3; polls++) await consumer.poll();
    expect([consumer.got, base.bytesSent() > 0]).toEqual([[], true]);
  });
});

describe('without fetch_once', () => {
  const stage = new Stage({ kafka: { fetch_once: 'false' } });

  it("a blank reply isn't the end for a client without markers, behind rejected records", async () => {
    const base = stage.base();
    base.write('ab');
    const consumer = await stage.open({ [await base.view('a')]: 0 }, { library: LIBRARIES.unknown });
    await consumer.poll();
    base.write('a');
    stage.broker.cold.set(base.name, { end: 3, waitMs: Infinity });
    expect(await consumer.poll()).toMatchObject([{ error: 0, highWatermark: -1 }]);
    stage.broker.cold.clear();
    expect(await readToEnd(consumer)).toEqual([0, 2]);
  });

  it("views that take turns give old records the client's wait", async () => {
    const base = filled(stage);
    stage.broker.cold.set(base.name, { end: 5, waitMs: 10 });
    const consumer = await stage.open({ [await base.view('a')]: 0, [await base.view('b')]: 8 });
    expect(await consumer.poll()).toMatchObject([{ next: 8 }, { next: 8 }]);
  });
});
