/**
 * How each client gets past rejected records, and where it thinks a partition ends (docs/contract/kafka-progress.md).
 */
import { describe, expect, it } from 'vitest';
import { viewKey } from '../../../../src/core/view-key.js';
import { GROUP } from '../../../support/catalog/catalog-scene.js';
import { FUZZ_SUITE, fuzzScale, fuzzSeed } from '../../../support/fuzz-mode.js';
import { kafkaBatch } from '../../../support/kafka/kafka-writer.js';
import { Seeded } from '../../../support/random/seeded.js';
import { batchOf, type Message, partitionsOf, savedOf } from './stage.js';
import { BASE, JAVA, KAFKA_GO, KAFKAJS, type Library, OLD_PYTHON, ViewStage } from './view-stage.js';

const LIBRDKAFKA: Library = { version: 11, software: 'librdkafka' };
/** A program can give librdkafka any name. */
const RENAMED: Library = { version: 16, software: 'till', showsMarkers: true };

/** The broker sends one batch at a time. */
async function open(...patterns: string[]): Promise<ViewStage> {
  const views = await ViewStage.open(patterns);
  views.batchesMax = 1;
  await views.putView('ones', 'n == 1');
  await views.learn();
  return views;
}

it('sends a marker only to the clients that are known to hide it', async () => {
  const views = await open('x.');
  const clients: [string, Library, boolean, Message?][] = [
    ['Java', JAVA, true],
    ['librdkafka', LIBRDKAFKA, true],
    ['confluent-kafka', { version: 16, software: 'confluent-kafka-python' }, true],
    ['franz-go', { version: 18, software: 'kgo' }, true],
    ['sarama', { version: 12, software: 'sarama' }, true],
    ['kafka-python 2.2', { version: 10, software: 'kafka-python' }, true],
    ['kafkajs and aiokafka', KAFKAJS, true],
    ['@platformatic/kafka', { version: 17 }, true],
    ["kafka-go's Reader", KAFKA_GO, false],
    ["kafka-go's Client", { version: 11 }, false, { sessionId: -1 }],
    ['kafka-python 2.0', OLD_PYTHON, false],
    ['an unknown library', RENAMED, false],
  ];
  for (const [name, library, isMarked, request = {}] of clients) {
    const consumer = Object.assign(views.consumer(library, { ones: 0 }), { request });
    expect([await consumer.polls(1), consumer.positions], name).toEqual([{ ones: [0] }, { ones: isMarked ? 2 : 1 }]);
  }
});

it('moves librdkafka on with a control batch that has no record, which it could commit too early', async () => {
  const views = await open('x.');
  // This one would show the record.
  const consumer = views.consumer({ ...LIBRDKAFKA, showsMarkers: true }, { ones: 0 });
  expect([await consumer.polls(1), consumer.positions]).toEqual([{ ones: [0] }, { ones: 2 }]);
});

