/** Compiling takes turns like scanning, and a sparse scan that is late or cancelled fails with a small, retryable error. */
import { describe, expect, it } from 'vitest';
import { packedForThread } from '../../../src/api/msgpack.js';
import type { Problem, Refusal } from '../../../src/core/error-codes.js';
import { compileFirst } from '../../../src/engine/scan/compile-first.js';
import { problemFrom } from '../../../src/engine/scan/slice.js';
import type { SliceReply, SliceTask, WorkerReply, WorkerTask } from '../../../src/engine/scan/task.js';
import { createAdmission } from '../../../src/server/admission/admission.js';
import { Metrics } from '../../../src/server/metrics/metrics.js';
import { replyBuffers, taskBuffers } from '../../../src/server/pool/carried.js';
import { runScan } from '../../../src/server/run/scan-run.js';
import { inSharedMemory } from '../../../src/server/run/slice-driver.js';
import { sharedCopyOf } from '../../../src/core/copy-bytes.js';
import type { FetchJob } from '../../../src/views/tasks/fetch/fetch-task.js';
import { runFetchTask } from '../../../src/views/tasks/fetch/run-fetch-task.js';
import { kafkaBatch } from '../../support/kafka/kafka-writer.js';
import { newRunner, planOf, SteppingClock } from '../../support/scan/scan-harness.js';
import { Receiver } from '../../support/scan/scan-stage.js';

/** Each look at a worker's clock takes 1 ms, so a slice has about four steps. */
const BOUNDS = { recordsMax: 2, bytesMax: 1024, timeMaxMs: 4 };
const DEADLINE_AT_MS = 1_000_000;
const METRICS = new Metrics('0', 1, ['cel'], () => ({ queueDepth: 0, workersBusy: 0, workersIdle: 0 }));
const MATCHES = [0, 1, 2, 3, 4, 5].map((n) => [`f${n}`, [n]]);

const listOf = (count: number) =>
  Array.from({ length: count }, (_, n) => ({ id: `f${n}`, dialect: 'cel', filter_text: `n == ${n}` }));

function requestOf(filters: readonly object[], more: object = {}): object {
  const segments = [{ format: 'ndjson', bytes: Buffer.from(MATCHES.map((_, n) => `{"n":${n}}\n`).join('')) }];
  const source = { stream: 's', topic: 't' };
  return { v: 1, source, partition_id: 0, segments, filters, sparse: true, reply: 'offsets', pages: 0, ...more };
}

interface Circumstances {
  /** The main thread and the workers find the scan late from its first slice on. */
  readonly isLate?: boolean;
  /** The workers find the scan late after such a reply. */
  readonly isLateWhen?: (reply: WorkerReply<SliceReply>) => boolean;
  readonly cancelsWhen?: (reply: WorkerReply<SliceReply>) => boolean;
  readonly hasWarnings?: boolean;
}

/** Workers on this thread, which take the slices in turn. Tasks and replies are moved as between threads. */
function newService(workerCount = 1) {
  const workers = Array.from({ length: workerCount }, () => newRunner({ clock: new SteppingClock(1) }));
  const admission = { scans_per_shard: 9, scans_total: 9, queue_per_shard: 0, inline_bytes_max: 1, workers: 1 };
  const { turns } = createAdmission(admission);
  const slices: { scanKey: string; reply: WorkerReply<SliceReply> }[] = [];
  let scans = 0;

  function runTask(task: SliceTask): WorkerReply<SliceReply> {
    const worker = workers[slices.length % workerCount]!;
    try {
      return compileFirst(worker, task) ?? worker.run(task);
    } catch (thrown) {
      return { problem: problemFrom(thrown, worker.deps) };
    }
  }

  async function scan(request: object, { isLate, isLateWhen, cancelsWhen, hasWarnings }: Circumstances = {}) {
    const plan = planOf(request, { encoding: 'json', framed: true });
    const [scanKey, stop, receiver] = [`scan ${scans++}`, new AbortController(), new Receiver()];
    async function run<T>(task: WorkerTask): Promise<WorkerReply<T>> {
      const made = runTask(structuredClone(task as SliceTask, { transfer: taskBuffers(task) }));
      const reply = structuredClone(made, { transfer: replyBuffers(task, made) });
      slices.push({ scanKey, reply });
      if (isLateWhen?.(reply) === true)
        for (const { deps } of workers) (deps.clock as SteppingClock).ms += DEADLINE_AT_MS;
      if (cancelsWhen?.(reply) === true) stop.abort();
      return reply as WorkerReply<T>;
    }
    const planned = {
      spec: { ...plan.spec, ...(hasWarnings && { warns: true }) },
      scanKey,
      inline: inSharedMemory(plan.inline),
      deadlineAtMs: isLate ? 0 : DEADLINE_AT_MS,
      bounds: BOUNDS,
      shard: scanKey,
    };
    const deps = { pool: { run }, turns, metrics: METRICS, clock: new SteppingClock(0) };
    const signals = { disconnected: new AbortController().signal, stop: stop.signal };
    const refusal: Problem | undefined = await runScan(planned, deps, receiver, signals).then(
      () => undefined,
      (thrown: Refusal) => thrown.problem ?? Promise.reject(thrown),
    );
    const last = receiver.frames.at(-1);
    const matches = last?.others?.matches.map(({ id, offsets }) => [id, offsets]);
    const own = slices.filter((one) => one.scanKey === scanKey).map(({ reply }) => reply);
    return { scanKey, refusal, receiver, last, matches, own, pauses: own.filter(({ paused }) => paused).length };
  }

  const compiledCount = (): number =>
    slices.reduce((sum, { reply }) => sum + ('ok' in reply ? reply.ok.counters.filterCacheMisses : 0), 0);
  return { scan, slices, compiledCount };
}

