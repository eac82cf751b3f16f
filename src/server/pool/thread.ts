/**
 * The loop inside a worker thread. It takes tasks from its own port, runs each through the worker's entry point, and
 * transfers the buffers of the reply. This keeps the entry point free of anything about the pool.
 *
 * Piscina sees the whole loop as one task that never ends. We bypass its queue, which costs several times as much as a
 * plain message (see `pool-worker.ts`).
 *
 * The thread reports ready only after the entry point has loaded, so loading never counts toward a task's time limit.
 */
import { createRequire } from 'node:module';
import { fileURLToPath } from 'node:url';
import { type MessagePort, workerData } from 'node:worker_threads';
import { isMemoryExhausted } from '../../core/limits/memory-exhausted.js';
import { SHORT_PARSE_BYTES_MAX } from '../../core/limits/service-limits.js';
import { collectingHeapGrowth, startCollection } from '../../core/shared-garbage.js';
import type { WorkerReply, WorkerTask } from '../../engine/scan/task.js';
import type { WorkerSetup } from '../../engine/scan/worker-setup.js';
import { replyBuffers } from './carried.js';
import { ownCpuFile } from './cpu-time.js';
import { forbidCodeFromStrings } from './forbid-code.js';
import { loadCached } from './load-cached.js';

/** The worker's setup, plus the URL of its entry point. */
export interface ThreadSetup extends WorkerSetup {
  readonly entryUrl: string;
  /**
   * True if `--disallow-code-generation-from-strings` isn't set. The thread then disables `eval` itself, and can use
   * the code cache, which depends on V8's flags.
   */
  readonly lacksFlag: boolean;
}

/** A message to the thread: a task, or `collect` to run the garbage collector, which gets no reply. */
export type ThreadOrder = WorkerTask | 'collect';

/** A thread sends `ready` once, then one message for each task. */
export type ThreadMessage =
  | { readonly ready: true; readonly cpuFile: string | undefined }
  | { readonly reply: WorkerReply<unknown> }
  /** The entry point threw unexpectedly. This is plain data, because an error loses its fields between threads. */
  | { readonly thrown: { readonly name: string; readonly message: string; readonly stack: string } };

/** The only task that Piscina gives the thread. */
export interface ThreadTask {
  readonly port: MessagePort;
  /** The shared cell in which a task reports the size of its largest record (`core/large-record.ts`). */
  readonly largeRecord: Int32Array;
  /** The shared cell in which a task reports its extra time (`core/extra-time.ts`). */
  readonly extraTime: Int32Array;
}

/** Node's error code for a thread whose heap was full. */
const OUT_OF_MEMORY_CODE = 'ERR_WORKER_OUT_OF_MEMORY';

type RunTask = (
  task: WorkerTask,
  largeRecord?: Int32Array,
  extraTime?: Int32Array,
) => WorkerReply<unknown> | Promise<WorkerReply<unknown>>;

/**
 * Resolves with Piscina's task handler. If the entry point can't be loaded, it rejects and the thread doesn't start.
 */
export default loadEntry().then(
  (entry) =>
    ({ port, largeRecord, extraTime }: ThreadTask) =>
      serve((task) => entry(task, largeRecord, extraTime), port),
);

function serve(entry: RunTask, port: MessagePort): Promise<never> {
  port.on('message', (order: ThreadOrder) =>
    order === 'collect' ? startCollection() : void answer(entry, port, order),
  );
  post(port, { ready: true, cpuFile: ownCpuFile() });
  return new Promise(() => undefined);
}

/** Runs one task and replies. If memory runs out, it ends the thread instead, which frees all its memory. */
async function answer(entry: RunTask, port: MessagePort, task: WorkerTask): Promise<void> {
  let reply: WorkerReply<unknown>;
  try {
    const isLargeBody = task.kind === 'body' && task.bytes.length > SHORT_PARSE_BYTES_MAX;
    reply = await (isLargeBody ? collectingHeapGrowth(() => entry(task)) : entry(task));
  } catch (thrown) {
    if (isMemoryExhausted(thrown)) endThread();
    else post(port, { thrown: asPlain(thrown) });
    return;
  }
  post(port, { reply }, replyBuffers(task, reply));
}

function post(port: MessagePort, message: ThreadMessage, buffers: ArrayBuffer[] = []): void {
  port.postMessage(message, buffers);
}

function asPlain(thrown: unknown): { name: string; message: string; stack: string } {
  const { name, message, stack } = thrown instanceof Error ? thrown : new Error(String(thrown));
  return { name, message, stack: stack ?? '' };
}

/** Ends the thread with the same error as a full heap. The task gets no reply. */
function endThread(): void {
  setImmediate(() => {
    throw Object.assign(new Error('the memory outside the heap is exhausted'), { code: OUT_OF_MEMORY_CODE });
  });
}

async function loadEntry(): Promise<RunTask> {
  const { entryUrl, lacksFlag } = workerData as ThreadSetup;
  if (lacksFlag) forbidCodeFromStrings();
  // An `import()` would start Node's ES module loader in this thread, which the bundled worker doesn't need.
  const path = fileURLToPath(entryUrl);
  const module: { readonly default: RunTask } = lacksFlag ? loadCached(path, false) : createRequire(path)(path);
  return module.default;
}
