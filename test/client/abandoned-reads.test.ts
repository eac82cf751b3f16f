/** Reads that lose a race with a timeout take no record with them, and reads that overlap on purpose still get their own. */
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import type { GroupReader } from '../../src/client/reader.js';
import type { WinnowRecord } from '../../src/client/record.js';
import { Winnow } from '../../src/client/winnow.js';
import { logOf, type StagedGroup, stagedGroup } from '../support/client/simulated-group.js';
import { VirtualTimer } from '../support/client/virtual-timer.js';

const partitions = [0];
const ALL = [0, 1, 2, 3, 4, 5];

type Records = AsyncIterator<WinnowRecord, void>;

const iteratorOf = (source: AsyncIterable<WinnowRecord, void>): Records => source[Symbol.asyncIterator]();
const unwrapped = async (records: Records): Promise<WinnowRecord[]> => [(await records.next()).value!];
const offsetsOf = (results: IteratorResult<WinnowRecord, void>[]) => results.map(({ value }) => value?.offset);

/** Races `read` against a timeout until six records have come. They arrive after the fifth timeout. */
async function afterTimeouts(
  { service, timer }: StagedGroup,
  read: () => Promise<readonly WinnowRecord[]>,
  handle?: (record: WinnowRecord) => Promise<void>,
): Promise<number[]> {
  const got: number[] = [];
  for (let timeouts = 0; got.length < ALL.length && timeouts < 10;) {
    const records = await timer.until(Promise.race([read(), timer.sleep(1000)]));
    if (records === undefined && ++timeouts === 5) service.logs.set(0, logOf('mmmmmm'));
    for (const record of records ?? []) {
      got.push(record.offset);
      await handle?.(record);
    }
  }
  return got;
}

describe("a consumer's next()", () => {
  it.each([[{ partitions }], [{}]])('gives every record once after timeouts, with %j', async (options) => {
    const staged = stagedGroup('');
    const records = iteratorOf(staged.group.consumer({ ...options, commit: 'each' }));
    expect(await afterTimeouts(staged, () => unwrapped(records))).toEqual(ALL);
    expect(staged.service.stored.get(0)).toBe(4);
  });

  it('gives the record that an abandoned call got while the program did something else', async () => {
    const { service, timer, group } = stagedGroup('');
    const records = iteratorOf(group.consumer({ partitions, commit: 'each' }));
    await timer.until(Promise.race([records.next(), timer.sleep(1000)]));
    service.logs.set(0, logOf('mm'));
    await timer.until(timer.sleep(1000));
    expect((await timer.until(records.next())).value?.offset).toBe(0);
    expect(service.stored.get(0)).toBeUndefined();
    expect((await timer.until(records.next())).value?.offset).toBe(1);
  });

  it('throws the error that an abandoned call got, instead of ending quietly', async () => {
    const { service, timer, group } = stagedGroup('');
    const records = iteratorOf(group.consumer({ partitions }));
    await timer.until(Promise.race([records.next(), timer.sleep(1000)]));
    service.policyGeneration++;
    await timer.until(timer.sleep(1000));
    await expect(records.next()).rejects.toMatchObject({ name: 'PolicyChangedError' });
    expect(await records.next()).toEqual({ done: true, value: undefined });
  });

  it('gives calls that are made together a record each, and stores those only when more is asked for', async () => {
    const { service, timer, group } = stagedGroup('mmmm');
    const records = iteratorOf(group.consumer({ partitions, commit: 'each' }));
    const pair = async () => offsetsOf(await timer.until(Promise.all([records.next(), records.next()])));
    expect([await pair(), service.stored.get(0)]).toEqual([[0, 1], undefined]);
    expect([await pair(), service.stored.get(0)]).toEqual([[2, 3], 1]);
  });

  it('gives both records of an interrupted pair to the next loop', async () => {
    const { timer, group } = stagedGroup('mmm');
    const consumer = group.consumer({ partitions });
    const [first, second] = [iteratorOf(consumer), iteratorOf(consumer)];
    await timer.until(Promise.all([first.next(), first.next(), first.return!()]));
    expect(offsetsOf(await timer.until(Promise.all([second.next(), second.next(), second.next()])))).toEqual([0, 1, 2]);
  });

  it('gives every record once when whole pairs time out', async () => {
    const staged = stagedGroup('');
    const records = iteratorOf(staged.group.consumer({ partitions }));
    const pair = async () => (await Promise.all([unwrapped(records), unwrapped(records)])).flat();
    expect(await afterTimeouts(staged, pair)).toEqual(ALL);
  });

  it('goes on for a program that awaits each result, and looks at them later', async () => {
    const { timer, group } = stagedGroup('mmm');
    const records = iteratorOf(group.consumer({ partitions }));
    const three = async () => [await records.next(), await records.next(), await records.next()];
    expect(offsetsOf(await timer.until(three()))).toEqual([0, 1, 2]);
  });

  it('gives a record of its own to a call that the program awaits only later', async () => {
    const { service, timer, group } = stagedGroup('');
    const records = iteratorOf(group.consumer({ partitions }));
    const early = records.next();
    await timer.until(timer.sleep(1000));
    service.logs.set(0, logOf('mm'));
    expect(offsetsOf(await timer.until(Promise.all([early, records.next()])))).toEqual([0, 1]);
  });
});