describe('a long list of filters', () => {
  it("lets another shard's scan run while it compiles", async () => {
    const { scan, slices } = newService();
    const [long, short] = await Promise.all([scan(requestOf(listOf(100))), scan(requestOf(listOf(1)))]);
    expect([long.matches, short.matches]).toEqual([MATCHES, MATCHES.slice(0, 1)]);
    const shortEnd = slices.findLastIndex(({ scanKey }) => scanKey === short.scanKey);
    expect(slices.slice(0, shortEnd).every(({ scanKey, reply }) => scanKey === short.scanKey || reply.paused)).toBe(
      true,
    );
  });

  it('gives the same matches if its slices change workers, also in the middle of the scan', async () => {
    const { scan } = newService(2);
    await Promise.all([scan(requestOf(listOf(40))), scan(requestOf(listOf(1)))]);
    const { matches, own } = await scan(requestOf(listOf(100)));
    expect(matches).toEqual(MATCHES);
    const uneven = newService(3);
    const all = await Promise.all([60, 7].map((count) => uneven.scan(requestOf(listOf(count)))));
    expect(all.map((one) => one.matches)).toEqual([MATCHES, MATCHES]);
    const replies = [...own, ...all.flatMap((one) => one.own)];
    expect(replies.some((reply) => 'problem' in reply && reply.paused?.state)).toBe(true);
  });

  it('is compiled once for scans that send it together', async () => {
    const { scan, compiledCount } = newService();
    const alone = await newService().scan(requestOf(listOf(200)));
    const both = await Promise.all([0, 1].map(() => scan(requestOf(listOf(200)))));
    expect(both.map(({ matches }) => matches)).toEqual([MATCHES, MATCHES]);
    expect(compiledCount()).toBe(200);
    expect(both[0]!.pauses + both[1]!.pauses).toBeLessThan(1.2 * alone.pauses);
  });

  it('pauses in linking too, when all of its filters are cached', async () => {
    const { scan, compiledCount } = newService();
    await scan(requestOf(listOf(200)));
    const { matches, pauses } = await scan(requestOf(listOf(199)));
    expect([matches, compiledCount()]).toEqual([MATCHES, 200]);
    expect(pauses).toBeGreaterThan(199 / BOUNDS.timeMaxMs);
  });

  it.each([true, false])('gives up at the deadline, and retries go on from there (sparse: %s)', async (sparse) => {
    const { scan } = newService();
    const request = requestOf(listOf(200), { sparse });
    const first = await scan(request, { isLate: true });
    expect([first.refusal?.code, first.receiver.frames]).toEqual(['unavailable', []]);
    const needed = (await newService().scan(request)).pauses;
    expect(first.pauses).toBeLessThan(needed / 4);
    for (let retry = 0; retry < 10; retry++) await scan(request, { isLate: true });
    const { refusal, own } = await scan(request);
    expect(refusal).toBeUndefined();
    expect(own.find((reply) => 'ok' in reply)!.ok.counters.programsLinked).toBe(0);
  });

  it('stops compiling when the scan is cancelled', async () => {
    const { refusal, own } = await newService().scan(requestOf(listOf(200)), { cancelsWhen: () => true });
    expect([refusal?.code, own.every(({ paused }) => paused)]).toEqual(['unavailable', true]);
  });

  it("doesn't give a scan the refusal of another scan that has the same filters", async () => {
    const { scan } = newService();
    const filters = listOf(60);
    const wrong = filters.with(59, { ...filters[59]!, expect_digest: '1'.repeat(64) });
    const both = await Promise.all([wrong, filters].map((list) => scan(requestOf(list, { sparse: false }))));
    expect(both.map(({ refusal }) => refusal?.field)).toEqual(['/filters/59/expect_digest', undefined]);
  });

  it('takes several turns of the Kafka proxy, which then runs its pass', () => {
    const runner = newRunner({ clock: new SteppingClock(1) });
    const { filters } = planOf(requestOf(listOf(100)), { framed: true }).spec;
    const job = {
      scanKey: 'fetch',
      spec: sharedCopyOf(packedForThread({ filters, schemas: [] })),
      filters: [0],
      cachedBytesMax: Infinity,
      topic: 't',
      partition: 0,
      records: kafkaBatch({ baseOffset: 0, records: [{ value: '{"n":0}' }] }),
      from: 0,
      aborted: [],
      compression: 'none',
    } as unknown as FetchJob;
    const task = { kind: 'fetch', jobs: [job], control: new SharedArrayBuffer(16), bounds: BOUNDS } as const;
    const passes = Array.from({ length: 300 }, () => runFetchTask(runner, task).passes);
    expect(passes.findIndex(({ length }) => length > 0)).toBeGreaterThan(100 / BOUNDS.timeMaxMs);
    expect(passes.at(-1)).toMatchObject([{ bytes: expect.any(Uint8Array) }]);
  });
});

