/** Which waiting tasks the workers see as urgent, in the cells that they share with the main thread. */
import { expect, it } from 'vitest';
import { loadConfig } from '../../../src/config/load.js';
import { PROCESS_CLOCK } from '../../../src/core/clock.js';
import { acquire } from '../../../src/server/run/acquire.js';
import { NO_METRICS } from '../../../src/server/run/run-metrics.js';
import { driveSlices } from '../../../src/server/run/slice-driver.js';
import { startRuntime } from '../../../src/app/runtime.js';
import { TURNS_AWAITED, TURNS_URGENT } from '../../../src/engine/scan/task.js';
import { plannedScan } from '../../support/scan/scan-stage.js';
import { runFetchPasses } from '../../../src/views/tasks/run-tasks.js';

interface Waiter {
  readonly shard?: string;
  /** Members that differ from a later slice of a scan of stored segments. */
  readonly task?: object;
  readonly spec?: object;
  readonly hasSentPages?: boolean;
  readonly env?: Record<string, string>;
}

const EMPTY_MODULE = new WebAssembly.Module(Buffer.from('0061736d01000000', 'hex'));
const NEVER = new AbortController().signal;

/** Returns a runtime whose only worker is taken, and whose shard `busy` stays busy however slowly the test runs. */
async function startOccupied(env: Record<string, string> = {}) {
  let cells!: Int32Array;
  const runtime = await startRuntime({
    config: loadConfig('', env),
    workers: 1,
    modules: { regex: EMPTY_MODULE, kernel: null },
    schemas: [],
    continuationKeys: [new Uint8Array(32)],
    metrics: NO_METRICS,
    async startPool({ setup }) {
      cells = new Int32Array(setup.turns!);
      return { run: async () => ({ ok: null as never }), close: async () => undefined };
    },
  });
  const take = async (shard: string) => {
    const turn = await acquire(
      runtime.admission.turns,
      { shard, units: 1, deadlineAtMs: Infinity },
      PROCESS_CLOCK,
      NEVER,
    );
    if (turn === null || 'refusal' in turn) throw new Error('The worker should be free.');
    return turn.permit;
  };
  (await take('busy')).release(1e300);
  const holder = await take('holder');
  const counts = () => ({ waiting: cells[TURNS_AWAITED], urgent: cells[TURNS_URGENT] });
  return { runtime, counts, free: () => holder.release(PROCESS_CLOCK.nowMs()) };
}

it.each<[string, number, Waiter]>([
  ["a later slice of a busy shard's scan", 0, {}],
  ['the same with raised bounds', 0, { env: { WINNOW_SLICE_RECORDS_MAX: '4097', WINNOW_SLICE_BYTES_MAX: '2 MiB' } }],
  ['the same with fewer records', 1, { env: { WINNOW_SLICE_RECORDS_MAX: '4095' } }],
  ['the same with fewer bytes', 1, { env: { WINNOW_SLICE_BYTES_MAX: '1023 KiB' } }],
  ["a later slice of a quiet shard's scan", 1, { shard: 'quiet' }],
  ["the first slice of a busy shard's scan", 1, { task: { state: null } }],
  ['the slice after one that has sent a page', 1, { hasSentPages: true }],
  ["a busy shard's preview", 1, { task: { kind: 'preview' } }],
  ["a busy shard's search", 1, { spec: { search: {} } }],
  ["a busy shard's scan of a broker", 1, { spec: { segments: [{ place: { broker: 'b' } }] } }],
])(
  '%s counts as %i urgent tasks until it has its turn',
  async (_, urgent, { shard = 'busy', task, spec, env, hasSentPages }) => {
    const { runtime, counts, free } = await startOccupied(env);
    const planned = plannedScan({ framed: true, progressMs: 1000, deadlineAtMs: Infinity, shard });
    const deps = { pool: runtime.pool, turns: runtime.admission.turns, metrics: NO_METRICS, clock: PROCESS_CLOCK };
    const scan = { ...planned, spec: { ...planned.spec, ...spec } };
    const ran = driveSlices(scan, deps, { disconnected: NEVER, stop: NEVER }, (driver) =>
      Object.assign(driver, { hasSentPages }).run({ ...driver.first, state: {} as never, ...task }),
    );
    expect(counts()).toEqual({ waiting: 1, urgent });
    free();
    await ran;
    expect(counts()).toEqual({ waiting: 0, urgent: 0 });
    await runtime.close();
  },
);

it('any other task of a busy shard is urgent, until its caller disconnects', async () => {
  const { runtime, counts } = await startOccupied();
  const disconnected = new AbortController();
  const passes = runFetchPasses(runtime.runner, 'busy', [], disconnected.signal);
  expect(counts()).toEqual({ waiting: 1, urgent: 1 });
  disconnected.abort();
  await expect(passes).rejects.toThrow('disconnected');
  expect(counts()).toEqual({ waiting: 0, urgent: 0 });
  await runtime.close();
});
