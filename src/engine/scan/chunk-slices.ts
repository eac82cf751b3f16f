/**
 * Runs one filter over fetched chunks of several partitions in one worker task (`run/chunks-run.ts`). Each chunk is
 * scanned as an ordinary slice, as if it had a scan of its own.
 */
import type { CompiledScan } from './compile/compile.js';
import type { SliceRunner } from './slice.js';
import type { ChunkJob, ChunksReply, ChunksTask, SliceReply } from './task.js';

/** Runs the jobs in order, and starts no further job once the task's time limit or `workMax` is reached. */
export function runChunksTask(runner: SliceRunner, { kind: _kind, jobs, workMax, ...task }: ChunksTask): ChunksReply {
  const { clock } = runner.deps;
  const endsAtMs = clock.nowMs() + task.bounds.timeMaxMs;
  const slices: (SliceReply | null)[] = [];
  let work = 0;
  for (const job of jobs) {
    const { chunk, state } = job;
    const ofJob = { kind: 'slice', ...task, chunk, epochs: chunk.epochs, state } as const;
    const reply = runner.run(ofJob, undefined, (scan) => createScanForJob(scan, job));
    const wantsSchema = runner.compiler.schemaCache.takeWanted().length > 0;
    const isUsual = 'ok' in reply && !wantsSchema && reply.ok.wanted === undefined && reply.ok.damage === undefined;
    slices.push(isUsual ? reply.ok : null);
    if (isUsual) work += reply.ok.times!.work;
    if ((isUsual && !reply.ok.done) || work >= workMax || clock.nowMs() >= endsAtMs) break;
  }
  return { slices };
}

function createScanForJob(
  scan: CompiledScan,
  { topic, partitionId, budgets, log, search, from }: ChunkJob,
): CompiledScan {
  const filter = scan.spec.filters[0]!;
  const filters = [{ ...filter, start: { at: 'offset', offset: from, pointer: filter.start.pointer } as const }];
  return { ...scan, spec: { ...scan.spec, topic, partitionId, budgets, log, search, filters } };
}
