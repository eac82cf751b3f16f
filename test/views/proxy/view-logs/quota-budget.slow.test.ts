/** The budget for backlogs, against a model of Kafka's quota and on a clock of the test's own. */
import { describe, expect, it } from 'vitest';
import { OWN_FETCH_BYTES } from '../../../../src/views/proxy/view-logs/limits.js';
import { QuotaBudget } from '../../../../src/views/proxy/view-logs/quota-budget.js';

const [MB, STEP_MS] = [1e6, 25];

/** In each step, each replica has a tail fetch and may fetch for an endless backlog. */
class Model {
  quota: number;
  liveRate = 0.5 * MB;
  readonly #replicas;
  readonly #wholeSamples: number;
  readonly #samples: number[] = [];
  #nowMs = 0;

  constructor(quota: number, wholeSamples: number, replicas = 1) {
    this.quota = quota;
    this.#wholeSamples = wholeSamples;
    this.#replicas = Array.from({ length: replicas }, () => ({
      // Its seconds don't begin with the broker's.
      budget: new QuotaBudget({ nowMs: () => this.#nowMs + 400 }),
      roundAtMs: 0,
      mutedUntilMs: { round: 0, backlog: 0 },
    }));
    this.run(15.5, false);
  }

  tell(): void {
    for (const { budget } of this.#replicas) budget.noteQuota(this.quota);
  }

  /** As a quota on requests does, or another client's burst. */
  throttleOnce(): void {
    for (const { budget } of this.#replicas) budget.noteReply(0, 50, false);
  }

  /** Returns the longest time that a tail fetch was late, and the backlogs' MB a second. */
  run(seconds: number, hasBacklog = true): { lateMs: number; backlog: number } {
    let [lateMs, bytes] = [0, 0];
    for (let step = 0; step < (1000 * seconds) / STEP_MS; step++) {
      const nowMs = (this.#nowMs += STEP_MS);
      for (const replica of this.#replicas) {
        const { budget, mutedUntilMs, roundAtMs } = replica;
        const fetch = (line: 'round' | 'backlog', size: number): boolean => {
          const throttleMs = this.#throttleFor(size);
          mutedUntilMs[line] = nowMs + throttleMs;
          budget.noteReply(throttleMs > 0 ? 0 : size, throttleMs, line === 'backlog');
          if (line === 'round' && size > 0) budget.noteLive();
          return throttleMs === 0;
        };
        lateMs = Math.max(lateMs, nowMs - roundAtMs - STEP_MS);
        const liveBytes = (this.liveRate * (nowMs - roundAtMs)) / 1000;
        if (nowMs >= mutedUntilMs.round && fetch('round', liveBytes)) replica.roundAtMs = nowMs;
        if (!hasBacklog || nowMs < mutedUntilMs.backlog) continue;
        const size = Math.min(budget.allowance(), OWN_FETCH_BYTES);
        if (size === 0) budget.noteWait(STEP_MS);
        else if (fetch('backlog', size)) bytes += size;
      }
    }
    return { lateMs, backlog: bytes / seconds / MB };
  }

  /** A reply that is throttled doesn't count. */
  #throttleFor(bytes: number): number {
    const second = Math.floor(this.#nowMs / 1000);
    const sum = this.#samples.slice(Math.max(second - this.#wholeSamples, 0)).reduce((all, one) => all + one, bytes);
    const excessMs = Math.round((1000 * sum) / this.quota - 1000 * this.#wholeSamples - (this.#nowMs % 1000));
    if (excessMs <= 0) this.#samples[second] = (this.#samples[second] ?? 0) + bytes;
    return Math.max(excessMs, 0);
  }
}

describe.each([10, 11])('at a broker that keeps %i whole samples', (samples) => {
  const FULL_SPEED = (OWN_FETCH_BYTES * 1000) / STEP_MS / MB;

  it('a backlog never waits if the broker says that there is no quota', () => {
    const model = new Model(Infinity, samples);
    model.tell();
    expect(model.run(10).backlog).toBeCloseTo(FULL_SPEED);
  });

  it('a backlog never waits for an unreported quota if no reader is live', () => {
    const model = new Model(Infinity, samples);
    model.liveRate = 0;
    model.run(15, false);
    expect(model.run(10).backlog).toBeCloseTo(FULL_SPEED);
  });

  it('a backlog beside live readers finds within a minute that there is no quota, and remembers it', () => {
    const model = new Model(Infinity, samples);
    expect(model.run(60).backlog).toBeGreaterThan(30);
    expect(model.run(10).backlog).toBeGreaterThan(100);
    model.run(3600, false);
    expect(model.run(5).backlog).toBeGreaterThan(100);
  });

  it.each([7, 10, 20, 50])('the first replay finds an unreported quota of %i MB/s with little delay', (quota) => {
    const model = new Model(quota * MB, samples);
    const late = Array.from({ length: 90 }, () => model.run(1).lateMs).filter((ms) => ms > 0);
    expect(late.reduce((sum, ms) => sum + ms, 0)).toBeLessThan(500);
  });

  it('a backlog goes on after a stray throttle at its start, and is fast within two minutes', () => {
    const model = new Model(Infinity, samples);
    model.liveRate = 1000;
    model.run(15, false);
    model.run(1);
    model.throttleOnce();
    expect(model.run(100).backlog).toBeGreaterThan(10);
    expect(model.run(20).backlog).toBeGreaterThan(100);
  });

  it('the first replay delays no tail fetch if the quota is told', () => {
    const model = new Model(10 * MB, samples);
    model.tell();
    const { lateMs, backlog } = model.run(30);
    expect(lateMs).toBe(0);
    expect(backlog).toBeGreaterThan(7);
  });

  it.each([3, 10, 50])('an unreported quota of %i MB/s is learnt once, and then mostly used', (quota) => {
    const model = new Model(quota * MB, samples);
    expect(model.run(15).lateMs).toBeLessThanOrEqual(1000);
    const { lateMs, backlog } = model.run(600);
    expect(lateMs).toBeLessThan(150);
    expect(backlog).toBeGreaterThan(0.7 * (quota - 0.5));
  });

  it('a quota is still known after an hour without a backlog', () => {
    const model = new Model(10 * MB, samples);
    model.run(30);
    model.run(3600, false);
    expect(model.run(15).lateMs).toBe(0);
  });

  it('a backlog finds a tenfold quota within two minutes, or at once if it is told', () => {
    const model = new Model(10 * MB, samples);
    model.run(30);
    model.quota *= 10;
    model.run(120);
    expect(model.run(60).backlog).toBeGreaterThan(65);
    model.quota *= 3;
    model.tell();
    expect(model.run(5).backlog).toBeGreaterThan(200);
  });

  it('tail fetches are on time again soon after the quota is lowered', () => {
    const model = new Model(10 * MB, samples);
    model.run(30);
    model.quota = 3 * MB;
    model.run(40);
    expect(model.run(120).lateMs).toBeLessThan(150);
  });

  it('a backlog moves although the tail fetches take the whole budget', () => {
    const model = new Model(10 * MB, samples);
    model.liveRate = 9.5 * MB;
    model.tell();
    for (let turn = 0; turn < 30; turn++) expect(model.run(4).backlog).toBeGreaterThan(0);
  });

  it('three replicas come to share a quota that each was told in full', () => {
    const model = new Model(10 * MB, samples, 3);
    model.tell();
    model.run(30);
    const { lateMs, backlog } = model.run(600);
    expect(lateMs).toBeLessThan(500);
    expect(backlog).toBeGreaterThan(6);
  });
});

it("doesn't take a first Fetch that was too large for a quota of nothing", () => {
  const budget = new QuotaBudget({ nowMs: () => 0 });
  budget.allowance();
  budget.noteReply(20, 3000, true);
  expect(budget.rate).toBe(Infinity);
  budget.noteReply(3_000_000, 0, true);
  budget.noteReply(20, 1000, true);
  expect(budget.rate).toBeGreaterThan(150_000);
  expect(budget.rate).toBeLessThan(300_000);
});
