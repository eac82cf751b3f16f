/** Readers that are behind, and the bounds and the validity of what is kept for them. */
import { describe, expect, it } from 'vitest';
import { KAFKA_ERRORS } from '../../../../src/connectors/kafka/protocol/error-codes.js';
import { releaseTests } from '../../../support/release-test.js';
import { MIB, until } from '../relay/stage.js';
import { type Consumer, LIBRARIES } from './consumer.js';
import { type Base, SLEEPING, Stage } from './stage.js';

/** Appends batches of 50 KB. Each has one record for each of the kinds a to d, and only its last is large. */
function fill(base: Base, batches: number): void {
  const values = ['a', 'b', 'c', 'd', '-'].map((kind) =>
    JSON.stringify({ kind, text: '-'.repeat(kind === '-' ? 50_000 : 0) }),
  );
  for (let batch = 0; batch < batches; batch++) base.log().append(values);
}

function everyFifth(first: number, count: number): number[] {
  return Array.from({ length: count }, (_, at) => first + 5 * at);
}

describe('with room for all', () => {
  const stage = new Stage({ kafka: { tail_interval: '0ms' }, nodes: 2 });

  async function fromStart(base: Base, kinds: string): Promise<Consumer[]> {
    const readers: Consumer[] = [];
    for (const kind of kinds)
      readers.push(await stage.open({ [await base.view(kind)]: 0 }, { isCommitted: readers.length % 2 === 0 }));
    return readers;
  }

  it('four readers that start together from the beginning share their fetches, at both isolation levels', async () => {
    const base = stage.base();
    fill(base, 240);
    const readers = await fromStart(base, 'abcd');
    const got = await Promise.all(readers.map((reader) => reader.read(240)));
    expect(got).toEqual([0, 1, 2, 3].map((first) => everyFifth(first, 240)));
    expect(base.bytesSent() / base.log().bytes).toBeLessThanOrEqual(1.5);
  });

  it('a reader that is alone has the next batches fetched before it asks, and few twice', async () => {
    const base = stage.base();
    fill(base, 400);
    const [reader] = await fromStart(base, 'a');
    for (let poll = 0; poll < 2; poll++) await reader!.poll(SLEEPING);
    const isAhead = ({ offset }: { offset: bigint }): boolean => offset >= reader!.place.offset;
    await until(() =>
      expect(stage.broker.fetchesOf(base.name).some(({ partitions }) => partitions.some(isAhead))).toBe(true),
    );
    await reader!.read(400);
    expect(base.bytesSent() / base.log().bytes).toBeLessThanOrEqual(1.2);
  });

  it('a reader that has caught up costs the broker nothing more', async () => {
    const base = stage.base();
    fill(base, 40);
    const [first] = await base.follow('a');
    const [late] = await fromStart(base, 'b');
    await late!.read(40);
    expect(await base.costOf([first!, late!], () => fill(base, 1))).toBeLessThanOrEqual(1.3);
  });

  it("a reader that starts behind an aborted transaction gets that producer's next one", async () => {
    const base = stage.base();
    for (const outcome of ['abort', 'commit', 'abort'] as const) {
      base.write('aa', { producer: 1 });
      base.log().endTransaction(1, outcome);
    }
    base.write('a');
    const view = await base.view('a');
    for (let offset = 0; offset <= 9; offset++) {
      const due = [3, 4, 9].filter((one) => one >= offset);
      expect(await (await stage.open({ [view]: offset }, { isCommitted: true })).read(due.length)).toEqual(due);
    }
  });

  it('readers that start at different offsets in a gap of a compacted log all get past it', async () => {
    const base = stage.base();
    base.write('a');
    base.write('a', { gap: 19 });
    const view = await base.view('a');
    for (const offset of [15, 10, 1])
      expect(await (await stage.open({ [view]: offset })).poll()).toMatchObject([{ records: [{ offset: 20 }] }]);
    expect(await (await stage.open({ [view]: 0 })).read(2)).toEqual([0, 20]);
  });

  it("a reader that is ahead of a new leader's high watermark waits there", async () => {
    const base = stage.base();
    base.write('aa');
    base.write('aa');
    base.log().now.replicated = 2;
    const reader = await stage.open({ [await base.view('a')]: 4 });
    for (let poll = 0; poll < 2; poll++) expect(await reader.poll()).toMatchObject([{ error: 0, bytes: 0 }]);
    const read = reader.read(1, SLEEPING);
    base.log().now.replicated = Infinity;
    base.write('a');
    expect(await read).toEqual([4]);
  });

  it.each([
    ['checksum', (batch: Buffer) => batch.fill(0, 17, 21)],
    ['length', (batch: Buffer) => batch.writeInt32BE(3, 8)],
  ])('a batch with a wrong %s stops the readers before it, and no others', async (_, damage) => {
    const base = stage.base();
    const [stuck] = await base.follow('a');
    const view = stuck!.place.topic;
    base.write('a');
    await stuck!.read(1);
    base.write('a', { damage });
    base.write('a');
    await until(async () => {
      await stuck!.poll();
      expect(await stage.winnow.view(view).status()).toMatchObject({
        last_fault: { offset: 1, reason: 'source_corrupt' },
      });
    });
    const beyond = await stage.open({ [view]: 2 });
    await beyond.read(1);
    base.write('a');
    expect([await beyond.read(2, SLEEPING), stuck!.got]).toEqual([[2, 3], [0]]);
  });

  describe('while the matches at 0 and 2 are kept', () => {
    /** The base is in epoch 1. `expectUnharmed` checks that its reader goes on without an error. */
    async function kept() {
      const base = stage.base();
      base.log().elect();
      const [reader] = (await base.follow('a')) as [Consumer];
      base.write('ab');
      base.write('ab');
      await reader.read(2);
      const expectUnharmed = async (): Promise<void> => {
        const read = reader.read(3, SLEEPING);
        base.write('a');
        expect(await read).toEqual([0, 2, 4]);
      };
      return { base, reader, view: reader.place.topic, expectUnharmed };
    }

    it.each([
      ['an older leader epoch', { leaderEpoch: 0 }, KAFKA_ERRORS.olderLeaderEpoch],
      ['a newer leader epoch', { leaderEpoch: 2 }, KAFKA_ERRORS.newerLeaderEpoch],
      ['an offset behind the end', { offset: 5 }, KAFKA_ERRORS.offsetOutOfRange],
      ['a negative offset', { offset: -1 }, KAFKA_ERRORS.offsetOutOfRange],
      ['an offset beyond 2^53', { offset: 2 ** 60 }, KAFKA_ERRORS.offsetOutOfRange],
      ['another broker than the leader', { node: 0 }, KAFKA_ERRORS.notLeader],
    ])("%s gets the broker's error, and harms no other reader", async (_, wrong, error) => {
      const { view, expectUnharmed } = await kept();
      const [fresh, running] = [await stage.open({ [view]: 0 }), await stage.open({ [view]: 0 })];
      await running.read(2);
      for (const reader of [fresh, running]) {
        Object.assign(reader.place, wrong);
        expect(await reader.poll({ waitMs: 0 })).toMatchObject([{ error, bytes: 0 }]);
        expect(await reader.poll(SLEEPING)).toMatchObject([{ error, bytes: 0 }]);
      }
      await expectUnharmed();
    });

    it('an offset that retention has deleted is out of range', async () => {
      const { base, view, expectUnharmed } = await kept();
      base.log().start = 2;
      expect(await (await stage.open({ [view]: 0 })).poll()).toMatchObject([{ error: KAFKA_ERRORS.offsetOutOfRange }]);
      await expectUnharmed();
    });

    it("a client that is too old for the topic's codec gets the broker's error", async () => {
      const { base, view, expectUnharmed } = await kept();
      stage.broker.zstdTopics.add(base.name);
      const old = await stage.open({ [view]: 0 }, { library: LIBRARIES.old });
      for (let poll = 0; poll < 2; poll++)
        expect(await old.poll()).toMatchObject([{ error: KAFKA_ERRORS.unsupportedCompression }]);
      await expectUnharmed();
    });

    it.each([0, 1])('a new leader on node %i that has cut the log ends what is kept', async (node) => {
      const { base, reader, view } = await kept();
      const sleeping = reader.poll(SLEEPING);
      await base.untilAwaited();
      base.log().elect(node, 2);
      base.write('bab');
      await sleeping;
      expect(await reader.poll()).toMatchObject([{ error: KAFKA_ERRORS.olderLeaderEpoch }]);
      expect(reader.got).toEqual([0, 2]);
      for (const library of [LIBRARIES.java, LIBRARIES.old])
        expect(await (await stage.open({ [view]: 0 }, { library })).read(2)).toEqual([0, 3]);
    });

    it('a reader of a newer epoch gets none of them, even before the loop has heard of it', async () => {
      const { base, view } = await kept();
      base.hangLoop();
      stage.broker.wake(true);
      await base.untilAwaited();
      base.log().elect(1, 2);
      base.write('bab');
      for (const library of [LIBRARIES.java, LIBRARIES.old])
        expect(await (await stage.open({ [view]: 0 }, { library })).read(2)).toEqual([0, 3]);
    });

    it('a client that names its last epoch learns where the log was cut', async () => {
      const { base, view } = await kept();
      const checking = await stage.open({ [view]: 0 }, { library: LIBRARIES.checking });
      await checking.read(2);
      base.log().elect(1, 2);
      base.write('bbaa');
      await (await stage.open({ [view]: 0 })).read(3);
      await checking.findLeaders();
      for (let poll = 0; poll < 2; poll++) expect(await checking.poll()).toMatchObject([{ divergesAt: 2, bytes: 0 }]);
    });

    it('a base that was created again gives nothing, of the old topic or the new', async () => {
      const { base, reader, view } = await kept();
      const late = [await stage.open({ [view]: 0 }), await stage.open({ [view]: 0 }, { library: LIBRARIES.old })];
      stage.broker.add(base.name, { partitions: 1 });
      base.write('aaaaaa');
      stage.skipTime(1000);
      for (let poll = 0; poll < 2; poll++)
        for (const one of [...late, reader]) expect(await one.poll()).toMatchObject([{ error: 0, bytes: 0 }]);
    });

    it("readers go on when the login's connections are lost", async () => {
      const { expectUnharmed } = await kept();
      stage.broker.dropOwnConnections();
      await expectUnharmed();
    });
  });

  it("a reader that leaves during a shared Fetch doesn't take it from the others", async () => {
    const base = stage.base();
    fill(base, 3);
    const [leaving, staying] = await fromStart(base, 'ab');
    let release!: () => void;
    const held = new Promise<void>((resolve) => (release = resolve));
    stage.broker.beforeFetch = () => held;
    const left = leaving!.poll(SLEEPING).catch(() => undefined);
    await base.untilAwaited();
    const read = staying!.read(3, SLEEPING);
    await leaving!.disconnect();
    await left;
    release();
    expect(await read).toEqual(everyFifth(1, 3));
  });
});