describe('a client without markers', () => {
  it('gets each match once, and the broker is asked for each batch once', async () => {
    const views = await open('x.', '..', '..', '.x', '..');
    views.stage.reader = { is: 'group', group: GROUP.group };
    for (const name of ['ones', BASE]) {
      expect(await views.consumer(KAFKA_GO, { [name]: 0 }).polls(7)).toEqual({ [name]: [0, 7] });
      const asked = views.stage.forwarded.splice(0).map((request) => Number(partitionsOf(request)[0]!['offset']));
      expect(asked).toEqual([0, 2, 4, 6, 8, 10, 10]);
    }
  });

  it("gets neither the base's own markers nor its empty batches, and gets past them", async () => {
    const views = await open('x');
    const log = views.log();
    const commit = { key: Uint8Array.of(0, 0, 0, 1), value: new Uint8Array(6) };
    log.append(batchOf('x', { baseOffset: 1, producerId: 7n, attributes: 0x10 }));
    log.append(kafkaBatch({ baseOffset: 2, producerId: 7n, attributes: 0x30, records: [commit] }));
    log.append(kafkaBatch({ baseOffset: 3, lastOffset: 5, records: [] }));
    log.write('x');
    const consumer = views.consumer(OLD_PYTHON, { ones: 0 });
    await consumer.polls(2);
    for (let round = 0; round < 2; round++) expect(await consumer.poll()).toMatchObject([{ records: Buffer.of() }]);
    expect(await consumer.polls(1)).toEqual({ ones: [0, 1, 6] });
  });

  it('reads from where it has sought to', async () => {
    const views = await open('x.', '..');
    const consumer = views.consumer(KAFKA_GO, { ones: 0 });
    await consumer.polls(2);
    consumer.positions['ones'] = 0;
    expect(await consumer.polls(1)).toEqual({ ones: [0, 0] });
  });

  it('gets a new filter from its position on, even if no record follows', async () => {
    const views = await open('x.', '..');
    const consumer = views.consumer(KAFKA_GO, { ones: 0 });
    await consumer.polls(3);
    await views.putView('ones', 'n == 0');
    expect(await consumer.polls(3)).toEqual({ ones: [0, 1, 2, 3] });
  });

  it('gets everything from its position on once its group has no filter', async () => {
    const views = await open('x.', '..');
    views.stage.reader = { is: 'group', group: GROUP.group };
    const consumer = views.consumer(KAFKA_GO, { [BASE]: 0 });
    await consumer.polls(1);
    await views.stage.scene.done({ kind: 'release', group: GROUP });
    expect(await consumer.polls(3)).toEqual({ [BASE]: [0, 1, 2, 3] });
  });

  it('waits at a fault behind rejected records, until a skip or another policy', async () => {
    const views = await open('x.', '.!x', '.!x');
    const { stage } = views;
    const consumer = views.consumer(KAFKA_GO, { ones: 0 });
    await consumer.polls(3);
    expect(views.asked, 'the broker is not asked again at once').toEqual([]);
    const record = { partition_id: 0, offset: 3 };
    await stage.scene.catalog.progress.skipInProxy(viewKey(GROUP.stream, 'ones'), record, () => undefined);
    stage.endPauses();
    expect(await consumer.polls(3)).toEqual({ ones: [0, 4] });
    await views.putView('ones', savedOf('n == 1', 'pass'));
    stage.endPauses();
    expect(await consumer.polls(2)).toEqual({ ones: [0, 4, 6, 7] });
  });

  it.each([
    ['shorter', ['x']],
    ['longer', ['x.', '..', '..']],
  ])('gets the records of a log that was cut, and is now %s than what it had passed', async (_, patterns) => {
    const views = await open('x.', '..', '..');
    const consumer = views.consumer(KAFKA_GO, { ones: 0 });
    await consumer.polls(3);
    Object.assign(views.log(), { batches: views.log().batches.slice(0, 1), leaderEpoch: 1 }).write(...patterns);
    expect(await consumer.poll()).toMatchObject([{ error: 0 }]);
    expect(await consumer.polls(4)).toEqual({ ones: [0, 2] });
  });

  it('gets past rejected records of several leader epochs', async () => {
    const views = await open('.');
    for (const leaderEpoch of [1, 2]) Object.assign(views.log(), { leaderEpoch }).write('.');
    views.log().write('x');
    expect(await views.consumer(KAFKA_GO, { ones: 0 }).polls(9)).toEqual({ ones: [3] });
  });

  it('starts at its position when it names a new leader epoch or isolation level', async () => {
    const views = await open('..', '..');
    const consumer = views.consumer(RENAMED, { ones: 0 });
    consumer.partition = { lastFetchedEpoch: 0 };
    await consumer.polls(2);
    expect(partitionsOf(views.stage.forwarded.at(-1)!)).toMatchObject([{ offset: 2n, lastFetchedEpoch: -1 }]);
    for (const change of [{ partition: { leaderEpoch: 1 } }, { request: { isCommitted: true } }]) {
      await Object.assign(consumer, change).poll();
      expect(views.asked).toEqual([`${BASE}/0@0`]);
    }
  });
});

