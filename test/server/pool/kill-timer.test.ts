/** How long a slice may take, by the records that it has read. */
import { gzipSync } from 'node:zlib';
import { afterEach, expect, it, vi } from 'vitest';
import { PROCESS_CLOCK } from '../../../src/core/clock.js';
import { largeRecordBytes, resetLargeRecord } from '../../../src/core/large-record.js';
import { unpackPayload } from '../../../src/engine/segment/compressed-payload.js';
import { KillTimer } from '../../../src/server/pool/kill-timer.js';
import { SliceControl } from '../../../src/engine/scan/control.js';
import { CONTROL_CELLS, type SliceTask } from '../../../src/engine/scan/task.js';

const MIB = 2 ** 20;

afterEach(() => void vi.useRealTimers());

it.each([
  { name: 'ordinary records give no extra time', limit: 32, slices: [[0.5, 1]], ms: 2007 },
  { name: 'the largest record gives time for each MiB', limit: 32, slices: [[24.5, 2]], ms: 50_007 },
  { name: 'bytes over the payload limit give no time', limit: 1, slices: [[25]], ms: 2007 },
  { name: 'a record of an earlier slice gives no time', limit: 32, slices: [[25], [1]], ms: 2007 },
])('$name', ({ limit, slices, ms }) => {
  vi.useFakeTimers();
  const bounds = { recordsMax: 10, bytesMax: MIB, timeMaxMs: 10 };
  const task = { kind: 'slice', control: new SharedArrayBuffer(4 * CONTROL_CELLS), bounds } as SliceTask;
  const kill = vi.fn<() => void>();
  const timer = new KillTimer(
    { killAfterMs: 2000, payloadBytesMax: limit * MIB },
    { kill, cpuMs: Date.now, largeRecordBytes, extraMs: () => 7 },
  );
  for (const records of slices) {
    resetLargeRecord();
    const control = new SliceControl({ ...task, clock: PROCESS_CLOCK });
    for (const size of records) control.countFrames(size * MIB);
  }
  vi.advanceTimersByTime(ms - 1);
  expect(kill).not.toHaveBeenCalled();
  vi.advanceTimersByTime(1);
  expect(kill).toHaveBeenCalledOnce();
  expect(timer.allowedMs).toBe(ms);
});

it('a compressed payload gives time for each MiB that it decompresses to', () => {
  vi.useFakeTimers();
  const kill = vi.fn<() => void>();
  const times = { killAfterMs: 2000, payloadBytesMax: 16 * MIB };
  const timer = new KillTimer(times, { kill, cpuMs: Date.now, largeRecordBytes, extraMs: () => 0 });
  resetLargeRecord();
  unpackPayload(gzipSync(Buffer.alloc(2.5 * MIB)), 16 * MIB);
  vi.advanceTimersByTime(6000);
  expect([timer.allowedMs, kill.mock.calls.length]).toEqual([6000, 1]);
});

function timedTask(cpuMs: () => number, extraMs = (): number => 0) {
  vi.useFakeTimers();
  const kill = vi.fn<() => void>();
  const times = { killAfterMs: 2000, payloadBytesMax: MIB };
  return { kill, timer: new KillTimer(times, { kill, cpuMs, largeRecordBytes: () => 0, extraMs }) };
}

it.each([10, 100, 1000])('a worker that gets one part in %i of a CPU has that many times as long', (parts) => {
  const { kill, timer } = timedTask(() => Math.floor(Date.now() / parts / 10) * 10);
  vi.advanceTimersByTime(1900 * parts);
  expect(kill).not.toHaveBeenCalled();
  vi.advanceTimersByTime(100 * parts);
  expect(kill).toHaveBeenCalledOnce();
  expect(timer.stalledMs).toBeUndefined();
});

it('a worker that works for a while and then stands still is given up thirty times its limit later', () => {
  vi.useFakeTimers();
  const stopsAtMs = Date.now() + 100_000;
  const { kill, timer } = timedTask(() => Math.min(Date.now(), stopsAtMs) / 100);
  vi.advanceTimersByTime(159_000);
  expect(kill).not.toHaveBeenCalled();
  vi.advanceTimersByTime(5000);
  expect(kill).toHaveBeenCalledOnce();
  expect(timer.stalledMs).toBeGreaterThanOrEqual(60_000);
});

it.each([0, Number.NaN])('a worker whose CPU time stays at %d is given up after thirty times its limit', (cpuMs) => {
  const { kill } = timedTask(() => cpuMs);
  vi.advanceTimersByTime(59_999);
  expect(kill).not.toHaveBeenCalled();
  vi.advanceTimersByTime(2000);
  expect(kill).toHaveBeenCalledOnce();
});

it('a step of compiling gives only the time that it took, once it has ended', () => {
  let extraMs = 4000;
  const { kill } = timedTask(
    () => Date.now(),
    () => extraMs,
  );
  vi.advanceTimersByTime(3000);
  extraMs = 3000;
  vi.advanceTimersByTime(1999);
  expect(kill).not.toHaveBeenCalled();
  vi.advanceTimersByTime(1);
  expect(kill).toHaveBeenCalledOnce();
});
