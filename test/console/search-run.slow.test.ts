/** The console's search without a DOM: its rows, its status line and its export, over the real client. */
import * as fc from 'fast-check';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { Winnow } from '../../src/client/client.js';
import { CountRun } from '../../src/console/counts/count-run.js';
import { Export } from '../../src/console/search/export.js';
import { buildSearchQuery } from '../../src/console/search/question.js';
import { SearchReader, AUTO_READ_MAX } from '../../src/console/search/reading.js';
import { LIMITS, SearchRun } from '../../src/console/search/run.js';
import { describeSkipped, cannotResume, statusOf } from '../../src/console/search/status.js';

const QUESTION = buildSearchQuery({ kind: 'store', name: 'shop', stream: 'shop', topic: 'orders' }, { q: 'n > 1' }, 0);
const PROBLEM = { code: 'unavailable', detail: 'The broker is gone.', retryable: false };

/** The requests so far. A test writes the frames of each reply. */
class Service {
  readonly requests: {
    body: Record<string, unknown>;
    send(...frames: object[]): Promise<void>;
    cut(): Promise<void>;
  }[] = [];
  readonly winnow = new Winnow({
    address: 'http://winnow.test',
    fetch: async (_url, { body, signal } = {}) => {
      let stream!: ReadableStreamDefaultController<Uint8Array>;
      const response = new Response(new ReadableStream({ start: (controller) => void (stream = controller) }));
      signal!.addEventListener('abort', () => stream.error(new Error('aborted')));
      this.requests.push({
        body: JSON.parse(body as string),
        send: (...frames) =>
          settled(stream.enqueue(Buffer.from(frames.map((frame) => `${JSON.stringify(frame)}\n`).join('')))),
        cut: () => settled(stream.close()),
      });
      return response;
    },
  });

  get last(): Service['requests'][number] {
    return this.requests.at(-1)!;
  }
}

const settled = async (_done?: unknown): Promise<void> => void (await vi.advanceTimersByTimeAsync(200));
const begin = (start: number, end: number) => ({
  frame: 'begin',
  partitions: [{ partition: 0, range: { start, end } }],
});
const record = (offset: number, partition = 0, payload_json = '{}') => ({
  frame: 'record',
  partition,
  offset,
  timestamp: 1,
  payload_bytes: 2,
  payload_json,
});
const records = (...offsets: number[]) => offsets.map((offset) => record(offset));
const progress = (totals: object = {}, members: object = {}) => ({
  frame: 'progress',
  totals: { examined: 0, matched: 0, left_out: {}, ...totals },
  continuation: 'next',
  share_read: 0.5,
  ...members,
});
const end = (stop: string, totals: object, members: object = {}) =>
  progress(totals, { frame: 'end', stop, is_complete: stop === 'end_of_range', partitions: [], ...members });
const offsetsOf = (run: SearchRun): number[] => run.rows.map(({ offset }) => offset);

async function started(
  isLive = false,
  limits: Partial<typeof LIMITS> = {},
): Promise<{ service: Service; run: SearchRun }> {
  const service = new Service();
  const run = new SearchRun(service.winnow, QUESTION, isLive, () => undefined, { ...LIMITS, ...limits });
  await settled(run.resume());
  return { service, run };
}

beforeEach(() => void vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'Date'], now: 60_000 }));
afterEach(() => void vi.useRealTimers());

