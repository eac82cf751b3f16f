/**
 * The reader's bookkeeping against a model that keeps every offset and its state, over random pages and finish orders.
 */
import { describe, expect, it } from 'vitest';
import { AckTracker } from '../../src/client/ack-tracker.js';
import { Seeded } from '../support/random/seeded.js';

describe('the tracker of acknowledgments', () => {
  it('knows nothing before anything is finished', () => {
    const acks = new AckTracker();
    expect(acks.done).toBeUndefined();
    acks.add([500, 503], 510);
    expect(acks.done).toBeUndefined();
    acks.finish(503);
    expect(acks.done).toBeUndefined();
  });

  it('gives the log identity of the page that holds the done offset', () => {
    const acks = new AckTracker();
    acks.add([3, 7], 10, 'first');
    acks.add([11, 12], 20, 'second');
    acks.add([], 30, 'third');
    acks.finishThrough(7);
    expect([acks.done, acks.logIdentity]).toEqual([10, 'first']);
    acks.finishThrough(12);
    expect([acks.done, acks.logIdentity]).toEqual([30, 'third']);
  });

  it('reaches to right below the first unfinished record, skipped ranges included', () => {
    const acks = new AckTracker();
    acks.add([3, 7], 10);
    acks.finish(3);
    expect(acks.done).toBe(6);
    acks.finish(7);
    expect(acks.done).toBe(10);
    acks.add([14], 20);
    expect(acks.done).toBe(13);
  });

  it('stores the range of a page without records, but not past an unfinished record', () => {
    const acks = new AckTracker();
    acks.add([], 99);
    expect(acks.done).toBe(99);
    acks.add([100], 150);
    acks.add([], 200);
    expect([acks.done, acks.openPages]).toEqual([99, 1]);
    acks.finish(100);
    expect([acks.done, acks.openPages]).toEqual([200, 0]);
  });

  it('completes the prefix in the middle of a page, over earlier pages too', () => {
    const acks = new AckTracker();
    acks.add([1, 2], 4);
    acks.add([5, 8, 9], 9);
    acks.finishThrough(8);
    expect([acks.done, acks.openPages]).toEqual([8, 1]);
    acks.finishThrough(7);
    expect(acks.done).toBe(8);
  });

  it('takes a record twice, and one that it never had, for nothing new', () => {
    const acks = new AckTracker();
    acks.add([1, 5], 5);
    for (const offset of [1, 1, 3, 99]) acks.finish(offset);
    expect(acks.done).toBe(4);
  });

  it('refuses a page out of order and stays as it was', () => {
    const acks = new AckTracker();
    acks.add([1, 5], 6);
    for (const [offsets, end] of [
      [[6], 8],
      [[8, 8], 9],
      [[9], 8],
      [[], 6],
    ] as const) {
      expect(() => acks.add(offsets, end)).toThrow(RangeError);
    }
    acks.finishThrough(6);
    expect([acks.done, acks.openPages]).toEqual([6, 0]);
  });

  it('agrees with a model that keeps every offset', () => {
    for (let seed = 0; seed < 150; seed++) {
      const random = new Seeded(seed);
      const acks = new AckTracker();
      const began = random.below(50);
      let next = began;
      const returned: number[] = [];
      const open = new Set<number>();
      let wasTouched = false;
      for (let step = 0; step < 60; step++) {
        const choice = random.next();
        if (choice < 0.4) {
          const looked = 1 + random.below(12);
          const offsets = Array.from({ length: looked }, (_, i) => next + i).filter(() => random.chance(0.3));
          next += looked;
          acks.add(offsets, next - 1);
          if (offsets.length === 0 && returned.length === 0) wasTouched = true;
          returned.push(...offsets);
          for (const offset of offsets) open.add(offset);
        } else if (open.size > 0) {
          const offset = random.pick([...open]);
          const isThrough = choice > 0.95;
          for (const one of open) if (one === offset || (isThrough && one < offset)) open.delete(one);
          if (isThrough) acks.finishThrough(offset);
          else acks.finish(offset);
        }
        const first = Math.min(...open);
        if (returned.length > 0 && first > returned[0]!) wasTouched = true;
        const wanted = open.size === 0 ? next - 1 : first - 1;
        expect(acks.done, `seed ${seed}`).toBe(wasTouched ? wanted : undefined);
        expect(acks.openPages).toBeLessThanOrEqual(returned.filter((offset) => offset >= first).length + 1);
      }
    }
  });
});