it('many schemas take several slices', async () => {
  const schema = (id: number) => JSON.stringify({ type: 'record', name: `R${id}`, fields: [] });
  const schemas = Array.from({ length: 40 }, (_, n) => ({ id: n + 1, source: { kind: 'avro', schema: schema(n) } }));
  const { matches, pauses } = await newService().scan(requestOf(listOf(1), { schemas }));
  expect(matches).toEqual(MATCHES.slice(0, 1));
  expect(pauses).toBeGreaterThan(5);
});

it('compiling filters once more for their warnings takes slices too', async () => {
  const [plain, warned] = await Promise.all(
    [false, true].map((hasWarnings) => newService().scan(requestOf(listOf(8)), { hasWarnings })),
  );
  expect(warned!.matches).toEqual(MATCHES);
  expect(warned!.pauses).toBeGreaterThan(plain!.pauses);
});

it('a late scan of a few filters still ends with their pages', async () => {
  const { last } = await newService().scan(requestOf(listOf(8), { sparse: false }), { isLate: true });
  expect(last.filters.map(({ stop }) => stop)).toEqual(listOf(8).map(() => 'deadline'));
});

describe('a sparse scan', () => {
  const hasRun = (reply: WorkerReply<SliceReply>): boolean => 'ok' in reply;

  it('that is late before its first record is refused before its first frame', async () => {
    const { refusal, receiver } = await newService().scan(requestOf(listOf(1)), { isLate: true });
    expect([refusal, receiver.frames]).toMatchObject([{ code: 'unavailable', retry_after_s: 1 }, []]);
  });

  it('that is late after its first record lists every filter as stopped, and none as finished', async () => {
    const { last } = await newService().scan(requestOf(listOf(3)), { isLateWhen: hasRun });
    expect([last.others.count, last.filters.map(({ stop }) => stop)]).toEqual([
      0,
      ['deadline', 'deadline', 'deadline'],
    ]);
  });

  it('that is cancelled after slices without a record is refused before its first frame', async () => {
    const request = requestOf(listOf(1), { start: 'last' });
    const { refusal, receiver, own } = await newService().scan(request, { cancelsWhen: hasRun });
    expect([refusal?.code, receiver.frames, own.length]).toEqual(['unavailable', [], 2]);
  });

  it('that is cancelled after its first record ends with one retryable error, and no page for each filter', async () => {
    const { receiver, last } = await newService().scan(requestOf(listOf(50)), { cancelsWhen: hasRun });
    expect(receiver.kinds()).toEqual(['begin', 'error']);
    expect(last).toMatchObject({ problem: { code: 'unavailable', retryable: true }, filters: [] });
  });
});
