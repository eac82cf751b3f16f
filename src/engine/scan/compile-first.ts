/**
 * Compiles what a task needs before the task runs, for at most the time of a slice (docs/contract/scan-protocol.md §4).
 * If that time doesn't suffice, the task doesn't run, and the main thread sends it again after other shards' turns.
 */
import type { Problem } from '../../core/error-codes.js';
import type { CompileCost, CompileSteps } from './compile/compilations.js';
import type { CompiledScan } from './compile/compile.js';
import { programBytes } from './compile/compiled-memory.js';
import { WARNED_FILTERS_MAX } from './compile/scan-warnings.js';
import { SLICES_IN_A_ROW } from './control.js';
import { noCounters } from './counters.js';
import type { SliceDeps, SliceRunner } from './slice.js';
import type { WorkerReply, WorkerTask } from './task.js';

/** For a task that has no bounds of its own: the default of `slice.time_max`. */
const SLICE_MS = 10;

/** What the caller gets if the scan is late or cancelled before its filters are compiled. */
const STILL_COMPILING: Problem = {
  code: 'unavailable',
  detail:
    'The scan was cancelled or reached its deadline while its filters were being compiled. Send it again, and compiling ' +
    'goes on where it stopped.',
  retry_after_s: 1,
};

/** Returns the task's reply if it must be sent again, or undefined if it can run. Throws the refusal of its filters. */
export function compileFirst(runner: SliceRunner, task: WorkerTask): WorkerReply<never> | undefined {
  const packed = 'slice' in task ? task.slice : 'scanKey' in task ? task : undefined;
  if (packed === undefined) return undefined;
  const { clock } = runner.deps;
  const startedAtMs = clock.nowMs();
  const timeMaxMs = 'bounds' in packed ? packed.bounds.timeMaxMs : SLICE_MS;
  const isSliceOver = (): boolean => isCompilingOver(runner.deps, startedAtMs, timeMaxMs);
  const state = task.kind === 'chunks' ? task.jobs[0]!.state : task.kind === 'slice' ? task.state : null;
  const scan = runner.compiler.prepare(packed, isSliceOver);
  if (scan !== undefined && (state !== null || prepareWarnings(runner, packed.scanKey, scan, isSliceOver)))
    return undefined;
  const counters = { ...noCounters(), sliceMs: clock.nowMs() - startedAtMs };
  return { problem: STILL_COMPILING, paused: { state, counters } };
}

/** True if compiling must pause. Like scanning, it may go on for longer while no other task waits for a worker. */
export function isCompilingOver({ clock, isAwaited }: SliceDeps, startedAtMs: number, timeMaxMs: number): boolean {
  const elapsedMs = clock.nowMs() - startedAtMs;
  return elapsedMs >= timeMaxMs && (elapsedMs >= SLICES_IN_A_ROW * timeMaxMs || isAwaited?.() !== false);
}

/** Returns false if the slice ended first. To find the warnings about a filter, the filter is compiled once more. */
function prepareWarnings(
  { compiler, warnings }: SliceRunner,
  scanKey: string,
  { spec, schemas, entries }: CompiledScan,
  isSliceOver: () => boolean,
): boolean {
  if (spec.warns !== true || entries.length === 1 || entries.length > WARNED_FILTERS_MAX) return true;
  const running = [...entries.keys()].filter((index) => entries[index]!.refusal === undefined);
  const start = (cost: CompileCost): CompileSteps => {
    cost.bytes = spec.filters.reduce((sum, { text }) => sum + 2 * text.length, programBytes(spec, []));
    return warnings.findInSteps({ spec, schemas }, running);
  };
  return compiler.compilations.run(`warnings ${scanKey}`, start, isSliceOver) !== undefined;
}
