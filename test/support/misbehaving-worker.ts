/**
 * A worker for the pool's tests. A task's `record` tells it to answer, throw, die, hang, block, or run out of memory inside or
 * outside its heap. If it is given shared cells for turns, the first cell limits how often it can start.
 */
import { getHeapStatistics } from 'node:v8';
import { threadId, workerData } from 'node:worker_threads';
import { resetExtraTime, withExtraTime } from '../../src/core/extra-time.js';
import type { ScanState } from '../../src/engine/scan/task.js';
import type { WorkerSetup } from '../../src/engine/scan/worker-setup.js';

const { turns, pageMemory } = workerData as WorkerSetup;
if (turns !== undefined && Atomics.sub(new Int32Array(turns), 0, 1) <= 0) throw new Error('does not start again');

interface Order {
  readonly kind: string;
  readonly record?: string;
  readonly state?: Pick<ScanState, 'pages'> | null;
}

export default async function obey(order: Order, _largeRecord?: Int32Array, extraTime?: Int32Array): Promise<unknown> {
  resetExtraTime(extraTime);
  if (order.kind === 'slice') return { ok: { bytes: order.state?.pages.map(({ bytes }) => bytes.byteLength) } };
  switch (order.record) {
    case 'throw':
      throw new Error('thrown inside the task');
    case 'die':
      setImmediate(() => {
        throw new Error('thrown outside any task');
      });
      await new Promise(() => undefined);
      break;
    case 'exit':
      process.exit(3);
      break;
    case 'hang':
      for (;;);
    case 'hang in a step':
      return withExtraTime(() => {
        for (;;);
      }, 150);
    case 'pause':
      return { problem: { code: 'unavailable', detail: String(threadId) }, paused: { state: null } };
    case 'block':
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1000);
      return { ok: { threadId } };
    case 'scribble':
      for (let round = 0; ; round++) new Uint8Array(pageMemory!).fill(1 + (round % 255));
    case 'hoard': {
      const kept: number[][] = [];
      const block = Array.from({ length: 1_000_000 }, () => 0);
      for (;;) kept.push(block.slice());
    }
    case 'exhaust':
      return { ok: new ArrayBuffer(Number.MAX_SAFE_INTEGER) };
    case 'refuse':
      return { problem: { code: 'invalid_request', detail: 'refused on purpose' } };
    case 'heap':
      return { ok: getHeapStatistics().heap_size_limit };
    case 'setup':
      return { ok: workerData };
    default:
      return { ok: { threadId } };
  }
  return undefined;
}
