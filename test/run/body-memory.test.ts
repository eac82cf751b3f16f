/** What running scans keep of their bodies, beyond the segments that admission counts. */
import { expect, it, onTestFinished } from 'vitest';
import { BODY_SPARE_BYTES_MAX } from '../../src/core/limits/service-limits.js';
import { BodyMemory } from '../../src/run/body-memory.js';

/** The body is so large that the budget has room for only one. */
function scanWith(segmentBytes: number) {
  const memory = new BodyMemory();
  onTestFinished(() => memory.release());
  const body = memory.take(BODY_SPARE_BYTES_MAX * 0.625);
  const isKept = memory.keep([body.subarray(0, segmentBytes)], segmentBytes) !== undefined;
  return { memory, buffer: body.buffer, isKept };
}

it('a body stays in place only while the budget has room for its unused part', () => {
  const first = scanWith(1);
  expect([first.isKept, scanWith(1).isKept]).toEqual([true, false]);
  first.memory.release();
  first.memory.release();
  const next = scanWith(1);
  expect([next.isKept, next.buffer === first.buffer, scanWith(1).isKept]).toEqual([true, true, false]);
});

it('abandoned memory frees its budget, but is never lent again', () => {
  const lost = scanWith(1);
  lost.memory.abandon();
  lost.memory.release();
  const next = scanWith(1);
  expect([next.isKept, next.buffer === lost.buffer]).toEqual([true, false]);
});

it('a scan without inline bytes, which may wait for long, takes none of the budget', () => {
  expect([scanWith(0).isKept, scanWith(1).isKept]).toEqual([false, true]);
});
