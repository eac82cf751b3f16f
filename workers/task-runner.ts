/**
 * Runs tasks, in a worker or on a CLI command's own thread. All state of that thread lives here: the WebAssembly
 * kernel's instance, the stores, and the runner with its read buffer and caches.
 */
import { PROCESS_CLOCK } from '../src/core/clock.js';
import { resetExtraTime, withExtraTime } from '../src/core/extra-time.js';
import { Kernel } from '../src/core/kernel.js';
import { resetLargeRecord } from '../src/core/large-record.js';
import { divideCacheBytes } from '../src/core/limits/compiled-limits.js';
import { PageMemory } from '../src/core/page-memory.js';
import { rustRegexEngine } from '../src/engine/filter/text/rust-regex.js';
import { BatchRunner } from '../src/engine/scan/channel/batch-runner.js';
import { runChunksTask } from '../src/engine/scan/chunk-slices.js';
import { compileFirst } from '../src/engine/scan/compile-first.js';
import { compareDefinitions } from '../src/views/tasks/compare/compare-definitions.js';
import { diffSlice } from '../src/engine/scan/preview/diff.js';
import { describeRecords } from '../src/engine/scan/describe/describe-records.js';
import { compareSample } from '../src/views/tasks/drift/compare-sample.js';
import { filterFields } from '../src/views/tasks/drift/filter-fields.js';
import { listPartition } from '../src/engine/scan/list-partition.js';
import { defineFilter, testFilter, validateFilter } from '../src/engine/scan/compile/filter-tasks.js';
import { stringsEmptied } from '../src/engine/scan/counters.js';
import { openSegmentSource } from '../src/engine/scan/segment-place.js';
import { fieldsSlice } from '../src/engine/scan/preview/fields.js';
import { previewSlice } from '../src/engine/scan/preview/preview.js';
import { trialSlice } from '../src/views/tasks/trial/trial.js';
import { problemFrom, type SliceDeps, SliceRunner } from '../src/engine/scan/slice.js';
import { TURNS_AWAITED, TURNS_URGENT, type WorkerReply, type WorkerTask } from '../src/engine/scan/task.js';
import type { WorkerSetup } from '../src/engine/scan/worker-setup.js';
import { runFetchTask, runViewTask } from '../src/views/tasks/fetch/run-fetch-task.js';
import { withTransferList } from '../src/views/tasks/fetch/reply-buffers.js';
import { Stores } from '../src/engine/source/files/store.js';
import { BODY_BYTES_PER_MS, runBodyTask } from '../src/engine/body/body.js';

const PROXY_TASK_KINDS: readonly WorkerTask['kind'][] = ['fetch', 'views', 'compare', 'drift', 'filter_fields'];

/**
 * Returns the function that runs one task. It logs an unexpected exception and answers with the error code `backend`.
 * It throws only if memory runs out.
 */
