/**
 * The pool with a worker that throws, dies or exits: every task is answered, every lost worker is replaced, and nothing
 * is rejected into the void. test/integration/cli/stuck-workers.test.ts has the cases that take real time.
 */
import { setFlagsFromString } from 'node:v8';
import { expect, it } from 'vitest';
import { WORKER_HEAP_MIB_MAX, WORKER_YOUNG_MIB_MAX } from '../../../src/core/limits/service-limits.js';
import type { OpenPageState, ScanCursorState, SliceTask } from '../../../src/engine/scan/task.js';
import { answering, problemOfReply, SETUP, start, taskOf, WORKER } from './misbehaving-pool.js';

it('a worker gets its setup, and a refusal arrives as the problem it is', async () => {
  const { pool, restarts } = await start();
  expect(await pool.run(taskOf('setup'))).toMatchObject({
    ok: { stores: { data: { folder: '/x' } }, continuationKeys: [new Uint8Array(16)] },
  });
  expect(problemOfReply(await pool.run(taskOf('refuse')))).toEqual({
    code: 'invalid_request',
    detail: 'refused on purpose',
  });
  expect(restarts).toEqual([]);
});

it('a task that throws is a problem and costs no worker', async () => {
  const { pool, restarts, faults } = await start();
  const before = await answering(pool);
  const problem = problemOfReply(await pool.run(taskOf('throw')));
  expect(problem).toMatchObject({ code: 'backend', retryable: true });
  expect(problem.detail).not.toContain('inside the task');
  expect(faults).toEqual(['thrown inside the task']);
  expect(await answering(pool)).toBe(before);
  expect(restarts).toEqual([]);
});

it.each([
  ['die', 'crashed'],
  ['exit', 'crashed'],
  ['exhaust', 'out_of_memory'],
])('a worker lost to %s is a retryable problem, and is replaced as %s', async (how, reason) => {
  const { pool, restarts } = await start();
  const before = await answering(pool);
  expect(problemOfReply(await pool.run(taskOf(how)))).toMatchObject({ code: 'backend', retryable: true });
  expect(await answering(pool)).not.toBe(before);
  expect(restarts).toEqual([reason]);
});

it.each(['--max-old-space-size=128', '--max-old-space-size=4096', '--max-semi-space-size=64', '--max-heap-size=200'])(
  'a worker and its replacement get the heap that their caches are sized for, in spite of %s',
  async (flag) => {
    setFlagsFromString(flag);
    const { pool } = await start();
    const heap = { ok: (WORKER_HEAP_MIB_MAX + WORKER_YOUNG_MIB_MAX) * 2 ** 20 };
    expect(await pool.run(taskOf('heap'))).toEqual(heap);
    await pool.run(taskOf('exit'));
    expect(await pool.run(taskOf('heap'))).toEqual(heap);
  },
);

it("a worker's heap has room for the filters of channels beside its caches", async () => {
  const { pool } = await start({ channelFilterBytes: 1000 * 2 ** 20 });
  expect(await pool.run(taskOf('heap'))).toEqual({ ok: (WORKER_HEAP_MIB_MAX + 1500 + WORKER_YOUNG_MIB_MAX) * 2 ** 20 });
});

it('open pages move to the worker instead of being copied', async () => {
  const { pool } = await start();
  const bytes = new Uint8Array(1024);
  const places = new Float64Array(32);
  const page: OpenPageState = {
    filter: 0,
    bytes,
    bytesUsed: 0,
    recordCount: 0,
    places,
    unevaluated: null,
  };
  const table = new Float64Array(26);
  const task: SliceTask = {
    kind: 'slice',
    scanKey: 'k',
    spec: new SharedArrayBuffer(0),
    control: new SharedArrayBuffer(16),
    inline: [],
    state: { changes: [], cursor: {} as ScanCursorState, table, pages: [page] },
    bounds: { recordsMax: 1, bytesMax: 1, timeMaxMs: 1 },
    deadlineAtMs: 0,
  };
  expect(await pool.run(task)).toEqual({ ok: { bytes: [1024] } });
  expect([bytes.byteLength, places.byteLength, table.byteLength]).toEqual([0, 0, 0]);
});

it('workers that cannot start refuse the start with their own fault', async () => {
  await expect(start({ workerUrl: new URL('./absent-worker.js', WORKER) })).rejects.toMatchObject({
    message: 'the workers could not start',
  });
});

it('a lost worker that cannot be replaced fails the tasks that wait for it, each once, and is tried again for the next', async () => {
  const turns = new SharedArrayBuffer(4);
  const starts = new Int32Array(turns);
  starts[0] = 1;
  const { pool, restarts, faults } = await start({ setup: { ...SETUP, turns } });
  const lost = await Promise.all([taskOf('exit'), taskOf('answer'), taskOf('answer')].map((task) => pool.run(task)));
  expect(lost.map(problemOfReply)).toMatchObject(lost.map(() => ({ code: 'backend', retryable: true })));
  expect(faults).toHaveLength(3);
  expect([pool.workers, pool.busy, restarts]).toEqual([0, 0, ['crashed']]);
  starts[0] = 1;
  expect(await pool.run(taskOf('answer'))).toHaveProperty('ok');
  expect(pool.workers).toBe(1);
});

it('tasks beyond the workers wait in order', async () => {
  const { pool } = await start();
  const done: number[] = [];
  const tasks = Array.from({ length: 5 }, async (_, index) => {
    expect(await pool.run(taskOf('answer'))).toHaveProperty('ok');
    done.push(index);
  });
  expect(pool.busy).toBe(1);
  await Promise.all(tasks);
  expect(done).toEqual([0, 1, 2, 3, 4]);
  expect(pool.busy).toBe(0);
});

it('closing answers the task at work with a problem and restarts nothing', async () => {
  const { pool, restarts } = await start();
  const stuck = pool.run(taskOf('hang'));
  await pool.close();
  expect(problemOfReply(await stuck).code).toBe('backend');
  expect(restarts).toEqual([]);
  // A task that comes too late is answered the same way, and starts no thread.
  expect(problemOfReply(await pool.run(taskOf('answer'))).code).toBe('backend');
  expect(pool.workers).toBe(0);
});

it("busy time counts a task once, and doesn't fall when its worker is replaced", async () => {
  const { pool } = await start();
  const beforeMs = pool.busyMs();
  // It blocks for a second.
  await pool.run(taskOf('block'));
  const afterMs = pool.busyMs();
  expect(afterMs - beforeMs).toBeGreaterThan(900);
  await expect.poll(() => Math.abs(pool.busyMs() - pool.busyMs())).toBeLessThan(1);
  await pool.run(taskOf('exit'));
  await answering(pool);
  expect(pool.busyMs()).toBeGreaterThan(afterMs);
});

it('partly compiled filters wait for their worker, but only one task does', async () => {
  const { pool } = await start({ workers: 2 });
  const task = { ...taskOf('pause'), scanKey: 'list', spec: new SharedArrayBuffer(1) };
  const compile = async (): Promise<number> => Number(problemOfReply(await pool.run(task)).detail);
  const first = await compile();
  // The worker that was used last gets the next task, so it is busy when the list returns.
  const [other, waiting, further] = await Promise.all([answering(pool), compile(), compile()]);
  expect([other, waiting]).toEqual([first, first]);
  expect(further).not.toBe(first);
});
