/**
 * The real worker, made to fail during a slice. If a scan's topic is `dies`, `hangs` or `exhausts`, that happens after
 * the work of the fourth slice and before its reply. Other scans run normally.
 */
import runTask from '../../workers/scan-worker.js';
import type { ScanSpec } from '../../src/engine/scan/plan/spec.js';
import type { WorkerReply, WorkerTask } from '../../src/engine/scan/task.js';
import { decodeMsgpack } from '../../src/api/msgpack.js';

const FAULTY_SLICE = 4;

/** Slices by scan. */
const slices = new Map<string, number>();

export default async function runOrLose(task: WorkerTask): Promise<WorkerReply<unknown>> {
  const reply = runTask(task);
  if (task.kind !== 'slice') return reply;
  const slice = (slices.get(task.scanKey) ?? 0) + 1;
  slices.set(task.scanKey, slice);
  if (slice !== FAULTY_SLICE) return reply;
  switch ((decodeMsgpack(new Uint8Array(task.spec).slice()) as ScanSpec).topic) {
    case 'dies':
      return process.exit(3);
    case 'hangs':
      for (;;);
    case 'exhausts':
      return { ok: new ArrayBuffer(Number.MAX_SAFE_INTEGER) };
    default:
      return reply;
  }
}
