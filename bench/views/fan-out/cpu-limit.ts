/**
 * Holds a process to a share of the CPU by stopping and continuing it, which needs no rights. It works like a container's
 * limit: the process earns CPU time steadily, can save up little, and stands still while it is in debt.
 */
import { coarseNanoseconds } from '../../../test/support/process-usage.js';

/** Linux reports a process's CPU time in steps of this size. */
const STEP_MS = 10;
/** The period of Linux's own limits. */
const PERIOD_MS = 100;

/** Returns the function that lifts the limit. */
export function limitCpu(pid: number, cores: number): () => void {
  // With less, the steps of the count would cost a process with a small share some of what it has earned.
  const savedMsMax = Math.max(cores * PERIOD_MS, 3 * STEP_MS);
  const sample = () => ({ atMs: performance.now(), usedMs: coarseNanoseconds(pid) / 1e6 });
  let last = sample();
  let savedMs = 0;
  const timer = setInterval(() => {
    const [now, wasInDebt] = [sample(), savedMs < 0];
    savedMs = Math.min(savedMs + cores * (now.atMs - last.atMs) - (now.usedMs - last.usedMs), savedMsMax);
    last = now;
    const isInDebt = savedMs < 0;
    if (isInDebt !== wasInDebt) process.kill(pid, isInDebt ? 'SIGSTOP' : 'SIGCONT');
  }, STEP_MS);
  return () => {
    clearInterval(timer);
    process.kill(pid, 'SIGCONT');
  };
}
