/** When blocks are built in the background, with made-up workers and made-up time. */
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { FairSemaphore } from '../../../src/server/admission/fair-semaphore.js';
import {
  BUILD_IDLE_MS,
  BUILD_PLANS_BYTES_MAX,
  BUILD_SHARE,
  BUILDS_QUEUED_MAX,
} from '../../../src/server/column-cache/limits.js';
import { BackgroundBuilds } from '../../../src/server/column-cache/background-builds.js';
import { acquire } from '../../../src/server/run/acquire.js';
import type { BlockTask, WorkerReply, WorkerTask } from '../../../src/engine/scan/task.js';
import { startMark } from '../../../src/engine/source/cursor-place.js';
import { blockName, removeFolders } from '../../support/scan/column-store.js';
import { cacheWith, metrics, specOf } from '../../support/scan/column-cache-stage.js';

const BUILD_MS = 5;
const MADE = { segment: 0, records: 1, bytes: new Uint8Array(3000), fileVersion: '' };
const pass = (ms: number) => vi.advanceTimersByTimeAsync(ms);

beforeEach(() => void vi.useFakeTimers());
afterEach(() => {
  vi.useRealTimers();
  removeFolders();
});

/** The column cache has room for `blocks`. */
function open({ fails = false, blocks: room = 4, workers = 1 } = {}) {
  const { cache, has } = cacheWith({ WINNOW_COLUMNS_MEMORY_MAX: `${4 * room + 1} KiB` });
  const turns = new FairSemaphore({ units: workers, holdersPerShard: 9, queuePerShard: 0, queue: 9 });
  const stopping = new AbortController();
  const started: number[] = [];
  async function run<T>(task: WorkerTask): Promise<WorkerReply<T>> {
    const { block } = task as BlockTask;
    started.push(block!.index);
    await new Promise((resolve) => setTimeout(resolve, BUILD_MS));
    return fails ? { problem: { code: 'backend', detail: '' } } : { ok: { made: { ...block, ...MADE } } as T };
  }
  const clock = { nowMs: () => Date.now() };
  const builds = new BackgroundBuilds({
    cache,
    metrics,
    turns,
    clock,
    pool: { run },
    workers,
    stopped: stopping.signal,
  });
  function scan(path: string, blocks: number, times = 1, planBytes = 100): void {
    const names = Array.from({ length: blocks }, (_, index) => blockName(path, index));
    const task = { scanKey: '1', spec: new SharedArrayBuffer(planBytes) };
    for (let time = 0; time < times; time++) {
      for (const name of names) {
        cache.lru.touch(name);
        const wanted = cache.lru.find(name) ? [] : [{ ...name, segment: 0, columnsKey: '', leadIn: startMark() }];
        builds.noteSlice(specOf(path), task, wanted);
      }
    }
  }
  return { cache, has, turns, clock, stopping, started, builds, scan };
}

it('builds no more than its share in the short gaps between the pages of a scan, and the rest when the scan ends', async () => {
  const { scan, started } = open({ blocks: 100 });
  for (let page = 0; page < 20; page++) {
    scan('a', 30);
    await pass(BUILD_IDLE_MS - 1);
  }
  expect(started.length * BUILD_MS).toBeLessThanOrEqual(20 * BUILD_IDLE_MS * BUILD_SHARE);
  await pass(2 * BUILD_IDLE_MS + 30 * BUILD_MS);
  expect(new Set(started).size).toBe(30);
});

it.each([1, 4])('builds within its share while rereads in a row keep %i workers busy', async (workers) => {
  const { scan, started, turns, cache, clock, stopping } = open({ blocks: 100, workers });
  let longestWaitMs = 0;
  async function reread(shard: string): Promise<void> {
    while (!stopping.signal.aborted) {
      const askedAtMs = Date.now();
      const turn = await acquire(turns, { shard, units: 1, deadlineAtMs: Infinity }, clock, stopping.signal);
      if (turn === null || 'refusal' in turn) return;
      longestWaitMs = Math.max(longestWaitMs, Date.now() - askedAtMs);
      await new Promise((resolve) => setTimeout(resolve, 10));
      turn.permit.release(Date.now());
      scan('a', 20);
    }
  }
  // One reader more than workers, so that one always waits.
  for (let reader = 0; reader <= workers; reader++) void reread(`reader ${reader}`);
  await pass(500);
  expect(started.length).toBeGreaterThan(5);
  expect(started.length * BUILD_MS).toBeLessThanOrEqual(500 * workers * BUILD_SHARE);
  await pass(1500);
  stopping.abort();
  expect(cache.lru.count).toBe(20);
  expect(longestWaitMs).toBeLessThanOrEqual(10 + BUILD_MS);
});

it('gives the worker to a scan after the current block, and then waits for its turn', async () => {
  const { scan, started, turns } = open();
  scan('a', 3, 2);
  await pass(BUILD_IDLE_MS + 1);
  const turn = turns.take({ shard: 'x', units: 1, nowMs: Date.now(), deadlineAtMs: Infinity }, () => undefined);
  await pass(500);
  expect([started, turns.holdersOf('x'), turns.waiting]).toEqual([[0], 1, 1]);
  if ('permit' in turn) turn.permit.release(Date.now());
  await pass(100);
  expect([started, turns.used]).toEqual([[0, 1, 2], 0]);
});

it('builds the part of a large log that fits once, and replaces it when another log is read instead', async () => {
  const { scan, started, has } = open();
  for (let round = 0; round < 20; round++) {
    scan('a', 10);
    await pass(200);
  }
  expect(started).toEqual([0, 1, 2, 3]);
  scan('b', 4, 2);
  await pass(200);
  expect([has('a', 3), has('b', 3)]).toEqual([false, true]);
});

it('tries a failing build more and more rarely', async () => {
  const { scan, started } = open({ fails: true });
  const triedAt: number[] = [];
  for (let read = 1; read <= 200; read++) {
    scan('a', 1);
    await pass(100);
    if (started.length > triedAt.length) triedAt.push(read);
  }
  expect(triedAt).toEqual([2, 6, 14, 30, 62, 126, 190]);
});

it('bounds the builds that wait, and the plans that they hold', async () => {
  const { scan, builds } = open();
  for (const path of 'abc') scan(path, 2, 2, BUILD_PLANS_BYTES_MAX / 2);
  expect(builds.waiting).toBe(4);
  await pass(100);
  scan('d', BUILDS_QUEUED_MAX + 1, 2);
  expect(builds.waiting).toBe(BUILDS_QUEUED_MAX);
});

it('discards the running build at a drop, and starts no other once the service stops', async () => {
  const { scan, builds, started, has, stopping } = open();
  scan('a', 3, 2);
  await pass(BUILD_IDLE_MS + 1);
  builds.forget();
  scan('b', 3, 2);
  stopping.abort();
  await pass(100);
  expect([started, has('a'), vi.getTimerCount()]).toEqual([[0], false, 0]);
});