test.each([
  [[end('end_of_range', { examined: 10 })], 'No match in 10 records. The whole topic was read.', 'no match'],
  [
    [end('end_of_range', { examined: 10, left_out: { type_mismatch: 2 } })],
    'No match in 8 records that the filter could evaluate.',
    'no match',
  ],
  [
    [end('end_of_range', { examined: 10, left_out: { foreign_codec: 9 } })],
    "The filter couldn't evaluate 9 of 10 records.",
    'unjudged',
  ],
  [
    [end('end_of_range', { examined: 10, left_out: { no_key: 10 } })],
    'No record of this topic has a key. Turn off "Latest per key".',
    'unjudged',
  ],
  [[end('end_of_range', { examined: 0 })], 'This topic is empty.', 'empty'],
  [[end('end_of_range', { examined: 5 }, { is_complete: false })], 'Some records were deleted before they were read.'],
  [[end('deadline', AUTO_READ_MAX)], '0 matches so far in 5 of 10 records. Stopped at the limit for one request.'],
  [[end('budget', AUTO_READ_MAX)], 'The rest was not read.'],
  [[end('cancelled', {})], 'The search was cut off. The service is shutting down.'],
  [
    [end('', {}, { frame: 'error', problem: PROBLEM })],
    'The search failed. The search is incomplete. The broker is gone.',
  ],
  [[progress({ examined: 10 }, { share_read: 1 })], 'The search was cut off.'],
  [[], 'The search was cut off. More records may match.'],
  [
    [end('end_of_range', { examined: 10 }, { held_back: [1] })],
    '0 matches so far in 10 records. An open transaction hides the newest records of 1 partition.',
  ],
  [[end('budget', AUTO_READ_MAX, { held_back: [1] })], 'The rest was not read. An open transaction hides'],
  [
    [
      end(
        'end_of_range',
        { examined: 10 },
        { is_complete: false, partitions: [{ partition: 0, unread: { start: 99 } }] },
      ),
    ],
    '0 matches so far in 10 records. Times are out of order in 1 partition',
  ],
])('a reply without a match that ends with %j says: %s', async (frames, text, nothing = undefined) => {
  const { service, run } = await started();
  await service.last.send(begin(0, 10), ...frames);
  if (run.past.phase === 'reading') await service.last.cut();
  const status = statusOf(run, 0);
  expect([status.text, status.nothing]).toEqual([expect.stringContaining(text), nothing]);
  if (nothing === undefined) expect([/no match/i.test(status.text), status.tone === 'plain']).toEqual([false, false]);
});

test('a search that is cut off or stopped anywhere, and continued, gives and counts everything once', async () => {
  const found = [
    record(9),
    record(4, 1),
    { frame: 'problem', partition: 0, offset: 8, reason: 'malformed' },
    record(7),
    { frame: 'problem', partition: 1, offset: 1, deleted: 3 },
    record(0, 1),
    record(2),
  ];
  const breaks = fc.array(
    fc.record({ after: fc.nat(9), every: fc.integer({ min: 1, max: 4 }), isStop: fc.boolean() }),
    { maxLength: 4 },
  );
  await fc.assert(
    fc.property(breaks, async (plans) => {
      const service = new Service();
      const given: number[] = [];
      const reading = new SearchReader(service.winnow, QUESTION, {
        onChange() {},
        onRecord: ({ offset }) => given.push(offset),
      });
      for (const { after, every, isStop } of [...plans, { after: Infinity, every: 3, isStop: false }]) {
        await settled(reading.read());
        const from = Number(service.last.body['continuation'] ?? 0);
        const frames = found
          .slice(from)
          .flatMap((frame, at) =>
            at % every === every - 1
              ? [frame, progress({ examined: at + 1 }, { continuation: `${from + at + 1}` })]
              : [frame],
          );
        await service.last.send(begin(0, 10), ...frames.slice(0, after));
        if (after === Infinity) await service.last.send(end('end_of_range', { examined: found.length - from }));
        else await (isStop ? settled(reading.stop()) : service.last.cut());
        expect(reading.phase).toBe(after === Infinity ? 'ended' : isStop ? 'stopped' : 'cut off');
      }
      expect([given, reading.examined, describeSkipped([reading])]).toEqual([
        [9, 4, 7, 0, 2],
        7,
        ['1 unreadable record', '3 offsets deleted unread'],
      ]);
    }),
    { numRuns: 25 },
  );
});

