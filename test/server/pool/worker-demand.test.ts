/** When a command asks for workers. */
import { expect, it } from 'vitest';
import { type TaskTiming, PATIENCE_MS, WorkerDemand } from '../../../src/server/pool/worker-demand.js';

/** Plays `workMs` of tasks, and returns the first demand for workers. A known share is updated every 200 ms. */
function firstDemand(workMs: number, knowsShare: boolean, turn: Partial<TaskTiming> = {}) {
  let atMs = 0;
  const shareRead = (): number => (atMs - (atMs % 200)) / workMs;
  const demand = new WorkerDemand(
    knowsShare ? { patienceMs: PATIENCE_MS.measured, shareRead } : { patienceMs: PATIENCE_MS.unknown },
  );
  for (atMs = 10; atMs <= workMs; atMs += 10) {
    const workers = demand.after({ taskMs: 10, otherMs: 0, idleMs: 0, waiting: 3, ...turn });
    if (workers > 0) return { atMs, workers };
  }
  return undefined;
}

it('asks for none if the rest of the work is short', () => {
  expect(firstDemand(1400, true)).toBeUndefined();
});

it('asks early for as many as long work repays and has tasks for', () => {
  expect(firstDemand(3200, true)).toEqual({ atMs: 400, workers: 1 });
  expect(firstDemand(60_000, true)).toEqual({ atMs: 400, workers: 3 });
});

it('goes by the time spent if the rest is unknown', () => {
  expect(firstDemand(60_000, false)).toEqual({ atMs: PATIENCE_MS.unknown, workers: 3 });
});

it('asks for a worker for one task at a time only if the thread has other work', () => {
  expect(firstDemand(60_000, false, { waiting: 0 })).toBeUndefined();
  expect(firstDemand(60_000, false, { waiting: 0, otherMs: 10 })).toMatchObject({ workers: 1 });
});

it.each([true, false])('asks for none while the command mostly waits (share known: %s)', (knowsShare) => {
  expect(firstDemand(60_000, knowsShare, { idleMs: 30 })).toBeUndefined();
});
