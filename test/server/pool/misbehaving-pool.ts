/** A pool whose worker does what a task's record says. The worker is the compiled one, as in the service. */
import { onTestFinished } from 'vitest';
import { type PoolOptions, ScanPool } from '../../../src/server/pool/scan-pool.js';
import type { TestTask, WorkerReply } from '../../../src/engine/scan/task.js';
import { workerModules } from '../../support/kernel.js';

export const WORKER = new URL('../../../dist/test/support/misbehaving-worker.js', import.meta.url);
const THREAD = new URL('../../../dist/src/server/pool/thread.js', import.meta.url);

export function taskOf(record: string): TestTask {
  const filter = { dialect: 'laser', text: '', pointer: '/filter', asText: false, strict: false } as const;
  return { kind: 'test', filter, schemas: [], record };
}

export const SETUP = {
  stores: { data: { folder: '/x' } },
  continuationKeys: [new Uint8Array(16)],
  modules: workerModules,
};

interface Seen {
  readonly restarts: string[];
  readonly faults: string[];
}

export async function start(more: Partial<PoolOptions> = {}): Promise<{ pool: ScanPool } & Seen> {
  const restarts: string[] = [];
  const faults: string[] = [];
  const pool = await ScanPool.start(
    {
      workers: 1,
      setup: SETUP,
      killAfterMs: 30_000,
      onRestart: (reason) => restarts.push(reason),
      onFault: (fault) => faults.push(fault.message),
      workerUrl: WORKER,
      threadUrl: THREAD,
      ...more,
    },
    taskOf('answer'),
  );
  onTestFinished(() => pool.close());
  return { pool, restarts, faults };
}

/** The thread that answers, which shows that the pool still works and whether the thread is a new one. */
export async function answering(pool: ScanPool): Promise<number> {
  const reply = await pool.run<{ threadId: number }>(taskOf('answer'));
  if ('problem' in reply) throw new Error(reply.problem.detail);
  return reply.ok.threadId;
}

export function problemOfReply(reply: WorkerReply<unknown>): { code: string; retryable?: boolean; detail: string } {
  if ('ok' in reply) throw new Error('expected a problem');
  return reply.problem;
}
