/**
 * The entry point of a worker. The pool's thread calls the default export with each task, and gets back a value or a
 * problem (docs/internals/architecture.md). The pool then transfers the page bytes (`src/server/pool/carried.ts`).
 *
 * User input is compiled here, so a worker refuses to start if code can be generated from strings.
 */
import { workerData } from 'node:worker_threads';
import { columnDepsOf, type ColumnSetup } from '../src/server/column-cache/worker-view.js';
import type { WorkerModules, WorkerSetup } from '../src/engine/scan/worker-setup.js';
import { withLazyRegex } from './regex-module.js';
import { newTaskRunner } from './task-runner.js';

refuseCodeGeneration();

const setup = workerData as WorkerSetup & { readonly columns?: ColumnSetup };
const modules = 'regex' in setup.modules ? setup.modules : withLazyRegex((setup.modules as WorkerModules).kernel);

export default newTaskRunner({ ...setup, modules }, setup.columns && columnDepsOf(setup.columns, setup.stores));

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