describe('the high watermark', () => {
  const pause = ({ stage }: ViewStage): Promise<unknown> =>
    stage.scene.done({ kind: 'set_view_paused', stream: GROUP.stream, name: 'ones', paused: true });

  it("is kafka-go's own offset whenever it gets no batch", async () => {
    const views = await open('x.', '..', '..');
    const consumer = views.consumer(KAFKA_GO, { ones: 0 });
    expect([await consumer.poll(), await consumer.poll()]).toMatchObject(
      [6n, 1n].map((one) => [{ highWatermark: one }]),
    );
    await pause(views);
    expect(await consumer.poll()).toMatchObject([{ error: 0, highWatermark: 1n }]);
  });

  it.each([LIBRDKAFKA, RENAMED, OLD_PYTHON])('is the position of %j only at the real end', async (library) => {
    const views = await open('x.', '..', '.!');
    const consumer = views.consumer(library, { ones: 0 });
    const endsIn = async (polls: number): Promise<boolean> => {
      let hasEnded = false;
      for (let round = 0; round < polls; round++) {
        const position = BigInt(consumer.positions['ones']!);
        const [{ highWatermark, lastStableOffset }] = (await consumer.poll()) as [Message];
        hasEnded ||= highWatermark === position || lastStableOffset === position;
        if (round % 2 === 1) views.stage.endPauses();
      }
      return hasEnded;
    };
    expect(await endsIn(6), 'at a fault').toBe(false);
    await views.putView('ones', savedOf('n == 1', 'drop'));
    expect(await endsIn(6), 'behind the last record').toBe(true);
    views.log().write('x');
    await pause(views);
    expect(await endsIn(2), 'while the view is paused').toBe(false);
  });
});

it('delivers exactly the matches for any mix of base, views, offsets, limits and libraries', FUZZ_SUITE, async () => {
  const marks: Record<string, string> = { [BASE]: 'x.', ones: 'x', zeros: '.', none: '' };
  const views = await ViewStage.open([], []);
  for (const [name, n] of Object.entries({ ones: 1, zeros: 0, none: 2 })) await views.putView(name, `n == ${n}`);
  await views.learn();
  for (let seed = fuzzSeed(1); seed < fuzzSeed(1) + fuzzScale(100, 5000); seed++) {
    const random = new Seeded(seed);
    const isGroup = random.chance(0.5);
    views.stage.reader = isGroup ? { is: 'group', group: GROUP.group } : { is: 'named', filter: null };
    views.stage.roomBytes = random.pick([1, 200, Infinity]);
    views.batchesMax = random.pick([1, 2, Infinity]);
    const written = ['', ''];
    const write = (partition: number): void => {
      const share = random.pick([0, 0.2, 1]);
      const pattern = Array.from({ length: 1 + random.below(3) }, () => (random.chance(share) ? 'x' : '.')).join('');
      if (random.chance(0.1)) views.log(partition).leaderEpoch += 1;
      views.log(partition).write(pattern);
      written[partition] += pattern;
    };
    for (const partition of [0, 1]) views.log(partition).batches = [];
    for (let batch = 0; batch < 8; batch++) write(batch % 2);
    const all = Object.keys(marks).flatMap((name) => [0, 1].map((index) => ({ name, index })));
    const read = all
      .filter(() => random.chance(0.6))
      .map(({ name, index }) => ({
        key: index === 0 ? name : `${name}/${index}`,
        from: random.chance(0.5) ? 0 : random.below(written[index]!.length + 1),
        wanted: name === BASE && isGroup ? 'x' : marks[name]!,
        index,
      }));
    const library = random.pick([JAVA, KAFKAJS, KAFKA_GO, OLD_PYTHON, RENAMED]);
    const consumer = views.consumer(library, Object.fromEntries(read.map(({ key, from }) => [key, from])));
    consumer.request = { bytesMax: random.pick([1, 300, 2 ** 20]), waitMs: 500 };
    consumer.partition = { bytesMax: random.pick([1, 150, 2 ** 20]) };
    for (let round = 0; round < 6; round++) {
      write(random.below(2));
      // Clients leave out the partitions whose records they still hold.
      await consumer.poll(read.flatMap(({ key }) => (random.chance(0.7) ? [key] : [])));
    }
    const expected = read.map(({ key, from, wanted, index }) => [
      key,
      written[index]!.split('').flatMap((mark, offset) => (offset >= from && wanted.includes(mark) ? [offset] : [])),
    ]);
    const count = (lists: unknown[]): number => lists.flat().length;
    const due = count(expected.map(([, offsets]) => offsets));
    for (let round = 0; round < 300 && count(Object.values(consumer.got)) < due; round++) await consumer.poll();
    expect(await consumer.polls(4), `seed ${seed}`).toEqual(Object.fromEntries(expected));
  }
});
