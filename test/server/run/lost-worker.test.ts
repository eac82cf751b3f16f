/** A killed thread may go on writing for a moment after its scan has failed. */
import { expect, it } from 'vitest';
import { createAdmission } from '../../../src/server/admission/admission.js';
import { INTERNAL_FAULT } from '../../../src/core/error-codes.js';
import { PageMemory } from '../../../src/core/page-memory.js';
import { runScan } from '../../../src/server/run/scan-run.js';
import type { ScanDeps } from '../../../src/server/run/slice-driver.js';
import type { SliceTask } from '../../../src/engine/scan/task.js';
import { plannedScan, quietMetrics, Receiver } from '../../support/scan/scan-stage.js';

it("a lost worker's page buffers stay held until its thread has stopped", async () => {
  const pageMemory = new PageMemory();
  let stopThread!: () => void;
  const silent = new Promise<void>((resolve) => (stopThread = resolve));
  const pool: ScanDeps['pool'] = {
    async run(task, onLost) {
      pageMemory.take((task as SliceTask).pageHolder!, 1);
      onLost!(silent);
      return { problem: INTERNAL_FAULT };
    },
  };
  const { turns } = createAdmission({
    scans_per_shard: 1,
    scans_total: 1,
    queue_per_shard: 0,
    inline_bytes_max: 1,
    workers: 1,
  });
  const scan = plannedScan({ framed: false, progressMs: 1, deadlineAtMs: 1, shard: 'default' });
  const deps = { pool, turns, pageMemory, metrics: quietMetrics(), clock: { nowMs: () => 0 } };
  const sink = Object.assign(new Receiver(), { borrowPage: () => undefined });
  const { signal } = new AbortController();
  await expect(runScan(scan, deps, sink, { disconnected: signal, stop: signal })).rejects.toMatchObject({
    code: 'backend',
  });
  expect(pageMemory.heldCount).toBe(1);
  stopThread();
  await silent;
  expect(pageMemory.heldCount).toBe(0);
});
