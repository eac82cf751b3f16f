/**
 * The real worker, but a pass that runs a certain filter over a certain record goes wrong:
 *
 * - A filter with the text `held` waits at a record with `hold`, until anything is posted on the channel `held-filter`.
 *   It posts there when it begins to wait.
 * - A filter with the text `deadly` fails its whole task at a record with `poison`, as if the worker were lost.
 */
import { once } from 'node:events';
import { BroadcastChannel } from 'node:worker_threads';
import type { WorkerReply, WorkerTask } from '../../src/engine/scan/task.js';
import { decodeMsgpack } from '../../src/api/msgpack.js';
import runTask from '../../workers/scan-worker.js';

function meets(task: WorkerTask, filterText: string, recordText: string): boolean {
  if (task.kind !== 'fetch' && task.kind !== 'views') return false;
  return task.jobs.some((job) => {
    const { spec, filters } = job;
    const records = Buffer.concat(('parts' in job ? job.parts : [job]).map((part) => part.records));
    const all = (decodeMsgpack(new Uint8Array(spec).slice()) as { filters: unknown[] }).filters;
    return records.includes(recordText) && filters.some((at) => JSON.stringify(all[at]).includes(filterText));
  });
}

let isReleased = false;

export default async function runOrHold(task: WorkerTask): Promise<WorkerReply<unknown>> {
  if (meets(task, 'deadly', 'poison')) return { problem: { code: 'backend', detail: 'The worker was lost.' } };
  if (!isReleased && meets(task, 'held', 'hold')) {
    const channel = new BroadcastChannel('held-filter');
    // oxlint-disable-next-line unicorn/require-post-message-target-origin
    channel.postMessage('waiting');
    await once(channel, 'message');
    channel.close();
    isReleased = true;
  }
  return runTask(task);
}