describe('a wrapper of next() that looks at `done`, and times out', () => {
  const checked = (records: Records) => records.next().then(({ done, value }) => (done ? [] : [value]));
  const warnings = () => {
    const warn = vi.spyOn(console, 'warn').mockReturnValue();
    onTestFinished(() => warn.mockRestore());
    return warn;
  };

  it.each([[{ partitions }], [{}]])('gets every record of a consumer once, with %j', async (options) => {
    warnings();
    const staged = stagedGroup('');
    const records = iteratorOf(staged.group.consumer(options));
    expect(await afterTimeouts(staged, () => checked(records))).toEqual(ALL);
  });

  it.each(['commit', 'ackThrough'])('gets a warning from %s()', async (call) => {
    const [warn, staged] = [warnings(), stagedGroup('')];
    const source = call === 'commit' ? staged.group.consumer({ commit: 'disabled' }) : staged.reading().build();
    const records = iteratorOf(source);
    const store = (record: WinnowRecord) => ('commit' in source ? source.commit(record) : source.ackThrough(record));
    await afterTimeouts(staged, () => checked(records), store);
    expect(warn).toHaveBeenCalledExactlyOnceWith(expect.stringContaining(`${call}()`));
  });
});

it('a missed record outlasts a race against a timeout that has already passed', async () => {
  const { service, timer, group } = stagedGroup('');
  const records = iteratorOf(group.consumer({ partitions }));
  const timeout = timer.sleep(1000);
  for (let races = 0; races < 3; races++) {
    expect(await timer.until(Promise.race([timeout, records.next()]))).toBeUndefined();
    service.logs.set(0, logOf('mmm'));
    await timer.until(timer.sleep(1000));
  }
  expect((await timer.until(records.next())).value?.offset).toBe(0);
});

it("two tasks that look only at `value` don't get one record for ever", async () => {
  const { service, timer, group } = stagedGroup('');
  const records = iteratorOf(group.consumer({ partitions, commit: 'disabled' }));
  const got: number[] = [];
  const work = async (): Promise<void> => {
    while (got.length < 100) got.push((await records.next()).value!.offset);
  };
  void work();
  await timer.until(timer.sleep(10));
  void work();
  service.logs.set(0, logOf('mmmmmm'));
  await timer.until(timer.sleep(2000));
  expect([...new Set(got)]).toEqual(ALL);
  expect(got.length).toBeLessThanOrEqual(2 * ALL.length);
});

describe('a reader', () => {
  const byRecord = async (reader: GroupReader) => [(await reader.nextRecord())!];
  const byPage = async (reader: GroupReader) => (await reader.nextPage())!.records;

  it.each([
    ['nextRecord', byRecord],
    ['nextPage', byPage],
    ['nextPage and nextRecord in turn', (reader: GroupReader, n: number) => (n % 2 ? byRecord : byPage)(reader)],
    ['a new iterator', (reader: GroupReader) => unwrapped(iteratorOf(reader))],
    ['one iterator', (_: GroupReader, _n: number, records: Records) => unwrapped(records)],
  ])('gives every record once after timeouts of %s', async (_, read) => {
    const staged = stagedGroup('');
    const reader = staged.reading().count(2).build();
    const records = iteratorOf(reader);
    let calls = 0;
    const got = await afterTimeouts(
      staged,
      () => read(reader, calls++, records),
      (record) => reader.ackThrough(record),
    );
    expect([got, staged.service.stored.get(0)]).toEqual([ALL, 5]);
  });

  it('still does so after reads that were made together, if the program acknowledges in order', async () => {
    const staged = stagedGroup('', 'mm');
    const reader = staged.reading().build();
    const [, second] = await staged.timer.until(Promise.all([reader.nextRecord(), reader.nextRecord()]));
    await reader.ackThrough(second!);
    expect(await afterTimeouts(staged, () => byRecord(reader))).toEqual(ALL);
  });

  it.each([
    ['together', 0],
    ['one by one', 10],
  ])('shares a slow topic among three tasks that start %s', async (_, gapMs) => {
    const { service, timer, reading } = stagedGroup('');
    const reader = reading().build();
    const got: number[] = [];
    const work = async (task: number): Promise<void> => {
      if (gapMs > 0) await timer.sleep(task * gapMs);
      for await (const record of reader) {
        got.push(record.offset);
        await timer.sleep(task + 1);
        await reader.ack(record);
      }
    };
    const tasks = [0, 1, 2].map(work);
    for (let length = 0; length <= ALL.length; length++) {
      service.logs.set(0, logOf('m'.repeat(length)));
      await timer.until(timer.sleep(1000));
    }
    await timer.until(Promise.all([reader.close(), ...tasks]));
    expect([got, service.stored.get(0)]).toEqual([ALL, 5]);
  });
});

