/** The pool with a worker that hangs or hoards memory: its task is answered, and the worker is replaced. */
import { expect, it } from 'vitest';
import { answering, problemOfReply, SETUP, start, taskOf } from '../../server/pool/misbehaving-pool.js';

it('a worker that hoards memory is a retryable problem, and is replaced', async () => {
  const { pool, restarts } = await start();
  const before = await answering(pool);
  expect(problemOfReply(await pool.run(taskOf('hoard')))).toMatchObject({ code: 'backend', retryable: true });
  expect(await answering(pool)).not.toBe(before);
  expect(restarts).toEqual(['out_of_memory']);
});

it('a stuck task is killed with its worker, names the limit, and the next task is served', async () => {
  const { pool, restarts } = await start({ killAfterMs: 200 });
  const before = await answering(pool);
  const problem = problemOfReply(await pool.run(taskOf('hang')));
  expect(problem).toMatchObject({ code: 'backend', retryable: true, limit: 200 });
  expect(await answering(pool)).not.toBe(before);
  expect(restarts).toEqual(['killed']);
});

it("time in which a worker doesn't run is not held against it", async () => {
  const { pool, restarts } = await start({ killAfterMs: 200 });
  expect(await pool.run(taskOf('block'))).toHaveProperty('ok');
  expect(restarts).toEqual([]);
});

it('a step of compiling has its own limit on top of the time of its task', async () => {
  const { pool } = await start({ killAfterMs: 100 });
  expect(problemOfReply(await pool.run(taskOf('hang in a step')))).toMatchObject({ retryable: true, limit: 250 });
});

it('a task that answered in time is not killed, however late its answer is looked at', async () => {
  const { pool, restarts } = await start({ killAfterMs: 100 });
  const before = await answering(pool);
  // From here timers come next in the event loop, and messages after them.
  await new Promise(setImmediate);
  const answer = pool.run<{ threadId: number }>(taskOf('answer'));
  const until = performance.now() + 2_000;
  while (performance.now() < until);
  expect(await answer).toEqual({ ok: { threadId: before } });
  expect(restarts).toEqual([]);
});

it('a task behind a stuck one does not have its time counted while the worker is replaced', async () => {
  const { pool, restarts } = await start({ killAfterMs: 200 });
  const stuck = pool.run(taskOf('hang'));
  const behind = pool.run(taskOf('answer'));
  expect(problemOfReply(await stuck).code).toBe('backend');
  expect(await behind).toHaveProperty('ok');
  expect(restarts).toEqual(['killed']);
  expect(pool.busy).toBe(0);
});

it('tells when a killed worker can no longer write to shared memory', async () => {
  const bytes = new Uint8Array(new SharedArrayBuffer(16 << 20));
  const { pool } = await start({ killAfterMs: 200, setup: { ...SETUP, pageMemory: bytes.buffer } });
  await new Promise((resolve) => void pool.run(taskOf('scribble'), resolve));
  expect(Atomics.exchange(bytes, bytes.length - 1, 0)).not.toBe(0);
  await pool.run(taskOf('answer'));
  expect(bytes.at(-1)).toBe(0);
});
