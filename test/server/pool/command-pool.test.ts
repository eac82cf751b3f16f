/** How a command shares tasks between its own thread and workers. */
import { once } from 'node:events';
import { expect, it, vi } from 'vitest';
import { CommandPool, type CommandPoolOptions } from '../../../src/server/pool/command-pool.js';
import { LOST_WORKER } from '../../../src/server/pool/lost-worker.js';
import type { TaskPool } from '../../../src/server/pool/scan-pool.js';

const TASK = { kind: 'schema', id: 1 } as const;
const [HERE, THERE, LOST] = [{ ok: 'here' }, { ok: 'there' }, { problem: LOST_WORKER }];
const GREEDY = { after: () => 100 };

function stage(more: Partial<CommandPoolOptions> = {}) {
  const faults: string[] = [];
  const close = vi.fn<TaskPool['close']>();
  const pool = new CommandPool({
    threads: 2,
    processors: 2,
    demand: { after: () => 0 },
    runHere: () => HERE,
    startWorker: async () => ({ run: async () => THERE, close }) as TaskPool,
    onFault: ({ message }) => faults.push(message),
    ...more,
  });
  return { pool, faults, close, runTwo: () => Promise.all([pool.run(TASK), pool.run(TASK)]) };
}

function exhaust(): never {
  throw new RangeError('allocation failed');
}

const failToStart = (): Promise<never> => Promise.reject(new Error('no thread'));

it('lets the event loop turn between two tasks', async () => {
  const events: string[] = [];
  const runHere = () => {
    events.push('task');
    setImmediate(() => events.push('turn'));
    return HERE;
  };
  await stage({ runHere }).runTwo();
  expect(events).toEqual(['task', 'turn', 'task']);
});

it.each([
  [1, 1, 0],
  [2, 2, 1],
  [1, 16, 1],
  [8, 16, 8],
])(
  'for %i tasks at once on %i processors, starts and closes at most %i workers',
  async (threads, processors, workers) => {
    const { pool, close, runTwo } = stage({ threads, processors, demand: GREEDY });
    expect(await runTwo()).toEqual([HERE, workers > 0 ? THERE : HERE]);
    await pool.close();
    expect(close).toHaveBeenCalledTimes(workers);
    expect(await pool.run(TASK)).toEqual(LOST);
  },
);

it('goes on alone, and says so, if a worker cannot start', async () => {
  const { faults, runTwo } = stage({ demand: GREEDY, startWorker: failToStart });
  expect(await runTwo()).toEqual([HERE, HERE]);
  expect(faults).toEqual(['no thread']);
});

it('does not wait for a worker that is still starting', async () => {
  const { pool, faults, runTwo } = stage({
    demand: GREEDY,
    startWorker: (signal) => once(signal, 'abort').then(failToStart),
  });
  expect(await runTwo()).toEqual([HERE, HERE]);
  await pool.close();
  expect(faults).toEqual([]);
});

it('moves to a worker after its own thread has run out of memory', async () => {
  const { faults, runTwo } = stage({ runHere: exhaust });
  expect(await runTwo()).toEqual([LOST, THERE]);
  expect(faults).toEqual(['allocation failed']);
});

it('has a worker run the task that its own thread gave up, and all later ones', async () => {
  const runHere = vi.fn<CommandPoolOptions['runHere']>(() => undefined);
  const { faults, runTwo } = stage({ runHere, threads: 1, processors: 1 });
  expect(await runTwo()).toEqual([THERE, THERE]);
  expect(runHere).toHaveBeenCalledTimes(1);
  expect(faults).toEqual([]);
});

it('answers a task that was given up if no worker can start', async () => {
  expect(await stage({ runHere: () => undefined, startWorker: failToStart }).runTwo()).toEqual([LOST, LOST]);
});

it('answers every task if no thread is left', async () => {
  expect(await stage({ runHere: exhaust, startWorker: failToStart }).runTwo()).toEqual([LOST, LOST]);
});