test('a slow search goes on by itself, and ends its page at the same match as a fast one', async () => {
  const { service, run } = await started(false, { pageRows: 3 });
  await service.last.send(begin(0, 900), end('deadline', { examined: 256 }, { continuation: 'a' }));
  await service.last.send(begin(0, 900), record(500), end('deadline', { examined: 256, matched: 1 }));
  expect(statusOf(run, 0).text).toMatch(/^1 match so far .* Searching…$/);
  await service.last.send(begin(0, 900), ...records(300, 200), end('limit', { examined: 256, matched: 2 }));
  expect(service.requests.map(({ body }) => [body['continuation'], body['limit']])).toEqual([
    [undefined, 3],
    ['a', 3],
    ['next', 2],
  ]);
  expect([offsetsOf(run), run.past.examined, run.past.phase]).toEqual([[500, 300, 200], 768, 'paused']);
});

test.each(['examined', 'examined_bytes'] as const)(
  'a search asks before it goes past its bound on %s, and then may read as much again',
  async (name) => {
    const { service, run } = await started();
    const readHalf = () => service.last.send(begin(0, 9), end('deadline', { [name]: AUTO_READ_MAX[name] / 2 }));
    for (const requests of [2, 4]) {
      await settled(run.resume());
      await readHalf();
      expect(run.past.phase).toBe('reading');
      await readHalf();
      expect([run.past.phase, service.requests.length]).toEqual(['spent', requests]);
    }
  },
);

test('a search that is cut off before its first continuation starts again, with what has arrived since', async () => {
  const { service, run } = await started();
  await service.last.send(begin(0, 2), record(1));
  await service.last.cut();
  await settled(run.resume());
  await service.last.send(begin(0, 3), ...records(2, 1, 0), end('end_of_range', { examined: 3 }));
  expect(offsetsOf(run)).toEqual([2, 1, 0]);
});

test('the bytes of unfinished writes add up over the replies', async () => {
  const { service, run } = await started();
  await service.last.send(begin(0, 2), end('budget', { examined: 1, torn_bytes: 30 }));
  await settled(run.resume());
  await service.last.send(begin(0, 2), end('end_of_range', { examined: 1, torn_bytes: 12 }));
  expect(describeSkipped([run.past])).toEqual(['42 bytes of unfinished writes']);
});

test('an unreadable partition is named until a continuation reads it', async () => {
  const { service, run } = await started();
  await service.last.send(
    begin(0, 2),
    end('', {}, { frame: 'error', problem: PROBLEM, partitions: [{ partition: 0, problem: PROBLEM }] }),
  );
  expect(describeSkipped([run.past])).toEqual(['1 unreadable partition']);
  await settled(run.resume());
  await service.last.send(begin(0, 2), end('end_of_range', { examined: 2 }, { partitions: [{ partition: 0 }] }));
  expect([describeSkipped([run.past]), statusOf(run, 0).nothing]).toEqual([[], 'no match']);
});

test('scrolling loads pages up to the bound in rows, also if it comes before the last frame', async () => {
  const { service, run } = await started(false, { pageRows: 2, rows: 3 });
  await service.last.send(begin(0, 10), progress(), ...records(9, 8));
  run.more();
  await service.last.send(end('limit', { matched: 2 }));
  await service.last.send(begin(0, 10), record(7), end('limit', { matched: 1 }));
  await settled(run.more());
  expect([service.requests.map(({ body }) => body['limit']), offsetsOf(run)]).toEqual([
    [2, 1],
    [9, 8, 7],
  ]);
  expect(statusOf(run, 0).text).toContain('No more fit here. Narrow the search, or export it.');
});

test('large records end the loading at the bound in bytes', async () => {
  const { service, run } = await started(false, { bytes: 1500 });
  await service.last.send(begin(0, 10), progress(), ...[9, 8, 7].map((offset) => record(offset, 0, '1'.repeat(1000))));
  expect([offsetsOf(run), statusOf(run, 0).text]).toEqual([[9, 8], expect.stringContaining('No more fit here.')]);
});

