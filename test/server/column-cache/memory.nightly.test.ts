/** Measures the memory that columns take, against the bounds in docs/operating/sizing.md "Memory". */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { BUILD_PLANS_BYTES_MAX, BUILDS_QUEUED_MAX, COLD_BLOCKS_MAX } from '../../../src/server/column-cache/limits.js';
import { BuildQueue } from '../../../src/server/column-cache/build-queue.js';
import { startMark } from '../../../src/engine/source/cursor-place.js';
import { blockName, newFolder, ordersWith, removeFolders, writeOrders } from '../../support/scan/column-store.js';
import { ask, LATER_WORKER, serviceWith, stat, stopServices } from '../../support/http-service.js';
import { cacheWith } from '../../support/scan/column-cache-stage.js';

const MIB = 1024 * 1024;
const SEGMENTS = 1000;
const RECORDS = 1000;
const root = newFolder();

beforeAll(() => writeOrders(root, { segments: SEGMENTS + 1, records: RECORDS }));
afterAll(async () => {
  // The services run until here, so that none measures less by reusing the memory of another.
  await stopServices();
  removeFolders();
});

function usage(): NodeJS.MemoryUsage {
  globalThis.gc!();
  globalThis.gc!();
  return process.memoryUsage();
}

it.for(['memory', 'folder'])(
  'a service with 1,000 segments indexed in %s stays within its bounds',
  async (mode, { annotate }) => {
    const folder = mode === 'folder' ? newFolder() : '';
    const env = {
      WINNOW_STORES_DATA: root,
      WINNOW_COLUMNS_MEMORY_MAX: '20 MiB',
      WINNOW_COLUMNS_FOLDER: folder,
    };
    const service = await serviceWith(env, { workerUrl: LATER_WORKER });
    const request = { ...ordersWith('id', 'order-500500'), deadline_ms: 60_000 };
    const send = async (path: string, more = {}): Promise<unknown> =>
      JSON.parse((await ask(service, { path, body: JSON.stringify({ ...request, ...more }) })).text);
    const scan = async (): Promise<void> =>
      expect(await send('/v1/scan', { reply: 'offsets', max_examined: 1e9, max_examined_bytes: 1e9 })).toMatchObject({
        offsets: [500_500],
      });
    await scan();
    const before = usage();
    expect(await send('/v1/index/build')).toMatchObject({ stop: 'done', segments: SEGMENTS });
    for (let round = 0; round < 3; round++) await scan();
    const grown = usage().rss - before.rss;
    const bytes = await stat(service, 'winnow_column_bytes');
    await annotate(`blocks ${(bytes / MIB).toFixed(1)} MiB, resident memory +${(grown / MIB).toFixed(1)} MiB`);

    expect(await stat(service, 'winnow_column_saved_records_total')).toBeGreaterThan(2.9 * SEGMENTS * RECORDS);
    // The rows of the table: blocks in memory or on their way to the disk, their list, and one worker with its garbage.
    expect(grown).toBeLessThan(((mode === 'memory' ? 20 : 16) + 1.2 + 16 + 32) * MIB);
  },
);

it('lists 1,000 segments of 64 blocks in 1 KiB per segment and 200 bytes per block', async ({ annotate }) => {
  const { cache, keep } = cacheWith({ WINNOW_COLUMNS_MEMORY_MAX: '128 MiB' });
  const before = usage().heapUsed;
  for (let block = 0; block < 64 * SEGMENTS; block++) await keep(`shop/orders/0/${block >> 6}`, block % 64, 1);
  const grown = usage().heapUsed - before;
  await annotate(`${(grown / MIB).toFixed(1)} MiB`);
  expect(cache.status()).toMatchObject({ segments: SEGMENTS, blocks: 64 * SEGMENTS });
  expect(grown).toBeLessThan(SEGMENTS * (1024 + 64 * 200));
});

it('counts reads and queues builds in 28 MiB', async ({ annotate }) => {
  const queue = new BuildQueue();
  const before = usage().heapUsed;
  for (let read = 0; read < 4 * COLD_BLOCKS_MAX; read++) {
    const block = { ...blockName(read >> 1), leadIn: startMark() };
    const spec = new SharedArrayBuffer(BUILD_PLANS_BYTES_MAX / BUILDS_QUEUED_MAX);
    const file = { stream: 's', topic: 't', store: 'data', path: `shop/orders/0/${read}` };
    queue.noteColdRead({ task: { kind: 'block', scanKey: '1', spec, segment: 0, block }, file }, '', read);
  }
  const grown = usage().heapUsed - before + BUILD_PLANS_BYTES_MAX;
  await annotate(`${(grown / MIB).toFixed(1)} MiB`);
  expect(queue.size).toBe(BUILDS_QUEUED_MAX);
  expect(grown).toBeLessThan(28 * MIB);
});