export function newTaskRunner(
  setup: WorkerSetup,
  columns?: SliceDeps['columns'],
): (task: WorkerTask, largeRecord?: Int32Array, extraTime?: Int32Array) => WorkerReply<unknown> {
  const stores = new Stores(setup.stores);
  const turns = setup.turns === undefined ? undefined : new Int32Array(setup.turns);
  const caches = divideCacheBytes(setup.cacheBytes);

  const runner = new SliceRunner({
    clock: PROCESS_CLOCK,
    caches,
    regex: rustRegexEngine(() => setup.modules.regex, caches.regexBytes),
    kernel: setup.modules.kernel === null ? undefined : new Kernel(setup.modules.kernel),
    pageMemory: setup.pageMemory === undefined ? undefined : new PageMemory(setup.pageMemory),
    schemas: setup.schemas ?? [],
    continuationKeys: setup.continuationKeys,
    ...(setup.batchBytesMax === undefined ? {} : { batchBytesMax: setup.batchBytesMax }),
    payloadBytesMax: setup.payloadBytesMax,
    hashSecrets: setup.hashSecrets,
    openSegment: (...segment) => openSegmentSource(stores, ...segment),
    ...(turns && {
      isAwaited: () => Atomics.load(turns, TURNS_AWAITED) > 0,
      isUrgentlyAwaited: () => Atomics.load(turns, TURNS_URGENT) > 0,
      yieldCore,
    }),
    cpuMs,
    columns,
    onFault: reportFault,
  });
  const batches = new BatchRunner(runner);

  return (task, largeRecord, extraTime) => {
    resetLargeRecord(largeRecord);
    resetExtraTime(extraTime);
    batches.lists.sweep();
    try {
      const { schemaCache, compilations } = runner.compiler;
      const isOfProxy = PROXY_TASK_KINDS.includes(task.kind);
      schemaCache.use(setup.registries?.get(isOfProxy ? setup.proxyRegistry : task.registry));
      schemaCache.learn(task.answers);
      const emptiedBefore = stringsEmptied();
      const { pauses } = compilations;
      let reply = compileFirst(runner, task) ?? replyTo(task, runner, batches, stores);
      if ('ok' in reply && compilations.pauses > pauses) reply = { ...reply, paused: true };
      const emptied = stringsEmptied() - emptiedBefore;
      if ('ok' in reply && emptied > 0) reply = { ...reply, emptied };
      const wanted = schemaCache.takeWanted();
      return 'ok' in reply && wanted.length > 0 ? { ...reply, wanted } : reply;
    } catch (thrown) {
      return { problem: problemFrom(thrown, { onFault: reportFault }) };
    }
  };
}

function replyTo(task: WorkerTask, runner: SliceRunner, batches: BatchRunner, stores: Stores): WorkerReply<unknown> {
  switch (task.kind) {
    case 'slice': {
      const reply = runner.run(task);
      if ('ok' in reply && reply.ok.done) runner.compiler.forget(task.scanKey);
      return reply;
    }
    case 'batches':
      return { ok: batches.run(task) };
    case 'joins':
      return { ok: batches.lists.check(task) };
    case 'chunks':
      return { ok: runChunksTask(runner, task) };
    case 'fetch':
      return withTransferList(runFetchTask(runner, task));
    case 'views':
      return withTransferList(runViewTask(runner, task));
    case 'block':
      return { ok: runner.build(task) };
    case 'body':
      return { ok: withExtraTime(() => runBodyTask(task), Math.ceil(task.bytes.length / BODY_BYTES_PER_MS)) };
    case 'validate':
      return { ok: validateFilter(runner.compiler, task) };
    case 'define':
      return { ok: defineFilter(runner.compiler, task) };
    case 'compare': {
      const { schemas = [] } = runner.deps;
      const hasSchemas = schemas.length > 0 || runner.compiler.schemaCache.options.hasRegistry;
      return { ok: withExtraTime(() => compareDefinitions(task, { regex: runner.compiler.regex, hasSchemas })) };
    }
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
    case 'drift':
      return { ok: compareSample(runner, task) };
    case 'filter_fields':
      return { ok: filterFields(runner.compiler, task) };
    case 'list':
      return { ok: listPartition(stores, task, runner.deps.continuationKeys, PROCESS_CLOCK, runner.cursor) };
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

const NEVER_NOTIFIED = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));

/** Node has no `sched_yield`, so this sleeps for as short a time as the system allows: about 50 µs on Linux. */
function yieldCore(): void {
  Atomics.wait(NEVER_NOTIFIED, 0, 0, 0.001);
}

/** This thread's CPU time. */
function cpuMs(): number {
  const { user, system } = process.threadCpuUsage();
  return (user + system) / 1000;
}

/** Logs a fault with its stack but without its message, which could contain record or filter content. */
function reportFault(fault: unknown): void {
  const stack = fault instanceof Error ? fault.stack?.split('\n').slice(1).join('\n') : undefined;
  const name = fault instanceof Error ? fault.name : typeof fault;
  process.stderr.write(`${JSON.stringify({ level: 50, msg: 'internal fault in a worker', name, stack })}\n`);
}