test('a live search joins the past without a repeat, holds still, and says what it drops', async () => {
  const { service, run } = await started(true, { liveRows: 4 });
  const live = service.last;
  await live.send(begin(2, 2), record(2), progress({ examined: 1 }));
  await service.last.send(begin(0, 4), ...records(3, 2, 1, 0), end('end_of_range', { examined: 4 }));
  await live.send(record(3), progress({ examined: 2 }));
  expect(offsetsOf(run)).toEqual([3, 2, 1, 0]);
  expect(statusOf(run, 0).text).toBe('Live: 2 new matches in 2 new records. Before that: 2 matches in all 2 records.');
  run.hold(true);
  await live.send(...records(4, 5, 6, 7), progress({ examined: 6 }));
  expect([offsetsOf(run), run.waiting]).toEqual([[3, 2, 1, 0], 4]);
  await settled(run.hold(false));
  expect(offsetsOf(run)).toEqual([7, 6, 5, 4]);
  expect(statusOf(run, 0).text).toBe('Live: 6 new matches in 6 new records. Dropped 4 older matches from view.');
  await live.cut();
  expect(statusOf(run, 0)).toMatchObject({ text: expect.stringMatching(/^Live is off\..*cut off/), tone: 'bad' });
});

test('a live search that goes on after a cut counts what was deleted meanwhile, but not what it had given', async () => {
  const { service, run } = await started(true);
  const live = service.last;
  await live.send(begin(0, 0), progress(), ...records(0, 1));
  await live.cut();
  await settled(run.resume());
  await service.last.send(begin(0, 6), { frame: 'problem', partition: 0, offset: 0, deleted: 5 }, record(5));
  expect([offsetsOf(run), describeSkipped([run.live!])]).toEqual([[5, 1, 0], ['3 offsets deleted unread']]);
  await settled(run.stop());
});

test('a partition that is added as a live search starts has its rows once', async () => {
  const { service, run } = await started(true);
  const live = service.last;
  await live.send(begin(0, 0), progress());
  await service.last.send(begin(0, 0), record(0, 1), end('end_of_range', {}));
  await live.send(record(0, 1));
  expect(offsetsOf(run)).toEqual([0]);
  await settled(run.stop());
});

test('a live search that nobody sees holds no connection, and later goes on where it was', async () => {
  const { service, run } = await started(true);
  const live = service.last;
  let show!: (value?: unknown) => void;
  run.waitUntilVisible = () => new Promise((resolve) => (show = resolve));
  await live.send(begin(0, 0), end('deadline', {}));
  expect(service.requests.filter(({ body }) => body['follow']).map(({ body }) => body['deadline_ms'])).toEqual([5000]);
  await settled(show());
  expect(service.last.body).toMatchObject({ follow: true, continuation: 'next' });
  await settled(run.stop());
});

test('a search of a topic that was recreated can only start again', async () => {
  const { service, run } = await started();
  await service.last.send(
    begin(0, 2),
    end('', {}, { frame: 'error', problem: { ...PROBLEM, code: 'source_changed' } }),
  );
  expect(cannotResume(run.past.error)).toBe(true);
});

test.each([
  [10, 'orders.jsonl'],
  [2, 'INCOMPLETE-orders.jsonl'],
])("an export of %i records, of which the filter couldn't judge two, is named %s", async (examined, name) => {
  const service = new Service();
  const job = new Export(service.winnow, QUESTION, 'jsonl', [], () => undefined);
  await settled(job.reading.read());
  await service.last.send(begin(0, 2), end('end_of_range', { examined, left_out: { foreign_codec: 2 } }));
  expect([job.file().name, job.unjudged]).toEqual([name, 2]);
});

