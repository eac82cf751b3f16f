/** The real worker, except that the body `dies` ends its thread, and `holds` keeps it until the test sends a message. */
import { once } from 'node:events';
import type { WorkerReply, WorkerTask } from '../../src/engine/scan/task.js';
import runTask from '../../workers/scan-worker.js';

export default async function runOrObey(task: WorkerTask): Promise<WorkerReply<unknown>> {
  const order = task.kind === 'body' && new TextDecoder().decode(task.bytes).trim();
  if (order === 'dies') process.exit(3);
  if (order === 'holds') {
    const channel = new BroadcastChannel('held body');
    // oxlint-disable-next-line unicorn/require-post-message-target-origin
    channel.postMessage('held');
    await once(channel, 'message');
    channel.close();
  }
  return runTask(task);
}
