/**
 * Keeps work that can't be interrupted, such as compiling one schema, from counting toward `slice.kill_after`. Otherwise
 * a schema within its size limit could get a worker killed at every try.
 *
 * A busy worker sends no messages, so the current task's extra time is kept in memory that the worker shares with the
 * main thread (`server/pool/kill-timer.ts`). It is the time that such work has taken, plus the limit of the running one.
 */
import { PROCESS_CLOCK } from './clock.js';
import { COMPILE_STEP_MS_MAX } from './limits/compiled-limits.js';

let extraMs: Int32Array = new Int32Array(1);
let isRunning = false;

/** Call it before each task. A worker passes the cell that the main thread reads. */
export function resetExtraTime(cell: Int32Array = extraMs): void {
  extraMs = cell;
  isRunning = false;
  Atomics.store(extraMs, 0, 0);
}

/** Gives the current task one step's extra time. A second call adds no more. */
export function grantExtraTime(): void {
  if (Atomics.load(extraMs, 0) < COMPILE_STEP_MS_MAX) Atomics.add(extraMs, 0, COMPILE_STEP_MS_MAX);
}

/** Runs `work`, which may take `msMax` on top of the task's own time. A nested call adds no further time. */
export function withExtraTime<Result>(work: () => Result, msMax: number = COMPILE_STEP_MS_MAX): Result {
  if (isRunning) return work();
  const startedAtMs = PROCESS_CLOCK.nowMs();
  const before = Atomics.add(extraMs, 0, msMax);
  isRunning = true;
  try {
    return work();
  } finally {
    isRunning = false;
    Atomics.store(extraMs, 0, before + Math.round(PROCESS_CLOCK.nowMs() - startedAtMs));
  }
}
