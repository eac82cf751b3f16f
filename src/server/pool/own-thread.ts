/**
 * Runs tasks on a CLI command's main thread, and aborts a task that takes too long. A worker then runs that task again,
 * so only a worker's limits ever decide the outcome for a record.
 *
 * For example, a pattern needs 5 s for one line. This thread stops after half a second and can answer Ctrl-C. The worker
 * is stopped after 2 s, and the command reports that, just as if it had had workers from its start.
 */
import { leaveSmallHeap } from '../../engine/codec/heap-budget.js';
import type { WorkerReply, WorkerTask } from '../../engine/scan/task.js';
import { runWithin } from './time-limit.js';

/**
 * Five times a command's longest slice, so ordinary work stays on this thread. It is too short to fill a
 * worker's heap, and well below `slice.kill_after`, so a worker would have finished whatever is finished here.
 */
const OWN_TASK_MS_MAX = 500;

export interface TaskSet {
  has(task: WorkerTask): boolean;
}

type RunTask = (task: WorkerTask) => WorkerReply<unknown>;

/**
 * Returns a function that runs a task, with the time limit unless the task is in `quick`. On a timeout it returns
 * undefined and leaves the task unchanged. It must not be called again then, because `run` was stopped halfway.
 */
export function withTimeLimit(
  run: RunTask,
  quick: TaskSet,
  limitMs: number = OWN_TASK_MS_MAX,
): (task: WorkerTask) => WorkerReply<unknown> | undefined {
  return (task) => {
    if (quick.has(task)) return run(task);
    const copy = withOwnState(task);
    const reply = runWithin(limitMs, () => run(copy));
    // The aborted task ran no `finally`, so reset its heap budget: this thread still decodes the records that it
    // prints.
    if (reply === undefined) leaveSmallHeap();
    return reply;
  };
}

/**
 * Copies the scan state that a slice modifies, so that a worker can redo the task. It is never in shared memory here.
 */
function withOwnState(task: WorkerTask): WorkerTask {
  if (task.kind === 'slice') return { ...task, state: structuredClone(task.state) };
  if (task.kind !== 'chunks') return task;
  return { ...task, jobs: task.jobs.map((job) => (job.state ? { ...job, state: structuredClone(job.state) } : job)) };
}
