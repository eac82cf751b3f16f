/** Which scans get the memory for pages, which wait, and that all of it comes back. */
import { setImmediate } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { PROCESS_CLOCK } from '../../../src/core/clock.js';
import type { OpenPageState } from '../../../src/engine/scan/task.js';
import { createAdmission } from '../../../src/server/admission/admission.js';
import { PageBudget } from '../../../src/server/run/page-budget.js';

const MIB = 2 ** 20;
const CAPS = { scans_per_shard: 16, scans_total: 64, queue_per_shard: 0, inline_bytes_max: 1, workers: 2 };

const openPage = (mib: number) => [{ bytesUsed: mib * MIB, recordCount: 0 } as OpenPageState];

/** 64 MiB for pages: 32 for one shard, and a reserve of 16. A scan reserves 8 by default. */
function stage() {
  const { pageBytes } = createAdmission({ ...CAPS, pageBytes: 64 * MIB });
  const deps = { pageBytes, clock: PROCESS_CLOCK, metrics: { recordRefusal: () => undefined } };
  const scan = (shard: string, { mib = 8, deadlineAtMs = Infinity, stop = new AbortController().signal } = {}) =>
    new PageBudget(deps, { shard, deadlineAtMs, bytesMax: mib * MIB, stop });
  const stall = async (shard: string, count: number): Promise<PageBudget[]> => {
    const scans = Array.from({ length: count }, () => scan(shard));
    for (const one of scans) {
      await one.reserve(true);
      one.count([], 8 * MIB);
    }
    return scans;
  };
  return { pageBytes, scan, stall };
}

const isGranted = (reserving: Promise<void>): Promise<boolean> =>
  Promise.race([reserving.then(() => true), setImmediate(false)]);

it("a shard's stalled readers hold up its own next scan, and leave half of the memory to other shards", async () => {
  const { scan, stall } = stage();
  const [first] = await stall('slow', 4);
  const next = scan('slow').reserve(true);
  expect(await isGranted(next)).toBe(false);
  expect(await isGranted(stall('other', 4).then(() => undefined))).toBe(true);
  first!.release();
  expect(await isGranted(next)).toBe(true);
});

it('a quiet shard gets memory for a scan of any size while two shards have used all of it', async () => {
  const { scan, stall } = stage();
  await stall('one', 4);
  await stall('two', 4);
  expect(await isGranted(scan('quiet', { mib: 100 }).reserve(true))).toBe(true);
});

it('a scan with small open pages passes its memory on after each slice', async () => {
  const { scan } = stage();
  for (let count = 0; count < 16; count += 1) {
    const one = scan('busy');
    expect(await isGranted(one.reserve(true))).toBe(true);
    one.count(openPage(0.1), 0);
  }
});

it('scans with large open pages go on while new scans wait, and so never wait for each other', async () => {
  const { scan } = stage();
  const running = [1, 2, 3, 4].map(() => scan('busy'));
  for (const one of running) await one.reserve(true);
  for (const one of running) one.count(openPage(3), 0);
  expect(await isGranted(scan('busy').reserve(true))).toBe(false);
  for (const one of running) expect([await isGranted(one.reserve(false)), one.confirm()]).toEqual([true, true]);
});

it('once a huge record has exceeded a reservation, the other scans of its shard wait again', async () => {
  const { scan } = stage();
  const [huge, sameShard, otherShard] = [scan('a'), scan('a'), scan('b')] as const;
  for (const one of [huge, sameShard, otherShard]) await one.reserve(true);
  huge.count([], 30 * MIB);
  expect([sameShard.confirm(), otherShard.confirm()]).toEqual([false, true]);
  expect(await isGranted(sameShard.reserve(true))).toBe(false);
});

it('a late scan is refused if it has sent nothing. Otherwise it closes its pages, which count', async () => {
  const { pageBytes, scan, stall } = stage();
  await stall('slow', 4);
  const late = scan('slow', { deadlineAtMs: 0 });
  await expect(late.reserve(true)).rejects.toMatchObject({ code: 'capacity_exhausted' });
  await late.reserve(false);
  expect(late.confirm()).toBe(true);
  late.count([], MIB);
  expect(pageBytes.used).toBe(33 * MIB);
});

it('nothing stays counted, whether a reply closes before, during or after a slice, or its scan is stopped', async () => {
  const { pageBytes, scan, stall } = stage();
  const stalled = await stall('slow', 4);
  const stop = new AbortController();
  const [closedEarly, stopped, inSlice] = [scan('slow'), scan('slow', { stop: stop.signal }), scan('other')] as const;
  const waits = [closedEarly.reserve(true), stopped.reserve(true), inSlice.reserve(true)];
  await waits[2];
  stop.abort();
  for (const one of [closedEarly, stopped, inSlice, ...stalled]) one.release();
  await Promise.all(waits);
  inSlice.count(openPage(3), MIB);
  expect([pageBytes.used, pageBytes.waiting]).toEqual([0, 0]);
});