test('matches that came after the last progress are counted, and make its records a lower bound', async () => {
  const { service, run } = await started();
  await service.last.send(begin(0, 10), record(9), progress({ examined: 5 }), ...records(3, 2));
  expect(statusOf(run, 0).text).toBe('3 matches so far in at least 5 of 10 records. Searching…');
  await service.last.send(end('end_of_range', { examined: 10 }));
  expect(statusOf(run, 0).text).toBe('3 matches in all 10 records.');
});

test('the first matches end the wait for the latest record of each key', async () => {
  const { service, run } = await started();
  await service.last.send(begin(0, 10), progress({}, { share_read: 0, keys_read: 4 }));
  expect(statusOf(run, 0).text).toBe('Finding the latest record of each key… 4 read.');
  await service.last.send(...records(3, 2));
  expect(statusOf(run, 0).text).toBe('2 matches so far in at least 2 of 10 records. Searching…');
});

test('a stopped live search counts the matches after its last progress', async () => {
  const { service, run } = await started(true);
  await service.last.send(begin(0, 0), progress(), ...records(0, 1));
  await settled(run.stop());
  expect(statusOf(run, 0).text).toContain('Live is stopped: 2 new matches in at least 2 new records.');
});

test('a search of several topics says where its broken records are', async () => {
  const { service, run } = await started();
  const broken = (topic: string, offset: number) => ({
    frame: 'problem',
    topic,
    partition: 0,
    offset,
    reason: 'malformed',
  });
  await service.last.send(begin(0, 10), progress(), broken('access', 9), broken('access', 8));
  expect(describeSkipped([run.past])).toEqual(['2 unreadable records in the topic access']);
  await service.last.send(broken('orders', 9));
  expect(describeSkipped([run.past])).toEqual(['3 unreadable records in 2 topics']);
});

test('a live search says how far it is behind, until it has caught up', async () => {
  const { service, run } = await started(true);
  const live = service.last;
  const textAfter = async (ms: number, examined: number, members: object): Promise<string> => {
    vi.advanceTimersByTime(ms);
    await live.send(progress({ examined }, members));
    return statusOf(run, Date.now()).text;
  };
  await live.send(begin(0, 0), progress());
  expect(await textAfter(9600, 5, { share_read: undefined })).not.toContain('behind');
  expect(await textAfter(9600, 9000, { reached_timestamp: 0 })).toContain('It is 10 s behind.');
  expect(await textAfter(0, 9900, { reached_timestamp: 75e6 })).toContain('It is 5 s behind.');
  expect(await textAfter(0, 9999, { share_read: 1 })).not.toContain('behind');
  await settled(run.stop());
});

test('an export reads past deadlines, and is whole only after the last frame', async () => {
  const service = new Service();
  const job = new Export(service.winnow, QUESTION, 'csv', ['a'], () => undefined);
  await settled(job.reading.read());
  const texts = ['"@x"', '"a,\\"b"', '"1;=2"', 'null', '-1e400', '"-1"'].map((text, at) =>
    record(9 - at, 0, `{"a":${text}}`),
  );
  await service.last.send(begin(0, 10), ...texts, end('deadline', {}));
  expect(job.file().name).toBe('INCOMPLETE-orders.csv');
  await service.last.send(begin(0, 10), end('end_of_range', {}));
  expect(job.file().name).toBe('orders.csv');
  const lines = (await job.file().text()).split('\r\n').slice(1, -1);
  expect(lines).toEqual([",0,9,'@x", ',0,8,"a,""b"', ',0,7,"1;=2"', ',0,6,', ',0,5,-1e400', ",0,4,'-1"]);
});

test('an export stops at its bound, and is then incomplete', async () => {
  const service = new Service();
  const job = new Export(service.winnow, QUESTION, 'jsonl', [], () => undefined, 100);
  await settled(job.reading.read());
  await service.last.send(begin(0, 10), progress(), ...records(9, 8, 7, 6), end('end_of_range', {}));
  expect([job.isFull, job.reading.matches, job.file().name]).toEqual([true, 2, 'INCOMPLETE-orders.jsonl']);
});

