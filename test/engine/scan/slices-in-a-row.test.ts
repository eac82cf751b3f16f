/**
 * Slices that run as one while nobody waits for the worker: where they end all the same, and that it shows in nothing
 * else.
 */
import { describe, expect, test } from 'vitest';
import { request } from '../../support/scan/number-scans.js';
import {
  newRunner,
  type ScanOptions,
  type ScanResult,
  scanned,
  SteppingClock,
} from '../../support/scan/scan-harness.js';

/** Slices of two records. */
function pairs(more: Partial<ScanOptions> = {}): ScanOptions {
  return { bounds: { recordsMax: 2, bytesMax: 2 ** 26, timeMaxMs: 10 }, ...more };
}

function recordsOfSlices({ counters }: ScanResult): number[] {
  return counters.map(({ recordsScanned }) => recordsScanned);
}

const alone = { isAwaited: () => false, recordsBetweenChecks: 1 };
const NINE = [2, 2, 2, 2, 2, 2, 2, 2, 2];

describe('slices that nobody waits behind', () => {
  test('run as one, and answer what they would have answered one by one', () => {
    const numbers = [2, 1, 2, 2, 1, 2, 1, 2, 2];
    const options = pairs({ framed: true, wantsWholePages: true });
    const together = scanned([newRunner(alone)], request(numbers), options);
    const singly = scanned([newRunner()], request(numbers), options);
    expect([together.slices, singly.slices]).toEqual([1, 5]);
    expect(together.pages).toEqual(singly.pages);
    expect(together.filters).toEqual(singly.filters);
    expect(together.counters[0]).toMatchObject({ recordsScanned: 9, matched: 3, rejected: 6 });
  });

  test('do so by their bytes too', () => {
    const bounds = { recordsMax: 100, bytesMax: 1, timeMaxMs: 10 };
    expect(recordsOfSlices(scanned([newRunner(alone)], request(NINE), { bounds }))).toEqual([9]);
    expect(recordsOfSlices(scanned([newRunner()], request(NINE), { bounds }))).toHaveLength(10);
  });

  test('end with the slice during which somebody came to wait', () => {
    let looks = 0;
    const isAwaited = () => (looks += 1) > 2;
    const result = scanned([newRunner({ ...alone, isAwaited })], request(NINE), pairs());
    expect(recordsOfSlices(result)).toEqual([6, 2, 1]);
  });

  test('end when the time of four slices is used up, or that of one if somebody waits', () => {
    const firstSlice = (isAwaited, timeMaxMs) => {
      const runner = newRunner({ ...alone, isAwaited, clock: new SteppingClock(1) });
      const bounds = { recordsMax: 100, bytesMax: 2 ** 26, timeMaxMs };
      return recordsOfSlices(scanned([runner], request([...NINE, ...NINE, ...NINE]), { bounds }))[0];
    };
    expect(firstSlice(() => true, 4)).toBeLessThan(5);
    expect(firstSlice(() => false, 4)).toBe(firstSlice(() => true, 16));
    expect(firstSlice(() => false, 4)).toBeLessThan(17);
  });

  test('end with a slice that filled a page, so that it leaves', () => {
    const numbers = [2, 1, 1, 1, 1, 2, 2, 2, 2];
    const result = scanned([newRunner(alone)], request(numbers, { count: 2, pages: 9 }), pairs({ framed: true }));
    expect(result.pages.map(({ stop }) => stop)).toEqual(['flushed', 'filled', 'end_of_visible']);
    // The first match ends the first slice; the page of the next two is full after four records.
    expect(recordsOfSlices(result)).toEqual([2, 2, 5]);
  });

  test('go on past full pages at the default bounds, unless another task waits', () => {
    const numbers = Array.from({ length: 9000 }, (_, at) => (at % 500 === 0 ? 1 : 2));
    const bounds = { recordsMax: 4096, bytesMax: 2 ** 26, timeMaxMs: 60_000 };
    const scan = (deps) =>
      scanned([newRunner(deps)], request(numbers, { count: 2, pages: 0 }), {
        bounds,
        framed: true,
        wantsWholePages: true,
      });
    const [together, singly] = [scan(alone), scan({ isAwaited: () => true, isUrgentlyAwaited: () => false })];
    expect([together.slices, singly.slices]).toEqual([1, 3]);
    expect(together.pages).toEqual(singly.pages);
  });

  test('go on past a first match where the reader asked for whole pages', () => {
    const options = pairs({ framed: true, wantsWholePages: true });
    expect(recordsOfSlices(scanned([newRunner(alone)], request([1, ...NINE]), options))).toEqual([10]);
  });

  test('close their pages at a cancellation', () => {
    const result = scanned([newRunner(alone)], request(NINE), pairs({ cancelBefore: () => true }));
    expect(result.filters[0]).toMatchObject({ stop: 'cancelled' });
  });
});

describe('slices that only the scans of busy shards wait behind', () => {
  const besideBusy = { isAwaited: () => true, isUrgentlyAwaited: () => false, recordsBetweenChecks: 1 };

  test('run as one, with the same pages, unless a waiting task is urgent', () => {
    const scan = (isUrgent: boolean) =>
      scanned([newRunner({ ...besideBusy, isUrgentlyAwaited: () => isUrgent })], request([2, 1, ...NINE]), pairs());
    expect(recordsOfSlices(scan(false))).toEqual([11]);
    expect(recordsOfSlices(scan(true))).toEqual([2, 2, 2, 2, 2, 1]);
    expect(scan(false).pages).toEqual([{ ...scan(true).pages[0], request_id: expect.any(String) }]);
  });

  test('yield the core wherever a short slice would have ended, which a scan that is alone never does', () => {
    const countYields = (deps: object) => {
      let yields = 0;
      scanned([newRunner({ ...deps, yieldCore: () => (yields += 1) })], request(NINE), pairs());
      return yields;
    };
    expect([countYields(besideBusy), countYields(alone)]).toEqual([4, 0]);
  });

  test('end at the time bound of one slice, as they do by their time alone', () => {
    const firstSlice = (deps: object, recordsMax: number) => {
      const runner = newRunner({ ...besideBusy, ...deps, clock: new SteppingClock(1) });
      const bounds = { recordsMax, bytesMax: 2 ** 26, timeMaxMs: 12 };
      return recordsOfSlices(scanned([runner], request([...NINE, ...NINE, ...NINE]), { bounds }))[0];
    };
    expect(firstSlice({}, 2)).toBeGreaterThan(4);
    expect(firstSlice({}, 2)).toBe(firstSlice({ isUrgentlyAwaited: () => true }, 100));
  });

  test('are cut short at the next check, without using up their bounds again', () => {
    let looks = 0;
    const runner = newRunner({ ...besideBusy, isUrgentlyAwaited: () => (looks += 1) > 1 });
    const bounds = { recordsMax: 5, bytesMax: 2 ** 26, timeMaxMs: 10 };
    expect(recordsOfSlices(scanned([runner], request([...NINE, ...NINE]), { bounds }))).toEqual([6, 5, 5, 2]);
  });

  test('end with a slice that filled a page, so that a slow receiver pauses the scan', () => {
    const numbers = [2, 1, 1, 1, 1, 2, 2, 2, 2];
    const result = scanned([newRunner(besideBusy)], request(numbers, { count: 2, pages: 9 }), pairs({ framed: true }));
    expect(recordsOfSlices(result)).toEqual([2, 2, 5]);
  });
});