describe('with 1 MiB for all that is kept', () => {
  const stage = new Stage({ kafka: { tail_interval: '0ms', cache_max: '1 MiB' } });

  it('a larger batch is delivered, at the end and behind it', async () => {
    const base = stage.base();
    const readers = await base.follow('ab');
    base.write('abab', { padding: 600_000 });
    base.write('ab');
    readers.push(await stage.open({ [readers[0]!.place.topic]: 0 }, { partitionBytesMax: 1000 }));
    const got = await Promise.all(readers.map((reader) => reader.read(3)));
    expect(got).toEqual([
      [0, 2, 4],
      [1, 3, 5],
      [0, 2, 4],
    ]);
  });

  it('a reader that stalls delays no other, and fetches again what was dropped meanwhile', async () => {
    const base = stage.base();
    const [stalled, busy] = await base.follow('ab');
    // Its reply is on the way, but it doesn't take it.
    const resume = await stalled!.suspend();
    const read = stalled!.read(40, SLEEPING);
    for (let round = 1; round <= 40; round++) {
      base.write('a', { padding: 100_000 });
      base.write('b');
      await busy!.read(round, SLEEPING);
    }
    const before = base.bytesSent();
    resume();
    expect(await read).toEqual(Array.from({ length: 40 }, (_, at) => 2 * at));
    expect(base.bytesSent() - before).toBeGreaterThan(base.log().bytes - 2 * MIB);
  });
});

