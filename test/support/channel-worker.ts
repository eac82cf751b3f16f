/**
 * The real worker, but a channel's task goes wrong if its batches or its new filters contain one of these texts:
 *
 * - `hold` waits until anything is posted on the channel `held-batch`. It posts its number of batches there first.
 * - `poison` fails the task after its work, as if the worker were lost.
 * - `die once at PATH;` ends the thread after the task's work, unless that folder exists. It makes the folder.
 */
import { once } from 'node:events';
import { mkdirSync } from 'node:fs';
import { BroadcastChannel } from 'node:worker_threads';
import type { WorkerReply, WorkerTask } from '../../src/engine/scan/task.js';
import runTask from '../../workers/scan-worker.js';

function textOf(task: WorkerTask): string {
  if (task.kind === 'joins') return JSON.stringify(task.joins);
  return task.kind === 'batches' ? Buffer.from(task.bytes.subarray(0, task.batches.at(-1)!.end)).toString() : '';
}

export default async function runOrFail(task: WorkerTask): Promise<WorkerReply<unknown>> {
  const text = textOf(task);
  if (task.kind === 'batches' && text.includes('hold')) {
    const channel = new BroadcastChannel('held-batch');
    // oxlint-disable-next-line unicorn/require-post-message-target-origin
    channel.postMessage(task.batches.length);
    while ((await once(channel, 'message'))[0].data !== 'go');
    channel.close();
  }
  const reply = runTask(task);
  const path = /die once at (.*?);/.exec(text)?.[1];
  if (path !== undefined && mkdirSync(path, { recursive: true }) !== undefined) process.exit(3);
  return text.includes('poison') ? { problem: { code: 'backend', detail: 'The worker was lost.' } } : reply;
}
