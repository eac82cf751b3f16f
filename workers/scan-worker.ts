/**
 * The entry point of a worker. The pool's thread calls the default export with each task, and gets back a value or a
 * problem (docs/internals/architecture.md). The pool then transfers the page bytes (`src/pool/carried.ts`).
 *
 * All per-worker state lives here: the kernel instance, the stores, and the runner with its read buffer and caches.
 * User input is compiled here, so a worker refuses to start if code can be generated from strings.
 */
import { workerData } from 'node:worker_threads';
import { PROCESS_CLOCK } from '../src/core/clock.js';
import { Kernel } from '../src/core/kernel.js';
import { PageMemory } from '../src/core/page-memory.js';
import { rustRegexEngine } from '../src/filter/text/rust-regex.js';
import { columnDepsOf, type ColumnSetup } from '../src/column-cache/worker-view.js';
import { diffSlice } from '../src/scan/preview/diff.js';
import { describeRecords } from '../src/scan/describe/describe-records.js';
import { listPartition } from '../src/scan/list-partition.js';
import { defineFilter, testFilter, validateFilter } from '../src/scan/compile/filter-tasks.js';
import { openPlace } from '../src/scan/segment-place.js';
import { fieldsSlice } from '../src/scan/preview/fields.js';
import { previewSlice } from '../src/scan/preview/preview.js';
import { trialSlice } from '../src/scan/trial/trial.js';
import { problemFrom, SliceRunner } from '../src/scan/slice.js';
import { TURNS_AWAITED, type WorkerReply, type WorkerSetup, type WorkerTask } from '../src/scan/task.js';
import { runFetchTask } from '../src/scan/fetch/fetch-pass.js';
import { Stores } from '../src/source/files/store.js';

refuseCodeGeneration();

const setup = workerData as WorkerSetup & { readonly columns?: ColumnSetup };
const stores = new Stores(setup.stores);
const turns = setup.turns === undefined ? undefined : new Int32Array(setup.turns);

const runner = new SliceRunner({
  clock: PROCESS_CLOCK,
  regex: rustRegexEngine(setup.modules.regex),
  kernel: setup.modules.kernel === null ? undefined : new Kernel(setup.modules.kernel),
  pageMemory: setup.pageMemory === undefined ? undefined : new PageMemory(setup.pageMemory),
  schemas: setup.schemas ?? [],
  schemaOptions: setup.schemaOptions,
  continuationKeys: setup.continuationKeys,
  ...(setup.batchBytesMax === undefined ? {} : { batchBytesMax: setup.batchBytesMax }),
  payloadBytesMax: setup.payloadBytesMax,
  hashSecrets: setup.hashSecrets,
  openSegment: (...segment) => openPlace(stores, ...segment),
  ...(turns === undefined ? {} : { isAwaited: () => Atomics.load(turns, TURNS_AWAITED) > 0 }),
  ...(setup.columns === undefined ? {} : { columns: columnDepsOf(setup.columns, setup.stores) }),
  onFault: reportFault,
});

/** Runs one task. A bug of ours is logged and answered as `backend`. Throws only if memory runs out. */
export default function runTask(task: WorkerTask): WorkerReply<unknown> {
  try {
    const { schemaCache } = runner.compiler;
    schemaCache.learn(task.answers);
    const reply = replyTo(task);
    const wanted = schemaCache.takeWanted();
    return 'ok' in reply && wanted.length > 0 ? { ...reply, wanted } : reply;
  } catch (thrown) {
    return { problem: problemFrom(thrown, { onFault: reportFault }) };
  }
}

function replyTo(task: WorkerTask): WorkerReply<unknown> {
  switch (task.kind) {
    case 'slice':
      return runner.run(task);
    case 'fetch':
      return { ok: runFetchTask(runner, task) };
    case 'block':
      return { ok: runner.build(task) };
    case 'validate':
      return { ok: validateFilter(runner.compiler, task) };
    case 'define':
      return { ok: defineFilter(runner.compiler, task) };
    case 'test':
      return { ok: testFilter(runner.compiler, task) };
    case 'preview':
      return previewSlice(runner, task);
    case 'diff':
      return diffSlice(runner, task);
    case 'describe':
      return { ok: describeRecords(runner.compiler, task, PROCESS_CLOCK) };
    case 'fields':
      return fieldsSlice(runner, task);
    case 'trial':
      return trialSlice(runner, task);
    case 'list':
      return { ok: listPartition(stores, task, setup.continuationKeys, PROCESS_CLOCK, runner.cursor) };
    case 'topic':
      return {
        ok: task.topic
          ? stores.partitionIds(task.store, task.topic, '/store', task.grants)
          : stores.topics(task.store, '/store', task.grants),
      };
    case 'schema':
      runner.compiler.schemaCache.check(task.id);
      return { ok: null };
  }
}

/** Logs a fault with its stack but without its message, which could contain record or filter content. */
function reportFault(fault: unknown): void {
  const stack = fault instanceof Error ? fault.stack?.split('\n').slice(1).join('\n') : undefined;
  const name = fault instanceof Error ? fault.name : typeof fault;
  process.stderr.write(`${JSON.stringify({ level: 50, msg: 'internal fault in a worker', name, stack })}\n`);
}

/** Throws, and so keeps the worker from starting, if this thread can generate code from strings. */
function refuseCodeGeneration(): void {
  let generated: unknown;
  try {
    generated = Reflect.construct(Function, ['return true']);
  } catch (thrown) {
    if (thrown instanceof EvalError) return;
    throw thrown;
  }
  throw new Error(`code generation from strings is allowed in a worker (${typeof generated}); refusing to start`);
}