test('the same offset in two topics is no repeat, and a topic that cannot be read is counted', async () => {
  const { service, run } = await started();
  const topics = [{ topic: 'c', totals: progress().totals, problem: PROBLEM }];
  const found = ['a', 'b', 'a'].map((topic) => Object.assign(record(5), { topic }));
  const last = end('error', { matched: 2 }, { frame: 'error', problem: PROBLEM, topics });
  await service.last.send(begin(0, 9), progress(), ...found, last);
  expect(run.rows.map(({ topic }) => topic)).toEqual(['a', 'b']);
  expect(describeSkipped([run.past])).toEqual(['1 topic not fully read']);
  expect(statusOf(run, 0).tone).toBe('bad');
});

test('a count fills in as it runs, and counts nothing twice when it goes on after a cut', async () => {
  const service = new Service();
  const job = new CountRun(service.winnow, QUESTION, { paths: ['a'], split: undefined }, () => undefined);
  const countsOf = (count: number) => ({
    counts: [{ timestamp: 1000, count }],
    field_counts: [{ path: 'a', present: count, values: [{ value_json: '7', count }] }],
  });
  await settled(job.resume());
  for (const edge of service.requests.slice(0, 2)) await edge.send(begin(0, 9), record(0));
  await service.last.send(begin(0, 9), progress({ matched: 2 }, countsOf(2)), progress({ matched: 3 }, countsOf(3)));
  expect([job.isBusy, job.counts!.matches]).toEqual([true, 3]);
  await service.last.cut();
  expect([job.isBusy, job.error?.name]).toEqual([false, 'ConnectionError']);
  await settled(job.resume());
  await service.last.send(begin(0, 9), end('end_of_range', { matched: 4 }, countsOf(4)));
  expect(job.counts).toMatchObject({ matches: 7, intervals: [{ startMs: 1, count: 7 }] });
  expect(job.counts!.fields.get('a')!.values).toEqual(new Map([['7', 7]]));
});

test('a count starts again with longer intervals if times are out of order, and overflow the counts', async () => {
  const service = new Service();
  const job = new CountRun(service.winnow, QUESTION, { paths: [], split: undefined }, () => undefined);
  const days = Array.from({ length: 20 }, (_, day) => ({ timestamp: (1 + day) * 86_400e6, count: 1 }));
  await settled(job.resume());
  for (const edge of service.requests.slice(0, 2)) await edge.send(begin(0, 9), record(0));
  await service.last.send(begin(0, 9), progress({ matched: 30 }, { counts: days, counts_approximate: true }));
  expect(service.requests).toHaveLength(4);
  await service.last.send(begin(0, 9), end('end_of_range', { matched: 20 }, { counts: days }));
  expect(job.counts).toMatchObject({ matches: 20, isApproximate: false, everyMs: 30 * 60_000 });
  expect([job.isBusy, job.reading!.isComplete]).toEqual([false, true]);
});

test('a count on a slow machine goes on by itself, however long it takes', async () => {
  const service = new Service();
  const job = new CountRun(service.winnow, QUESTION, { paths: [], split: undefined }, () => undefined);
  const one = { counts: [{ timestamp: 1000, count: 1 }] };
  await settled(job.resume());
  for (const edge of service.requests.slice(0, 2)) await edge.send(begin(0, 9), record(0));
  for (const stop of ['deadline', 'deadline', 'deadline', 'end_of_range']) {
    await vi.advanceTimersByTimeAsync(25_000);
    await service.last.send(begin(0, 9), end(stop, { examined: 1, matched: 1 }, one));
  }
  expect([job.isBusy, job.reading!.isComplete, job.counts!.matches]).toEqual([false, true, 4]);
});