releaseTests('with 8 MiB for all that is kept', () => {
  const stage = new Stage({ kafka: { tail_interval: '0ms', cache_max: '8 MiB' } });

  async function heldBytes(): Promise<number> {
    for (let round = 0; round < 3; round++) {
      globalThis.gc!();
      await new Promise(setImmediate);
    }
    // `arrayBuffers` misses the buffers that workers have handed over.
    const { external, heapUsed } = process.memoryUsage();
    return external + heapUsed;
  }

  it('200 views whose readers stall keep no more than that', async () => {
    const base = stage.base();
    const readers: Consumer[] = [];
    for (let view = 0; view < 200; view++) {
      const filter = { dialect: 'cel', filter: `kind == "a" || kind == "${view}"` } as const;
      readers.push(await stage.open({ [await base.view(`${view}`, filter)]: 0 }));
    }
    base.write('a');
    await Promise.all(readers.map((reader) => reader.read(1)));
    await Promise.all(readers.map((reader) => reader.poll()));
    const before = await heldBytes();
    // All views match all of it, so their matches have 400 MB.
    for (let round = 2; round <= 101; round++) {
      base.write('a', { padding: 20_000 });
      await readers[0]!.read(round, SLEEPING);
    }
    // The mock has each record as text and in a batch. The margin is for the buffers of sockets and workers.
    expect((await heldBytes()) - before - 2 * base.log().bytes).toBeLessThan(8 * MIB + 4 * MIB);
    expect(await readers.at(-1)!.read(101)).toEqual(readers[0]!.got);
  });
});

describe('with a quota on the login', () => {
  const stage = new Stage();

  it('a backlog is fetched in parts that fit it, and in large ones again when it is lifted', async () => {
    const base = stage.base();
    const write = (): void => {
      for (let count = 0; count < 40; count++) base.write('ab', { padding: 50_000 });
    };
    write();
    stage.broker.beforeFetch = ({ isOwn, bytesMax }) => (isOwn && bytesMax > MIB / 4 ? 1 : undefined);
    const reader = await stage.open({ [await base.view('a')]: 0 });
    expect(await reader.read(40)).toHaveLength(40);
    stage.broker.beforeFetch = () => undefined;
    write();
    await reader.read(80);
    expect(stage.broker.fetchesOf(base.name).at(-1)!.bytesMax).toBeGreaterThan(MIB);
  });
});
