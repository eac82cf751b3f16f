/** Sends tasks for views from the main thread to the scan service's workers. Each takes one *turn* on a worker. */
import { Refusal } from '../../core/error-codes.js';
import type { Gain } from '../../api/view-gain.js';
import type { SavedDefinition } from '../../engine/scan/plan/plan-resolved.js';
import { CONTROL_CELLS } from '../../engine/scan/task.js';
import type { RequestContext } from '../../server/run/run-request.js';
import type { Runner } from '../../server/run/runner.js';
import type { FetchJob, FetchPassReply, FetchTask, FetchTaskReply } from './fetch/fetch-task.js';
import { planCompare } from './plan-compare.js';

/** Filters fetched batches on a worker. The caller holds a scan's admission slot, and `signal` has its deadline. */
export async function runFetchPass(
  runner: Runner,
  shard: string,
  job: FetchJob,
  signal: AbortSignal,
): Promise<FetchPassReply> {
  const pass = (await runFetchPasses(runner, shard, [job], signal)).passes[0]!;
  if ('problem' in pass) throw new Refusal(pass.problem);
  return pass;
}

/** Like {@link runFetchPass}, for as many of `jobs` as one turn gets to. Throws only if a whole turn fails. */
export async function runFetchPasses(
  runner: Runner,
  shard: string,
  jobs: readonly FetchJob[],
  signal: AbortSignal,
): Promise<FetchTaskReply> {
  const control = new SharedArrayBuffer(CONTROL_CELLS * Int32Array.BYTES_PER_ELEMENT);
  const { bounds } = runner.settings;
  const task: FetchTask = { kind: 'fetch', jobs, control, bounds };
  for (;;) {
    const { ok } = await runner.onTurn<FetchTaskReply>(task, shard, Infinity, signal);
    // A turn that has only compiled gets to no job.
    if (ok.passes.length > 0) return ok;
  }
}

/** Returns what more a view's readers can see if `after` replaces `before`, which is undefined if it isn't known. */
export async function runCompare(
  runner: Runner,
  before: SavedDefinition | undefined,
  after: SavedDefinition,
  context: RequestContext,
  disconnected: AbortSignal,
): Promise<Gain[]> {
  const task = planCompare(before, after);
  const deadlineAtMs = runner.waitEndsAtMs(context);
  return (await runner.onTurn<Gain[]>(task, context.shard, deadlineAtMs, disconnected)).ok;
}