describe('return() after a next() that timed out', () => {
  const kinds: [string, (staged: StagedGroup) => AsyncIterable<WinnowRecord, void>][] = [
    ['a member', ({ group }) => group.consumer({})],
    ['a consumer of given partitions', ({ group }) => group.consumer({ partitions })],
    ['a reader', ({ reading }) => reading().build()],
  ];
  const soon = <T>({ timer }: StagedGroup, call: Promise<T>) => timer.until(Promise.race([call, timer.sleep(1000)]));

  describe.each(kinds)('of %s', (_, open) => {
    it.each(['after', 'just before', 'long before'])(
      'ends the wait, and loses no record that comes %s it',
      async (when) => {
        const staged = stagedGroup('');
        const records = open(staged);
        const first = iteratorOf(records);
        expect(await soon(staged, first.next())).toBeUndefined();
        if (when !== 'after') staged.service.logs.set(0, logOf('mmm'));
        if (when === 'long before') await staged.timer.until(staged.timer.sleep(1000));
        expect(await soon(staged, first.return!())).toEqual({ done: true, value: undefined });
        staged.service.logs.set(0, logOf('mmm'));
        const second = iteratorOf(records);
        const three = Promise.all([second.next(), second.next(), second.next()]);
        expect(offsetsOf(await staged.timer.until(three))).toEqual([0, 1, 2]);
      },
    );
  });

  it("gives a member's partitions to the others", async () => {
    const staged = stagedGroup('');
    const first = iteratorOf(staged.group.consumer({}));
    await soon(staged, first.next());
    await soon(staged, first.return!());
    staged.service.logs.set(0, logOf('m'));
    expect((await soon(staged, iteratorOf(staged.group.consumer({})).next()))?.value?.offset).toBe(0);
  });

  it("doesn't wait for another read of the same reader", async () => {
    const staged = stagedGroup('');
    const reader = staged.reading().build();
    const [other, records] = [reader.nextRecord(), iteratorOf(reader)];
    await soon(staged, records.next());
    expect(await soon(staged, records.return!())).toMatchObject({ done: true });
    staged.service.logs.set(0, logOf('m'));
    expect((await staged.timer.until(other))?.offset).toBe(0);
  });
});

it('commit() without a record says that it needs one', async () => {
  const consumer = stagedGroup('').group.consumer({ partitions });
  await expect(consumer.commit(undefined as never)).rejects.toThrow('needs a record');
});

const source = { stream: 's', topic: 't' };
const page = { frame: 'page', partition_id: 0, generation: '', unevaluated: [], examined: 0, continuation: 'first' };
const counts = { matched: 0, rejected: 0, unevaluated_count: 0, dropped: 0 };

it.each([
  ['search', (winnow: Winnow) => winnow.search({ source, filter: { group: 'g' } }), { frame: 'record', key: 'first' }],
  ['scan', (winnow: Winnow) => winnow.scan({ v: 1, source, partition_id: 0, filters: [] }), { ...page, ...counts }],
  ['list of topics', (winnow: Winnow) => winnow.topics('s'), { topics: ['first', 'second'] }],
  ['list of groups', (winnow: Winnow) => winnow.groups(), { groups: ['first', 'second'] }],
  ['list of views', (winnow: Winnow) => winnow.views(), { views: ['first', 'second'] }],
])('a %s gives its first result after a timeout', async (_, open, reply) => {
  const timer = new VirtualTimer();
  const fetch = () => timer.sleep(1500).then(() => new Response(`${JSON.stringify(reply)}\n`));
  const results = open(new Winnow({ address: 'http://simulated', fetch, timer }))[Symbol.asyncIterator]();
  expect(await timer.until(Promise.race([results.next(), timer.sleep(1000)]))).toBeUndefined();
  expect(JSON.stringify((await timer.until<IteratorResult<unknown>>(results.next())).value)).toContain('first');
  await results.return?.(undefined as never);
});
