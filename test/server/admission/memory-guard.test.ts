/** What the service does as its resident memory nears `memory.max`. */
import { expect, it } from 'vitest';
import { MemoryGuard } from '../../../src/server/admission/memory-guard.js';

/** Checks these readings against a limit of 1,024, `periodMs` apart. Returns those at which garbage was collected. */
function collectedAt(readings: readonly number[], periodMs = 50): number[] {
  let collections = 0;
  const guard = new MemoryGuard(1024, () => (collections += 1));
  return readings.filter((resident, at) => {
    const before = collections;
    guard.check(resident, at * periodMs);
    return collections > before;
  });
}

it('collects nothing while there is room, however fast memory grows', () => {
  expect(collectedAt([100, 600, 100, 600])).toEqual([]);
});

it('near the limit, collects each time that memory has grown again', () => {
  expect(collectedAt([100, 700, 710, 720, 770, 650, 660, 715])).toEqual([700, 770, 715]);
});

it('collects memory that stays level only if it is full, and then once a second', () => {
  expect(collectedAt([700, 701, 702, 703, 704], 500)).toEqual([700]);
  expect(collectedAt([900, 901, 902, 903, 904], 500)).toEqual([900, 902, 904]);
});

it('is full only for as long as memory is', () => {
  const guard = new MemoryGuard(1024, () => undefined);
  const states = [700, 900, 700].map((resident, at) => (guard.check(resident, at), guard.isFull));
  expect(states).toEqual([false, true, false]);
});
